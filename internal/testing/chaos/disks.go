package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/failshut/failshut/internal/control"
)

// syncing has every sync of a node's disk come out as strace is told: error=EIO, or delay_enter=60s. The node ends of it, and is started again.
func syncing(how string) harm {
	return func(ctx context.Context, c *cluster, hit []*node) (func(context.Context) (int, error), error) {
		trace := c.at("syncs")
		for _, n := range hit {
			log := c.at(fmt.Sprintf("strace%d.log", len(c.aside)))
			p, err := start(&c.running, "", log, "strace", "-f", "-o", trace, "-p", fmt.Sprint(n.Process.Pid),
				"-e", "signal=none", "-e", "trace=fsync,fdatasync", "-e", "inject=fsync,fdatasync:"+how)
			if err != nil {
				return nil, err
			}
			c.aside = append(c.aside, p)
			if err := p.says(ctx, "attached"); err != nil {
				return nil, err
			}
		}
		return func(ctx context.Context) (int, error) {
			for _, p := range c.aside {
				if err := p.end(ctx, syscall.SIGTERM); err != nil {
					return 0, err
				}
			}
			for _, n := range hit {
				if err := n.gone(ctx); err != nil {
					return 0, err
				}
			}
			said, err := os.ReadFile(trace)
			return strings.Count(string(said), "sync("), errors.Join(err, c.revive(hit))
		}, nil
	}
}

// oftenKept has nodes take a snapshot every second or two, and not every minute.
func oftenKept(_ context.Context, c *cluster) error {
	return c.rewrite("snapshot_interval: 60s", "snapshot_interval: 1s", "snapshot_entries: 20000", "snapshot_entries: 50")
}

// smallDisks gives each node a disk that can be filled.
func smallDisks(ctx context.Context, c *cluster) error {
	for _, n := range c.nodes {
		data := c.at("data", n.id)
		if err := os.MkdirAll(data, 0o700); err != nil {
			return err
		}
		if _, err := command(ctx, "mount", "-t", "tmpfs", "-o", "size=400m,mode=0700", n.id, data); err != nil {
			return err
		}
		c.mounted = append(c.mounted, data)
	}
	return nil
}

// filled leaves nothing free on the disk of each node.
func filled(ctx context.Context, c *cluster, hit []*node) (func(context.Context) (int, error), error) {
	for _, n := range hit {
		if err := fill(c.at("data", n.id, "other")); !errors.Is(err, syscall.ENOSPC) {
			return nil, fmt.Errorf("filling the disk of %s: %w", n.id, err)
		}
	}
	return func(context.Context) (felt int, err error) {
		for _, n := range hit {
			if n.gate.said("DISK_FULL") {
				felt++
			}
			err = errors.Join(err, os.Remove(c.at("data", n.id, "other")))
		}
		return felt, errors.Join(err, c.revive(hit))
	}, nil
}

// filledAndTripped fills the disks, waits until a node with room leads, and trips the account of each that has none: the trip has to be written down.
func filledAndTripped(ctx context.Context, c *cluster, hit []*node) (func(context.Context) (int, error), error) {
	end, err := filled(ctx, c, hit)
	if err != nil {
		return nil, err
	}
	err = until(ctx, "a leader with room", func() (bool, error) {
		leader, err := c.leads(ctx)
		return !slices.Contains(hit, leader), err
	})
	if err != nil {
		return nil, err
	}
	for _, n := range hit {
		if err := n.order(ctx, "/api/v1/trips", control.TripRequest{Scope: n.account(), Mode: "CLOSED", Reason: "no room"}, &struct{}{}); err != nil {
			return nil, err
		}
		if kept, _ := filepath.Glob(c.at("data", n.id, "trips", "[^.]*")); len(kept) == 0 {
			return nil, fmt.Errorf("%s has not written its trip down", n.id)
		}
	}
	return end, nil
}

// fill writes until something is wrong.
func fill(name string) error {
	f, err := os.Create(name)
	for nothing := make([]byte, 1<<20); err == nil; {
		_, err = f.Write(nothing)
	}
	return errors.Join(err, f.Close())
}

// bent flips a bit of what a node has kept while it is down. It has to find it, say so, and not start.
func bent(files string, from func([]byte) int) harm {
	return func(ctx context.Context, c *cluster, hit []*node) (func(context.Context) (int, error), error) {
		for _, n := range hit {
			kept := c.at("data", n.id, files)
			if err := until(ctx, kept, func() (bool, error) { found, err := filepath.Glob(kept); return len(found) > 0, err }); err != nil {
				return nil, err
			}
			if err := n.end(ctx, syscall.SIGKILL); err != nil {
				return nil, err
			}
			if err := flip(kept, from); err != nil {
				return nil, err
			}
			if err := c.run(n); err != nil {
				return nil, err
			}
			if err := n.gone(ctx); err != nil {
				return nil, fmt.Errorf("a node trades on a damaged file: %w", err)
			}
			said, err := os.ReadFile(n.log)
			if err != nil {
				return nil, err
			}
			if !strings.Contains(string(said), "corrupt") {
				return nil, fmt.Errorf("%s ended with %d and did not say that something is corrupt: %s", n.id, n.ProcessState.ExitCode(), n.log)
			}
		}
		return func(context.Context) (int, error) { return len(hit), nil }, nil
	}
}

// flip bends one bit of the newest of the files, where at says.
func flip(files string, at func([]byte) int) error {
	found, err := filepath.Glob(files)
	if err != nil {
		return err
	}
	var name string
	var written time.Time
	for _, f := range found {
		i, err := os.Stat(f)
		if err != nil {
			return err
		}
		if i.ModTime().After(written) {
			name, written = f, i.ModTime()
		}
	}
	b, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	b[at(b)] ^= 1
	return os.WriteFile(name, b, 0o600)
}

// middle is the middle of what was written.
func middle(b []byte) int { return len(b) / 2 }

// acknowledged is within the newest entry of a log that was surely acknowledged: one append may have been under way when the node was killed. The file is
// a head of 32 bytes and then frames of 8 bytes, each with its kind first and its length in the last four, that are followed by what they hold, filled up
// to 8.
func acknowledged(b []byte) int {
	const entry, commit = 1, 3
	var newest, appended, before int
	for at := 32; at < len(b) && b[at] != 0; at += 8 {
		switch size := int(binary.LittleEndian.Uint32(b[at+4:])); b[at] {
		case entry:
			newest = at + 8 + size/2
			at += (size + 7) / 8 * 8
		case commit:
			appended, before = newest, appended
		}
	}
	return before
}
