package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/failshut/failshut/internal/control"
)

// look is how often each gate is asked, and silence how long an answer is waited for.
const (
	look    = 10 * time.Millisecond
	silence = 100 * time.Millisecond
)

// gate is what a node's gate has answered: each change of it, with when it was first seen.
type gate struct {
	mu      sync.Mutex
	now     change
	changes []change
}

type change struct {
	at   time.Time
	open bool
	mode string
	why  string
}

// watch asks until ctx ends. Who does not answer has not changed.
func (g *gate) watch(ctx context.Context, node *control.Client) {
	for pause(ctx, look) == nil {
		waiting, enough := context.WithTimeout(ctx, silence)
		_, body, err := node.Get(waiting, "/gatez")
		enough()
		var answer struct {
			Open bool
			Mode string
			Why  []struct{ Code, Scope string }
		}
		if err != nil || json.Unmarshal(body, &answer) != nil {
			continue
		}
		c := change{at: time.Now(), open: answer.Open, mode: answer.Mode}
		for _, why := range answer.Why {
			c.why += " " + why.Code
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

// openSince says whether it is open, and was seen so at that time or later.
func (g *gate) openSince(from time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.now.open && !g.now.at.Before(from)
}

// last is its newest answer in words.
func (g *gate) last() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.now.mode + g.now.why
}

// since are its answers from then on. The first is the one that held then.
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

// shut is when it was first seen shut, from then on.
func (g *gate) shut(from time.Time) (at time.Time, shut bool) {
	all := g.since(from)
	i := slices.IndexFunc(all, func(c change) bool { return !c.open })
	if i < 0 {
		return time.Time{}, false
	}
	return all[i].at, true
}

// reopened is when it was first seen open after it was seen shut, from then on.
func (g *gate) reopened(from time.Time) (at time.Time, again bool) {
	at, shut := g.shut(from)
	all := g.since(at)
	i := slices.IndexFunc(all, func(c change) bool { return c.open })
	if !shut || i < 0 {
		return time.Time{}, false
	}
	return all[i].at, true
}

// story tells its answers from then on, each with the milliseconds until it was first seen.
func (g *gate) story(from time.Time) string {
	var b strings.Builder
	for _, c := range g.since(from) {
		fmt.Fprintf(&b, " %d %s%s;", c.at.Sub(from).Milliseconds(), c.mode, c.why)
	}
	return b.String()
}

// said reports whether it ever named this cause.
func (g *gate) said(code string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.ContainsFunc(g.changes, func(c change) bool { return strings.Contains(c.why, code) })
}
