package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/feeds/faultproxy"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/simserver"
	"github.com/failshut/failshut/supervision"
)

type proxyFlags struct {
	script, iface, control string
	udp, tcp               []string
	seed                   uint64
}

func (c *cli) feedProxyCommand() *cobra.Command {
	var f proxyFlags
	cmd := &cobra.Command{
		Use:     "proxy --script FILE (--udp LISTEN=TARGET | --tcp LISTEN=TARGET)...",
		Short:   "Forward UDP and TCP traffic while injecting scripted faults",
		Example: "  failshut feed proxy --script faults.yaml --udp 239.0.0.1:7011=239.0.0.1:8011 --tcp 127.0.0.1:8001=127.0.0.1:7001",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.feedProxy(cmd.Context(), f) },
	}
	cmd.Flags().StringVar(&f.script, "script", "", "YAML file of faults to inject (default: no faults)")
	cmd.Flags().StringArrayVar(&f.udp, "udp", nil, "forward UDP datagrams, given as LISTEN=TARGET (repeatable)")
	cmd.Flags().StringArrayVar(&f.tcp, "tcp", nil, "forward TCP connections, given as LISTEN=TARGET (repeatable)")
	cmd.Flags().StringVar(&f.iface, "interface", "lo", "network interface for multicast")
	cmd.Flags().StringVar(&f.control, "control", "", "loopback address of an HTTP API for changing the faults at run time")
	cmd.Flags().Uint64Var(&f.seed, "seed", 1, "seed for random faults")
	return cmd
}

// links parses --udp and --tcp, and returns the UDP links first.
func (f proxyFlags) links() (out []faultproxy.Link, err error) {
	for _, kind := range []struct {
		name  string
		flags []string
	}{{"udp", f.udp}, {"tcp", f.tcp}} {
		for _, text := range kind.flags {
			listen, target, ok := strings.Cut(text, "=")
			if !ok {
				return nil, usagef("--%s is %q, want LISTEN=TARGET, as in 127.0.0.1:7019=127.0.0.1:7011", kind.name, text)
			}
			out = append(out, faultproxy.Link{Network: kind.name, Listen: listen, Target: target})
		}
	}
	if len(out) == 0 {
		return nil, usagef("at least one --udp or --tcp is required")
	}
	return out, nil
}

func (c *cli) feedProxy(ctx context.Context, f proxyFlags) error {
	links, err := f.links()
	if err != nil {
		return err
	}
	var script []faultproxy.Fault
	if f.script != "" {
		src, err := readLimited(f.script, config.MaxBytes)
		if err != nil {
			return withExit(ExitFailure, fmt.Errorf("read fault script: %w", err))
		}
		if script, err = config.ReadFaultScript(f.script, src, faultproxy.Names(links)); err != nil {
			return withExit(ExitConfig, err)
		}
	}
	signals := notifySignals()
	defer signals.stop()
	p, err := simserver.OpenFeedProxy(ctx, simserver.FeedProxyConfig{
		Links: links, Interface: f.iface, Script: script, Seed: f.seed, Control: f.control, OnFault: c.printFault, Log: c.log(), Progress: c.progressf,
	})
	switch {
	case err != nil && stoppedBy(ctx, err):
		return withExit(ExitInterrupted, err)
	case errors.Is(err, faultproxy.ErrConfig):
		return withExit(ExitUsage, err)
	case err != nil:
		return withExit(ExitFailure, err)
	}
	result, err := awaitShutdown(ctx, p, signals)
	if err != nil {
		return err
	}
	ended, err := p.Close(context.WithoutCancel(ctx), result)
	if err != nil {
		return withExit(ExitFailure, err)
	}
	if err := printResult(c.stdout, c.output, ended); err != nil {
		return err
	}
	if result.Code != supervision.CodeOrderly {
		return exitAfterOutput(ExitFailure, describeShutdown(result, nil))
	}
	return nil
}

// printFault prints one line for an injected fault. It ignores write errors so that forwarding
// continues after stdout is closed.
func (c *cli) printFault(f simserver.FaultEvent) {
	if c.output == "json" {
		b, _ := json.Marshal(f) // cannot fail for this type
		_, _ = fmt.Fprintf(c.stdout, "%s\n", b)
		return
	}
	_, _ = fmt.Fprintf(c.stdout, "%s  #%d  %s: %s on message %d, direction %s, link %s\n", formatTime(f.T), f.N, f.ID, f.Kind, f.Message, f.Direction, f.Link)
}
