package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/bench/load"
	"github.com/failshut/failshut/internal/nodeplan"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// ErrGate says that a benchmark of the gate was asked for something that there is not.
var ErrGate = errors.New("bench gate")

// GateConfig is a benchmark of the gate: one order after the other is checked in six scopes by every control, and ends by a fact of the venue.
type GateConfig struct {
	Defs       strategy.Defs
	Duration   time.Duration // of each run, at most 20 s
	Runs       int
	Thresholds []string
	Progress   func(run, of int, what string) // told before each run; nil: nobody
}

// longestGate keeps a run within one permission.
const longestGate = 20 * time.Second

// Validate lists every mistake.
func (c GateConfig) Validate() error {
	var errs []error
	if c.Duration <= 0 || c.Duration > longestGate || c.Runs < 1 {
		errs = append(errs, fmt.Errorf("duration = %s and runs = %d, want more than 0, and at most %s each", c.Duration, c.Runs, longestGate))
	}
	if _, err := judge(c.Thresholds, deskFigures(Row{})); err != nil {
		errs = append(errs, err)
	}
	if len(errs) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrGate, errors.Join(errs...))
}

// What the targets ask for.
const (
	gateMedian = 400 // ns
	gateTail   = 2000
	gateRate   = 2_000_000
)

// Gate measures checks. A check's time has both readings of the clock in it; its order's end has not.
func Gate(ctx context.Context, cfg GateConfig) (Answer, error) {
	if err := cfg.Validate(); err != nil {
		return Answer{}, err
	}
	a := Answer{Schema: Schema, Bench: "gate", Mode: "six scopes, every control", Machine: machine(), Notes: []string{
		"a limit order of one account, buy and sell in turns, clock included; it ends by a report of the venue, which is not timed",
		"rates are of the checks alone, on one core; duplicates are compared over a millisecond, so that as many fit, and one in a thousand says the same",
	}}
	for i := range cfg.Runs {
		if cfg.Progress != nil {
			cfg.Progress(i+1, cfg.Runs, "gate")
		}
		row, err := cfg.run(ctx)
		if err != nil {
			return Answer{}, err
		}
		a.Runs = append(a.Runs, row)
	}
	a.Median = medianOf(a.Runs)
	a.Medians = []Row{a.Median}
	figures := deskFigures(a.Median)
	a.Targets = []Target{
		atMost("check p50, ns", new(figures["p50"]), gateMedian), atMost("check p99, ns", new(figures["p99"]), gateTail),
		atMost("allocations a check", new(figures["allocs_per_op"]), 0), atLeast("checks a second on a core", new(figures["achieved"]), gateRate),
	}
	var err error
	a.Thresholds, err = judge(cfg.Thresholds, figures)
	return a, err
}

func (c GateConfig) run(ctx context.Context) (Row, error) {
	g, err := openGated(c.Defs)
	if err != nil {
		return Row{}, err
	}
	ids := make([]market.ClOrdID, 1<<14) // twice as many as the gate remembers
	for i := range ids {
		ids[i] = market.ClOrdID(fmt.Sprintf("00BENCH%09d", i))
	}
	var n uint64
	took, spent := load.NewLatencies(), time.Duration(0)
	pass := func() error {
		in := g.order(n, ids[n%uint64(len(ids))])
		n++
		began := time.Now()
		_, err := g.gate.Check(in, g.reading(began))
		d := time.Since(began)
		g.gate.Hold(risk.Held{Order: in.ID, Strategy: in.Strategy, Instrument: in.Instrument, Side: in.Side, Price: in.Price})
		took.Record(d.Nanoseconds())
		spent += d
		return err
	}
	for range 2 * len(ids) { // tables reach their size
		if err := pass(); err != nil {
			return Row{}, err
		}
	}
	took, spent, n = load.NewLatencies(), 0, 0
	m := startMeter()
	for end := m.start.Add(c.Duration); ctx.Err() == nil; {
		for range 1000 {
			if err := pass(); err != nil {
				return Row{}, err
			}
		}
		if time.Now().After(end) {
			break
		}
	}
	row := m.row(max(1, n))
	row.System, row.Achieved = "gate", int64(float64(n)/max(spent.Seconds(), 1e-9))
	row.times(took)
	return row, ctx.Err()
}

// gated is the risk of one node whose gate is open, and a book that is always live.
type gated struct {
	gate     *risk.Gate
	traded   market.Instrument
	strategy string
	start    time.Time

	holder *risk.Holder
	log    risk.Log
	queue  []risk.Message
}

// turn lets the holder do what there is to do.
func (g *gated) turn() {
	now := g.reading(time.Now())
	for len(g.queue) > 0 {
		m := g.queue[0]
		g.queue = g.queue[1:]
		for _, p := range slices.Clone(g.holder.Step(now, m)) {
			g.queue = append(g.queue, p.Done(g.log.Propose(context.Background(), p.Command)))
		}
	}
}

// gateMid is the middle of the book.
const gateMid = 100 * market.Price(market.Unit)

// gatePrices is how many orders are all different: within the collar, and few enough that duplicates are found.
const gatePrices = 1000

// Price is the book of gated: no gate is measured by how a board is read.
func (g *gated) Price(i market.Instrument) (risk.Price, bool) {
	return risk.Price{Bid: gateMid - 1e7, Ask: gateMid + 1e7, Last: gateMid, State: risk.PriceLive, Mono: 1}, i == g.traded
}

func (g *gated) reading(now time.Time) risk.Reading {
	return risk.Reading{Wall: now.UnixNano(), Mono: int64(now.Sub(g.start)) + 1}
}

func (g *gated) order(n uint64, id market.ClOrdID) risk.Intent {
	in := risk.Intent{
		ID: id, Account: nodeplan.PaperAccount, Strategy: g.strategy, Instrument: g.traded, Side: market.Buy, Type: market.Limit, TIF: market.Day,
		Qty: market.Unit, Price: gateMid - market.Price(n%gatePrices)*1e7,
	}
	if n%2 == 1 {
		in.Side, in.Price = market.Sell, gateMid+market.Price(n%gatePrices)*1e7
	}
	return in
}

func openGated(defs strategy.Defs) (*gated, error) {
	g := &gated{traded: market.MustListed("SIM", "ACME"), strategy: "cross", start: time.Now()}
	plan, err := nodeplan.Paper("SIM", []market.Instrument{g.traded}, g.strategy, defs)
	if err != nil {
		return nil, err
	}
	c := plan.Risk
	c.Controls.MaxAge, c.Controls.DuplicateWindow = time.Hour, time.Millisecond
	for i := range c.Limits {
		if l := &c.Limits[i]; l.Measure == risk.SubmitRate || l.Measure == risk.SubmitBurst || l.Measure == risk.MaxOrderToTrade {
			l.Value = mostMoney
		}
	}
	catalogue, err := market.NewCatalogue(plan.Contracts)
	if err != nil {
		return nil, err
	}
	desk, err := risk.NewDesk(c, risk.Parts{Nonce: 1, Catalogue: catalogue, Prices: g, Trips: &risk.MemTrips{}})
	if err != nil {
		return nil, err
	}
	g.gate = desk.Gate(nodeplan.PaperAccount)
	g.gate.Restore(nil, nil)
	g.log = risk.NewMemoryLog(desk.Machine(), 1)
	g.holder = risk.NewHolder(desk, g.log, "bench")
	g.queue = []risk.Message{
		risk.Leading{Term: 1, Yes: true},
		risk.Journal{State: risk.JournalOK, Group: "10", Epoch: 1},
		risk.Session{Account: nodeplan.PaperAccount, Up: true},
		risk.Reconciled{Account: nodeplan.PaperAccount, Epoch: 1},
	}
	desk.Post(func(m risk.Message) error {
		g.queue = append(g.queue, m)
		return nil
	})
	for end := g.start.Add(deskWait); time.Now().Before(end); g.queue = append(g.queue, risk.Renew{}) {
		g.turn()
		if !desk.Gatez(g.reading(time.Now()), "").Open {
			continue
		}
		_, err := g.gate.Check(g.order(0, "00BENCH"), g.reading(time.Now()))
		g.gate.Veto("00BENCH")
		if !errors.Is(err, risk.ErrNoCapacity) { // the holder asks for capacity at its next turn
			return g, err
		}
	}
	return nil, fmt.Errorf("%w: the gate did not open: %+v", errRig, desk.Gatez(g.reading(time.Now()), "").Why)
}
