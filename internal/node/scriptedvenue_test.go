package node_test

import (
	"maps"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/telemetry/tracing"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
	"github.com/failshut/failshut/venues"
	"github.com/failshut/failshut/venues/sim"
)

// scriptedVenue is a broker that shares no logic with the simulated exchange. It acknowledges and
// cancels orders, fills them when the test says so, and forgets them once they are finished.
type scriptedVenue struct {
	ignores  []sim.RequestKind
	rejects  bool // all new orders
	holds    map[market.Symbol]market.Qty
	working  []sim.Report
	received map[sim.RequestKind]int
	sessions map[sim.SessionID]func(sim.Reply)
	seq      map[sim.SessionID]uint64
	lastID   int // of OrderIDs and ExecIDs

	rejectsLimits bool // all new orders but stops
	noPositions   bool // position requests are rejected

	cash market.Notional // reported with the positions unless it is zero
}

func newScriptedVenue() scriptedVenue {
	return scriptedVenue{
		holds: map[market.Symbol]market.Qty{"ACME": 0}, received: map[sim.RequestKind]int{},
		sessions: map[sim.SessionID]func(sim.Reply){}, seq: map[sim.SessionID]uint64{},
	}
}

func (v *scriptedVenue) Logon(s sim.Session) error {
	v.sessions[s.ID] = s.Send
	v.send(s.ID, sim.Welcome{})
	s.Send(sim.Reply{Body: sim.Replayed{}})
	return nil
}

func (*scriptedVenue) Logout(sim.SessionID, string) error { return nil }

func (v *scriptedVenue) send(to sim.SessionID, b sim.Body) {
	if send := v.sessions[to]; send != nil {
		v.seq[to]++
		send(sim.Reply{Seq: v.seq[to], Body: b})
	}
}

func (v *scriptedVenue) nextID() string {
	v.lastID++
	return strconv.Itoa(v.lastID)
}

func (v *scriptedVenue) Receive(from sim.SessionID, q sim.Request) error {
	v.received[q.Kind]++
	if !slices.Contains(v.ignores, q.Kind) {
		for _, b := range v.replies(q) {
			v.send(from, b)
		}
	}
	return nil
}

func (v *scriptedVenue) replies(q sim.Request) (out []sim.Body) {
	at := slices.IndexFunc(v.working, func(o sim.Report) bool { return o.ClOrdID == q.ClOrdID || o.ClOrdID == q.Orig })
	r := sim.Report{Type: sim.ExecStatus, Status: sim.StatusRejected, OrderID: "NONE", ClOrdID: q.ClOrdID}
	if at >= 0 {
		r = v.working[at]
	}
	switch q.Kind {
	case sim.NewOrder:
		if v.rejects || v.rejectsLimits && q.Type != market.Stop {
			r.Type, r.ExecID, r.Symbol, r.Side, r.Qty = sim.ExecRejected, v.nextID(), q.Symbol, q.Side, q.Qty
			break
		}
		r.OrderID, r.Status, r.Symbol, r.Side = v.nextID(), sim.StatusNew, q.Symbol, q.Side
		r.Qty, r.Leaves, r.Price, r.Ord, r.StopPx = q.Qty, q.Qty, q.Price, q.Type, q.StopPx
		v.working = append(v.working, r)
		r.Type, r.ExecID = sim.ExecNew, v.nextID()
	case sim.CancelOrder:
		if at < 0 {
			return []sim.Body{sim.CancelReject{ClOrdID: q.ClOrdID, Status: r.Status, Reason: orders.ReasonUnknownOrder}}
		}
		v.working = slices.Delete(v.working, at, at+1)
		r.Type, r.Status, r.ExecID = sim.ExecCancelled, sim.StatusCancelled, v.nextID()
		r.ClOrdID, r.Orig, r.Leaves = q.ClOrdID, q.Orig, 0
	case sim.MassStatus:
		r.MassID, r.Last = q.ClOrdID, true
		for i, o := range v.working {
			o.MassID, o.Total, o.Last = q.ClOrdID, len(v.working), i == len(v.working)-1
			out = append(out, o)
		}
	case sim.Positions:
		if v.noPositions {
			return []sim.Body{sim.BusinessReject{RefKind: sim.Positions, Text: "unsupported"}}
		}
		for _, s := range slices.Sorted(maps.Keys(v.holds)) {
			p := sim.PositionReport{Symbol: s, Qty: v.holds[s], Total: len(v.holds)}
			if !v.cash.IsZero() {
				p.Cash, p.CashCurrency = v.cash, "USD"
			}
			out = append(out, p)
		}
	case sim.StatusRequest:
	default:
		return nil
	}
	if out == nil {
		out = append(out, r)
	}
	return out
}

// execute fills the oldest working order and returns the report, without sending it.
func (v *scriptedVenue) execute() sim.Report {
	r := v.working[0]
	v.working = v.working[1:]
	v.holds[r.Symbol] += r.Qty * market.Qty(r.Side.Sign())
	r.Type, r.Status, r.ExecID = sim.ExecTrade, sim.StatusFilled, v.nextID()
	r.Cum, r.Leaves, r.LastQty, r.LastPx = r.Qty, 0, r.Qty, r.Price
	return r
}

func (v *scriptedVenue) fill()       { v.send("A1", v.execute()) }
func (v *scriptedVenue) disconnect() { v.sessions["A1"](sim.Reply{Body: sim.Cut{Why: "test"}}) }

// positionWatcher is a strategy that shows the test its position in ACME.
type positionWatcher struct {
	Steps []string
	seen  *strategy.Position
}

func (w *positionWatcher) OnStart(c *strategy.Context, _ strategy.Start) error {
	*w.seen = c.Position(c.Instruments()[0])
	return nil
}

func (w *positionWatcher) OnFill(c *strategy.Context, _ strategy.Fill) error {
	return w.OnStart(c, strategy.Start{})
}

// hookedTrips lets a test act during the write of a kill switch's file, or fail it.
type hookedTrips struct {
	risk.MemTrips
	before func() error
}

func (h *hookedTrips) Write(name string, body []byte) error {
	if h.before != nil && risk.IsTripFile(name) {
		if err := h.before(); err != nil {
			return err
		}
	}
	return h.MemTrips.Write(name, body)
}

// venueRig is a nodetest.Stepped member that trades on a scriptedVenue.
type venueRig struct {
	scriptedVenue
	member  *nodetest.Stepped
	t       *testing.T
	def     strategy.Def
	file    []byte
	node    *node.Node
	sys     *actors.System
	trips   hookedTrips
	page    *feeds.Page
	mid     market.Price // of both symbols
	log     *nodetest.Log
	refused []string
	seen    strategy.Position
	placed  byte
	starts  int

	tracer    *tracing.Tracer
	decisions supervision.Journal
	events    strategy.Events

	restored map[market.Account]uint64 // see node.Env.Restored
	fileOnly bool                      // the plan does not retain the removed strategies that the journal names
}

const rigDollar = market.Price(market.Unit)

// newVenueRig starts a node. It logs on during the first call of run.
func newVenueRig(t *testing.T, overrides ...string) *venueRig {
	t.Helper()
	r := stoppedVenueRig(t)
	r.start(strategy.Define("script", func() *positionWatcher { return &positionWatcher{seen: &r.seen} }), overrides...)
	return r
}

func stoppedVenueRig(t *testing.T) *venueRig {
	r := &venueRig{t: t, mid: 100 * rigDollar, scriptedVenue: newScriptedVenue()}
	r.member = nodetest.NewStepped(t, nodetest.Setup{
		VenueAdapters: []venues.Adapter{lineAdapter(r)}, Metrics: true, Configure: r.configure, Hooks: r.hook,
		File: func(string) string { return string(r.file) },
		Defs: func(*nodetest.Process) []strategy.Def { return []strategy.Def{r.def} },
	})
	r.log = r.member.Log()
	return r
}

func (r *venueRig) configure(_ *nodetest.Process, plan *nodeplan.Plan, env *node.Env) {
	if r.fileOnly {
		defs, err := strategy.Collect(r.def)
		r.must(err)
		written, err := nodeplan.FromFile(config.Read("node.yaml", r.file, defs), defs)
		r.must(err)
		written.Disk = plan.Disk
		*plan = *written
	}
	plan.Supervision.StopAfterDeaths = true // the product's default
	if v := plan.Venues[0]; v.Driver == nil {
		env.Ports = map[market.Venue]sim.Port{v.Venue: &r.scriptedVenue}
	}
	env.Trips = &r.trips
	env.Restored = r.restored
	env.Decisions = r.decisions
	r.sys = env.System
}

func (r *venueRig) hook(_ *nodetest.Process, h *node.Hooks) {
	h.Tracer = r.tracer
	h.Strategy = r.events
	h.Order = func(o node.OrderEvent) {
		if o.Event.Kind == orders.EventRefused || o.Event.Kind == orders.EventUnsent {
			r.refused = append(r.refused, string(o.Event.Reason))
		}
	}
}

// start kills the node, if there is one, and starts another. The starts are ten minutes apart.
func (r *venueRig) start(def strategy.Def, overrides ...string) {
	r.t.Helper()
	clear(r.sessions)
	r.def = def
	r.file = scenario.NodeFile(r.t, overrides...)
	r.node = r.member.Start(time.Date(2026, 1, 5, 15, 10*r.starts, 0, 0, time.UTC)).Node
	r.starts++
	r.page = r.node.Board.Page(nil)
	r.page.State(feeds.StateChange{State: feeds.Live})
}

func (r *venueRig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// run advances virtual time and keeps the quotes fresh.
func (r *venueRig) run(seconds float64) {
	r.t.Helper()
	end := r.sys.Now().Add(time.Duration(seconds * float64(time.Second)))
	for _, s := range []market.Symbol{"ACME", "BOLT"} {
		r.page.Quote(feeds.Quote{
			Instrument: market.MustListed("SIM", s), State: feeds.Live, Mono: r.node.Now().Mono,
			Bid: feeds.Level{Price: r.mid - rigDollar/100, Qty: market.Unit},
			Ask: feeds.Level{Price: r.mid + rigDollar/100, Qty: market.Unit},
		})
	}
	r.must(r.sys.Drive(r.t.Context(), func() bool {
		r.page.Proven(r.node.Now().Mono)
		return !r.sys.Now().Before(end)
	}))
}

func (r *venueRig) tell(m orders.Message) { r.must(r.node.OrderManager("A1").Tell(m)) }

func (r *venueRig) intent(s market.Symbol, shares market.Qty) risk.Intent {
	r.placed++
	return risk.Intent{
		Cause: risk.Cause{r.placed}, Strategy: "s1", Instrument: market.MustListed("SIM", s), Side: market.Buy,
		Type: market.Limit, TIF: market.GTC, Qty: shares * market.Unit, Price: r.mid,
	}
}

// buy places one order for each quantity.
func (r *venueRig) buy(s market.Symbol, shares ...market.Qty) {
	for _, q := range shares {
		r.tell(orders.Place{Intent: r.intent(s, q)})
	}
	r.run(0.2)
}

func (r *venueRig) status() orders.AccountStatus { return r.node.Stands("A1") }

func (r *venueRig) mode() risk.Mode {
	mode, _ := r.node.Risk.Mode("A1", r.node.Now())
	return mode
}

func (r *venueRig) logged(text string) bool { return r.log.Count(text) > 0 }
