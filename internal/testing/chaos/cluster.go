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

// place is where clusters are founded, and the program that they run.
type place struct{ binary, dir string }

// cluster is an exchange and three nodes that trade on it, each a process with a network of its own.
type cluster struct {
	place
	exchange *process
	nodes    []*node
	aside    []*process // that harm is done by
	mounted  []string
	running  sync.WaitGroup
	leave    context.CancelFunc
}

type node struct {
	*process
	id    string
	admin *control.Client
	gate  gate
}

// account is the scope of the account that it has.
func (n *node) account() string { return string(homes[n.id]) + "/*/*" }

// found makes a cluster in a new folder, starts it, and waits until all of it trades. before, which may be nil, comes between the two.
func found(ctx context.Context, p place, name string, before func(context.Context, *cluster) error) (c *cluster, err error) {
	c = &cluster{place: place{p.binary, filepath.Join(p.dir, name)}}
	ctx, c.leave = context.WithCancel(ctx)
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
	if err := c.exchange.says(ctx, "control: "); err != nil {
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
	return c.opens(ctx, time.Time{}, c.nodes)
}

// run starts a node on the disk that it has.
func (c *cluster) run(n *node) (err error) {
	n.process, err = start(&c.running, n.id, c.at(n.id+".log"), c.binary, "run", "--config", c.at(n.id+".yaml"))
	return err
}

// revive starts again whoever has ended.
func (c *cluster) revive(nodes []*node) error {
	for _, n := range nodes {
		if n.has(true) {
			if err := c.run(n); err != nil {
				return err
			}
		}
	}
	return nil
}

// opens waits until the gates of nodes have all been seen open from then on.
func (c *cluster) opens(ctx context.Context, from time.Time, nodes []*node) error {
	for _, n := range nodes {
		err := until(ctx, n.id+" to open", func() (bool, error) {
			if n.has(true) {
				return false, fmt.Errorf("%s has ended with %d: %s", n.id, n.ProcessState.ExitCode(), n.log)
			}
			return n.gate.openSince(from), nil
		})
		if err != nil {
			return fmt.Errorf("%w; its gate: %s", err, n.gate.last())
		}
	}
	return nil
}

// ask has a node answer a question.
func (n *node) ask(ctx context.Context, path string, into any) error {
	ctx, enough := context.WithTimeout(ctx, 2*time.Second)
	defer enough()
	status, body, err := n.admin.Get(ctx, path)
	return n.heard(path, status, body, err, into)
}

// order has a node change something.
func (n *node) order(ctx context.Context, path string, wish, into any) error {
	ctx, enough := context.WithTimeout(ctx, patience)
	defer enough()
	status, body, err := n.admin.Post(ctx, path, control.NewKey(), wish)
	return n.heard(path, status, body, err, into)
}

func (n *node) heard(path string, status int, body []byte, err error, into any) error {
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

// trades reports whether a node has an account, and its gate is open.
func (n *node) trades(ctx context.Context, account market.Account) bool {
	var answer struct{ Open bool }
	return n.ask(ctx, "/gatez?scope="+url.QueryEscape(string(account)+"/*/*"), &answer) == nil && answer.Open
}

// leads is the node that two of the living name.
func (c *cluster) leads(ctx context.Context) (leader *node, err error) {
	return leader, until(ctx, "a leader", func() (bool, error) {
		says := map[string]int{}
		for _, n := range c.nodes {
			var answer struct{ Leader string }
			if n.ask(ctx, "/api/v1/cluster", &answer) == nil {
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

// stop ends everybody in order, the exchange last: its ledger is whole then. Who was still there has to have ended well.
func (c *cluster) stop(ctx context.Context) error {
	c.leave()
	for _, p := range c.aside {
		if err := p.end(ctx, syscall.SIGTERM); err != nil {
			return err
		}
	}
	for _, n := range c.nodes {
		if n.has(true) {
			continue
		}
		if err := n.end(ctx, syscall.SIGTERM); err != nil {
			return err
		}
		if code := n.ProcessState.ExitCode(); code != 0 {
			return fmt.Errorf("%s was stopped and ended with %d: %s", n.id, code, n.log)
		}
	}
	return c.exchange.end(ctx, syscall.SIGTERM)
}

// close leaves nobody running, whatever has come about.
func (c *cluster) close() {
	c.leave()
	all := append([]*process{c.exchange}, c.aside...)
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
