package orders

import (
	"maps"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// earlyCancels is how many cancels that overtook their orders are remembered.
const earlyCancels = 1024

// cancelOrder cancels one order. Unless that begins a swap, the state of the journal and the gate
// does not matter.
func (m *Manager) cancelOrder(v CancelOrder) {
	if m.keepsUnverifiedStop(v) || m.holdsCancel(v) {
		return
	}
	m.resends.onCancel(v)
	if m.stops.onCancel(v) {
		return
	}
	of := Ref{ID: v.ID, OrderID: v.OrderID}
	if of == (Ref{}) && v.Cause != (risk.Cause{}) {
		o := m.machine.spentBy(idempotencyKey{v.Strategy, v.Cause})
		if o == nil && m.cancelDeferred(idempotencyKey{v.Strategy, v.Cause}) {
			return
		}
		if o == nil {
			m.tooEarly(idempotencyKey{v.Strategy, v.Cause})
			return
		}
		of.ID = o.ID
	}
	if o := m.machine.find(of); o != nil && m.retriesCancel(o) {
		e := eventOf(EventAlreadyClosing, m.machine.copyOf(o))
		e.Request = m.nextID()
		m.emit(&e)
		return
	}
	m.cancelReason = "asked"
	m.step(Withdraw{ID: m.nextID(), Of: of})
}

// retriesCancel reports whether the last cancel of o was not sent, and enforceCancels has scheduled the
// next, or will once the order appears. A caller that repeats each failed cancel would otherwise use up
// the venue's rate limit.
func (m *Manager) retriesCancel(o *order) bool {
	return o.closing && !o.closed() && o.cancelUnsent() && (o.isLost() || !m.cancelDue(o))
}

// tooEarly remembers a cancel that arrived before its order, evicting the oldest if necessary.
func (m *Manager) tooEarly(w idempotencyKey) {
	if len(m.early) == earlyCancels {
		m.early = m.early[1:]
	}
	m.early = append(m.early, w)
}

func (m *Manager) cancelAll(v CancelAll) {
	if v.OnlyUnsent {
		m.cancelReason = v.Why
		for _, o := range slices.Collect(m.unsent) {
			if o.waits() && o.Type != market.Stop && v.Scope.holds(o.Strategy, o.Instrument) {
				m.step(Withdraw{ID: m.nextID(), Of: Ref{ID: o.ID}})
			}
		}
		return
	}
	ended := v.KeepStops && (v.Why == "strategy" || v.Why == "gave_up")
	m.dropDeferred(func(in *risk.Intent) bool {
		return v.Scope.holds(in.Strategy, in.Instrument) && (!ended || !m.outlivesRun(in))
	}, ReasonCancelled)
	live := m.machine.Live(v.Scope)
	all := len(live)
	live = slices.DeleteFunc(live, func(of Ref) bool {
		o := m.machine.find(of)
		return o != nil && o.isManual()
	})
	live = m.stops.onCancelAll(v, live)
	if v.KeepStops && v.Why != "move" { // a new owner without a copy could not tell whose fill an exit gets
		exits := m.keptExits()
		live = slices.DeleteFunc(live, func(of Ref) bool { return exits[m.machine.find(of)] })
	}
	if ended {
		live = slices.DeleteFunc(live, func(of Ref) bool {
			o := m.machine.find(of)
			return o != nil && m.commits.outlivesRun(&o.New) && (v.Why != "gave_up" || o.leaves() <= m.reducible(o.exitKey()))
		})
	}
	if v.KeepStops && v.Why != "trip" {
		live = slices.DeleteFunc(live, func(of Ref) bool {
			o := m.machine.find(of)
			return o != nil && m.resends.spares(o)
		})
	}
	m.cancelReason = v.Why
	v.Scope.Account = m.deps.Options.Account
	// A mass cancel cannot be limited to a strategy, and cannot leave out any order. Only the
	// venue's list shows that there is no manual one. A damaged or outdated journal may not list
	// the stops.
	listed := m.machine.listWhole && !m.deps.Options.NoMassStatus
	if v.Scope.Strategy == "" && len(live) == all && listed && (!v.KeepStops || m.partial == nil && !m.machine.takingOver) {
		m.step(WithdrawAll{Scope: v.Scope})
	}
	for _, of := range live {
		m.step(Withdraw{ID: m.nextID(), Of: of})
	}
}

// cancelReuse cancels the order that has reused the key of revived, because that may have filled.
func (m *Manager) cancelReuse(revived *order) {
	if revived == nil || revived.cause[0] != lateKeyPrefix {
		return
	}
	for _, o := range m.machine.sweep() {
		if o.Strategy == revived.Strategy && revived.lateKey(o.cause) == revived.cause {
			m.todo = append(m.todo, Withdraw{ID: m.nextID(), Of: Ref{ID: o.ID}})
		}
	}
}

// Cancelling the orders of a CLOSED scope is level-triggered. An order can be discovered or
// reopened after the scope closed, and a cancel can be rejected, so the Manager checks again on
// every tick and after each such event.

// Backoff between cancels of the same order. Retries never stop.
const (
	cancelAgain    = 100 * time.Millisecond // first delay, doubled each time
	maxCancelDelay = 5 * time.Second
)

// cancelRetry is the backoff state for cancelling one order.
type cancelRetry struct {
	of    Ref
	tries int
	due   int64
}

func (t cancelRetry) after(now int64) cancelRetry {
	wait := maxCancelDelay
	if t.tries < 6 {
		wait = min(wait, cancelAgain<<t.tries)
	}
	t.tries, t.due = t.tries+1, now+int64(wait)
	return t
}

// enforceCancels cancels every order that needs it. While the session is down it does nothing; it
// runs again after logon.
func (m *Manager) enforceCancels() {
	if m.machine.session == sessionDown || len(m.machine.sweep()) == 0 {
		return
	}
	closed, exceptStops, withdrawn := m.closedNow(), m.closedExceptStops(), m.commits.withdrawn()
	var keep, exits map[*order]bool
	if len(exceptStops)+len(withdrawn) > 0 || m.reconcile.hasMismatch() {
		keep = m.stops.keptStops()
		exits = m.keptExits()
	}
	account := m.deps.Options.Account
	for _, o := range m.machine.needCancel(func(o *order) bool {
		if o.isManual() {
			return false
		}
		unattended := within(&o.New, account, exceptStops) ||
			within(&o.New, account, withdrawn) && !m.commits.outlivesRun(&o.New) && !m.keepsImmediateExit(o)
		failed := unattended && !exits[o] ||
			m.reconcile.mismatched(o.Instrument) && (!immediate(o.TIF) || !m.reconcile.reducesBoth(o, o.leaves()))
		return within(&o.New, account, closed) || failed && !keep[o] && !m.resends.spares(o)
	}) {
		if m.cancelDue(o) {
			m.retryCancel(o)
		}
	}
}

// cancelDue reports whether the delay after the last cancel of o has passed. No cancel is due while the
// venue keeps denying o; status requests continue, and would show its return.
func (m *Manager) cancelDue(o *order) bool {
	return !m.machine.vanished(o) && m.now.Mono >= m.cancelRetries[heldID(o.ID, o.oid)].due
}

// retryCancel cancels o and delays the next attempt.
func (m *Manager) retryCancel(o *order) {
	key := heldID(o.ID, o.oid)
	t := m.cancelRetries[key]
	t.of = Ref{ID: o.ID, OrderID: o.oid}
	m.cancelRetries[key] = t.after(m.now.Mono)
	m.cancelFor(o, "closed")
}

// cancelFor cancels o without ending the guard of a stop. It leaves a manual order open.
func (m *Manager) cancelFor(o *order, why string) {
	if o.isManual() {
		return
	}
	m.cancelReason = why
	m.step(Withdraw{ID: m.nextID(), Of: Ref{ID: o.ID, OrderID: o.oid}})
}

// closedExceptStops returns the scopes in which only protective stops may be working.
func (m *Manager) closedExceptStops() (exceptStops []risk.Scope) {
	if m.deps.ClosedExceptStops != nil {
		exceptStops = slices.Clip(m.deps.ClosedExceptStops(m.now))
	}
	if m.partial != nil || m.machine.takingOver { // positions are unknown
		exceptStops = append(exceptStops, risk.AccountScope(m.deps.Options.Account))
	}
	return exceptStops
}

// pruneCancelRetries drops the backoff state of closed orders.
func (m *Manager) pruneCancelRetries() {
	maps.DeleteFunc(m.cancelRetries, func(_ market.ClOrdID, t cancelRetry) bool {
		o := m.machine.find(t.of)
		return o == nil || o.closed()
	})
}

func within(o *New, account market.Account, scopes []risk.Scope) bool {
	for _, k := range scopes {
		if k.Covers(risk.Scope{Account: string(account), Strategy: o.Strategy, Instrument: o.Instrument.String()}) {
			return true
		}
	}
	return false
}

// An emulated IOC order is a day order at the venue. It works while it is marketable, because a broker
// may take minutes to fill it at the open, and a new order would start that wait again.

const (
	// maxIOCLife ends an order that only an outdated quote shows as marketable.
	maxIOCLife = 3 * time.Minute
	// wideQuoteGrace is how long an order that was marketable may have its limit inside the spread.
	wideQuoteGrace = 5 * time.Second
	// slowEntryGrace is how long an order may keep a protective stop from the venue.
	slowEntryGrace = 5 * time.Second
)

// emulatedIOCs holds the deadlines of the open emulated IOC orders. They start again after a restart.
type emulatedIOCs map[*order]*iocDeadlines

// iocDeadlines are monotonic times.
type iocDeadlines struct {
	last int64 // whatever the quote
	wide int64 // while the limit is inside the spread

	blocksStop bool // last was brought forward for a stop
}

func (e emulatedIOCs) of(o *order, now int64) *iocDeadlines {
	if e[o] == nil {
		e[o] = &iocDeadlines{last: now + int64(maxIOCLife), wide: now}
	}
	return e[o]
}

// marketable takes the current quote and reports whether o still counts as marketable.
func (t *iocDeadlines) marketable(o *order, bid, ask market.Price, now int64) bool {
	near, far := bid, ask
	if o.Side == market.Sell {
		near, far = ask, bid
	}
	if o.px == 0 || far != 0 && crosses(o.Side, o.px, far) {
		t.wide = now + int64(wideQuoteGrace)
		return true
	}
	return now < t.wide && crosses(o.Side, o.px, near)
}

// yieldTo shortens the life of the orders that are opposite to an exit.
func (e emulatedIOCs) yieldTo(i market.Instrument, side market.Side, deadline int64, stop bool) {
	for o, t := range e {
		if o.Instrument == i && o.Side != side {
			t.last, t.blocksStop = min(t.last, deadline), t.blocksStop || stop
		}
	}
}

// explain sets the reason of an event that ends an order because it kept a stop from the venue.
func (e emulatedIOCs) explain(ev *Event, now int64) {
	for o, t := range e {
		if o.ID == ev.Order && t.blocksStop && now >= t.last && (ev.Kind == EventCancelled || ev.Kind == EventClosed) {
			ev.Reason = ReasonWashTrade
		}
	}
}

// limitIOCsFor limits how long emulated IOC orders can be in the way of in, if that is an exit.
func (m *Manager) limitIOCsFor(in *risk.Intent) {
	switch {
	case len(m.iocs) == 0 || !m.isExit(in):
	case in.Type != market.Stop:
		m.iocs.yieldTo(in.Instrument, in.Side, m.now.Mono+int64(m.deps.CancelIOCAfter), false)
	case m.deps.Rules.NoWashTrades:
		m.iocs.yieldTo(in.Instrument, in.Side, m.now.Mono+int64(slowEntryGrace), true)
	}
}

// cancelImmediate cancels the emulated IOC orders that are due; see Deps.CancelIOCAfter. It also covers
// those sent before a restart.
func (m *Manager) cancelImmediate() {
	if m.deps.CancelIOCAfter <= 0 || m.machine.session == sessionDown {
		return
	}
	maps.DeleteFunc(m.iocs, func(o *order, _ *iocDeadlines) bool { return o.closed() })
	var due []Ref
	for _, o := range m.machine.sweep() {
		if o.TIF != market.IOC || o.leaves() == 0 {
			continue
		}
		t, works := m.iocs.of(o, m.now.Mono), m.now.Mono-o.heard < int64(m.deps.CancelIOCAfter)
		if m.deps.Quote != nil {
			bid, ask, ok := m.deps.Quote(o.Instrument)
			works = ok && t.marketable(o, bid, ask, m.now.Mono) || works
		}
		if (!works || m.now.Mono >= t.last) && !o.anyOpen() && !o.uncertain() {
			due = append(due, Ref{ID: o.ID, OrderID: o.oid})
		}
	}
	for _, of := range due {
		key := heldID(of.ID, of.OrderID)
		if t := m.cancelRetries[key]; t.tries == 0 || m.now.Mono >= t.due {
			t.of = of
			m.cancelRetries[key], m.cancelReason = t.after(m.now.Mono), "ioc"
			m.step(Withdraw{ID: m.nextID(), Of: of})
		}
	}
}
