package tracing

import (
	"cmp"
	"encoding/binary"
	"time"

	"github.com/failshut/failshut/internal/telemetry"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

const (
	// orderWindow is how long the export of a working order waits for the order to end.
	orderWindow = 5 * time.Second
	// slowAck is the shortest wait for the venue that counts as slow: the default latency objective.
	slowAck = 50 * time.Millisecond
	// refusalsPerSecond limits each account's traces of refusals, which a strategy can cause on
	// every tick.
	refusalsPerSecond = 20
	// slowPerSecond limits each account's traces of slow orders. Under overload every order is slow,
	// and keeping all their traces would slow the order manager further.
	slowPerSecond = 20
	// maxUnacked bounds each account's orders whose acknowledgement is being timed.
	maxUnacked = 1 << 16
)

// orderState holds the attributes of an order's trace.
type orderState struct {
	id         market.ClOrdID
	account    market.Account
	strategy   string
	instrument market.Instrument
	side       market.Side
	qty        market.Qty
	price      market.Price
}

// accountTracer observes the order manager of one account.
type accountTracer struct {
	*Tracer
	account  market.Account
	latency  telemetry.OrderLatency
	refusals quota
	slow     quota
	// unacked holds send times apart from the store, so that eviction loses no slow acknowledgement.
	unacked map[market.ClOrdID]int64

	horizon  bool     // orders are sent without waiting for the disk
	approved approval // traced by the next hook
}

// approval is an order that has passed the risk check in horizon mode. Its trace begins after the
// send, which would otherwise wait for the store's cache misses.
type approval struct {
	waiting bool
	intent  risk.Intent
	timing  orders.Timing
}

// InstrumentOrders returns d with hooks added that trace orders and observe their latency. It
// returns d unchanged if t is nil.
func (t *Tracer) InstrumentOrders(d orders.Deps) orders.Deps {
	if t == nil {
		return d
	}
	a := &accountTracer{Tracer: t, account: d.Options.Account, latency: t.cfg.Metrics.OrderLatency(string(d.Options.Account))}
	a.unacked, a.horizon = make(map[market.ClOrdID]int64, 256), d.Block > 0
	e := &d.Events
	d.Mono, e.Decided = t.cfg.Clock.Mono, a.decided
	d.Listener = chain(a.event, d.Listener)
	e.Durable, e.Sent = chain2(a.durable, e.Durable), chain2(a.sent, e.Sent)
	e.LinkState, e.ReconcileDone = chain2(a.linked, e.LinkState), chain2(a.reconciled, e.ReconcileDone)
	return d
}

func chain[A any](first, next func(A)) func(A) {
	if next == nil {
		return first
	}
	return func(a A) { first(a); next(a) }
}

func chain2[A, B any](first, next func(A, B)) func(A, B) {
	if next == nil {
		return first
	}
	return func(a A, b B) { first(a, b); next(a, b) }
}

// lock locks the tracer, and begins the trace of the last approved order if that is still due.
func (a *accountTracer) lock() {
	a.mu.Lock()
	if p := &a.approved; p.waiting {
		p.waiting = false
		a.traceDecision(&p.intent, p.timing, "")
	}
}

func (a *accountTracer) decided(in risk.Intent, at orders.Timing, refusal orders.Reason) {
	a.lock()
	defer a.mu.Unlock()
	if a.horizon && refusal == "" && in.Type != market.Stop { // a stop waits for the disk
		a.approved = approval{true, in, at}
		return
	}
	a.traceDecision(&in, at, refusal)
}

// traceDecision begins an order's trace.
func (a *accountTracer) traceDecision(in *risk.Intent, at orders.Timing, refusal orders.Reason) {
	var r *record
	if refusal == "" || a.admitRefusal(at.Attempted) {
		r = a.begin(in, at)
		switch {
		case refusal != "":
			a.store.keepOrder(r, "rejected")
		case float64(binary.BigEndian.Uint32(r.id[12:])) < a.ratio*(1<<32):
			a.store.keepOrder(r, "sampled")
		}
		if len(a.store.signalled) > 0 {
			a.store.linkSignal(r, in)
		}
		a.changed(r)
	}
	if at.Checked {
		a.observe(a.latency.GateCheck, time.Duration(at.CheckEnd-at.CheckStart), r)
	}
}

func (a *accountTracer) admitRefusal(now int64) bool {
	return a.admit(&a.refusals, refusalsPerSecond, now)
}

// admitSlow reports whether a slow order's trace is kept. r may be nil.
func (a *accountTracer) admitSlow(r *record, now int64) bool {
	return r != nil && r.kept != "" || a.admit(&a.slow, slowPerSecond, now)
}

// quota counts the traces of one second.
type quota struct {
	second int64
	used   int
}

// admit reports whether q has room for another trace, and otherwise counts it as dropped.
func (a *accountTracer) admit(q *quota, perSecond int, now int64) bool {
	if second := now / int64(time.Second); second != q.second {
		*q = quota{second: second}
	}
	if q.used >= perSecond {
		a.dropped(1)
		return false
	}
	q.used++
	return true
}

// begin records the steps up to the risk check.
func (a *accountTracer) begin(in *risk.Intent, at orders.Timing) *record {
	submitted := cmp.Or(at.Submitted, at.Dequeued)
	r := a.store.beginOrder(orderState{
		id: in.ID, account: a.account, strategy: in.Strategy, instrument: in.Instrument, side: in.Side, qty: in.Qty, price: in.Price,
	}, min(cmp.Or(in.Read, in.Decided), submitted))
	if in.Read != 0 && in.Read != in.Decided { // market data triggered the order
		r.advance("feed.receive", in.Decided)
	}
	if at.Submitted != 0 {
		r.advance("strategy.handle", submitted)
	}
	r.advance("orders.queue", at.Dequeued)
	if at.Attempted > at.Dequeued {
		r.advance("risk.wait", at.Attempted)
	}
	if at.Checked {
		r.add(step{name: "risk.check", start: at.CheckStart, end: at.CheckEnd})
	}
	return r
}

// observe records d, with an exemplar if r is kept.
func (a *accountTracer) observe(in telemetry.Timer, d time.Duration, r *record) {
	if r != nil && r.kept != "" && a.cfg.Exemplars {
		in.ObserveTraced(d, r.id.String())
		return
	}
	in.Observe(d)
}

func (a *accountTracer) find(id market.ClOrdID) *record { return a.store.byID[localID(string(id))] }

func (a *accountTracer) durable(id market.ClOrdID, _ time.Duration) {
	a.lock()
	defer a.mu.Unlock()
	if r := a.find(id); r != nil {
		r.advance("journal.sync", a.Mono())
		a.changed(r)
	}
}

func (a *accountTracer) sent(n orders.New, _ risk.Reading) {
	now := a.Mono()
	a.lock()
	defer a.mu.Unlock()
	r := a.find(n.ID)
	if r == nil { // evicted while it waited for the disk
		r = a.store.beginOrder(orderState{
			id: n.ID, account: a.account, strategy: n.Strategy, instrument: n.Instrument, side: n.Side, qty: n.Qty, price: n.Price,
		}, n.Decided)
	}
	r.advance("order.send", now)
	if len(a.unacked) < maxUnacked {
		a.unacked[n.ID] = now
	}
	took := time.Duration(now - r.start)
	if took > a.cfg.Slow && a.admitSlow(r, now) {
		a.store.keepOrder(r, "slow")
	}
	a.observe(a.latency.TickToOrder, took, r)
	a.changed(r)
}

// eventSpans names the spans of the order events that are traced.
var eventSpans = map[orders.EventKind]string{
	orders.EventFill: "venue.fill", orders.EventBusted: "venue.bust", orders.EventCorrected: "venue.correct",
	orders.EventCancelled: "order.cancelled", orders.EventExpired: "order.expired", orders.EventRejected: "order.rejected",
	orders.EventRefused: "order.refused", orders.EventUnsent: "order.unsent",
	orders.EventUnknown: "order.unknown", orders.EventResolved: "order.resolved",
}

func (a *accountTracer) event(e orders.Event) {
	id := cmp.Or(e.Order, e.Request)
	if e.Replay || id == "" || e.Kind == orders.EventRefused && e.Order != "" { // the last is a refused cancel
		return
	}
	now, why := a.Mono(), failureOf(e.Kind)
	a.lock()
	defer a.mu.Unlock()
	sent, acked := a.takeAck(&e)
	took := time.Duration(now - sent)
	r := a.find(id)
	if why == "" && acked && took > max(slowAck, a.cfg.Slow) && a.admitSlow(r, now) {
		why = "slow"
	}
	if r == nil && why != "" && e.Order != "" { // evicted, or placed before this process started
		r = a.store.beginOrder(orderState{
			id: id, account: a.account, strategy: e.Strategy, instrument: e.Instrument, side: e.Side, qty: e.Qty, price: e.Price,
		}, now)
	}
	if r != nil {
		if why != "" {
			a.store.keepOrder(r, why)
		}
		if acked {
			r.add(step{name: "venue.ack", start: sent, end: now})
		}
		r.addEvent(&e, now)
		a.changed(r)
	}
	if acked {
		a.observe(a.latency.Ack, took, r)
	}
}

func (r *record) addEvent(e *orders.Event, now int64) {
	if failureOf(e.Kind) != "" {
		r.failure = cmp.Or(r.failure, e.Kind.String())
	}
	if name := eventSpans[e.Kind]; name != "" {
		r.add(step{name: name, start: now, end: now, reason: string(e.Reason), qty: e.LastQty, price: e.LastPx})
	}
	if e.Kind == orders.EventClosed || e.Kind == orders.EventRefused {
		r.exportAt = now
	}
}

// takeAck returns the order's send time if e is the venue's first response to it.
func (a *accountTracer) takeAck(e *orders.Event) (sent int64, ok bool) {
	sent, ok = a.unacked[e.Order]
	if ok = ok && acknowledges(e); ok || e.Kind == orders.EventClosed {
		delete(a.unacked, e.Order)
	}
	return sent, ok
}

// failureOf returns the failure for which an event makes its order's trace worth keeping, or "".
func failureOf(k orders.EventKind) string {
	switch k {
	case orders.EventRejected, orders.EventRefused, orders.EventUnsent:
		return "rejected"
	case orders.EventUnknown:
		return "unknown"
	default:
		return ""
	}
}

// acknowledges reports whether e shows that the venue has processed the order.
func acknowledges(e *orders.Event) bool {
	switch e.Kind {
	case orders.EventAccepted, orders.EventFill, orders.EventCancelled, orders.EventExpired:
		return true
	case orders.EventRejected:
		return e.Reason == orders.ReasonVenue || e.Reason == orders.ReasonBusiness
	default:
		return false
	}
}
