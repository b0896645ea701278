package orders

import (
	"cmp"

	"github.com/failshut/failshut/internal/util/attribution"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// The standbys acknowledge the successor of a stop before that stop is cancelled. Once it has ended, the next
// order on that side of the position takes the successor's ID. If it also has its terms, it waits only for
// the local disk, so that a quorum lost during the cancel does not leave the position without an order.
//
// A new owner may send a successor again; see takeover_successors.go. It must therefore be an order that
// the strategy has asked for, never a guess.

// successorOf returns the order that will follow the cancel of the stop order o. It is zero if that
// is not known.
func (m *Manager) successorOf(o *order) risk.Intent {
	if m.deps.Replicated == nil {
		return risk.Intent{}
	}
	for _, w := range m.deferred.in(o.Instrument) {
		if w.Intent.LiftStops && exitKeyOf(&w.Intent) == o.exitKey() {
			return w.Intent
		}
	}
	if o.Parent != noCause {
		return m.stops.nextOfBracket(o)
	}
	return m.stops.nextOfGuarded(o)
}

// successorOfCancel is successorOf for a cancel that v has requested. The orders of a flatten are no
// successors, because a new owner would not continue it.
func (m *Manager) successorOfCancel(v CancelOrder, o *order) risk.Intent {
	switch {
	case v.Lift:
		return risk.Intent{}
	case v.Closes && m.deps.Replicated != nil:
		return m.stops.closingOrder(m.stops.stopOfBracket(o))
	}
	return m.successorOf(o)
}

// nextOfGuarded returns the next order of the guarded stop whose latest order is o.
func (st *stops) nextOfGuarded(o *order) risk.Intent {
	s, _ := st.machine.current(st.machine.stops[idempotencyKey{o.Strategy, o.cause}])
	s.Qty = min(s.Qty, st.inLots(o.Instrument, st.reducible(o.exitKey())))
	in := s.intent(o.cause, 0)
	if st.isReached(in) {
		return st.closingOrder(in)
	}
	return in
}

// stopOfBracket returns the stop order o of a bracket with that bracket's present level and quantity,
// and without a key.
func (st *stops) stopOfBracket(o *order) risk.Intent {
	entry := idempotencyKey{o.Strategy, o.Parent}
	s := guardedStop{New: o.New}
	s.Qty = st.inLots(o.Instrument, opposing(st.brackets[entry].qty, o.Side))
	s.StopPrice = st.machine.brackets[entry].StopLoss
	return s.intent(noCause, 0)
}

// nextOfBracket returns the order that the levels of a bracket call for in place of its stop order o.
// It is zero if they call for o.
func (st *stops) nextOfBracket(o *order) risk.Intent {
	exits, quote := st.machine.brackets[idempotencyKey{o.Strategy, o.Parent}], st.closingQuote(o.Instrument, o.Side)
	in := st.stopOfBracket(o)
	switch {
	case st.isReached(in):
		return st.closingOrder(in)
	case exits.TakeProfit != 0 && quote != 0 && crosses(o.Side, exits.TakeProfit, quote):
		in = st.closingOrder(in)
		in.Type = market.Limit
		in.Price = exits.TakeProfit
		in.Attribution.Cause = attribution.TakeProfit
	case in.StopPrice == o.stopPrice(false) && in.Qty == o.leaves():
		return risk.Intent{}
	}
	return in
}

// journalSuccessor journals in as the successor of the stop order o, and reports whether it has. A
// position keeps its successor while only the terms change, or a stop that moves often would never
// stop waiting.
func (m *Manager) journalSuccessor(o *order, in risk.Intent) bool {
	k := o.exitKey()
	old, exists := m.machine.successors[k]
	if exists && (old.state != successorPlanned || old.stop != o.ID || immediate(old.order.TIF) == immediate(in.TIF)) {
		return false
	}
	if exitKeyOf(&in) != k || o.cum > 0 || !m.fitsInPlaceOf(o, in.Qty) || !m.successorsCanPass() {
		return false
	}
	if in.Type == market.Market { // the gate gives it a limit, and a resend needs one too
		in.Type = market.Limit
		in.Price = m.closingQuote(in.Instrument, in.Side)
	}
	if in.Type == market.Limit && in.Price == 0 || m.fit(&in) != "" {
		return false
	}
	in.ID = m.nextID()
	in.Account = m.deps.Options.Account
	in.Decided = m.now.Mono
	if in.Cause == noCause && in.Parent != noCause {
		in.Cause = bracketStopKey(in.ID)
	}
	next := Create{New: newOf(&in), Cause: in.Cause, TTL: cmp.Or(in.TTL, m.deps.TTL), attribution: m.attribute(&in)}
	return m.setSuccessor(k, successor{order: next, stop: o.ID})
}

// successorsCanPass reports whether a new owner could read a successor, and settle one that was never
// sent. That would otherwise keep the stop away until an operator acts.
func (m *Manager) successorsCanPass() bool {
	older := m.deps.OlderStandbys != nil && m.deps.OlderStandbys()
	return !older && (!m.deps.StaysLost || m.resends.enabled())
}

// fitsInPlaceOf reports whether the position has room for qty once o alone has ended. A new owner could
// not send a larger successor.
func (m *Manager) fitsInPlaceOf(o *order, qty market.Qty) bool {
	room := m.reducible(o.exitKey())
	for _, other := range m.machine.liveIn(o.Instrument) {
		if held, _ := other.held(); other != o && other.exitKey() == o.exitKey() {
			room -= held
		}
	}
	return qty > 0 && qty <= room
}

// setSuccessor journals and applies a change, and reports whether the journal took it. It does not
// step the machine, so it may run while a step's outputs are carried out.
func (m *Manager) setSuccessor(k exitKey, s successor) bool {
	v := successorSet{k, s}
	if _, err := m.append(v); err != nil {
		return false
	}
	m.machine.setSuccessor(v)
	return true
}

// standbysKnow reports whether the standbys have acknowledged the new order in as the successor of a stop.
func (m *Manager) standbysKnow(in *risk.Intent) bool {
	k := exitKeyOf(in)
	s := m.machine.successors[k]
	return m.swaps.underWay[k.positionKey].confirmed == in.ID && s.order.ID == in.ID && s.describes(in)
}

// describes reports whether a new owner that has only s would treat the order in rightly. The venue's
// report supplies the limit of an immediate order. The exits of brackets and targets need no key,
// because their strategies derive them from the position.
func (s *successor) describes(in *risk.Intent) bool {
	want, got := s.order.New, newOf(in)
	want.Decided = got.Decided
	want.ReduceOnly = got.ReduceOnly
	if immediate(want.TIF) {
		want.Price = got.Price
	}
	if isBracketStopKey(s.order.Cause) && in.Paced && immediate(in.TIF) && in.Parent == noCause {
		got.Parent = want.Parent
	}
	return want == got && (s.order.Cause == in.Cause || got.Parent != noCause)
}

// dropSuccessors removes the planned successors whose orders are no longer expected, because a new
// owner would send them.
func (m *Manager) dropSuccessors() {
	for _, s := range m.machine.sortedSuccessors() {
		if s.state == successorPlanned && !m.expects(&s) {
			m.setSuccessor(s.order.exitKey(), successor{})
		}
	}
}

// expects reports whether the swap of s goes on, and its stop is still wanted.
func (m *Manager) expects(s *successor) bool {
	stop := m.machine.byID(s.stop)
	if stop == nil || stop.cum > 0 || stop.ended() && m.now.Mono-stop.heard > int64(barrierLasts) {
		return false
	}
	_, waits := m.swaps.barriers[stop]
	_, underWay := m.swaps.underWay[stop.positionKey()]
	isExit := s.order.Cause != stop.cause && s.order.Type != market.Stop
	return (waits || underWay) && (isExit || m.stops.successorPrice(stop) != 0)
}

// withdrawSuccessor takes the end of a request that has not become an order.
func (m *Manager) withdrawSuccessor(in *risk.Intent) {
	k := exitKeyOf(in)
	if s, exists := m.machine.successors[k]; exists && s.state == successorPlanned && s.order.Cause == in.Cause && immediate(in.TIF) {
		m.setSuccessor(k, successor{})
	}
}
