package node_test

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/telemetry"
	"github.com/failshut/failshut/internal/telemetry/tracing"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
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

// venueRig is a whole node, built from a node file, that trades on a scriptedVenue in virtual time.
type venueRig struct {
	scriptedVenue
	t       *testing.T
	node    *node.Node
	sys     *actors.System
	disk    *journal.MemFS
	trips   hookedTrips
	page    *feeds.Page
	mid     market.Price // of both symbols
	log     strings.Builder
	refused []string
	seen    strategy.Position
	placed  byte
	starts  int

	tracer    *tracing.Tracer
	decisions supervision.Journal
	events    strategy.Events
	monitor   *telemetry.Metrics // may be nil

	restored map[market.Account]uint64 // see node.Env.Restored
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
	return &venueRig{t: t, disk: journal.NewMemFS(1), mid: 100 * rigDollar, scriptedVenue: scriptedVenue{
		holds: map[market.Symbol]market.Qty{"ACME": 0}, received: map[sim.RequestKind]int{},
		sessions: map[sim.SessionID]func(sim.Reply){}, seq: map[sim.SessionID]uint64{},
	}}
}

// start starts a node on the rig's disk.
func (r *venueRig) start(def strategy.Def, overrides ...string) {
	t := r.t
	t.Helper()
	r.starts++
	defs, err := strategy.Collect(def)
	r.must(err)
	file := config.ReadWith("node.yaml", scenario.NodeFile(t, overrides...), defs, adaptersOf(t, r))
	r.must(file.Err())
	plan, err := nodeplan.FromFile(file, defs)
	r.must(err)
	plan.Journal.Segment, plan.Disk = config.MiB, config.DiskWatch{}
	log, start := slog.New(slog.NewTextHandler(&r.log, nil)), time.Date(2026, 1, 5, 15, 10*(r.starts-1), 0, 0, time.UTC)
	r.sys, err = actors.New(node.SystemConfig("test", actors.Virtual(start), actors.Deterministic(), 1, log))
	r.must(err)
	ports := map[market.Venue]sim.Port{}
	if v := plan.Venues[0]; v.Driver == nil {
		ports[v.Venue] = &r.scriptedVenue
	}
	r.node, err = node.New(plan, node.Env{
		System: r.sys, Disk: r.disk, Dir: "journal", Trips: &r.trips, Nonce: uint64(r.starts), Log: log,
		Cluster: node.MemoryCluster, Ports: ports, Restored: r.restored, Decisions: r.decisions,
		Feeds: func(*node.Node, node.Subscribers) ([]supervision.Child, error) { return nil, nil },
	}, node.Hooks{Metrics: r.monitor, Tracer: r.tracer, Strategy: r.events, Order: func(o node.OrderEvent) {
		if o.Event.Kind == orders.EventRefused || o.Event.Kind == orders.EventUnsent {
			r.refused = append(r.refused, string(o.Event.Reason))
		}
	}})
	r.must(err)
	r.page = r.node.Board.Page(nil)
	r.page.State(feeds.StateChange{State: feeds.Live})
	sys := r.sys
	t.Cleanup(func() {
		if t.Failed() && sys == r.sys {
			t.Logf("refused %q, log:\n%s", r.refused, &r.log)
		}
		r.must(sys.Stop(context.WithoutCancel(t.Context())))
	})
	r.must(r.node.Start(t.Context()))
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

func (r *venueRig) logged(text string) bool { return strings.Contains(r.log.String(), text) }
