package bench

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/telemetry/tracing"
)

// Overhead is the share of replay throughput that metrics and default tracing cost.
type Overhead struct {
	Percent      float64 `json:"percent"` // median of the pairs of replays
	P25Percent   float64 `json:"p25_percent"`
	P75Percent   float64 `json:"p75_percent"`
	MessagesPerS int64   `json:"messages_per_s"` // with telemetry
	OrdersTraced uint64  `json:"orders_traced"`  // in each replay, including refused orders
}

// measureOverhead replays a recording in pairs, with and without telemetry. The order within a pair
// alternates, so that drift in the machine's speed cancels out.
func measureOverhead(ctx context.Context, path *backtest.Recording, cfg PathConfig, hash string) (*Overhead, error) {
	var (
		out    Overhead
		costs  []float64
		traced []Row
	)
	pairs := cfg.Loops
	for i := range pairs {
		cfg.progress(pairs+i+1, "replay with and without telemetry")
		var rows [2]Row
		var live liveTelemetry
		sides := [2]*backtest.Recording{path, path.WithHooks(live.hooks)}
		for _, side := range []int{i % 2, 1 - i%2} {
			row, summary, err := loop(ctx, sides[side], path.Report().Messages)
			live.Tracer.Close()
			if err != nil {
				return nil, err
			}
			if *summary.EventHash != hash {
				return nil, errors.New("replay is not deterministic: telemetry changed the event hash")
			}
			rows[side] = row
		}
		metrics, err := live.Metrics.Snapshot()
		if err != nil {
			return nil, err
		}
		out.OrdersTraced = uint64(metrics.Sum("failshut_gate_check_seconds_count"))
		costs = append(costs, math.Round(1e4*(1-float64(rows[1].Achieved)/float64(max(1, rows[0].Achieved))))/100)
		traced = append(traced, rows[1])
	}
	slices.Sort(costs)
	out.P25Percent, out.Percent, out.P75Percent = costs[pairs/4], costs[pairs/2], costs[3*pairs/4]
	out.MessagesPerS = medianOf(traced).Achieved
	return &out, nil
}

// liveTelemetry holds the hooks that a live node has by default.
type liveTelemetry struct{ node.Hooks }

// hooks returns the live hooks in addition to the replay's own.
func (l *liveTelemetry) hooks(sys *actors.System, replay node.Hooks) node.Hooks {
	_, l.Hooks = node.NewMetrics()
	l.Tracer = node.NewTracer(config.DefaultTelemetry(), tracing.Config{Clock: costedClock{sys, time.Now()}, Metrics: l.Metrics})
	h := l.Hooks
	h.Delivered, h.Intent, h.Ended = replay.Delivered, replay.Intent, replay.Ended
	h.Order = func(e node.OrderEvent) {
		replay.Order(e)
		l.Order(e)
	}
	h.Strategy.Refused = func(name, reason string, n int) {
		replay.Strategy.Refused(name, reason, n)
		l.Strategy.Refused(name, reason, n)
	}
	return h
}

// costedClock makes each reading of the virtual clock as slow as one of the real clock.
type costedClock struct {
	*actors.System
	start time.Time
}

func (c costedClock) Mono() int64 { return c.System.Mono() + min(0, int64(time.Since(c.start))) }
