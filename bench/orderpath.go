package bench

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/failshut/failshut/bench/load"
	"github.com/failshut/failshut/internal/util/meter"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy"
)

// Performance targets.
const (
	orderAllocs   = 28         // per order, even under overload
	cancelP99     = 50_000_000 // ns
	restartTarget = 2_000_000_000
)

// passivePrice is too far from the market to fill, but inside the price collar.
const passivePrice = 90 * market.Price(1_000_000_000)

// DeskPath measures the time from an order decision until the order reaches the venue session,
// through the mailbox, risk checks and journal. It sends immediate-or-cancel orders that never
// fill, at a fixed rate. Each run also measures a plain write and fdatasync as a baseline.
// Overload is not an error: the row holds the rate of the orders sent, and counts the others.
func DeskPath(ctx context.Context, cfg DeskConfig) (Answer, error) {
	if err := cfg.Validate(); err != nil {
		return Answer{}, err
	}
	a := Answer{Schema: Schema, Bench: "path", Mode: cfg.Mode, Machine: machine(), Notes: []string{
		"latency runs from the order decision, through mailbox, risk checks and journal, to the in-process venue session",
		"bare fdatasync: baseline of one writer that repeatedly writes and syncs a 256-byte record",
	}}
	bare := JournalConfig{Dir: cfg.Dir, Producers: 1, Bytes: 256, Duration: cfg.Duration, Runs: 1}
	dir, err := os.MkdirTemp(cfg.Dir, "failshut-bench-path-")
	if err != nil {
		return Answer{}, fmt.Errorf("create a directory for the disk baseline measurement: %w", err)
	}
	for i := range cfg.Runs {
		cfg.progress(2*i+1, 2*cfg.Runs, bareSync)
		row, err2 := bare.bare(ctx, filepath.Join(dir, fmt.Sprint(i)))
		if err2 != nil {
			err = err2
			break
		}
		a.Runs = append(a.Runs, row)
		cfg.progress(2*i+2, 2*cfg.Runs, cfg.Mode)
		if row, err = cfg.runOrders(ctx); err != nil {
			break
		}
		a.Runs = append(a.Runs, row)
	}
	if err := errors.Join(err, os.RemoveAll(dir)); err != nil {
		return a.partial(ctx, err)
	}
	disk, ours := medianSystem(a.Runs, bareSync), medianSystem(a.Runs, cfg.Mode)
	a.Medians, a.Median = []Row{disk, ours}, ours
	if ours.Overloaded {
		a.Notes = append(a.Notes, fmt.Sprintf("overloaded: %d of %d offered orders per second were sent, counting the time to empty the queue; "+
			"latencies cover only those", ours.Achieved, cfg.Rate))
	}
	a.Targets = []Target{atMost("allocations per order", &ours.AllocsPerOp, orderAllocs)}
	a.Thresholds, err = checkThresholds(cfg.Thresholds, deskFigures(ours))
	return a, err
}

func figure(v *int64) *float64 {
	if v == nil {
		return nil
	}
	return new(float64(*v))
}

func (c DeskConfig) progress(run, of int, what string) {
	if c.Progress != nil {
		c.Progress(run, of, what)
	}
}

// runOrders performs one run on a fresh node.
func (c DeskConfig) runOrders(ctx context.Context) (row Row, err error) {
	r, err := c.openRig(ctx)
	if err != nil {
		return Row{}, err
	}
	took := load.NewLatencies()
	warm := min(c.ordersIn(warmUp), maxWarmUpOrders)
	if _, err = c.offer(ctx, r, 0, warm); err == nil { // lets the node acquire limit capacity
		err = r.until(ctx, "the warm-up orders to close", func() bool { return r.demo.Node().Account(benchAccount).Live == 0 })
	}
	if err == nil {
		r.sent.Store(new(func(n orders.New) { took.Record(r.demo.Node().Now().Mono - n.Decided) }))
		row, err = c.offer(ctx, r, warm, c.ordersIn(c.Duration))
		r.sent.Store(nil)
	}
	err = errors.Join(err, r.close(ctx), ctx.Err())
	row.setLatencies(took)
	return row, err
}

// The warm-up before a measurement ends at whichever of these limits it reaches first.
const (
	warmUp          = 2 * time.Second
	maxWarmUpOrders = 10_000
)

// ordersIn returns the number of orders that are offered in d, at least 1.
func (c DeskConfig) ordersIn(d time.Duration) int { return max(1, int(float64(c.Rate)*d.Seconds())) }

// offer places n orders at c.Rate, numbered from from+1, and waits until each has been sent or
// refused. The row's rate and costs count only the orders that were sent.
func (c DeskConfig) offer(ctx context.Context, r *rig, from, n int) (Row, error) {
	r.outcomes.take()
	m := meter.Start()
	err := c.pace(ctx, from, n, func(nth int) error {
		err := r.placeIOC(nth)
		if errors.Is(err, mailbox.ErrFull) {
			r.outcomes.refuse(strategy.ReasonFull)
			return nil
		}
		return err
	})
	if err == nil {
		err = r.until(ctx, fmt.Sprintf("%d orders to be sent or refused", n), func() bool { return r.outcomes.total() >= n })
	}
	if err != nil {
		return Row{}, err
	}
	counts := r.outcomes.take()
	row := stopRow(m, uint64(max(1, counts.Sent))) //nolint:gosec // above 0
	if counts.Sent == 0 {
		row.Achieved = 0
	}
	row.System, row.Offered, row.OrderCounts = c.Mode, new(int64(c.Rate)), &counts
	row.Overloaded = counts.refusedPercent() > 1 || float64(row.Achieved) < 0.9*float64(c.Rate)
	return row, nil
}

// placeIOC submits an immediate-or-cancel order that will not fill.
func (r *rig) placeIOC(nth int) error { return r.place(nth, market.Unit, passivePrice, market.IOC) }

// pace calls do n times, on a fixed schedule of c.Rate calls per second. The calls are numbered
// starting at from+1.
func (c DeskConfig) pace(ctx context.Context, from, n int, do func(nth int) error) error {
	start := time.Now()
	timer := time.NewTimer(0) // reused, so that pacing adds no allocations to the count
	defer timer.Stop()
	for i := 0; i < n && ctx.Err() == nil; i++ {
		due := start.Add(time.Duration(i) * time.Second / time.Duration(c.Rate))
		if wait := time.Until(due); wait > 0 {
			timer.Reset(wait)
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-timer.C:
			}
		}
		if err := do(from + i + 1); err != nil {
			return fmt.Errorf("place order %d: %w", i+1, err)
		}
	}
	return ctx.Err()
}

// DeskView is the result of an order latency or risk check benchmark formatted for display.
type DeskView struct {
	Bench   string            `json:"bench"`
	Machine string            `json:"machine"`
	Rows    []DeskViewRow     `json:"rows"`
	Refused []DeskViewRefusal `json:"refused,omitempty"`
	Targets []ViewTarget      `json:"targets"`
	Bounds  []ViewTarget      `json:"thresholds"`
	Notes   []ViewNote        `json:"notes"`
}

// DeskViewRow is one row of a [DeskView]: the median run of one benchmarked system, formatted for
// display.
type DeskViewRow struct {
	System string `json:"system"`
	Rate   string `json:"ops/s"`
	P50    string `json:"p50"`
	P90    string `json:"p90"`
	P99    string `json:"p99"`
	Max    string `json:"max"`
	Allocs string `json:"allocs/op"`
}

// DeskViewRefusal is the number of orders that the median run refused for one reason.
type DeskViewRefusal struct {
	Reason string `json:"reason"`
	Orders int    `json:"orders"`
	Share  string `json:"share"` // of the offered orders
}

// DeskView formats the result of an order latency or risk check benchmark for display.
func (a Answer) DeskView() DeskView {
	v := a.View()
	out := DeskView{
		Bench: fmt.Sprintf("%s, %s; %s", a.Bench, a.Mode, a.runsEach()), Machine: v.Machine, Rows: []DeskViewRow{}, Targets: v.Targets, Bounds: v.Bounds, Notes: v.Notes,
	}
	for _, r := range a.Medians {
		out.Rows = append(out.Rows, DeskViewRow{
			System: r.System, Rate: number(figure(&r.Achieved)), P50: nanos(r.P50), P90: nanos(r.P90), P99: nanos(r.P99), Max: nanos(r.Max),
			Allocs: strconv.FormatFloat(r.AllocsPerOp, 'f', 0, 64),
		})
	}
	if c := a.Median.OrderCounts; c != nil {
		for _, reason := range slices.Sorted(maps.Keys(c.Refusals)) {
			n := c.Refusals[reason]
			out.Refused = append(out.Refused, DeskViewRefusal{reason, n, number(new(100*float64(n)/float64(c.Sent+c.refused()))) + "%"})
		}
	}
	return out
}
