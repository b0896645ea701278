package venuetest

import (
	"cmp"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/risk/risktest"
	"github.com/failshut/failshut/venues"
)

const (
	strategyName = "kit"
	tickEvery    = 100 * time.Millisecond // as in orders.Account; see rig.runUntil
	redialAfter  = 2 * time.Second
)

// machine is what a node keeps across restarts.
type machine struct {
	group    string // prefix of client order IDs
	disk     *journal.MemFS
	state    string // the session's state file
	takeover uint64 // nonzero on a standby that has taken the account over
	trips    risk.MemTrips

	shared    bool                           // the account has standbys
	day       []byte                         // the loss baseline that came with a copy
	kept      Session                        // has outlived a move, and serves the next run
	leaseLost atomic.Bool                    // as the session sees it
	tripped   atomic.Bool                    // an operator has asked for cancels, even without a lease
	blotter   atomic.Pointer[orders.Blotter] // published only if shared
}

func (r *rig) newMachine(group string, takeover uint64) *machine {
	return &machine{group: group, disk: journal.NewMemFS(1), state: filepath.Join(r.t.TempDir(), "session"), takeover: takeover}
}

func (m *machine) knows(id market.ClOrdID) bool {
	_, found := m.blotter.Load().Order(string(id))
	return found || strings.HasPrefix(string(id), m.group)
}

// node is one run of a trading node: the real session, order manager, risk engine and journal. The
// test's goroutine takes the place of the actors, so a case can act between any two steps.
type node struct {
	*machine
	rig     *rig
	session Session
	line    struct{ orders.Line } // dialled after the order manager has read its journal
	manager *orders.Manager
	options orders.Options
	risk    *risktest.Node
	quotes  risktest.Quotes
	log     *journal.Log
	rounds  orders.Rounds
	random  *rand.Rand

	nextTick time.Time
	redial   time.Time // zero while connected or connecting
	crashAt  int       // the crash point at which the node dies
	dead     bool
	canTrip  bool // the order manager activates the kill switch for a foreign or late order

	mu    sync.Mutex
	inbox []orders.Inbound
}

// crash is the panic that ends a node at a crash point.
type crash struct{}

func (r *rig) boot(m *machine) *node {
	n := &node{machine: m, rig: r, quotes: risktest.Quotes{}, random: rand.New(rand.NewPCG(1, 2)), redial: time.Now()}
	r.node = n
	n.log = r.openJournal(m)
	if n.startRisk(); m.day != nil {
		r.check(n.risk.Desk.WriteDay(Account, m.day))
		m.day = nil
	}
	n.startSession()

	deps := orders.Deps{
		Options: orders.Options{Account: Account}, Gate: n.risk.Desk.Gate(Account), Gateway: &n.line,
		Log: n.log, Records: n.log.Replay(), Contract: r.catalogue.Contract, PositionsEvery: 30 * time.Second,
		ShortQueue: 8, ShortWait: time.Second,
		Takeover: m.takeover, Heir: func(market.Instrument) string { return strategyName },
		Listener: r.record, Risk: func(m risk.Message) { n.risk.Tell(m) }, Closed: n.closedScopes, Trip: n.trip,
		Crash: func(point int) {
			if point == n.crashAt {
				panic(crash{})
			}
		},
	}
	if r.tracksLost {
		deps.ModeOf = n.modeOf
	}
	r.check(n.session.Configure(&deps))
	n.canTrip, n.options = deps.Trip != nil, deps.Options
	var err error
	n.manager, err = orders.Open(deps, r.now())
	r.check(err)
	n.dial()
	return n
}

func (n *node) startRisk() {
	r := n.rig
	entitled := risk.Entitlement{Account: Account, Strategies: []string{strategyName}}
	for _, p := range r.products {
		entitled.Instruments = append(entitled.Instruments, p.Contract.Instrument)
	}
	cfg := risktest.Config(entitled)
	cfg.Permission.TTL, cfg.Permission.Renew = 5*time.Second, 2*time.Second // fewer renewals run faster
	if n.shared {
		cfg.Permission.TTL, cfg.Permission.Renew = venues.MaxLeaseTTL, venues.MaxLeaseTTL/4
	}
	cfg.Opening.OrphanAfter, cfg.Opening.AdoptAfter = time.Minute, time.Minute
	cfg.Limits, cfg.Controls.Types = r.limits(), append(cfg.Controls.Types, market.Stop)
	for i := range cfg.Controls.Locates {
		cfg.Controls.Locates[i].Qty = r.products[i].limit
	}
	n.risk = risktest.Stored(r.t, cfg, r.catalogue, n.quotes, r.now(), &n.trips)
	n.advance()
	n.risk.Tell(risk.Leading{Term: n.risk.Log.Term(), Yes: true}, risk.Journal{State: risk.JournalOK, Group: n.group, Epoch: n.log.Epoch()})
}

// limits returns risk limits of which only each product's position limit can be reached.
func (r *rig) limits() []risk.Limit {
	limits := risktest.WideLimits()
	set := func(scope string, m risk.Measure, q market.Qty) risk.Limit {
		l, err := risk.ParseLimit(scope, m.String(), q.String())
		r.check(err)
		return l
	}
	for i, l := range limits {
		if l.Measure == risk.MaxLongQty || l.Measure == risk.MaxShortQty || l.Measure == risk.MaxOrderQty {
			limits[i] = set(l.Scope.String(), l.Measure, 1e9*market.Unit)
		}
	}
	for _, p := range r.products {
		limits = append(limits, set(string(Account)+"/"+strategyName+"/"+p.Contract.Instrument.String(), risk.MaxLongQty, p.limit))
	}
	return limits
}

func (n *node) startSession() {
	if n.session = n.kept; n.session != nil {
		return
	}
	r := n.rig
	cfg := venues.Config{
		Env: r.env(), Now: r.now, StateFile: n.state,
		Price: func(i market.Instrument) (market.Price, bool) {
			l, ok := r.x.Listing(i.Symbol())
			return cmp.Or(market.Mid(r.x.Quotes(i.Symbol())), l.Price), ok
		},
	}
	if m := n.machine; m.shared {
		cfg.Ownership = &venues.Ownership{Leased: func() bool { return !m.leaseLost.Load() }, Knows: m.knows, LeaseTTL: venues.MaxLeaseTTL}
		cfg.Ownership.MayCancel = func(market.ClOrdID) bool { return m.tripped.Load() }
	}
	if (n.takeover != 0 || n.shared) && r.traits.Balances {
		cfg.Baseline = r.opening
	}
	start := r.line.Start
	if r.driver != nil {
		start = func(cfg venues.Config) (Session, error) { return venues.NewSession(r.driver, cfg) }
	}
	session, err := start(cfg)
	r.check(err)
	n.session = session
}

func (n *node) dial() {
	var err error
	n.line.Line, err = n.session.Dial(orders.SessionCallbacks{
		NextIn: n.manager.NextIn, Fence: func() error { return nil }, Broken: func(error) {},
		Takeover: n.takeover, Hand: func(in orders.Inbound) error {
			n.mu.Lock()
			defer n.mu.Unlock()
			n.inbox = append(n.inbox, in)
			return nil
		},
	})
	n.rig.check(err)
}

func (r *rig) env() venues.Env {
	env := venues.Env{
		Venue: string(r.products[0].Contract.Instrument.Venue()), Account: Account, Dial: r.network.Dial,
		Log: slog.New(slog.NewTextHandler(r.t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})),
		Now: func() market.Timestamp { return market.StampOf(r.x.Now()) },
	}
	for _, p := range r.products {
		env.Contracts = append(env.Contracts, p.Contract)
	}
	return env
}

// trip activates the account's kill switch, which survives a restart.
func (n *node) trip(mode risk.Mode, why string) {
	trip := risk.TripRequest{Scope: risk.AccountScope(Account), Mode: mode, By: "orders", Reason: why}
	_, err := n.risk.Desk.Trip(trip, n.rig.now())
	n.rig.check(err)
}

func (n *node) mode() (risk.Mode, []risk.Reason) { return n.risk.Desk.Mode(Account, n.risk.Now) }

func (n *node) modeOf(strategy string, i market.Instrument, now risk.Reading) risk.Mode {
	mode, _ := n.risk.Desk.ModeOf(Account, strategy, i, now)
	return mode
}

func (n *node) closedScopes(risk.Reading) []risk.Scope {
	if mode, _ := n.mode(); mode == risk.Closed {
		return []risk.Scope{risk.AccountScope(Account)}
	}
	return nil
}

// advance brings the risk engine and its prices up to the present.
func (n *node) advance() {
	now := n.rig.now()
	for _, p := range n.rig.products {
		bid, ask := n.rig.quote(p.Contract.Instrument)
		n.quotes.Set(p.Contract.Instrument, risk.Price{Bid: bid, Ask: ask, Last: p.Price, State: risk.PriceLive, Mono: now.Mono})
	}
	n.risk.Pass(time.Duration(now.Mono - n.risk.Now.Mono))
}

// handle gives the order manager one message and writes its journal records.
func (n *node) handle(m orders.Message) {
	if n.dead {
		return
	}
	defer func() {
		switch v := recover(); v {
		case nil:
		case crash{}:
			n.dead = true
		default:
			panic(v)
		}
	}()
	n.manager.Handle(n.rig.now(), m)
	for n.log.Queued() > 0 {
		_, err := n.log.Commit()
		n.rig.check(err)
		n.manager.Handle(n.rig.now(), orders.Durable{LSN: n.log.Watermark()})
	}
}

// step does the work that is due, and reports whether there was any.
func (n *node) step() bool {
	if n.dead {
		return false
	}
	n.advance()
	n.mu.Lock()
	inbox := n.inbox
	n.inbox = nil
	n.mu.Unlock()
	now := time.Now()
	for _, in := range inbox {
		if l, ok := in.(orders.Link); ok && l.Event == orders.LinkLogout {
			n.redial, n.rig.lastLogout = now.Add(redialAfter), cmp.Or(l.Why, n.rig.lastLogout)
		}
		n.handle(orders.Received{In: in})
	}
	if now.Before(n.nextTick) {
		return len(inbox) > 0
	}
	if n.nextTick = now.Add(tickEvery); n.shared {
		n.blotter.Store(n.manager.Blotter())
	}
	if !n.redial.IsZero() && !now.Before(n.redial) {
		n.redial = time.Time{}
		if err := n.line.Connect(); err != nil {
			n.redial, n.rig.lastLogout = now.Add(redialAfter), err.Error()
		}
	}
	n.handle(orders.Capacity{})
	n.handle(orders.Tick{})
	if m, _ := n.rounds.Next(n.rig.now().Mono, n.manager.Status(), n.random.Uint64()); m != nil {
		n.handle(m)
	}
	return true
}

// kill ends the node as kill -9 does: records that are not yet written are lost, and the venue sees
// only a closed connection.
func (n *node) kill() {
	n.dead = true
	n.rig.network.Cut()
	if err := n.session.Close(); err != nil {
		n.rig.t.Error(err)
	}
}
