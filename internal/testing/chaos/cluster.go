package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/harness"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// workspace is the binary under test and the directory for its files.
type workspace struct{ binary, dir string }

// cluster is an exchange and three nodes, each a process in its own network namespace.
type cluster struct {
	workspace
	exchange *harness.Process
	nodes    []*node
	tools    []*harness.Process // fault injectors, such as strace and the proxy
	mounted  []string
	running  sync.WaitGroup
	cancel   context.CancelFunc
}

type node struct {
	*harness.Process
	*harness.Admin
	gate gate
}

// account returns the risk scope of the node's home account.
func (n *node) account() string { return string(homes[n.ID]) + "/*/*" }

// startCluster starts a cluster in a new directory and waits until every gate is open. If before is
// not nil, it runs after the config files are written and before any process starts.
func startCluster(ctx context.Context, p workspace, name string, before func(context.Context, *cluster) error) (c *cluster, err error) {
	c = &cluster{workspace: workspace{p.binary, filepath.Join(p.dir, name)}}
	ctx, c.cancel = context.WithCancel(ctx)
	defer func() {
		if err != nil {
			c.close()
		}
	}()
	if err := c.writeFiles(); err != nil {
		return c, err
	}
	if before != nil {
		if err := before(ctx, c); err != nil {
			return c, err
		}
	}
	return c, c.begin(ctx)
}

// writeFiles writes the config files and adds the nodes.
func (c *cluster) writeFiles() error {
	if err := os.MkdirAll(c.dir, 0o700); err != nil {
		return err
	}
	if err := write(c.dir, "exchange.yaml", "venue.example.yaml", exchangeFile); err != nil {
		return err
	}
	for _, id := range slices.Sorted(maps.Keys(homes)) {
		if err := write(c.dir, id+".yaml", "node.example.yaml", nodeFile(id)); err != nil {
			return err
		}
		admin, err := harness.Dial(id, c.at("data", id, "admin.sock"))
		if err != nil {
			return err
		}
		c.nodes = append(c.nodes, &node{Admin: admin})
	}
	return nil
}

func (c *cluster) at(name ...string) string {
	return filepath.Join(append([]string{c.dir}, name...)...)
}

func (c *cluster) begin(ctx context.Context) (err error) {
	if c.exchange, err = start(&c.running, exchange, c.at("exchange.log"), c.binary, "venue", "--config", c.at("exchange.yaml")); err != nil {
		return err
	}
	if err := c.exchange.WaitForLog(ctx, "control: "); err != nil {
		return err
	}
	for _, n := range c.nodes {
		if _, err := command(ctx, c.binary, "cluster", "init", "--config", c.at(n.ID+".yaml")); err != nil {
			return err
		}
	}
	for _, n := range c.nodes {
		if err := c.run(n); err != nil {
			return err
		}
		c.running.Go(func() { n.gate.watch(ctx, n.Client) })
	}
	return c.waitOpen(ctx, time.Time{}, c.nodes)
}

// run starts a node on its existing data directory.
func (c *cluster) run(n *node) (err error) {
	n.Process, err = start(&c.running, n.ID, c.at(n.ID+".log"), c.binary, "run", "--config", c.at(n.ID+".yaml"))
	return err
}

// revive restarts the nodes that have exited.
func (c *cluster) revive(nodes []*node) error {
	for _, n := range nodes {
		if n.Exited() {
			if err := c.run(n); err != nil {
				return err
			}
		}
	}
	return nil
}

// waitOpen waits until each node's gate is seen open at or after from. A node that has lost its account
// to a standby gets it back.
func (c *cluster) waitOpen(ctx context.Context, from time.Time, nodes []*node) error {
	for _, n := range nodes {
		err := harness.Until(ctx, n.ID+" to open", func() (bool, error) {
			if n.Exited() {
				return false, fmt.Errorf("%s exited with status %d; see %s", n.ID, n.ProcessState.ExitCode(), n.Log)
			}
			if strings.Contains(n.gate.last(), string(risk.CodeNoAccount)) {
				c.moveHome(ctx, n)
			}
			return n.gate.openSince(from), nil
		})
		if err != nil {
			return fmt.Errorf("%w; its gate: %s", err, n.gate.last())
		}
	}
	return nil
}

// moveHome asks the other nodes to move a node's account back to it. Only the owner can, and only once
// the node is in sync, so the caller retries.
func (c *cluster) moveHome(ctx context.Context, home *node) {
	for _, n := range c.nodes {
		if n != home && !n.Exited() {
			_ = n.Post(ctx, "/api/v1/accounts/move", control.MoveRequest{Account: string(homes[home.ID]), To: home.ID, Reason: "chaos"}, &struct{}{})
		}
	}
}

// start runs a program in the network namespace of host, or in this one if host is empty.
func start(waiting *sync.WaitGroup, host, log string, args ...string) (*harness.Process, error) {
	if host != "" {
		args = append([]string{"ip", "netns", "exec", host}, args...)
	}
	return harness.Start(waiting, exec.Command(args[0], args[1:]...), log)
}

// books fetches the records of all accounts from the running nodes. Call it after trading has
// stopped.
func (c *cluster) books(ctx context.Context) (map[market.Account]*harness.Book, error) {
	all := map[market.Account]*harness.Book{}
	for _, n := range c.nodes {
		if n.Exited() {
			continue
		}
		if err := n.ReadBooks(ctx, all); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// trades reports whether the node owns the account and its gate is open.
func (n *node) trades(ctx context.Context, account market.Account) bool {
	var answer api.Gate
	return n.Get(ctx, "/gatez?scope="+url.QueryEscape(string(account)+"/*/*"), &answer) == nil && answer.Open
}

// findLeader waits until two nodes agree on the leader, and returns it.
func (c *cluster) findLeader(ctx context.Context) (leader *node, err error) {
	return leader, harness.Until(ctx, "a leader", func() (bool, error) {
		says := map[string]int{}
		for _, n := range c.nodes {
			var answer api.Cluster
			if n.Get(ctx, "/api/v1/cluster", &answer) == nil && answer.Leader != nil {
				says[*answer.Leader]++
			}
		}
		for _, n := range c.nodes {
			if says[n.ID] >= 2 {
				leader = n
			}
		}
		return leader != nil, nil
	})
}

// stop shuts the cluster down gracefully, the exchange last so that its ledger is complete. It
// fails if a running node exits with a nonzero status.
func (c *cluster) stop(ctx context.Context) error {
	c.cancel()
	for _, p := range c.tools {
		if err := p.End(ctx, syscall.SIGTERM); err != nil {
			return err
		}
	}
	for _, n := range c.nodes {
		if n.Exited() {
			continue
		}
		if err := n.End(ctx, syscall.SIGTERM); err != nil {
			return err
		}
		if code := n.ProcessState.ExitCode(); code != 0 {
			return fmt.Errorf("%s exited with status %d after SIGTERM; see %s", n.ID, code, n.Log)
		}
	}
	return c.exchange.End(ctx, syscall.SIGTERM)
}

// close kills any remaining processes and unmounts the test disks.
func (c *cluster) close() {
	c.cancel()
	all := append([]*harness.Process{c.exchange}, c.tools...)
	for _, n := range c.nodes {
		all = append(all, n.Process)
	}
	for _, p := range all {
		if p != nil {
			if err := p.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
				fmt.Fprintln(os.Stderr, "chaos:", err)
			}
		}
	}
	c.running.Wait()
	for _, dir := range c.mounted {
		if _, err := command(context.Background(), "umount", dir); err != nil {
			fmt.Fprintln(os.Stderr, "chaos:", err)
		}
	}
}
