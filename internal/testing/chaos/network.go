package main

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
)

// Each process has its own network namespace, connected to a bridge in this program's namespace.
//
//	n1 10.77.0.1 ─┐
//	n2 10.77.0.2 ─┼─ hub 10.77.0.254 ── exchange 10.77.0.9
//	n3 10.77.0.3 ─┘
const (
	exchange   = "exchange"
	exchangeAt = "10.77.0.9"
	hubAt      = "10.77.0.254"
)

var addresses = map[string]string{"n1": "10.77.0.1", "n2": "10.77.0.2", "n3": "10.77.0.3", exchange: exchangeAt}

// connect creates the network. A private mount on /run/netns hides the namespaces from the host.
func connect(ctx context.Context) error {
	lines := []string{
		"mkdir -p /run/netns", "mount -t tmpfs names /run/netns",
		"ip link set lo up", "ip link add hub type bridge mcast_snooping 0", "ip addr add " + hubAt + "/24 dev hub", "ip link set hub up",
	}
	for name, at := range addresses {
		lines = append(lines, strings.Split(strings.NewReplacer("NAME", name, "AT", at).Replace(
			"ip netns add NAME|ip link add NAME type veth peer name eth0 netns NAME|ip link set NAME master hub up|"+
				"ip -n NAME addr add AT/24 dev eth0|ip -n NAME link set eth0 up|ip -n NAME link set lo up"), "|")...)
	}
	for _, line := range lines {
		if _, err := command(ctx, strings.Fields(line)...); err != nil {
			return err
		}
	}
	return nil
}

// command runs a program and returns its combined output.
func command(ctx context.Context, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, args[0], args[1:]...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return string(out), nil
}

// dropPackets installs nftables rules that drop a node's matching inbound and outbound packets.
func dropPackets(ctx context.Context, node string, in, out []string) error {
	var table strings.Builder
	table.WriteString("table inet chaos {\n")
	for hook, rules := range map[string][]string{"input": in, "output": out} {
		fmt.Fprintf(&table, "chain %s { type filter hook %s priority 0; policy accept;\n", hook, hook)
		for _, r := range rules {
			fmt.Fprintf(&table, "%s counter drop\n", r)
		}
		table.WriteString("}\n")
	}
	table.WriteString("}\n")
	_, err := command(ctx, "ip", "netns", "exec", node, "nft", table.String())
	return err
}

var lostPackets = regexp.MustCompile(`counter packets (\d+)`)

// restoreNetwork removes the rules of dropPackets and returns the number of packets dropped.
func restoreNetwork(ctx context.Context, node string) (lost int, err error) {
	table, err := command(ctx, "ip", "netns", "exec", node, "nft", "list table inet chaos")
	if err != nil {
		return 0, err
	}
	for _, m := range lostPackets.FindAllStringSubmatch(table, -1) {
		n, err := strconv.Atoi(m[1])
		if err != nil {
			return 0, err
		}
		lost += n
	}
	_, err = command(ctx, "ip", "netns", "exec", node, "nft", "delete table inet chaos")
	return lost, err
}
