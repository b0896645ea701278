package nodetest

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/sim/ledger"
)

const (
	exchangeTick   = 50 * time.Millisecond
	referencePrice = market.Price(100e9)
)

// Exchange is a Venue with the simulated exchange, whose background flow trades near a price of 100. It
// replaces the order entry and the feeds that the config file has for its venue.
//
// An isolated or killed member can send nothing, but its session stays logged on until another logon
// replaces it. An Exchange is safe for concurrent use.
type Exchange struct {
	t         *testing.T
	name      market.Venue
	listings  []sim.Listing
	inAuction atomic.Bool
	shift     atomic.Int64 // see ShiftQuotes

	mu     sync.Mutex
	venue  *sim.Venue
	logons map[sim.SessionID]logon // the latest of each session
	lines  []sim.Line
	down   bool

	refusal string // of each logon; empty if they are accepted
	refused int
}

// logon is a session and the process that holds it.
type logon struct {
	sim.Session
	p *Process
}

// NewExchange opens an exchange that runs until the test ends. It lists the symbols in USD, with a tick of
// 0.01, a lot of 1 and at most 1,000 units in an order.
func NewExchange(t *testing.T, name market.Venue, symbols []market.Symbol, sessions ...sim.SessionConfig) *Exchange {
	t.Helper()
	x := &Exchange{t: t, name: name, logons: map[sim.SessionID]logon{}}
	for _, symbol := range symbols {
		i, err := market.Listed(name, symbol)
		x.must(err)
		x.listings = append(x.listings, sim.Listing{Reference: referencePrice, Contract: market.Contract{
			Instrument: i, Currency: "USD", Tick: 1e7, Lot: market.Unit, Multiplier: market.One,
			MinQty: market.Unit, MaxQty: 1000 * market.Unit,
		}})
	}
	cfg := sim.DefaultConfig()
	cfg.Venue = name
	cfg.Listings = x.listings
	cfg.Sessions = append(cfg.Sessions, sessions...)
	cfg.MarkEvery = exchangeTick
	cfg.Flow = sim.DefaultFlow()
	cfg.Flow.Rate = 20
	engine, err := sim.NewEngine(cfg)
	x.must(err)
	x.venue = sim.NewVenue(engine, sim.Outlets{Clock: stampNow, Line: func(l sim.Line) { x.lines = append(x.lines, l) }})
	x.must(x.venue.Open(stampNow()))
	go repeat(t.Context().Done(), exchangeTick, x.tick)
	return x
}

func stampNow() market.Timestamp { return market.StampOf(time.Now()) }

// repeat calls do at an interval until done is closed.
func repeat(done <-chan struct{}, interval time.Duration, do func()) {
	for {
		select {
		case <-time.After(interval):
			do()
		case <-done:
			return
		}
	}
}

func (x *Exchange) must(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

func (x *Exchange) tick() {
	x.mu.Lock()
	defer x.mu.Unlock()
	if err := x.venue.Tick(stampNow()); err != nil {
		x.t.Error(err)
	}
}

// Ledger returns the lines that the exchange has written so far. The caller must not change them.
func (x *Exchange) Ledger() []sim.Line {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.Clip(x.lines)
}

// Positions returns the positions of an account according to the ledger. It fails the test if the ledger
// has a duplicate order.
func (x *Exchange) Positions(account market.Account) map[market.Symbol]market.Qty {
	x.t.Helper()
	truth, err := ledger.Kept(x.Ledger())
	x.must(err)
	if findings := ledger.CheckDuplicates(truth); len(findings) > 0 {
		x.t.Errorf("ledger of %s: %v", x.name, findings)
	}
	return ledger.Positions(truth)[account]
}

// SetDown disconnects the sessions and rejects all requests, or ends that outage. Quotes continue.
func (x *Exchange) SetDown(down bool) {
	x.t.Helper()
	x.mu.Lock()
	defer x.mu.Unlock()
	x.down = down
	if down {
		x.disconnect()
	}
}

// disconnect requires x.mu.
func (x *Exchange) disconnect() {
	for id, l := range x.logons {
		x.must(x.venue.Logout(id, "disconnect"))
		l.Send(sim.Reply{Body: sim.Cut{Why: "disconnect"}})
	}
	clear(x.logons)
}

// RefuseLogons disconnects the sessions, and answers each logon with text, although connections
// succeed. An empty text ends that.
func (x *Exchange) RefuseLogons(text string) {
	x.t.Helper()
	x.mu.Lock()
	defer x.mu.Unlock()
	x.refusal = text
	if text != "" {
		x.disconnect()
	}
}

// RefusedLogons returns how many logons RefuseLogons has refused.
func (x *Exchange) RefusedLogons() int {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.refused
}

func (*Exchange) dial(_ string, others node.DialFunc) node.DialFunc { return others }

func (x *Exchange) connect(p *Process, plan *nodeplan.Plan, env *node.Env) error {
	if env.Ports == nil {
		env.Ports = map[market.Venue]sim.Port{}
	}
	env.Ports[x.name] = exchangePort{x, p}
	for index, feed := range plan.Feeds {
		if feed.Venue == x.name {
			x.addFeed(p, uint8(index), env)
		}
	}
	return nil
}

// setReachable does nothing, because a port reads the state of its process.
func (*Exchange) setReachable(string, bool) {}

// exchangePort is a process's connection to an Exchange. It implements sim.Port.
type exchangePort struct {
	x *Exchange
	p *Process
}

// reachable requires x.mu.
func (c exchangePort) reachable() bool { return !c.x.down && !c.p.isolated.Load() }

func (c exchangePort) Reachable() bool {
	c.x.mu.Lock()
	defer c.x.mu.Unlock()
	return c.reachable()
}

func (c exchangePort) Logon(s sim.Session) error {
	c.x.mu.Lock()
	defer c.x.mu.Unlock()
	if !c.reachable() {
		return sim.ErrNotLoggedOn
	}
	if c.x.refusal != "" {
		c.x.refused++
		s.Send(sim.Reply{Body: sim.Refused{Err: errors.New(c.x.refusal)}})
		return nil
	}
	c.x.logons[s.ID] = logon{s, c.p}
	return c.x.venue.Logon(s)
}

func (c exchangePort) Receive(id sim.SessionID, r sim.Request) error {
	c.x.mu.Lock()
	defer c.x.mu.Unlock()
	if !c.reachable() || c.x.logons[id].p != c.p {
		return sim.ErrNotLoggedOn
	}
	return c.x.venue.Receive(id, r)
}

func (c exchangePort) Logout(id sim.SessionID, why string) error {
	c.x.mu.Lock()
	defer c.x.mu.Unlock()
	if !c.reachable() || c.x.logons[id].p != c.p {
		return sim.ErrNotLoggedOn
	}
	delete(c.x.logons, id)
	return c.x.venue.Logout(id, why)
}
