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

// FleetConfig configures a multi-node simulation.
type FleetConfig struct {
	Seed  uint64
	Steps int
	// Defect is injected into every node. Only Deps, Inbound, Frozen and IgnoreTrips apply.
	Defect Defect
	// Trace, if not nil, receives the replicated log and the exchange's ledger, interleaved.
	Trace io.Writer
}

// FleetResult is the outcome of Fleet. Findings is empty if every check passed.
type FleetResult struct {
	// Seen counts events by name. The "orders while ..." keys count orders accepted during each
	// fault.
	Seen     map[string]int
	Findings []string
}

const (
	fleetSize    = 3
	fleetStep    = 6 * time.Millisecond // maximum virtual time per step
	fleetOpens   = 30 * time.Second     // deadline for reopening after all faults end
	maxFaultTime = 2 * time.Second      // maximum length of one pause or partition
)

// fleet is a simulated cluster: its nodes, their replicated log and the exchange.
type fleet struct {
	cfg       FleetConfig
	rng       *rand.Rand
	now       int64 // nanoseconds since the run began
	venue     *sim.Venue
	kept      *sim.Ledger
	catalogue *market.Catalogue
	members   []*member
	log       *sharedLog
	oracle    *oracle
	lean      int  // percentage of orders that are buys
	calm      bool // no more faults or new orders
	seen      map[string]int
	findings  []string
}

// The traded instruments and their mid prices.
var (
	bolt        = market.MustListed("SIM", "BOLT")
	instruments = [...]market.Instrument{acme, bolt}
	mids        = [...]market.Price{100 * 1_000_000_000, 50 * 1_000_000_000}
)

// Fleet simulates three nodes that trade under shared limits through crashes, pauses, partitions,
// elections, trips and limit changes. After every step it checks that the worst-case exposure,
// including orders in flight, is within every limit. An error means that the simulation could not
// run.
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
		for _, x := range []faultProfile{calm, late}[f.rng.IntN(2)].faults(s.ID) {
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
	f.oracle = newOracle(f)
	f.venue = sim.NewVenue(engine, sim.Outlets{Ledger: f.kept, Clock: f.clock, Line: f.oracle.line})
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

// clock returns the exchange's time.
func (f *fleet) clock() market.Timestamp { return started + market.Timestamp(f.now) }

func (f *fleet) chance(percent int) bool { return f.rng.IntN(100) < percent }

// within returns a random time up to d from now.
func (f *fleet) within(d time.Duration) int64 { return f.now + 1 + f.rng.Int64N(int64(d)) }

func (f *fleet) find(format string, args ...any) {
	f.findings = append(f.findings, fmt.Sprintf("%v: ", time.Duration(f.now))+fmt.Sprintf(format, args...))
}

// trace writes a line to the trace.
func (f *fleet) trace(format string, args ...any) {
	if f.cfg.Trace != nil {
		_, _ = fmt.Fprintf(f.cfg.Trace, "%v "+format+"\n", append([]any{time.Duration(f.now)}, args...)...) // tracing is best effort
	}
}

// fleetRules returns a node's risk config. The firm's position limit is only 1.5 times an
// account's, so that nodes compete for it.
func fleetRules(m *member) (risk.Config, error) {
	other := m.f.members[(m.at+fleetSize-1)%len(m.f.members)] // m is the standby for this node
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

// step advances the clock and lets each node perform one action.
func (f *fleet) step() error {
	f.now += f.rng.Int64N(int64(fleetStep))
	for at, due := f.venue.Next(); due && at <= f.clock(); at, due = f.venue.Next() {
		if err := f.venue.Tick(f.clock()); err != nil {
			return err
		}
	}
	if !f.calm {
		if err := f.injectFault(); err != nil {
			return err
		}
	}
	for _, m := range f.members {
		m.wake()
		m.act()
	}
	f.log.run()
	for _, m := range f.members {
		if err := m.runTimers(); err != nil {
			return err
		}
	}
	f.oracle.verify()
	return f.venue.Err()
}
