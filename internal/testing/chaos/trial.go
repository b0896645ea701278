package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/control"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// settled is how long everybody trades before a fault and after it.
const settled = time.Second

// trial is what one fault did to one cluster.
type trial struct {
	felt         int // how often, by who was hit
	began, ended time.Time
	shut, open   time.Duration                       // the last gate to shut, from the beginning; the last to open, from the end. 0: none
	confirmed    map[market.Account]market.Timestamp // from when on nothing of an account must come
	judged
}

// try does a fault to a cluster that was founded for it.
func (f fault) try(ctx context.Context, p place, name string) (*trial, error) {
	t := &trial{confirmed: map[market.Account]market.Timestamp{}}
	c, err := found(ctx, p, name, f.before)
	if err != nil {
		return t, err
	}
	defer c.close()
	if err := pause(ctx, settled); err != nil {
		return t, err
	}
	if err := f.happen(ctx, c, t); err != nil {
		return t, err
	}
	if err := c.trip(ctx, t, 10*time.Second, true); err != nil {
		return t, err
	}
	if err := pause(ctx, settled); err != nil { // for whatever still wants to leave
		return t, err
	}
	books, err := c.books(ctx)
	if err != nil {
		return t, err
	}
	if err := c.stop(ctx); err != nil {
		return t, err
	}
	truth, err := ledger.Open(c.at("data", "venue", "ledger.jsonl"))
	if err != nil {
		return t, err
	}
	t.judged = judge(truth, t.began, t.ended, t.confirmed, books)
	return t, nil
}

// happen lets it begin, last and end, and waits until everybody trades again.
func (f fault) happen(ctx context.Context, c *cluster, t *trial) error {
	hit, err := f.to(ctx, c)
	if err != nil {
		return err
	}
	t.began = time.Now()
	end, err := f.harm(ctx, c, hit)
	if err != nil {
		return err
	}
	if f.tripped {
		if err := c.trip(ctx, t, time.Second, false); err != nil {
			return err
		}
	}
	if err := pause(ctx, f.lasts); err != nil {
		return err
	}
	t.ended = time.Now()
	if t.felt, err = end(ctx); err != nil {
		return err
	}
	left := slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return f.forGood && slices.Contains(hit, n) })
	for _, n := range left {
		if at, shut := n.gate.shut(t.began); shut {
			t.shut = max(t.shut, at.Sub(t.began))
		}
	}
	if f.tripped {
		return nil
	}
	if err := c.opens(ctx, t.ended, left); err != nil {
		return err
	}
	t.open = time.Since(t.ended)
	return pause(ctx, settled)
}

// trip has the first node that lives shut the firm, and notes from when on nothing of an account must come. whole: every node that lives has to
// confirm.
func (c *cluster) trip(ctx context.Context, t *trial, wait time.Duration, whole bool) error {
	i := slices.IndexFunc(c.nodes, func(n *node) bool { return n.has(false) })
	if i < 0 {
		return errors.New("nobody is left to trip")
	}
	var answer struct {
		State string
		Nodes []struct {
			Node, State string
			Acked       market.Timestamp `json:"acked_at"`
		}
	}
	wish := control.TripRequest{Scope: "*/*/*", Mode: "CLOSED", Reason: "chaos", WaitMS: wait.Milliseconds()}
	if err := c.nodes[i].order(ctx, "/api/v1/trips", wish, &answer); err != nil {
		return err
	}
	answered := market.Timestamp(time.Now().UnixNano())
	for _, x := range answer.Nodes {
		if x.State != "CONFIRMED" {
			continue
		}
		n := c.nodes[slices.IndexFunc(c.nodes, func(n *node) bool { return n.id == x.Node })]
		if n == c.nodes[i] { // it says when it heard of the trip, which is before
			x.Acked = answered
		}
		accounts, err := n.accounts(ctx)
		if err != nil {
			return err
		}
		for _, a := range accounts {
			if _, before := t.confirmed[a]; !before {
				t.confirmed[a] = x.Acked
			}
		}
	}
	if whole && answer.State == "PENDING" {
		return fmt.Errorf("the trip was not confirmed: %+v", answer)
	}
	return nil
}
