package orders

import (
	"cmp"
	"errors"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/util/stoprule"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// replaceOf converts a Place whose intent amends an order.
func replaceOf(v *Place) ReplaceOrder {
	in := v.Intent
	return ReplaceOrder{
		ID: in.Amends.Order, Strategy: in.Strategy, Of: in.Amends.Of, Qty: in.Qty, Price: in.Price, StopPrice: in.StopPrice,
		Cause: in.Cause, Confirm: in.Confirm, TTL: in.TTL, Decided: in.Decided, Alive: v.Alive, intent: &in, uncommitted: v.uncommitted,
	}
}

// replace validates a replace, runs the risk check and journals it. It is sent once, when its
// record is durable.
func (m *Manager) replace(v ReplaceOrder) {
	of := Ref{ID: v.ID, OrderID: v.OrderID}
	if of == (Ref{}) {
		of.ID, _ = m.machine.ByCause(v.Strategy, v.Of)
	}
	c := Change{ID: m.nextID(), Of: of, Qty: v.Qty, Price: v.Price, StopPrice: v.StopPrice, Cause: v.Cause}
	o := m.machine.find(of)
	if o != nil && v.Strategy != "" && o.Strategy != v.Strategy {
		o = nil
	}
	if o != nil {
		if _, seen := m.machine.ByCause(o.Strategy, v.Cause); seen {
			m.renewKey(o)
			e := m.machine.describe(EventRepeated, o, "")
			e.Of = o.cause
			m.emit(&e)
			return
		}
	}
	key := idempotencyKey{v.Strategy, v.Of}
	if o != nil {
		key = idempotencyKey{o.Strategy, o.cause}
	}
	if m.stops.isLevelStop(key) {
		m.refuseReplace(&v, o, &c, reasonMixed)
		return
	}
	v.StopPrice = m.stops.boundReplace(key, o, v.StopPrice)
	c.StopPrice = v.StopPrice
	if o != nil && c.Qty > o.cum {
		c.Qty = o.cum + m.trimForFees(o.exitKey(), c.Qty-o.cum, o)
	}
	if (m.machine.opt.NoReplace || m.stops.isBetweenOrders(key) || m.stops.moveWaits(key)) && m.moveStop(&v, key, &c) {
		return
	}
	if why := m.refusesReplace(v, o, &c); why != "" {
		m.refuseReplace(&v, o, &c, why)
		return
	}
	m.fitChange(o, &c)
	in := m.amendment(v, o, &c)
	if why := m.takeover.refusesOrder(&in); why != "" && in.Qty > o.qty {
		m.refuseChange(o, &c, why)
		return
	}
	if in.Qty > o.qty && m.takeover.reversesAtVenue(&in, in.Qty-o.cum, o) {
		m.refuseChange(o, &c, Reason(risk.CodeReduceOnly))
		return
	}
	if open, _ := o.held(); open == 0 && m.machine.opt.ReplaceFilled {
		m.reopen(in, o, c)
		return
	}
	permit, err := m.deps.Gate.Check(in, m.now)
	switch {
	case err == nil:
		m.crash(CrashChecked)
		m.appendChange(permit, o, c)
	case v.closesPassedStop(err) && m.guards() && m.moveStop(&v, key, &c):
	case lacksShortMark(err) && o.ReduceOnly && m.machine.inBracket(o): // its strategy sends a new order instead
		m.refuseChange(o, &c, ReasonUnsupported)
	default:
		m.refuseChange(o, &c, refusalOf(err))
	}
}

// reasonMixed refuses the replace of an order whose terms the runtime sets.
const reasonMixed Reason = "MIXED"

// refuseReplace refuses the change c of the order o, which may be nil.
func (m *Manager) refuseReplace(v *ReplaceOrder, o *order, c *Change, why Reason) {
	if o == nil {
		m.refuseMissing(v, c.ID, why)
	} else {
		m.refuseChange(o, c, why)
	}
}

// closesPassedStop reports whether the gate has refused v only because the market has passed its stop
// price, and the stop's quantity is then to be closed.
func (v *ReplaceOrder) closesPassedStop(err error) bool {
	return isStopReached(err) && v.intent != nil && v.intent.Paced
}

// moveStop carries out or refuses the replace of a protective stop without a replace at the venue;
// see stops.move. It returns false if key names no such stop.
func (m *Manager) moveStop(v *ReplaceOrder, key idempotencyKey, c *Change) bool {
	s, o, ok := m.stops.movable(key)
	if !ok {
		return false
	}
	rest := cmp.Or(c.Qty, s.Qty)
	if o != nil && c.Qty != 0 {
		rest -= o.cum
	}
	if min(rest, s.Qty) > m.stops.protectable(s.exitKey()) { // it is meant to open a position
		return false
	}
	waits := m.stops.moveWaits(key)
	why := m.refusesMove(v, &s, rest, waits)
	checked := false
	if why == "" && !waits && o != nil && o.leaves() > 0 && !o.closing && !o.uncertain() && !o.abandoned() {
		why = m.checkMove(v, &s, o, c)
		checked = why == "" && c.StopPrice != 0
		if why == Reason(risk.CodeRate) && !hasOwnLimit(&s, o) { // the move waits for its turn
			why = ""
		}
	}
	if why != "" {
		m.refuseReplace(v, o, c, why)
	} else if m.stops.move(key, c) && checked {
		m.stops.noteAllowed(key)
	}
	return true
}

// refusesMove returns why the stop s cannot have the terms of v and the open quantity rest, or "".
// waits is the result of stops.moveWaits.
func (m *Manager) refusesMove(v *ReplaceOrder, s *guardedStop, rest market.Qty, waits bool) Reason {
	k, stop := s.exitKey(), cmp.Or(v.StopPrice, s.StopPrice)
	t := m.deps.termsOf(s.Instrument)
	switch {
	case v.Alive != nil && v.Alive() != nil && !m.commits.has(s.Strategy):
		return ReasonFenced
	case v.Qty < 0 || v.Price < 0 || v.StopPrice < 0 || v.TTL < 0:
		return ReasonInvalid
	case !s.keepsKind(v):
		return ReasonUnsupported
	case rest <= 0:
		return ReasonBelowCum
	case !waits && !m.machine.Accepts():
		return ReasonSession
	case m.deps.Log.State() != journal.OK || m.hasBacklog() || v.uncommitted:
		return ReasonJournal
	case !waits && !m.stops.mayReduce(k.positionKey):
		return Reason(risk.CodeShut)
	case m.reconcile.mismatched(s.Instrument):
		return Reason(risk.CodeBreak)
	case v.StopPrice != 0 && v.intent != nil && !v.intent.Paced && m.guards() && m.stops.hasPassed(k, stop):
		// checkMove cannot ask the gate between two orders. A backtest leaves this to its gate, which lets
		// such a stop trigger at the next price of a history file.
		return Reason(risk.CodeStopReached)
	case !t.Changed && t.Tick > 0 && (stop%t.Tick != 0 || v.Price%t.Tick != 0):
		return Reason(risk.CodeTick)
	case !t.Changed && t.Tradable(rest, 0) != rest:
		return Reason(risk.CodeLot)
	}
	return cmp.Or(m.unfitStop(k, rest, stop, cmp.Or(v.Price, s.Price)), m.takeover.refusesOrder(new(s.intent(noCause, 0))))
}

// checkMove returns why the gate would refuse a replace of the open order o with the new prices of its
// stop s, or "". It reserves nothing.
func (m *Manager) checkMove(v *ReplaceOrder, s *guardedStop, o *order, c *Change) Reason {
	if c.Price == 0 && c.StopPrice == 0 {
		return ""
	}
	prices := Change{ID: c.ID, Cause: c.Cause, Price: c.Price, StopPrice: cmp.Or(c.StopPrice, s.StopPrice)}
	in := m.amendment(*v, o, &prices)
	in.Price = 0
	if o.Price != 0 {
		in.Price = cmp.Or(c.Price, s.Price)
	}
	switch _, err := m.deps.Gate.Check(in, m.now); {
	case err == nil:
		m.deps.Gate.Veto(c.ID)
		m.deps.Gate.Hold(o.heldNow())
	case !v.closesPassedStop(err):
		return refusalOf(err)
	}
	return ""
}

// refusesStopPrice is checkMove for the open order o of a level's stop. A price that the market has
// passed is not refused, because it closes the position.
func (m *Manager) refusesStopPrice(o *order, price market.Price) Reason {
	v := ReplaceOrder{StopPrice: price, Confirm: true, intent: &risk.Intent{Paced: true}}
	return m.checkMove(&v, &guardedStop{}, o, &Change{ID: m.nextID(), StopPrice: price})
}

// refuseStopPrice emits such a refusal as that of a replace, under a key of its own.
func (m *Manager) refuseStopPrice(o *order, why Reason) {
	id := m.nextID()
	m.refuseChange(o, &Change{ID: id, Cause: stoprule.PositionKey(string(id))}, why)
}

// lacksShortMark reports whether the gate refused a replace only because the order is marked as a long
// sale. It has passed the limit on locates, so a new order would be accepted.
func lacksShortMark(err error) bool {
	r, _ := errors.AsType[risk.Refusal](err)
	return r.Code == risk.CodeNoLocate && r.Limit == ""
}

// reopen replaces a filled order. The gate no longer holds that order, so it checks the added
// quantity as a new one. The reservation then passes to the order.
func (m *Manager) reopen(in risk.Intent, o *order, c Change) {
	in.Qty, in.Short, in.Amends = in.Qty-o.cum, o.Short, risk.Amends{}
	permit, err := m.deps.Gate.Check(in, m.now)
	switch {
	case err != nil:
		m.refuseChange(o, &c, refusalOf(err))
	case permit.Intent().Short && !o.Short: // a replace cannot mark the order as a short sale
		m.deps.Gate.Veto(c.ID)
		m.refuseChange(o, &c, Reason(risk.CodeNoLocate))
	default:
		m.crash(CrashChecked)
		m.appendChange(permit, o, c)
		m.deps.Gate.Hold(risk.Held{Order: c.ID, Strategy: o.Strategy, Instrument: o.Instrument, Side: o.Side})
	}
}

// refusesReplace returns why a replace is refused before the gate is asked, or "".
func (m *Manager) refusesReplace(v ReplaceOrder, o *order, c *Change) Reason {
	switch {
	case v.Alive != nil && v.Alive() != nil && (!m.commits.has(v.Strategy) || !m.stops.isProtective(o)):
		return ReasonFenced
	case v.Qty < 0 || v.Price < 0 || v.StopPrice < 0 || v.TTL < 0:
		return ReasonInvalid
	case o == nil:
		return ReasonNoOrder
	}
	if why := m.machine.RefusesChange(c); why != "" {
		return why
	}
	switch {
	case m.reconcile.mismatched(o.Instrument) && (o.Type != market.Stop || !m.reconcile.reducesBoth(o, max(c.Qty, o.qty)-o.cum)):
		return Reason(risk.CodeBreak)
	case m.machine.opt.NoReplace, o.isHeld(), !o.keepsKind(&v): // a held order is not at the venue
		return ReasonUnsupported
	case m.deps.Log.State() != journal.OK || m.hasBacklog() || v.uncommitted:
		return ReasonJournal
	default:
		return ""
	}
}

// keepsKind reports whether a replace changes nothing but the order's quantity and existing prices.
func (o *New) keepsKind(v *ReplaceOrder) bool {
	if o.Type == market.Market || v.StopPrice != 0 && o.Type != market.Stop || v.Price != 0 && o.Price == 0 && o.Type == market.Stop {
		return false
	}
	in := v.intent
	return in == nil || cmp.Or(in.Instrument, o.Instrument) == o.Instrument && cmp.Or(in.Side, o.Side) == o.Side &&
		cmp.Or(in.Type, o.Type) == o.Type && cmp.Or(in.TIF, o.TIF) == o.TIF && (!in.PostOnly || o.PostOnly)
}

// isHeld reports whether the order waits for its release.
func (o *order) isHeld() bool { return o.waits() && o.first().held }

// amendment builds the risk intent for a replace from the new and current terms. It also sets
// c.Due.
func (m *Manager) amendment(v ReplaceOrder, o *order, c *Change) risk.Intent {
	in := risk.Intent{
		ID: c.ID, Cause: c.Cause, Account: m.deps.Options.Account, Strategy: o.Strategy, Instrument: o.Instrument, Side: o.Side,
		Type: o.Type, TIF: o.TIF, Qty: c.Qty, Price: c.Price, Confirm: v.Confirm, TTL: v.TTL, Decided: v.Decided,
	}
	if from := v.intent; from != nil {
		in.ReduceOnly, in.Parent, in.Whole, in.TakeProfit = from.ReduceOnly, from.Parent, from.Whole, from.TakeProfit
		in.Read, in.DecidedWall = from.Read, from.DecidedWall
	}
	in.StopPrice, in.PostOnly, in.ReduceOnly = cmp.Or(c.StopPrice, o.stopPrice(true)), o.PostOnly, in.ReduceOnly || o.ReduceOnly
	qty, px := o.terms()
	in.Qty = cmp.Or(in.Qty, qty)
	in.Price = cmp.Or(in.Price, px)
	in.TTL = cmp.Or(in.TTL, m.deps.TTL)
	in.Decided = cmp.Or(in.Decided, m.now.Mono)
	c.Due = in.Decided + int64(in.TTL)
	least, last := o.least()
	in.Amends = risk.Amends{Order: heldID(o.ID, o.oid), Done: o.cum, Least: least, Price: last}
	return in
}

func (m *Manager) appendChange(permit risk.Permit, o *order, c Change) {
	lsn, err := m.append(c)
	if err != nil {
		m.deps.Gate.Veto(c.ID)
		m.deps.Gate.Hold(o.heldNow()) // restore the reservation for the old terms
		m.refuseChange(o, &c, ReasonJournal)
		return
	}
	if m.deps.Events.Intent != nil {
		in := permit.Intent()
		m.deps.Events.Intent(&in)
	}
	m.pending = append(m.pending, pending{lsn: lsn, id: c.ID, permit: permit, since: m.now.Mono})
	m.step(c)
	m.crash(CrashAppended)
}

// refuseChange emits EventRefused for a replace.
func (m *Manager) refuseChange(o *order, c *Change, why Reason) {
	e := m.machine.describe(EventRefused, o, c.ID)
	e.Reason, e.Cause, e.Of = why, c.Cause, o.cause
	m.emit(&e)
}

// refuseMissing is refuseChange for an order that does not exist or belongs to another strategy.
func (m *Manager) refuseMissing(v *ReplaceOrder, id market.ClOrdID, why Reason) {
	e := Event{Kind: EventRefused, Request: id, Reason: why, Cause: v.Cause, Of: v.Of, Strategy: v.Strategy}
	if in := v.intent; in != nil {
		e.Instrument, e.Side = in.Instrument, in.Side
	}
	m.emit(&e)
}

func (m *Manager) sendReplace(r Replace) {
	m.crash(CrashHanding)
	if err := m.deps.Gateway.Replace(m.handing, r); err != nil {
		m.todo = append(m.todo, Unsent{ID: r.ID, Reason: ReasonGateway})
		return
	}
	m.crash(CrashHandedOver)
	m.timers = append(m.timers, timer{due: m.now.Mono + int64(m.deps.AnswerAfter), id: r.ID})
}
