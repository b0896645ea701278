package orders

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// Every order waits for the standbys, so a quorum that is lost after the cancel of a stop would leave the
// position without one. The standbys therefore acknowledge a fallback before that cancel. If the lease is
// about to end while the stop is away, the manager gives up the orders for which it has made way, and sends
// the fallback, which waits only for the local disk. Otherwise it drops the fallback once the stop is back.
//
// A new owner has to allow for a fallback that was sent; see takeover_fallbacks.go.

// fallbackKeyOf returns the idempotency key of the fallback of the stop order o. Each order of a bracket
// has its own.
func fallbackKeyOf(o *order) idempotencyKey {
	if o.Parent != noCause {
		return idempotencyKey{o.Strategy, bracketStopKey(o.ID)}
	}
	return idempotencyKey{o.Strategy, o.cause}
}

// journalFallback journals the fallback of the stop order o, unless that is up to date. It reports whether
// it has.
func (m *Manager) journalFallback(o *order) bool {
	key := fallbackKeyOf(o)
	old, in := m.machine.fallbacks[key], m.fallbackOf(o)
	current := old.stop == o.ID && old.order.Qty == in.Qty && old.order.StopPrice == in.StopPrice && old.order.Price == in.Price
	if current || old.state != fallbackPlanned || o.cum > 0 || o.cause == noCause || !m.fallbacksCanPass() {
		return false
	}
	in.ID = m.nextID()
	in.Account = m.deps.Options.Account
	in.Short = o.Short
	in.Decided = m.now.Mono
	next := Create{New: newOf(&in), Cause: key.cause, TTL: m.deps.TTL, attribution: m.attribute(&in)}
	return m.setFallback(key, fallback{order: next, stop: o.ID})
}

// fallbackOf returns an order with the terms of the stop order o. If o is to move away from the market, it
// has the new price. The market could otherwise pass the fallback, which would then keep that stop away.
func (m *Manager) fallbackOf(o *order) risk.Intent {
	s := guardedStop{New: o.New, confirm: true}
	s.Qty = o.leaves()
	s.StopPrice = o.stopPrice(false)
	if o.Price != 0 { // otherwise the venue may have added a limit
		s.Price = o.px
	}
	in := s.intent(fallbackKeyOf(o).cause, 0)
	moved := in
	moved.StopPrice = m.stops.successorPrice(o)
	if moved.StopPrice != 0 && o.Price == 0 && crosses(o.Side, moved.StopPrice, in.StopPrice) && m.fit(&moved) == "" {
		in.StopPrice = moved.StopPrice
	}
	return in
}

// fallbacksCanPass reports whether a new owner could read a fallback, and settle one that was never
// sent. That would otherwise keep the stop away until an operator acts.
func (m *Manager) fallbacksCanPass() bool {
	older := m.deps.OlderStandbys != nil && m.deps.OlderStandbys()
	staysLost := m.deps.StaysLost && !m.resends.enabled()
	mayHaveFilled := m.deps.Options.NoResend && !m.venueReportsPositions()
	return !older && !staysLost && !mayHaveFilled
}

// setFallback journals and applies a change, and reports whether the journal took it. It does not
// step the machine, so it may run while a step's outputs are carried out.
func (m *Manager) setFallback(key idempotencyKey, f fallback) bool {
	v := fallbackSet{key, f}
	if _, err := m.append(v); err != nil {
		return false
	}
	m.machine.setFallback(v)
	delete(m.swaps.confirmed, key)
	return true
}

// confirmFallback notes that the standbys have the fallback of the stop order o, if there is one.
// Deps.Replicated cannot show that later, because it falls when a standby disconnects.
func (m *Manager) confirmFallback(o *order) {
	key := fallbackKeyOf(o)
	if f := m.machine.fallbacks[key]; f.stop == o.ID && f.state == fallbackPlanned {
		if m.swaps.confirmed == nil {
			m.swaps.confirmed = map[idempotencyKey]int64{}
		}
		m.swaps.confirmed[key] = m.now.Mono
	}
}

func (m *Manager) leaseIsEnding() bool {
	return m.deps.LeaseEnding != nil && m.deps.LeaseEnding(m.now)
}

// reviewFallbacks drops the planned fallbacks that are no longer needed, because a new owner would have
// to look for them. If the lease is ending, it sends those that are.
func (m *Manager) reviewFallbacks() {
	for _, f := range m.machine.sortedFallbacks() {
		stop := m.machine.byID(f.stop)
		_, waits := m.swaps.barriers[stop]
		due, confirmed := m.swaps.confirmed[f.key()]
		switch {
		case f.state != fallbackPlanned:
		case stop != nil && !stop.closed() && (waits || stop.closing || stop.ended()):
		case m.fallbackQty(&f) == 0 || !m.stops.mayFallBack(&f):
			m.setFallback(f.key(), fallback{})
		case confirmed && m.now.Mono >= due && m.leaseIsEnding():
			m.fallBack(&f)
		}
	}
}

// dropFallbacks drops every planned fallback.
func (m *Manager) dropFallbacks() {
	for _, f := range m.machine.sortedFallbacks() {
		if f.state == fallbackPlanned {
			m.setFallback(f.key(), fallback{})
		}
	}
}

// fallbackQty returns the quantity for which f would be sent now. It is 0 unless the order that f replaces
// has ended without a fill, and its stop is still wanted and has sent no other.
func (m *Manager) fallbackQty(f *fallback) market.Qty {
	stop := m.machine.byID(f.stop)
	if stop == nil || !stop.ended() || stop.cum > 0 {
		return 0
	}
	room := m.reducible(stop.exitKey())
	for _, o := range m.machine.liveIn(stop.Instrument) {
		switch held, _ := o.held(); {
		case held == 0 || o.exitKey() != stop.exitKey() || o.abandoned():
		case f.isOfStop(o) && !o.waits():
			return 0
		case f.isOfStop(o):
		case o.Type == market.Stop, f.order.ReduceOnly && !immediate(o.TIF) && !o.waits():
			room -= held
		}
	}
	return m.inLots(stop.Instrument, max(0, min(room, f.order.Qty, m.stops.wantedQty(f))))
}

// stopKeyOf returns the key of the guarded stop that f stands for, or of its bracket's entry.
func stopKeyOf(f *fallback) idempotencyKey {
	if f.order.Parent != noCause {
		return idempotencyKey{f.order.Strategy, f.order.Parent}
	}
	return f.key()
}

// wantedQty returns the quantity of the stop that f stands for, or 0 if that has been removed.
func (st *stops) wantedQty(f *fallback) market.Qty {
	key := stopKeyOf(f)
	if f.order.Parent == noCause {
		s, _ := st.machine.current(st.machine.stops[key])
		if s.cancelled {
			return 0
		}
		return s.Qty
	}
	if b := st.bracketStops[key]; st.machine.brackets[key].StopLoss == 0 || st.machine.stopCancels[key].final || b != nil && b.withdrawn {
		return 0
	}
	return opposing(st.brackets[key].qty, f.order.Side)
}

// mayFallBack reports whether the trading mode would let f be sent.
func (st *stops) mayFallBack(f *fallback) bool {
	return st.passesGate(stopKeyOf(f), &guardedStop{New: f.order.New}, &stopAttempts{})
}

// fallbackRetry is how long a fallback waits after a refusal, which is until about the next tick.
const fallbackRetry = tickEvery / 2

// fallBack gives up the orders for which the stop of f has made way, and places f. It waits for an
// immediate order that is at the venue. If the market has passed the stop, only an exit can help.
func (m *Manager) fallBack(f *fallback) {
	k, in := f.order.exitKey().positionKey, m.stops.fallbackIntent(f, m.fallbackQty(f))
	if m.stops.isReached(in) || m.hasSentImmediate(k) {
		return
	}
	m.dropDeferred(func(in *risk.Intent) bool { return in.LiftStops && exitKeyOf(in).positionKey == k }, ReasonJournal)
	for _, o := range slices.Clone(m.machine.liveIn(k.instrument)) {
		if o.positionKey() == k && o.waits() && (o.Type != market.Stop || f.isOfStop(o)) {
			m.endUnsent(o.ID, ReasonJournal)
		}
	}
	m.tryPlace(&deferredOrder{Intent: in, since: m.now.Mono, restores: true, id: f.order.ID})
	o := m.machine.byID(f.order.ID)
	if o == nil {
		m.swaps.confirmed[f.key()] = m.now.Mono + int64(fallbackRetry)
		return
	}
	delete(m.swaps.confirmed, f.key())
	m.stops.onFallback(o)
}

// hasSentImmediate reports whether an immediate order of the position k may be open at the venue.
func (m *Manager) hasSentImmediate(k positionKey) bool {
	return slices.ContainsFunc(m.machine.liveIn(k.instrument), func(o *order) bool {
		return o.positionKey() == k && immediate(o.TIF) && !o.waits() && !o.closed() && !o.abandoned()
	})
}

// fallbackIntent returns the order that sends f for qty.
func (st *stops) fallbackIntent(f *fallback, qty market.Qty) risk.Intent {
	s, key := guardedStop{New: f.order.New, confirm: true}, stopKeyOf(f)
	s.Qty = qty
	var whole market.Qty
	if entry := st.machine.byCause(key); s.Parent != noCause && entry != nil {
		whole = entry.cum
	}
	in := s.intent(f.order.Cause, whole)
	var a stopAttempts
	if st.passesGate(key, &s, &a) && a.exemption != nil {
		in.Exemption = a.exemption
		in.ReduceOnly = true
	}
	return in
}

// onFallback takes the new order o of a fallback. A flatten that goes on has to lift it again, and the
// runtime of a bracket has to adopt it.
func (st *stops) onFallback(o *order) {
	st.restoreLifted(o.ID)
	switch {
	case o.Parent == noCause:
	case st.deps.Running == nil || st.deps.Running(o.Strategy):
		e := eventOf(EventReopened, st.machine.copyOf(o))
		e.Of = o.Parent
		st.host.emitUnrecorded(e)
	case st.deps.Events.BracketStop != nil:
		st.deps.Events.BracketStop(o.Strategy)
	}
}

// standbysKnow reports whether the new order in is a fallback, with the terms that the standbys have.
func (m *Manager) standbysKnow(in *risk.Intent) bool {
	f := m.machine.fallbacks[idempotencyKey{in.Strategy, in.Cause}].order
	return f.ID == in.ID && f.Type == in.Type && f.TIF == in.TIF && f.StopPrice == in.StopPrice && f.Price == in.Price && f.Qty >= in.Qty
}
