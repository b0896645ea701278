package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/harness"
	"github.com/failshut/failshut/risk"
)

const (
	pollInterval = 10 * time.Millisecond
	pollTimeout  = 100 * time.Millisecond
)

// gate records each change in a node's /gatez response and when it was first seen.
type gate struct {
	mu      sync.Mutex
	now     change
	changes []change
	reduced atomic.Bool // REDUCE_ONLY counts as open
}

type change struct {
	at   time.Time
	open bool
	mode string
	why  string
}

// watch polls the node until ctx is done. A failed poll leaves the state unchanged.
func (g *gate) watch(ctx context.Context, node *control.Client) {
	for harness.Pause(ctx, pollInterval) == nil {
		waiting, cancel := context.WithTimeout(ctx, pollTimeout)
		_, body, err := node.Get(waiting, "/gatez")
		cancel()
		var answer api.Gate
		if err != nil || json.Unmarshal(body, &answer) != nil {
			continue
		}
		c := change{at: time.Now(), open: answer.Open || g.reduced.Load() && answer.Mode == risk.ReduceOnly, mode: answer.Mode.String()}
		for _, why := range answer.Why {
			c.why += " " + string(why.Code)
		}
		g.note(c)
	}
}

func (g *gate) note(c change) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if c.open != g.now.open || c.mode != g.now.mode || c.why != g.now.why {
		g.changes = append(g.changes, c)
	}
	g.now = c
}

// openSince reports whether the latest response is open and was received at or after from.
func (g *gate) openSince(from time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.now.open && !g.now.at.Before(from)
}

// last describes the latest response.
func (g *gate) last() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.now.mode + g.now.why
}

// since returns the state at the given time, followed by all later changes.
func (g *gate) since(then time.Time) []change {
	g.mu.Lock()
	defer g.mu.Unlock()
	i, exactly := slices.BinarySearchFunc(g.changes, then, func(c change, t time.Time) int { return c.at.Compare(t) })
	if exactly || i == 0 {
		return slices.Clone(g.changes[i:])
	}
	out := slices.Clone(g.changes[i-1:])
	out[0].at = then
	return out
}

// closedAt returns when the gate was first seen closed at or after from.
func (g *gate) closedAt(from time.Time) (at time.Time, shut bool) {
	all := g.since(from)
	i := slices.IndexFunc(all, func(c change) bool { return !c.open })
	if i < 0 {
		return time.Time{}, false
	}
	return all[i].at, true
}

// reopened returns when the gate was first seen open after closedAt(from).
func (g *gate) reopened(from time.Time) (at time.Time, again bool) {
	at, shut := g.closedAt(from)
	all := g.since(at)
	i := slices.IndexFunc(all, func(c change) bool { return c.open })
	if !shut || i < 0 {
		return time.Time{}, false
	}
	return all[i].at, true
}

// history formats the changes since from, each with its offset in milliseconds.
func (g *gate) history(from time.Time) string {
	var b strings.Builder
	for _, c := range g.since(from) {
		fmt.Fprintf(&b, " %d %s%s;", c.at.Sub(from).Milliseconds(), c.mode, c.why)
	}
	return b.String()
}

// reported returns whether the gate ever gave code as a reason.
func (g *gate) reported(code string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.ContainsFunc(g.changes, func(c change) bool { return strings.Contains(c.why, code) })
}
