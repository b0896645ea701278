package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/harness"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// settled is how long the cluster trades before and after a fault.
const settled = 1500 * time.Millisecond

// trial is the result of one fault on one cluster.
type trial struct {
	effects      int // how often the fault took effect
	began, ended time.Time
	tripped      time.Time                           // when the firm was first tripped
	shut, open   time.Duration                       // see row.ShutMS and row.OpenMS
	confirmed    map[market.Account]market.Timestamp // no order of the account may arrive after this time
	audit
}

// try runs the fault on a fresh cluster.
func (f fault) try(ctx context.Context, p workspace, name string) (*trial, error) {
	t := &trial{confirmed: map[market.Account]market.Timestamp{}}
	c, err := startCluster(ctx, p, name, f.configure)
	if err != nil {
		return t, err
	}
	defer c.close()
	if err := harness.Pause(ctx, settled); err != nil {
		return t, err
	}
	if err := f.apply(ctx, c, t); err != nil {
		return t, err
	}
	if err := errors.Join(c.trip(ctx, t, 10*time.Second, true), c.retryFeeds(ctx)); err != nil {
		return t, err
	}
	if err := harness.Pause(ctx, settled); err != nil { // give any late order time to arrive
		return t, err
	}
	// The ledger records the prices once a second.
	if err := errors.Join(c.haltMarket(ctx), harness.Pause(ctx, time.Second)); err != nil {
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
	limits, err := c.limits()
	if err != nil {
		return t, err
	}
	t.audit = auditLedger(truth, t.began, t.ended, t.confirmed, books)
	if f.recovers > 0 {
		t.breaches = append(t.breaches, checkProgress(truth, t.began.Add(f.recovers), t.ended)...)
	}
	t.checkPortfolio(f, truth, limits, books)
	return t, nil
}

// configure completes the config files of a trial.
func (f fault) configure(ctx context.Context, c *cluster) error {
	if err := c.addPortfolio(); err != nil || f.before == nil {
		return err
	}
	return f.before(ctx, c)
}

// apply injects the fault, ends it and waits until trading resumes.
func (f fault) apply(ctx context.Context, c *cluster, t *trial) error {
	if err := c.waitProbes(ctx); err != nil {
		return err
	}
	if f.lossLimit {
		if err := reachLossLimit(ctx, c); err != nil {
			return err
		}
	}
	if err := c.waitOpen(ctx, time.Now(), c.nodes); err != nil { // on a busy machine, an account may have moved already
		return err
	}
	hit, err := f.to(ctx, c)
	if err != nil {
		return err
	}
	t.began = time.Now()
	end, err := f.inject(ctx, c, hit)
	if err != nil {
		return err
	}
	if f.tripped {
		if err := c.trip(ctx, t, time.Second, false); err != nil {
			return err
		}
	}
	if err := harness.Pause(ctx, max(0, time.Until(t.began.Add(f.recovers)))+f.lasts); err != nil {
		return err
	}
	t.ended = time.Now()
	if t.effects, err = end(ctx); err != nil {
		return err
	}
	left := slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return f.permanent && slices.Contains(hit, n) })
	for _, n := range left {
		if at, shut := n.gate.closedAt(t.began); shut {
			t.shut = max(t.shut, at.Sub(t.began))
		}
	}
	if f.tripped {
		return nil
	}
	if err := c.waitOpen(ctx, t.ended, left); err != nil {
		return err
	}
	t.open = time.Since(t.ended)
	return harness.Pause(ctx, settled+stopGrace)
}

// trip trips the firm-wide kill switch through the first running node, and records when each
// account was confirmed closed. If whole is true, a trip that is still pending is an error.
func (c *cluster) trip(ctx context.Context, t *trial, wait time.Duration, whole bool) error {
	i := slices.IndexFunc(c.nodes, func(n *node) bool { return !n.Exited() })
	if i < 0 {
		return errors.New("cannot trip: no node is running")
	}
	if t.tripped.IsZero() {
		t.tripped = time.Now()
	}
	var answer api.Trip
	req := control.TripRequest{Scope: "*/*/*", Mode: "CLOSED", KeepStops: new(false), Reason: "chaos", WaitMS: wait.Milliseconds()}
	if err := c.nodes[i].Post(ctx, "/api/v1/trips", req, &answer); err != nil {
		return err
	}
	answered := market.Timestamp(time.Now().UnixNano())
	for _, x := range answer.Nodes {
		if x.State != "CONFIRMED" {
			continue
		}
		n := c.nodes[slices.IndexFunc(c.nodes, func(n *node) bool { return n.ID == x.Node })]
		acked, err := market.ParseTimestamp(*cmp.Or(x.AckedAt, new(string)))
		if err != nil {
			return err
		}
		if n == c.nodes[i] { // this node's acked_at precedes the confirmation, so use the response time
			acked = answered
		}
		accounts, err := n.Accounts(ctx)
		if err != nil {
			return err
		}
		for _, a := range accounts {
			if _, before := t.confirmed[a]; !before {
				t.confirmed[a] = acked
			}
		}
	}
	if whole && answer.State == "PENDING" {
		return fmt.Errorf("the trip was not confirmed: %+v", answer)
	}
	return nil
}
