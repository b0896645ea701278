package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/harness"
)

// measurement is a timing target and the fault that tests it.
type measurement struct {
	name    string
	to      func(ctx context.Context, c *cluster) ([]*node, error)
	inject  injector
	want    time.Duration
	percent int // percentage of runs that must meet the target
	each    int // divides the number of runs, for slow measurements
	take    func(ctx context.Context, c *cluster, hit []*node, from time.Time) (time.Duration, error)
}

var measurements = []measurement{
	{
		name: "quorum lost, until every gate is closed", want: 550 * time.Millisecond, percent: 100, each: 1,
		to: theFollowers, inject: dropping(fromNodes, toNodes), take: allClosed,
	},
	{
		name: "leader killed, until the others are open", want: 2 * time.Second, percent: 99, each: 1,
		to: theLeader, inject: killed, take: othersOpen,
	},
	{
		name: "leader's disk hung, until another one leads", want: 3 * time.Second, percent: 100, each: 10,
		to: theLeader, inject: faultySync("delay_enter=60s"), take: anotherLeads,
	},
	{
		name: "node paused, until its trip takes effect", want: time.Second, percent: 100, each: 5,
		to: aFollower, inject: thenReset(paused), take: tripHolds,
	},
}

// String returns the measurement's name.
func (m measurement) String() string { return m.name }

func allClosed(ctx context.Context, c *cluster, _ []*node, from time.Time) (took time.Duration, err error) {
	for _, n := range c.nodes {
		err = errors.Join(err, harness.Until(ctx, n.ID+" to close", func() (bool, error) {
			at, shut := n.gate.closedAt(from)
			took = max(took, at.Sub(from))
			return shut, nil
		}))
	}
	return took, err
}

func othersOpen(ctx context.Context, c *cluster, hit []*node, from time.Time) (took time.Duration, err error) {
	for _, n := range c.nodes {
		if slices.Contains(hit, n) {
			continue
		}
		err = errors.Join(err, harness.Until(ctx, n.ID+" to open", func() (bool, error) {
			at, again := n.gate.reopened(from)
			took = max(took, at.Sub(from))
			return again, nil
		}))
	}
	return took, err
}

func anotherLeads(ctx context.Context, c *cluster, hit []*node, from time.Time) (time.Duration, error) {
	err := harness.Until(ctx, "another leader", func() (bool, error) {
		leader, err := c.findLeader(ctx)
		return err == nil && !slices.Contains(hit, leader), err
	})
	took := time.Since(from)
	return took, errors.Join(err, harness.Pause(ctx, 3*time.Second-took)) // keep the disk hung until the old leader treats it as failed
}

// tripHolds trips the affected node's account through another node, and waits until all earlier
// trading leases must have expired.
func tripHolds(ctx context.Context, c *cluster, hit []*node, from time.Time) (time.Duration, error) {
	asked := c.nodes[slices.IndexFunc(c.nodes, func(n *node) bool { return !slices.Contains(hit, n) })]
	var answer api.Trip
	req := control.TripRequest{Scope: hit[0].account(), Mode: "CLOSED", Reason: "chaos", WaitMS: harness.WaitTimeout.Milliseconds()}
	err := asked.Post(ctx, "/api/v1/trips", req, &answer)
	if err == nil && answer.State != "ASSUMED" {
		err = fmt.Errorf("trip state is %s, want ASSUMED because a paused node cannot confirm", answer.State)
	}
	return time.Since(from), err
}

// figures are the times of one measurement.
type figures struct {
	What   string  `json:"what"`
	Runs   int     `json:"runs"`
	P50    float64 `json:"p50_ms"`
	P99    float64 `json:"p99_ms"`
	Max    float64 `json:"max_ms"`
	Want   float64 `json:"want_ms"`
	Within int     `json:"within"` // number of runs that met the target
	Met    bool    `json:"met"`
}

// figure summarizes the times. Percentile ranks round up, so p99 is the maximum below 100 runs.
func (m measurement) figure(took []time.Duration) figures {
	slices.Sort(took)
	at := func(hundredths int) float64 { return inMillis(took[(len(took)*hundredths+99)/100-1]) }
	f := figures{What: m.name, Runs: len(took), P50: at(50), P99: at(99), Max: at(100), Want: inMillis(m.want)}
	f.Within, _ = slices.BinarySearch(took, m.want+1)
	f.Met = at(m.percent) <= f.Want
	return f
}

func inMillis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// measure runs all measurements on one cluster, letting it recover in between. It prints a line per
// measurement, then the whole table as JSON.
func measure(ctx context.Context, out io.Writer, p workspace, rows []measurement, runs int) error {
	c, err := startCluster(ctx, p, "times", nil)
	if err != nil {
		return err
	}
	defer c.close()
	all := []figures{}
	for _, m := range rows {
		var took []time.Duration
		for range (runs + m.each - 1) / m.each {
			d, err := m.once(ctx, out, c)
			if err != nil {
				return fmt.Errorf("%s, run %d: %w", m.name, len(took)+1, err)
			}
			took = append(took, d)
		}
		f := m.figure(took)
		all = append(all, f)
		_, err := fmt.Fprintf(out, "%-46s %4d runs  p50 %5.0f  p99 %5.0f  max %5.0f ms  %d within %.0f ms\n",
			f.What, f.Runs, f.P50, f.P99, f.Max, f.Within, f.Want)
		if err != nil {
			return err
		}
	}
	line, err := json.Marshal(map[string]any{"times": all})
	if err == nil {
		_, err = fmt.Fprintf(out, "%s\n", line)
	}
	if slices.ContainsFunc(all, func(f figures) bool { return !f.Met }) {
		err = errors.Join(err, errors.New("a timing target was missed"))
	}
	return errors.Join(err, c.stop(ctx))
}

// once takes one sample. If it misses the target, once prints the gates' state changes.
func (m measurement) once(ctx context.Context, out io.Writer, c *cluster) (time.Duration, error) {
	hit, err := m.to(ctx, c)
	if err != nil {
		return 0, err
	}
	end, err := m.inject(ctx, c, hit)
	if err != nil {
		return 0, err
	}
	from := time.Now()
	took, err := m.take(ctx, c, hit, from)
	if err != nil {
		return 0, err
	}
	for _, n := range c.nodes {
		if took > m.want && !slices.Contains(hit, n) {
			if _, err := fmt.Fprintf(out, "  %v: %s:%s\n", took, n.ID, n.gate.history(from)); err != nil {
				return 0, err
			}
		}
	}
	if _, err := end(ctx); err != nil {
		return 0, err
	}
	if err := c.waitOpen(ctx, time.Now(), c.nodes); err != nil {
		return 0, err
	}
	return took, harness.Pause(ctx, settled)
}
