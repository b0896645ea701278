package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/bench/load"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/util/meter"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/supervision"
)

// failureCase selects the components that fail while orders are being cancelled.
type failureCase struct {
	name                string
	quorum, boxes, disk bool
}

// failureCases lists the failures that must not prevent cancels. The names are JSON values and must
// not change.
var failureCases = []failureCase{
	{name: "nothing broken"},
	{name: "quorum lost", quorum: true},
	{name: "mailboxes full", boxes: true},
	{name: "journal dead", disk: true},
	{name: "all of it", quorum: true, boxes: true, disk: true},
}

// tripTarget is the target time from a trip until the node refuses new orders.
const tripTarget = 1e6 // ns

// DeskCancel measures the time from a cancel-all request until each cancel reaches the venue
// session, and the time a kill switch takes to block new orders. It does so on a healthy node and
// with lost quorum, full mailboxes and a failed journal, using a fresh node for each case.
func DeskCancel(ctx context.Context, cfg DeskConfig) (Answer, error) {
	if err := cfg.Validate(); err != nil {
		return Answer{}, err
	}
	a := Answer{Schema: Schema, Bench: "path", Mode: "cancel", Machine: machine(), Notes: []string{
		fmt.Sprintf("latency runs from a cancel-all of %d open orders until each cancel reaches the in-process venue session", cfg.Orders),
		"quorum lost: Raft rejects proposals; mailboxes full: the order queue is kept full; journal dead: fdatasync fails",
		"timing starts before the failure is injected",
		"trip latency runs until the gates refuse orders, and excludes writing the trip to disk",
	}}
	trips := map[string][]int64{}
	for i := range cfg.Runs {
		for j, failure := range failureCases {
			cfg.progress(i*len(failureCases)+j+1, cfg.Runs*len(failureCases), failure.name)
			row, trip, err := cfg.runCancel(ctx, failure)
			if err != nil {
				return a.partial(ctx, fmt.Errorf("%s: %w", failure.name, err))
			}
			a.Runs, trips[failure.name] = append(a.Runs, row), append(trips[failure.name], trip)
		}
	}
	for _, failure := range failureCases {
		row := medianSystem(a.Runs, failure.name)
		a.Medians = append(a.Medians, row)
		a.Targets = append(a.Targets, atMost("cancel latency p99 (ns), "+failure.name, figure(row.P99), cancelP99), atMost("median trip latency (ns), "+failure.name, new(float64(slices.Sorted(slices.Values(trips[failure.name]))[cfg.Runs/2])), tripTarget))
	}
	a.Median = a.Medians[len(a.Medians)-1]
	var err error
	a.Thresholds, err = checkThresholds(cfg.Thresholds, deskFigures(a.Median))
	return a, err
}

// rejectingLog rejects every proposal, like a cluster that has lost quorum.
type rejectingLog struct{ term uint64 }

func (rejectingLog) Propose(context.Context, []byte) (uint64, error) { return 0, risk.ErrNotAppended }
func (l rejectingLog) Term() uint64                                  { return l.term }

// runCancel performs one run. trip is the kill switch latency in nanoseconds.
func (c DeskConfig) runCancel(ctx context.Context, failure failureCase) (row Row, trip int64, err error) {
	r, err := c.openRig(ctx)
	if err != nil {
		return Row{}, 0, err
	}
	defer func() { err = errors.Join(err, r.close(ctx)) }()
	if err := c.openOrders(ctx, r); err != nil {
		return Row{}, 0, err
	}
	took, gone := load.NewLatencies(), &atomic.Int64{}
	live := int64(r.demo.Node().Account(benchAccount).Live)
	m := meter.Start()
	record := func(market.ClOrdID) {
		took.Record(time.Since(m.Began).Nanoseconds())
		gone.Add(1)
	}
	r.cancelSent.Store(&record)
	stop := c.inject(ctx, r, failure)
	defer stop()
	if err := r.demo.Node().Tell(benchAccount, orders.CancelAll{Why: "bench"}); err != nil {
		return Row{}, 0, err
	}
	if err := r.until(ctx, fmt.Sprintf("%d cancels to be sent", live), func() bool { return gone.Load() >= live }); err != nil {
		return Row{}, 0, err
	}
	row = stopRow(m, uint64(max(1, live))) //nolint:gosec // above 0
	r.cancelSent.Store(nil)
	if failure.disk {
		if err := r.until(ctx, "the journal to fail", func() bool { return r.demo.Node().Account(benchAccount).Journal == journal.Dead }); err != nil {
			return Row{}, 0, err
		}
	}
	trip = r.timeTrip()
	stop()
	if err := r.until(ctx, "all orders to close", func() bool { return r.demo.Node().Account(benchAccount).Live == 0 }); err != nil {
		return Row{}, 0, err
	}
	row.System = failure.name
	row.setLatencies(took)
	return row, trip, nil
}

// timeTrip trips the firm-wide kill switch and returns the nanoseconds until it took effect.
func (r *rig) timeTrip() int64 {
	began := time.Now()
	r.demo.Node().TripFirm("bench", "bench")
	return r.latched.Load().Sub(began).Nanoseconds()
}

// openOrders places orders until c.Orders of them are open at the exchange.
func (c DeskConfig) openOrders(ctx context.Context, r *rig) error {
	nth := 0
	for end := time.Now().Add(2 * waitTimeout); ; {
		s := r.demo.Node().Account(benchAccount)
		live := s.Live
		missing := c.Orders - live
		inFlight := s.ByStatus[orders.StatusNew] != live || live+int(r.refusals.Load()+r.closed.Load()) != nth
		if missing <= 0 && !inFlight {
			return nil
		}
		if time.Now().After(end) {
			return r.until(ctx, fmt.Sprintf("%d open orders", c.Orders), func() bool { return false })
		}
		for range min(missing, 100) {
			if inFlight {
				break
			}
			nth++
			if err := r.place(nth, market.Unit, passivePrice, market.GTC); err != nil {
				return err
			}
		}
		if err := meter.Pause(ctx, 150*time.Millisecond); err != nil { // wait for the account status to update
			return err
		}
	}
}

// inject starts the selected failures. The returned function stops flooding the mailbox.
func (c DeskConfig) inject(ctx context.Context, r *rig, failure failureCase) (stop func()) {
	n := r.demo.Node()
	if failure.quorum {
		n.SetReplicatedLog(rejectingLog{term: 1})
	}
	if failure.disk {
		r.disk.broken.Store(true)
		_ = r.place(1<<20, market.Unit, passivePrice, market.IOC) // forces a journal write; a refusal is harmless
	}
	if !failure.boxes {
		return func() {}
	}
	flood, end := context.WithCancel(ctx)
	over := make(chan struct{})
	go func() {
		defer close(over)
		for nth := 2 << 20; flood.Err() == nil; nth++ {
			_ = r.place(nth, market.Unit, passivePrice, market.IOC) // errors are expected once the mailbox is full
		}
	}()
	return func() { end(); <-over }
}

// DeskRestart measures how long an account with open orders takes to resume trading after its
// session crashes. That includes replaying the journal, reconciling with the venue and opening the
// gate.
func DeskRestart(ctx context.Context, cfg DeskConfig) (Answer, error) {
	if err := cfg.Validate(); err != nil {
		return Answer{}, err
	}
	a := Answer{Schema: Schema, Bench: "path", Mode: "restart", Machine: machine(), Notes: []string{
		fmt.Sprintf("latency runs from the crash of a session with %d open orders until the account's gate reopens", cfg.Orders),
		"only the account restarts; the process, journal, Raft log and in-process exchange keep running",
	}}
	for i := range cfg.Runs {
		cfg.progress(i+1, cfg.Runs, "restart")
		row, err := cfg.runRestart(ctx)
		if err != nil {
			return a.partial(ctx, err)
		}
		a.Runs = append(a.Runs, row)
	}
	a.Median = medianOf(a.Runs)
	a.Medians = []Row{a.Median}
	a.Targets = []Target{atMost(fmt.Sprintf("restart time with %d open orders (ns)", cfg.Orders), figure(a.Median.P50), restartTarget)}
	var err error
	a.Thresholds, err = checkThresholds(cfg.Thresholds, deskFigures(a.Median))
	return a, err
}

func (c DeskConfig) runRestart(ctx context.Context) (row Row, err error) {
	r, err := c.openRig(ctx)
	if err != nil {
		return Row{}, err
	}
	defer func() { err = errors.Join(err, r.close(ctx)) }()
	if err := c.openOrders(ctx, r); err != nil {
		return Row{}, err
	}
	n := r.demo.Node()
	before := n.Account(benchAccount).Generation
	m := meter.Start()
	if err := n.Tree().Inject("venues/"+string(benchAccount)+"/session", supervision.Panic); err != nil {
		return Row{}, err
	}
	again := func() bool { return n.Account(benchAccount).Generation > before && r.open() }
	if err := r.until(ctx, "the account to reopen", again); err != nil {
		return Row{}, err
	}
	took := time.Since(m.Began).Nanoseconds()
	row = stopRow(m, 1)
	if live := n.Account(benchAccount).Live; live < c.Orders {
		return Row{}, fmt.Errorf("%w: %d orders are open after the restart, want %d", errRig, live, c.Orders)
	}
	row.System = "restart"
	sample := load.NewLatencies()
	sample.Record(took)
	row.setLatencies(sample)
	row.Max = &took // not limited to the histogram's range
	return row, nil
}
