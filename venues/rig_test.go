package venues_test

import (
	"errors"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/risk/risktest"
	"github.com/failshut/failshut/venues"
)

const (
	account = market.Account("A")
	price   = market.Price(50 * market.Unit)
	milli   = market.Unit / 1000
	step    = 100 * time.Millisecond
)

var (
	btc      = market.MustListed("X", "BTCUSDT")
	contract = market.Contract{
		Instrument: btc, Currency: "USDT", Tick: 10_000_000, Lot: 10 * milli, MinQty: 10 * milli, MaxQty: 1000 * market.Unit, Multiplier: market.One,
	}
)

// rig runs a Session between a real order manager and a fakeVenue, in a synctest bubble.
type rig struct {
	t       *testing.T
	venue   *fakeVenue
	cfg     venues.Config
	session *venues.Session
	line    orders.Line
	manager *orders.Manager
	disk    *journal.FaultFS
	log     *journal.Log
	risk    *risktest.Node
	quotes  risktest.Quotes
	rounds  orders.Rounds
	random  *rand.Rand

	now      atomic.Pointer[risk.Reading]
	fenced   atomic.Bool
	offline  bool // do not reconnect
	takeover uint64
	edit     func(*orders.Deps) // may be nil
	causes   byte
	ttl      time.Duration
	events   []orders.Event
	flags    []orders.Flag
	trips    []risk.Mode

	mu    sync.Mutex
	inbox []orders.Inbound
}

// withRig runs test once the account is reconciled. The account starts with 3 BTC.
func withRig(t *testing.T, setup, test func(*rig)) {
	t.Helper()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, disk: journal.NewFaultFS(journal.NewMemFS(1 << 30)), quotes: risktest.Quotes{}, random: rand.New(rand.NewPCG(1, 1))}
		r.venue = &fakeVenue{
			traits: venues.Traits{
				Types: []market.OrderType{market.Limit}, TIFs: []market.TIF{market.GTC}, Balances: true, AbsentAfter: 8 * time.Second,
			},
			listings: []venues.Listing{{Contract: contract, Base: "BTC"}}, balances: map[string]market.Qty{"BTC": 3 * market.Unit},
			calls: map[venues.Op]int{}, fail: map[venues.Op]error{},
		}
		r.cfg = venues.Config{
			Env:       venues.Env{Venue: "X", Account: account, Contracts: []market.Contract{contract}},
			Now:       func() risk.Reading { return *r.now.Load() },
			StateFile: filepath.Join(dir, "A.json"),
		}
		catalogue, err := market.NewCatalogue([]market.Contract{contract})
		r.must(err)
		limits := risktest.Config(risk.Entitlement{Account: account, Strategies: []string{"s"}, Instruments: []market.Instrument{btc}})
		r.risk = risktest.New(t, limits, catalogue, r.quotes, risk.Reading{Wall: time.Now().UnixNano(), Mono: int64(time.Hour)})
		if setup != nil {
			setup(r)
		}
		r.start()
		defer func() { r.must(r.session.Close()) }()
		r.risk.Open(t)
		r.run(time.Second)
		test(r)
	})
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// start does what a new process does.
func (r *rig) start() {
	r.t.Helper()
	var err error
	r.now.Store(new(r.risk.Now))
	r.session, err = venues.NewSession(r.venue, r.cfg)
	r.must(err)
	r.log, _, err = journal.Open(r.disk, "journal", journal.Options{
		Node: "n1", Group: "10", Segment: 1 << 18, Floor: 1 << 19, Wall: func() int64 { return r.risk.Now.Wall },
	})
	r.must(err)
	deps := orders.Deps{
		Options: orders.Options{Account: account}, Gate: r.risk.Desk.Gate(account), Gateway: gateway{&r.line}, Log: r.log,
		Records: r.log.Replay(), PositionsEvery: 5 * time.Second, TTL: r.ttl, Takeover: r.takeover,
		Heir:     func(market.Instrument) string { return "s" },
		Contract: func(market.Instrument) (market.Contract, bool) { return contract, true },
		Listener: func(e orders.Event) { r.events = append(r.events, e) },
		Trip:     func(m risk.Mode, _ string) { r.trips = append(r.trips, m) },
		Events:   orders.Events{Flag: func(f orders.Flag, _ orders.Event) { r.flags = append(r.flags, f) }},
	}
	if r.edit != nil {
		r.edit(&deps)
	}
	r.must(r.session.Configure(&deps))
	r.manager, err = orders.Open(deps, r.risk.Now)
	r.must(err)
	r.line, err = r.session.Dial(orders.SessionCallbacks{
		NextIn: r.manager.NextIn, Takeover: r.takeover,
		Hand: func(in orders.Inbound) error {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.inbox = append(r.inbox, in)
			return nil
		},
		Fence: func() error {
			if r.fenced.Load() {
				return errors.New("fenced")
			}
			return nil
		},
	})
	r.must(err)
}

// kill ends the process. Records that are not durable and undelivered messages are lost.
func (r *rig) kill() {
	r.must(r.session.Close())
	r.disk.Crash(journal.LoseAll)
	r.inbox = nil
}

// gateway forwards to the rig's current line.
type gateway struct{ line *orders.Line }

func (g gateway) Place(p risk.Permit, n orders.New) error       { return (*g.line).Place(p, n) }
func (g gateway) Replace(p risk.Permit, v orders.Replace) error { return (*g.line).Replace(p, v) }
func (g gateway) Cancel(c orders.Cancel) error                  { return (*g.line).Cancel(c) }
func (g gateway) MassCancel(s orders.Scope) error               { return (*g.line).MassCancel(s) }
func (g gateway) Ask(q orders.Question) error                   { return (*g.line).Ask(q) }

func (r *rig) handle(m orders.Message) { r.manager.Handle(r.risk.Now, m) }

// settle delivers messages and commits the journal until nothing more happens.
func (r *rig) settle() {
	for {
		lsn, err := r.log.Commit()
		r.must(err)
		r.handle(orders.Durable{LSN: lsn})
		synctest.Wait()
		r.mu.Lock()
		batch := r.inbox
		r.inbox = nil
		r.mu.Unlock()
		if len(batch) == 0 {
			return
		}
		for _, in := range batch {
			r.handle(orders.Received{In: in})
		}
	}
}

// run lets d pass, doing the work of the account's actors.
func (r *rig) run(d time.Duration) {
	for ; d > 0; d -= step {
		status := r.manager.Status()
		if status.Session == "down" && !r.offline {
			_ = r.line.Connect() // fails during a ban
		}
		if m, _ := r.rounds.Next(r.risk.Now.Mono, status, r.random.Uint64()); m != nil {
			r.handle(m)
		}
		r.handle(orders.Tick{})
		r.settle()
		<-time.After(step)
		r.risk.Pass(step)
		r.now.Store(new(r.risk.Now))
	}
	r.settle()
}

// submit passes a buy order to the manager without waiting for the journal.
func (r *rig) submit(qty market.Qty, tif market.TIF) market.ClOrdID {
	r.causes++
	r.quotes[btc] = risktest.Live(price, r.risk.Now.Mono)
	r.handle(orders.Place{Intent: risk.Intent{
		Cause: risk.Cause{r.causes}, Strategy: "s", Instrument: btc, Side: market.Buy, Type: market.Limit, TIF: tif,
		Qty: qty, Price: price,
	}})
	id, _ := r.manager.Machine().ByCause("s", risk.Cause{r.causes})
	return id
}

func (r *rig) buy(qty market.Qty) market.ClOrdID {
	r.t.Helper()
	id := r.submit(qty, market.GTC)
	if id == "" {
		r.t.Fatalf("order refused: %+v", r.events[len(r.events)-1])
	}
	r.settle()
	return id
}

func (r *rig) wantStatus(id market.ClOrdID, want orders.Status) {
	r.t.Helper()
	if o, _ := r.manager.Machine().Order(orders.Ref{ID: id}); o.Status != want {
		r.t.Fatalf("order %s is %s, want %s (flags %v)", id, o.Status, want, r.flags)
	}
}

func (r *rig) wantPosition(want market.Qty, state orders.PositionState) {
	r.t.Helper()
	if got, check := r.manager.Machine().Position(btc), r.manager.Status().PositionCheck; got != want || check.State != state {
		r.t.Fatalf("position = %s, %+v, want %s, %s", got, check, want, state)
	}
}

func (r *rig) wantCalls(op venues.Op, want int) {
	r.t.Helper()
	if got := r.venue.count(op); got != want {
		r.t.Fatalf("the venue received %d requests of kind %d, want %d", got, op, want)
	}
}

// wantClean checks that no fill was guessed and no order was taken for a foreign one.
func (r *rig) wantClean() {
	r.t.Helper()
	if slices.Contains(r.flags, orders.FlagSyntheticFill) || len(r.trips) > 0 {
		r.t.Fatalf("flags = %v, trips = %v, want no synthetic fill and no trip", r.flags, r.trips)
	}
}
