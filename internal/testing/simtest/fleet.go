package simtest

import (
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/risk/risktest"
	"github.com/failshut/failshut/venues/sim"
)

// FleetConfig is one run of several nodes.
type FleetConfig struct {
	Seed  uint64
	Steps int
	// Defect is built into every life of every node: Parts, Ear, Frozen and Deaf of it. The zero value is none.
	Defect Defect
	// Trace gets a line for each entry of the log and each of the exchange's ledger, in the order in which they came. Nil: none.
	Trace io.Writer
}

// FleetResult is what a run of several nodes showed. Findings is empty when every promise was kept.
type FleetResult struct {
	// Seen counts what happened. Of each trouble "orders while …" says how many orders the exchange took meanwhile.
	Seen     map[string]int
	Findings []string
}

// Bounds of a fleet.
const (
	fleetSize   = 3
	fleetStep   = 6 * time.Millisecond // the longest that passes in a step
	fleetOpens  = 30 * time.Second     // within which all is open again once nothing troubles it
	mostTrouble = 2 * time.Second      // that a node sleeps, or is cut off, at once
)

// fleet is several nodes, the log that they share, and the exchange that each trades at for an account of its own.
type fleet struct {
	cfg       FleetConfig
	rng       *rand.Rand
	now       int64 // since the run began
	venue     *sim.Venue
	kept      *sim.Ledger
	catalogue *market.Catalogue
	members   []*member
	log       *sharedLog
	truth     *truth
	lean      int  // percent of the orders that buy
	calm      bool // nothing goes wrong any more, and nobody decides
	seen      map[string]int
	findings  []string
}

// instruments of a fleet, and what they are worth.
var (
	bolt        = market.MustListed("SIM", "BOLT")
	instruments = [...]market.Instrument{acme, bolt}
	mids        = [...]market.Price{100 * 1_000_000_000, 50 * 1_000_000_000}
)

// Fleet has three nodes trade under limits that they share, while processes end and sleep, links break, the log loses, repeats and delays
// what they propose, leaders change, and operators trip, reset and move limits. After every step the exchange's ledger is the judge: what
// could still come of what it holds, and of what is on its way there, is within every limit. An error is a run that could not be carried out.
func Fleet(cfg FleetConfig) (FleetResult, error) {
	f, err := newFleet(cfg)
	if err != nil {
		return FleetResult{}, fmt.Errorf("seed %d: %w", cfg.Seed, err)
	}
	for n := 0; n < cfg.Steps && len(f.findings) == 0 && err == nil; n++ {
		err = f.step()
	}
	if len(f.findings) == 0 && err == nil {
		err = f.settle()
	}
	if err != nil {
		return FleetResult{f.seen, f.findings}, fmt.Errorf("seed %d at %v: %w", cfg.Seed, time.Duration(f.now), err)
	}
	return FleetResult{f.seen, f.findings}, nil
}

func newFleet(cfg FleetConfig) (*fleet, error) {
	f := &fleet{cfg: cfg, rng: rand.New(rand.NewPCG(cfg.Seed, 1000)), kept: sim.KeepLedger(), seen: map[string]int{}}
	f.lean = 20 + f.rng.IntN(61)
	exchange := sim.DefaultConfig()
	exchange.Seed, exchange.Dedupe, exchange.MarkEvery = cfg.Seed, sim.DedupeNone, 0
	exchange.Flow = sim.DefaultFlow()
	exchange.Flow.Rate, exchange.Flow.TradeShareBps = 50, 5000
	var contracts []market.Contract
	for i, in := range instruments {
		c := market.Contract{
			Instrument: in, Currency: "USD", Tick: 10_000_000, Lot: market.Unit, MinQty: market.Unit, MaxQty: 1000 * market.Unit, Multiplier: market.One,
		}
		contracts = append(contracts, c)
		exchange.Listings = append(exchange.Listings, sim.Listing{Contract: c, Reference: mids[i]})
	}
	for i := range fleetSize {
		m := newMember(f, i)
		f.members = append(f.members, m)
		s := sim.DefaultSession(m.account)
		s.COD = []sim.COD{sim.CODOff, sim.CODBoth}[f.rng.IntN(2)]
		exchange.Sessions = append(exchange.Sessions, s)
		for _, x := range []manner{calm, late}[f.rng.IntN(2)].faults(s.ID) {
			x.ID += " " + string(s.ID)
			exchange.Faults = append(exchange.Faults, x)
		}
	}
	var err error
	if f.catalogue, err = market.NewCatalogue(contracts); err != nil {
		return nil, err
	}
	engine, err := sim.NewEngine(exchange)
	if err != nil {
		return nil, err
	}
	f.truth = newTruth(f)
	f.venue = sim.NewVenue(engine, sim.Outlets{Ledger: f.kept, Clock: f.clock, Line: f.truth.line})
	if err := f.venue.Open(f.clock()); err != nil {
		return nil, err
	}
	if f.log, err = newSharedLog(f); err != nil {
		return nil, err
	}
	for _, m := range f.members {
		if err := m.start(); err != nil {
			return nil, err
		}
	}
	return f, nil
}

// clock is that of the exchange.
func (f *fleet) clock() market.Timestamp { return started + market.Timestamp(f.now) }

func (f *fleet) chance(percent int) bool { return f.rng.IntN(100) < percent }

// within draws a moment that is at most so far away.
func (f *fleet) within(d time.Duration) int64 { return f.now + 1 + f.rng.Int64N(int64(d)) }

func (f *fleet) find(format string, args ...any) {
	f.findings = append(f.findings, fmt.Sprintf("%v: ", time.Duration(f.now))+fmt.Sprintf(format, args...))
}

// tell writes a line of the trace.
func (f *fleet) tell(format string, args ...any) {
	if f.cfg.Trace != nil {
		_, _ = fmt.Fprintf(f.cfg.Trace, "%v "+format+"\n", append([]any{time.Duration(f.now)}, args...)...) // whoever reads it sees what is missing
	}
}

// fleetRules are limits that bind: of an instrument all accounts together may have what one and a half may have alone.
func fleetRules(m *member) (risk.Config, error) {
	other := m.f.members[(m.at+fleetSize-1)%len(m.f.members)] // for which this one stands by
	var own []risk.Entitlement
	for _, a := range []market.Account{m.account, other.account} {
		own = append(own, risk.Entitlement{Account: a, Strategies: []string{strategy}, Instruments: instruments[:]})
	}
	c := risktest.Config(own...)
	c.Duties = []risk.Duty{{Account: m.account}, {Account: other.account, Before: []string{other.name}}}
	c.Node, c.MaxOrders, c.Opening.AdoptAfter = m.name, 512, 300*time.Millisecond
	c.Opening.OrphanAfter, c.Escrow.ReturnAfter, c.Permission.CancelAfter = time.Second, 200*time.Millisecond, time.Second
	for i, l := range c.Limits {
		value, tight := fleetLimits[l.Scope.String()+" "+l.Measure.String()]
		if !tight {
			continue
		}
		var err error
		if c.Limits[i], err = risk.ParseLimit(l.Scope.String(), l.Measure.String(), value); err != nil {
			return c, err
		}
	}
	return c, nil
}

var fleetLimits = map[string]string{
	"*/*/+ max_long_qty": "30", "*/*/+ max_short_qty": "30", "+/*/+ max_long_qty": "20", "+/*/+ max_short_qty": "20",
	"*/*/* max_long_notional": "4000", "*/*/* max_short_notional": "4000", "*/*/* max_gross": "6000", "+/*/* max_long_notional": "2500",
}

// step lets a little time pass, and every node do one thing.
func (f *fleet) step() error {
	f.now += f.rng.Int64N(int64(fleetStep))
	for at, due := f.venue.Next(); due && at <= f.clock(); at, due = f.venue.Next() {
		if err := f.venue.Tick(f.clock()); err != nil {
			return err
		}
	}
	if !f.calm {
		if err := f.trouble(); err != nil {
			return err
		}
	}
	for _, m := range f.members {
		m.wake()
		m.act()
	}
	f.log.run()
	for _, m := range f.members {
		if err := m.look(); err != nil {
			return err
		}
	}
	f.truth.judge()
	return f.venue.Err()
}
