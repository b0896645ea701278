package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/bench/internal/tickrig"
	"github.com/failshut/failshut/bench/load"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/util/meter"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// ErrGate is wrapped by the error returned for an invalid [GateConfig].
var ErrGate = errors.New("bench gate: invalid configuration")

// GateConfig configures [Gate], the benchmark of pre-trade risk checks.
type GateConfig struct {
	Defs       strategy.Defs
	Duration   time.Duration // length of each run, at most 20 s
	Runs       int
	Thresholds []string
	Progress   func(run, of int, what string) // optional; called before each run
}

// maxGateDuration keeps a run within one trading lease, which the benchmark does not renew.
const maxGateDuration = 20 * time.Second

// Validate returns an error that lists every invalid field.
func (c GateConfig) Validate() error {
	var errs []error
	if c.Duration <= 0 || c.Duration > maxGateDuration || c.Runs < 1 {
		errs = append(errs, fmt.Errorf("duration = %s and runs = %d, want both above 0 and a duration of at most %s", c.Duration, c.Runs, maxGateDuration))
	}
	_, err := checkThresholds(c.Thresholds, orderFigures(Row{}))
	return configError(ErrGate, append(errs, err))
}

// Gate measures pre-trade risk checks on one goroutine, with every control enabled at all six
// levels, from firm-wide down to one strategy in one instrument. The latency includes two clock
// readings but not the release of the order's exposure.
func Gate(ctx context.Context, cfg GateConfig) (Answer, error) {
	if err := cfg.Validate(); err != nil {
		return Answer{}, err
	}
	a := Answer{Schema: Schema, Bench: "gate", Mode: "six scopes, every control", Machine: machine(), Notes: []string{
		"alternating buy and sell limit orders for one account; latency includes reading the clock, but not closing the order",
		"the rate counts only time spent in checks, on one core; orders repeat every 1,000 and the duplicate window is 1 ms",
	}}
	for i := range cfg.Runs {
		if cfg.Progress != nil {
			cfg.Progress(i+1, cfg.Runs, "gate")
		}
		row, err := cfg.run(ctx)
		if err != nil {
			return a.partial(ctx, err)
		}
		a.Runs = append(a.Runs, row)
	}
	a.Median = medianOf(a.Runs)
	a.Medians = []Row{a.Median}
	figures := orderFigures(a.Median)
	a.Targets = []Target{atMost("allocations per check", new(figures["allocs_per_op"]), 0)}
	var err error
	a.Thresholds, err = checkThresholds(cfg.Thresholds, figures)
	return a, err
}

func (c GateConfig) run(ctx context.Context) (Row, error) {
	g, err := openGateRig(c.Defs)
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
	for range 2 * len(ids) { // warm up until the gate's tables stop growing
		if err := pass(); err != nil {
			return Row{}, err
		}
	}
	took, spent, n = load.NewLatencies(), 0, 0
	m := meter.Start()
	for end := m.Began.Add(c.Duration); ctx.Err() == nil; {
		for range 1000 {
			if err := pass(); err != nil {
				return Row{}, err
			}
		}
		if time.Now().After(end) {
			break
		}
	}
	row := stopRow(m, max(1, n))
	row.System, row.Achieved = "gate", int64(float64(n)/max(spent.Seconds(), 1e-9))
	row.setLatencies(took)
	return row, ctx.Err()
}

// gateRig is a risk engine with an open gate and a constant, live price.
type gateRig struct {
	gate     *risk.Gate
	traded   market.Instrument
	strategy string
	start    time.Time

	holder *risk.Holder
	log    risk.Log
	queue  []risk.Message
}

// step delivers the queued messages to the lease holder.
func (g *gateRig) step() {
	now := g.reading(time.Now())
	for len(g.queue) > 0 {
		m := g.queue[0]
		g.queue = g.queue[1:]
		for _, p := range slices.Clone(g.holder.Step(now, m)) {
			g.queue = append(g.queue, p.Done(g.log.Propose(context.Background(), p.Command)))
		}
	}
}

// gateMid is the mid price.
const gateMid = 100 * market.Price(market.Unit)

// gatePrices is the number of distinct order prices. It is small enough to stay inside the collar
// and to exercise the duplicate check.
const gatePrices = 1000

// Price returns a constant quote, so that the measurement excludes reading market data.
func (g *gateRig) Price(i market.Instrument) (risk.Price, bool) {
	return risk.Price{Bid: gateMid - 1e7, Ask: gateMid + 1e7, Last: gateMid, State: risk.PriceLive, Mono: 1}, i == g.traded
}

func (g *gateRig) reading(now time.Time) risk.Reading {
	return risk.Reading{Wall: now.UnixNano(), Mono: int64(now.Sub(g.start)) + 1}
}

func (g *gateRig) order(n uint64, id market.ClOrdID) risk.Intent {
	in := risk.Intent{
		ID: id, Account: nodeplan.PaperAccount, Strategy: g.strategy, Instrument: g.traded, Side: market.Buy, Type: market.Limit, TIF: market.Day,
		Qty: market.Unit, Price: gateMid - market.Price(n%gatePrices)*1e7,
	}
	if n%2 == 1 {
		in.Side, in.Price = market.Sell, gateMid+market.Price(n%gatePrices)*1e7
	}
	return in
}

func openGateRig(defs strategy.Defs) (*gateRig, error) {
	g := &gateRig{traded: market.MustListed("SIM", "ACME"), strategy: "cross", start: time.Now()}
	plan, err := nodeplan.Paper("SIM", []market.Instrument{g.traded}, g.strategy, defs)
	if err != nil {
		return nil, err
	}
	c := plan.Risk
	c.Controls.MaxAge, c.Controls.DuplicateWindow = time.Hour, time.Millisecond
	for i := range c.Limits {
		if l := &c.Limits[i]; l.Measure == risk.SubmitRate || l.Measure == risk.SubmitBurst || l.Measure == risk.MaxOrderToTrade {
			l.Value = highLimit
		}
	}
	catalogue, err := market.NewCatalogue(plan.Contracts)
	if err != nil {
		return nil, err
	}
	engine, err := risk.NewEngine(c, risk.Deps{Nonce: 1, Catalogue: catalogue, Prices: g, Trips: &risk.MemTrips{}})
	if err != nil {
		return nil, err
	}
	g.gate = engine.Gate(nodeplan.PaperAccount)
	g.gate.Restore(nil, nil)
	g.log = risk.NewMemoryLog(engine.Machine(), 1)
	g.holder = risk.NewHolder(engine, g.log, "bench")
	g.queue = []risk.Message{
		risk.Leading{Term: 1, Yes: true},
		risk.Journal{State: risk.JournalOK, Group: "10", Epoch: 1},
		risk.Session{Account: nodeplan.PaperAccount, Up: true},
		risk.Reconciled{Account: nodeplan.PaperAccount, Epoch: 1},
	}
	engine.Post(func(m risk.Message) error {
		g.queue = append(g.queue, m)
		return nil
	})
	for end := g.start.Add(waitTimeout); time.Now().Before(end); g.queue = append(g.queue, risk.Renew{}) {
		g.step()
		if !engine.Gatez(g.reading(time.Now()), "").Open {
			continue
		}
		_, err := g.gate.Check(g.order(0, "00BENCH"), g.reading(time.Now()))
		g.gate.Veto("00BENCH")
		if !errors.Is(err, risk.ErrNoCapacity) { // otherwise the next step requests capacity
			return g, err
		}
	}
	return nil, fmt.Errorf("%w: the pre-trade risk gate still blocks orders: %s", errRig,
		tickrig.Blockers(engine.Gatez(g.reading(time.Now()), "").Why))
}
