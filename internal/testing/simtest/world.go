package simtest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/risk/risktest"
	"github.com/failshut/failshut/venues/sim"
)

// world is the state that survives a node crash: exchange, clock, disk, risk ledger and test
// records.
type world struct {
	cfg       Config
	rng       *rand.Rand
	now       risk.Reading
	ledger    *sim.Ledger // the exchange's, in memory
	venue     *sim.Venue
	disk      *journal.FaultFS
	catalogue *market.Catalogue
	quotes    risktest.Quotes
	rules     risk.Config
	trips     risk.MemTrips
	replica   []byte // snapshot of the risk ledger at the last crash
	index     uint64 // last log index in the snapshot

	lives   int
	node    *incarnation
	causes  []risk.Cause
	ids     map[risk.Cause][]market.ClOrdID   // every id that a decision was journalled under
	given   map[market.ClOrdID]bool           // all assigned IDs, including replaces
	moves   map[market.ClOrdID]bool           // IDs of replaces
	open    map[market.ClOrdID]*sim.OrderLine // open orders at the venue, by first ID
	short   []string                          // findings where the node reserved less than was open
	again   []market.ClOrdID                  // IDs that were assigned twice
	profile faultProfile
	onDoubt orders.BlockUnknown
	level   bool // report CLOSED scopes to the order manager, which then cancels open orders after a restart
	fills   int

	checkpoints int   // checkpoints written
	began       int   // restarts from a checkpoint
	broken      error // checkpoint errors
	moved       int   // replaces decided

	told      []orders.Report         // reports available for redelivery
	resent    int                     // reports redelivered
	compared  int                     // order comparisons between venue and node
	ambiguous map[market.ClOrdID]byte // the kind of each request whose outcome was unknown

	broker        sim.Broker
	finished      map[market.ClOrdID]*sim.OrderLine // the last line of each finished order, by its first ID
	resetDue      bool                              // the broker's day changed, and no logon has reset the sequence numbers since
	blockedSince  int64
	interventions int
}

// started is the moment at which every run begins.
const started = market.Timestamp(1_767_600_000_000_000_000)

func newWorld(cfg Config) (*world, error) {
	w := &world{
		cfg: cfg, rng: rand.New(rand.NewPCG(cfg.Seed, cfg.Point.stream())), now: risk.Reading{Wall: int64(started), Mono: int64(time.Hour)},
		disk: journal.NewFaultFS(journal.NewMemFS(cfg.Seed)), ids: map[risk.Cause][]market.ClOrdID{},
		ambiguous: map[market.ClOrdID]byte{}, given: map[market.ClOrdID]bool{}, moves: map[market.ClOrdID]bool{}, open: map[market.ClOrdID]*sim.OrderLine{}, quotes: risktest.Quotes{},
		finished: map[market.ClOrdID]*sim.OrderLine{},
	}
	contract := market.Contract{
		Instrument: acme, Currency: "USD", Tick: 10_000_000, Lot: market.Unit, MinQty: market.Unit, MaxQty: 1000 * market.Unit, Multiplier: market.One,
	}
	var err error
	if w.catalogue, err = market.NewCatalogue([]market.Contract{contract}); err != nil {
		return nil, err
	}
	if w.rules, err = rules(cfg.scenario == losses); err != nil {
		return nil, err
	}
	engine, err := sim.NewEngine(w.exchange(contract))
	if err != nil {
		return nil, err
	}
	w.ledger = sim.KeepLedger()
	w.venue = sim.NewVenue(engine, sim.Outlets{
		Ledger: w.ledger, Clock: w.wall, Line: w.line,
	})
	w.quote()
	return w, w.venue.Open(started)
}

// rules returns a risk config in which only the position limit is tight. If unknown is true,
// trading may continue while orders are UNKNOWN.
func rules(unknown bool) (risk.Config, error) {
	c := risktest.Config(risk.Entitlement{Account: account, Strategies: []string{strategy}, Instruments: []market.Instrument{acme}})
	most, err := market.ParseNotional(positionLimit.String())
	for i, l := range c.Limits {
		if l.Measure == risk.MaxLongQty || l.Measure == risk.MaxShortQty {
			c.Limits[i].Value = most
		}
		if l.Measure == risk.MaxUnknownOrders && unknown {
			c.Limits[i].Value = most
		}
	}
	return c, err
}

// exchange returns a venue config with random cancel-on-disconnect behaviour and report faults.
func (w *world) exchange(c market.Contract) sim.Config {
	cfg := sim.DefaultConfig()
	cfg.Seed, cfg.Dedupe, cfg.MarkEvery = w.cfg.Seed, sim.DedupeNone, 0
	cfg.Listings = []sim.Listing{{Contract: c, Reference: 100 * 1_000_000_000}}
	s := sim.DefaultSession(account)
	s.COD = []sim.COD{sim.CODOff, sim.CODBoth}[w.rng.IntN(2)]
	if s.COD == sim.CODBoth && w.rng.IntN(2) == 0 {
		s.Grace = 300 * time.Millisecond
	}
	cfg.Sessions = []sim.SessionConfig{s}
	cfg.Flow = sim.DefaultFlow()
	cfg.Flow.Rate, cfg.Flow.TradeShareBps = 50, 5000
	w.profile, w.level = faultProfile(w.rng.IntN(3)), w.rng.IntN(2) == 0
	switch w.cfg.scenario {
	case crashes:
	case losses:
		w.profile = rough
	case storms:
		w.profile = stormy
	case brokers:
		w.profile, w.broker = calm, w.drawBroker()
		cfg.Broker, cfg.Flow.Rate = w.broker, 10
	}
	cfg.Faults = w.profile.faults(session)
	return cfg
}

// faultProfile selects the venue's message faults. Every profile duplicates some reports.
type faultProfile int

const (
	calm   faultProfile = iota
	late                // some reports are delayed and reordered
	lossy               // some reports are never sent
	rough               // any message of either side may be lost
	stormy              // half are duplicated and a quarter delayed
)

func (m faultProfile) faults(of sim.SessionID) []sim.Fault {
	on := sim.FaultOn{Session: of}
	f := []sim.Fault{{ID: "twice", Kind: sim.DupExec, On: on, When: sim.FaultWhen{P: sim.Certain / 8}}}
	switch m {
	case calm:
	case late:
		f = append(f, sim.Fault{ID: "late", Kind: sim.LateAck, On: on, When: sim.FaultWhen{P: sim.Certain / 16}, With: sim.FaultWith{Delay: 30 * time.Millisecond}})
	case lossy:
		f = append(f, sim.Fault{ID: "lost", Kind: sim.DropAfter, On: on, When: sim.FaultWhen{P: sim.Certain / 16}})
	case stormy:
		f[0].When.P = sim.Certain / 2
		on.Msg = "8"
		f = append(f, sim.Fault{ID: "late", Kind: sim.LateAck, On: on, When: sim.FaultWhen{P: sim.Certain / 4}, With: sim.FaultWith{Delay: 30 * time.Millisecond}})
	case rough:
		for _, msg := range []string{"D", "F", "G", "H", "AF", "8", "9"} {
			on.Msg = msg
			if len(msg) > 1 || msg[0] >= 'A' {
				f = append(f, sim.Fault{ID: "unread " + msg, Kind: sim.DropBefore, On: on, When: sim.FaultWhen{P: sim.Certain / 8}})
			}
			f = append(f, sim.Fault{ID: "lost " + msg, Kind: sim.DropAfter, On: on, When: sim.FaultWhen{P: sim.Certain / 8}})
		}
	}
	return f
}

func (w *world) wall() market.Timestamp { return market.Timestamp(w.now.Wall) }

func (w *world) quote() { w.quotes[acme] = risktest.Live(100*1_000_000_000, w.now.Mono) }

// pass advances virtual time and runs the timers of the venue and the node.
func (w *world) pass(d time.Duration) {
	for end := w.now.Mono + int64(d); w.now.Mono < end; {
		by := min(int64(step), end-w.now.Mono)
		w.now.Mono += by
		w.now.Wall += by
		w.quote()
		for {
			at, ok := w.venue.Next()
			if !ok || int64(at) > w.now.Wall {
				break
			}
			_ = w.venue.Tick(market.Timestamp(w.now.Wall)) // errors are reported by Venue.Err
		}
		if w.node != nil {
			w.node.runTimers()
		}
	}
}

// action performs one random step. The strategy acts only if trades is true.
func (w *world) action(trades bool) {
	l, did := w.node, false
	switch w.rng.IntN(12) {
	case 0, 1:
		did = l.wire.toVenue()
	case 2, 3:
		did = l.wire.toNode()
	case 4, 5:
		did = l.commit()
	case 6, 7, 8:
		did = l.handle()
	case 9, 10:
		if trades {
			w.decide()
			did = true
		}
	default:
		// Checkpoints are irrelevant to the lost-message scenario.
		did = w.cfg.scenario != losses && (l.making != nil || w.rng.IntN(8) == 0) && l.checkpoint()
	}
	if !did {
		w.intervene()
		w.pass(time.Duration(1+w.rng.IntN(3)) * time.Millisecond)
	}
}

// quiet delivers all messages in flight without advancing time.
func (w *world) quiet() {
	l := w.node
	for l.crashedAt == 0 && (l.wire.toVenue() || l.wire.toNode() || l.handle() || l.commit()) {
		continue
	}
}

// decide acts as a strategy: it places, replaces, cancels or releases an order.
func (w *world) decide() {
	l := w.node
	live := l.manager.Machine().Live(orders.Scope{})
	switch k := w.rng.IntN(8); {
	case k == 0 && len(l.held) > 0:
		id := l.held[0]
		l.held = l.held[1:]
		l.dispatch(orders.Release{ID: id})
	case len(live) > 0 && (k < 3 || len(live) > 10):
		of := live[w.rng.IntN(len(live))]
		l.dispatch(orders.CancelOrder{ID: of.ID, OrderID: of.OrderID})
	case len(live) > 0 && k < 5:
		w.replace(live[w.rng.IntN(len(live))])
	default:
		w.causes = append(w.causes, risk.Cause{byte(len(w.causes)), byte(len(w.causes) >> 8), 1})
		w.place(w.causes[len(w.causes)-1], w.rng.IntN(6) == 0)
	}
}

func (w *world) place(c risk.Cause, held bool) {
	in := risk.Intent{
		Cause: c, Strategy: strategy, Instrument: acme, Side: market.Side(1 + w.rng.IntN(2)), Type: market.Limit,
		TIF: []market.TIF{market.Day, market.Day, market.IOC}[w.rng.IntN(3)], Qty: market.Qty(1+w.rng.IntN(20)) * market.Unit,
		Price: market.Price(9_996+w.rng.IntN(9)) * 10_000_000, Decided: w.now.Mono, DecidedWall: market.Timestamp(w.now.Wall),
	}
	w.node.dispatch(orders.Place{Intent: in, Held: held})
}

// replace changes an order's quantity, and usually its price.
func (w *world) replace(of orders.Ref) {
	w.moved++
	v := orders.ReplaceOrder{
		ID: of.ID, OrderID: of.OrderID, Qty: market.Qty(1+w.rng.IntN(20)) * market.Unit, Decided: w.now.Mono,
		Cause: risk.Cause{byte(w.moved), byte(w.moved >> 8), 2},
	}
	if w.rng.IntN(3) > 0 {
		v.Price = market.Price(9_996+w.rng.IntN(9)) * 10_000_000
	}
	w.node.dispatch(v)
}

// line checks each new line of the exchange's ledger against the node's reservations.
func (w *world) line(l sim.Line) {
	o, ok := l.(*sim.OrderLine)
	if !ok || o.Account != account {
		return
	}
	w.open[o.Cl0] = o
	if o.Leaves == 0 {
		delete(w.open, o.Cl0)
		w.finished[o.Cl0] = o
	}
	w.checkReserved(o)
}

// checkReserved checks that the order manager has reserved at least the order's open quantity.
func (w *world) checkReserved(o *sim.OrderLine) {
	if w.node == nil || w.node.manager == nil || w.node.crashedAt != 0 {
		return
	}
	w.compared++
	ours, _ := w.node.manager.Machine().Order(orders.Ref{ID: o.Cl0, OrderID: o.OID})
	if w.cfg.Horizon && isReservedID(ours) { // its size is unknown, so the gate must stay closed
		if w.node.risk.engine.Gatez(w.now, "").Open {
			w.short = append(w.short, fmt.Sprintf("line %d: %v of %s is open at the venue, but the gate opened before it was found", o.N, o.Leaves, o.Cl0))
		}
		return
	}
	if ours.Held < o.Leaves {
		w.short = append(w.short, fmt.Sprintf("line %d: %v of %s is open at the venue, but %v is reserved", o.N, o.Leaves, o.Cl0, ours.Held))
	}
}

// checkAllReserved runs checkReserved on every open order.
func (w *world) checkAllReserved() {
	for _, id := range slices.Sorted(maps.Keys(w.open)) {
		w.checkReserved(w.open[id])
	}
}

// journalled records the ID assigned to a decision.
func (w *world) journalled(in *risk.Intent) {
	if in.Amends.Order == "" {
		w.ids[in.Cause] = append(w.ids[in.Cause], in.ID)
	} else {
		w.moves[in.ID] = true
	}
	if w.given[in.ID] {
		w.again = append(w.again, in.ID)
	}
	w.given[in.ID] = true
}

// at describes the current incarnation and time for a finding.
func (w *world) at() string {
	return "incarnation " + strconv.Itoa(w.lives) + " at " + fmt.Sprint(time.Duration(w.now.Wall-int64(started)))
}

// block returns the number of IDs reserved at once. It is small so that runs use several blocks.
func (w *world) block() int {
	if !w.cfg.Horizon {
		return 0
	}
	return 2 + int(w.cfg.Seed%15)
}
