package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/failshut/failshut/internal/control"
	"github.com/failshut/failshut/market"
)

// workspace is the binary under test and the directory for its files.
type workspace struct{ binary, dir string }

// cluster is an exchange and three nodes, each a process in its own network namespace.
type cluster struct {
	workspace
	exchange *process
	nodes    []*node
	tools    []*process // fault injectors, such as strace and the proxy
	mounted  []string
	running  sync.WaitGroup
	cancel   context.CancelFunc
}

type node struct {
	*process
	id    string
	admin *control.Client
	gate  gate
}

// account returns the risk scope of the node's home account.
func (n *node) account() string { return string(homes[n.id]) + "/*/*" }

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
	if err := os.MkdirAll(c.dir, 0o700); err != nil {
		return c, err
	}
	if err := write(c.dir, "exchange.yaml", "venue.example.yaml", exchangeFile); err != nil {
		return c, err
	}
	for _, id := range slices.Sorted(maps.Keys(homes)) {
		if err := write(c.dir, id+".yaml", "node.example.yaml", nodeFile(id)); err != nil {
			return c, err
		}
		admin, err := control.Dial("unix:"+c.at("data", id, "admin.sock"), "")
		if err != nil {
			return c, err
		}
		c.nodes = append(c.nodes, &node{id: id, admin: admin})
	}
	if before != nil {
		if err := before(ctx, c); err != nil {
			return c, err
		}
	}
	return c, c.begin(ctx)
}

func (c *cluster) at(name ...string) string {
	return filepath.Join(append([]string{c.dir}, name...)...)
}

func (c *cluster) begin(ctx context.Context) (err error) {
	if c.exchange, err = start(&c.running, exchange, c.at("exchange.log"), c.binary, "venue", "--config", c.at("exchange.yaml")); err != nil {
		return err
	}
	if err := c.exchange.waitForLog(ctx, "control: "); err != nil {
		return err
	}
	for _, n := range c.nodes {
		if _, err := command(ctx, c.binary, "cluster", "init", "--config", c.at(n.id+".yaml")); err != nil {
			return err
		}
	}
	for _, n := range c.nodes {
		if err := c.run(n); err != nil {
			return err
		}
		c.running.Go(func() { n.gate.watch(ctx, n.admin) })
	}
	return c.waitOpen(ctx, time.Time{}, c.nodes)
}

// run starts a node on its existing data directory.
func (c *cluster) run(n *node) (err error) {
	n.process, err = start(&c.running, n.id, c.at(n.id+".log"), c.binary, "run", "--config", c.at(n.id+".yaml"))
	return err
}

// revive restarts the nodes that have exited.
func (c *cluster) revive(nodes []*node) error {
	for _, n := range nodes {
		if n.exited() {
			if err := c.run(n); err != nil {
				return err
			}
		}
	}
	return nil
}

// waitOpen waits until each node's gate is seen open at or after from.
func (c *cluster) waitOpen(ctx context.Context, from time.Time, nodes []*node) error {
	for _, n := range nodes {
		err := until(ctx, n.id+" to open", func() (bool, error) {
			if n.exited() {
				return false, fmt.Errorf("%s exited with status %d; see %s", n.id, n.ProcessState.ExitCode(), n.log)
			}
			return n.gate.openSince(from), nil
		})
		if err != nil {
			return fmt.Errorf("%w; its gate: %s", err, n.gate.last())
		}
	}
	return nil
}

// get sends a GET request to the node's admin API and decodes the response.
func (n *node) get(ctx context.Context, path string, into any) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	status, body, err := n.admin.Get(ctx, path)
	return n.decode(path, status, body, err, into)
}

// post sends a POST request to the node's admin API and decodes the response.
func (n *node) post(ctx context.Context, path string, req, into any) error {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	status, body, err := n.admin.Post(ctx, path, control.NewKey(), req)
	return n.decode(path, status, body, err, into)
}

func (n *node) decode(path string, status int, body []byte, err error, into any) error {
	if err == nil && status >= 400 {
		err = fmt.Errorf("%d %s", status, body)
	}
	if err == nil {
		err = json.Unmarshal(body, into)
	}
	if err != nil {
		return fmt.Errorf("%s: %s: %w", n.id, path, err)
	}
	return nil
}

// trades reports whether the node owns the account and its gate is open.
func (n *node) trades(ctx context.Context, account market.Account) bool {
	var answer struct{ Open bool }
	return n.get(ctx, "/gatez?scope="+url.QueryEscape(string(account)+"/*/*"), &answer) == nil && answer.Open
}

// findLeader waits until two nodes agree on the leader, and returns it.
func (c *cluster) findLeader(ctx context.Context) (leader *node, err error) {
	return leader, until(ctx, "a leader", func() (bool, error) {
		says := map[string]int{}
		for _, n := range c.nodes {
			var answer struct{ Leader string }
			if n.get(ctx, "/api/v1/cluster", &answer) == nil {
				says[answer.Leader]++
			}
		}
		for _, n := range c.nodes {
			if says[n.id] >= 2 {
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
		if err := p.end(ctx, syscall.SIGTERM); err != nil {
			return err
		}
	}
	for _, n := range c.nodes {
		if n.exited() {
			continue
		}
		if err := n.end(ctx, syscall.SIGTERM); err != nil {
			return err
		}
		if code := n.ProcessState.ExitCode(); code != 0 {
			return fmt.Errorf("%s exited with status %d after SIGTERM; see %s", n.id, code, n.log)
		}
	}
	return c.exchange.end(ctx, syscall.SIGTERM)
}

// close kills any remaining processes and unmounts the test disks.
func (c *cluster) close() {
	c.cancel()
	all := append([]*process{c.exchange}, c.tools...)
	for _, n := range c.nodes {
		all = append(all, n.process)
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
