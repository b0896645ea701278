package orders

import (
	"cmp"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

const closeTries = 3 // immediate retries of a cancel; the Manager makes later ones, with a backoff

// RefusesNew returns the reason that the new order n would be refused now, or "" if it would be
// accepted. An order needs valid terms, an unused ID and a reconciled session, and must not be
// blocked by an order in an unknown state (see [BlockUnknown]) unless it is reduce-only.
func (m *Machine) RefusesNew(n *New) Reason {
	switch {
	case n.ID == "" || n.Qty <= 0 || !n.Side.Valid():
		return ReasonInvalid
	case m.taken(n.ID):
		return ReasonDuplicate
	case m.session != sessionOpen:
		return ReasonSession
	case !m.listWhole: // a reconciliation is pending
		return ReasonUnknown
	case n.ReduceOnly: // the gate counts unknown orders as if they had filled
		return ""
	case m.opt.BlockUnknown == BlockInstrument && m.unknown[n.Instrument] > 0,
		m.opt.BlockUnknown == BlockAccount && m.unknowns > 0:
		return ReasonUnknown
	default:
		return ""
	}
}

// create adds a new order unless RefusesNew refuses it.
func (m *Machine) create(c *Create) {
	if !m.folding {
		if why := m.RefusesNew(&c.New); why != "" {
			m.refuse(c.ID, nil, why)
			return
		}
	}
	if key := (idempotencyKey{c.Strategy, c.Cause}); len(m.fallbacks) > 0 && m.isFallback(key, c.ID) {
		delete(m.fallbacks, key)
	}
	m.addOrder(c)
}

func (m *Machine) addOrder(c *Create) *order {
	o := newOrder()
	o.New, o.cause, o.ttl, o.qty, o.px, o.w, o.round = c.New, c.Cause, c.TTL, c.Qty, c.Price, wSent, m.round
	o.reqs = append(o.reqs, request{id: c.ID, kind: kindNew, ev: journalled, qty: c.Qty, px: c.Price, held: c.Held})
	o.attribution = c.attribution
	m.dated = m.dated || o.isAttributed()
	m.add(o)
	m.ids.Set(c.ID, o)
	if c.Cause != (risk.Cause{}) {
		m.takeKey(o)
	}
	m.touch(o)
	return o
}

func (m *Machine) arm(id market.ClOrdID) {
	o := m.byID(id)
	q := requestNamed(o, id)
	if q == nil || !q.held || q.ev != journalled {
		return
	}
	q.held = false
	m.touch(o)
}

// handOver rechecks the session and the request's age, then sends it. The send is journalled
// afterwards, so recovery assumes that any request that is not held may have been sent.
func (m *Machine) handOver(id market.ClOrdID, record Input) {
	o := m.byID(id)
	q := requestNamed(o, id)
	if q == nil || q.ev != journalled || q.held || q.kind == kindCancel {
		return
	}
	switch {
	case m.folding:
		q.ev = sent
		m.touch(o)
		return
	case m.session != sessionOpen, q.kind == kindReplace && o.waits(): // a replace must not overtake its order
		m.unsent(Unsent{ID: id, Reason: ReasonUnsent})
		return
	case o.isStale(q, m.now):
		m.flag(FlagStaleVeto, o, id)
		m.unsent(Unsent{ID: id, Reason: ReasonStale})
		return
	}
	q.ev = sent
	m.touch(o)
	out := m.output(OutPlace)
	out.send, out.Event.Order = m.sendOf(o), o.ID
	s := &out.send
	s.order.ID, s.order.Qty, s.order.Price, s.orig = id, q.qty, q.px, q.orig
	if q.kind == kindReplace {
		out.Kind, s.order.StopPrice = OutReplace, q.stop
	}
	m.record(record)
}

// isStale reports whether q is too old to be sent at the monotonic time now.
func (o *order) isStale(q *request, now int64) bool {
	return o.ttl > 0 && q.kind == kindNew && now-o.Decided > int64(o.ttl) || q.due > 0 && now > q.due
}

// unsent ends a request that was definitely not sent.
func (m *Machine) unsent(u Unsent) {
	o := m.byID(u.ID)
	q := requestNamed(o, u.ID)
	if q == nil || !q.ev.open() || q.ev == acked {
		return
	}
	m.record(u)
	m.touch(o)
	q.ev = unsent
	if q.kind != kindNew {
		o.bypass(q)
		e := m.event(EventUnsent, o)
		e.Request, e.Reason = u.ID, u.Reason
		if q.kind == kindReplace {
			e.Of = o.cause
		}
		return
	}
	o.doubts = 0
	m.end(o, wRejected, u.Reason)
	m.event(EventUnsent, o).Reason = u.Reason
	m.event(EventRejected, o).Reason = u.Reason
}

// withdraw drops the order's unsent requests, and sends a cancel if one is still needed.
func (m *Machine) withdraw(w Withdraw) {
	o := m.find(w.Of)
	switch {
	case o == nil || o.phantom:
		m.refuse(w.ID, nil, ReasonNoOrder)
		return
	case w.ID == "" || m.taken(w.ID):
		m.refuse(w.ID, o, ReasonDuplicate)
		return
	case o.closed():
		m.refuse(w.ID, o, ReasonClosed)
		return
	}
	m.touch(o)
	for i := range o.reqs {
		q := &o.reqs[i]
		if q.ev == journalled && q.kind != kindCancel {
			m.unsent(Unsent{ID: q.id, Reason: ReasonUnsent})
		}
	}
	if o.ended() && !o.uncertain() {
		return
	}
	if c := o.openOf(kindCancel); c != nil && c.ev != unknown {
		m.event(EventAlreadyClosing, o).Request = w.ID
		return
	}
	o.closing = true
	m.cancel(o, w.ID, false)
}

// cancel sends a cancel, or queues it for the next logon, and then journals it.
func (m *Machine) cancel(o *order, id market.ClOrdID, again bool) {
	queued := m.session == sessionDown
	q := request{id: id, orig: m.cancelOrig(o), kind: kindCancel, ev: sent, qty: o.qty, again: again}
	if queued {
		q.ev = journalled
	}
	o.reqs = append(o.reqs, q)
	m.ids.Set(id, o)
	of := Ref{ID: o.ID, OrderID: o.oid}
	if queued {
		m.event(EventQueued, o).Request = id
	} else {
		m.sendCancel(o, id, q.orig)
	}
	m.record(cancelSent{Of: of, ID: id, Orig: q.orig, Queued: queued, Again: again})
}

func (m *Machine) cancelOrig(o *order) market.ClOrdID {
	if m.opt.CancelAccepted {
		return o.inForce()
	}
	return o.next()
}

func (m *Machine) sendCancel(o *order, id, orig market.ClOrdID) {
	s := m.sendOf(o)
	s.order.ID, s.orig = id, orig
	m.out = append(m.out, Output{Kind: OutCancel, send: s, Event: Event{Order: o.ID}})
}

// sendAgain retries a cancel under a new ID once no replace is pending.
func (m *Machine) sendAgain(o *order) {
	if !o.again {
		return
	}
	if !o.closing || o.leaves() == 0 || o.openOf(kindCancel) != nil {
		o.again = false
		return
	}
	if m.folding || o.openOf(kindReplace) != nil { // a replay drops the same retries, but sends none
		return
	}
	o.again = false
	if o.tries >= closeTries {
		if !o.stuck {
			o.stuck = true
			m.flag(FlagCloseStuck, o, "")
		}
		return
	}
	if m.opt.NextID == nil {
		return
	}
	o.tries++
	m.cancel(o, m.opt.NextID(), true)
}

// foldCancel replays the record of a sent or queued cancel.
func (m *Machine) foldCancel(c cancelSent) {
	o := m.find(c.Of)
	if o == nil {
		return
	}
	m.touch(o)
	o.closing, o.again = true, false
	if c.Again {
		o.tries++
	}
	if q := requestNamed(o, c.ID); q != nil {
		q.ev, q.orig = sent, c.Orig // queued before, sent at the logon
		return
	}
	ev := sent
	if c.Queued {
		ev = journalled
	}
	o.reqs = append(o.reqs, request{id: c.ID, orig: c.Orig, kind: kindCancel, ev: ev, qty: o.qty, again: c.Again})
	m.ids.Set(c.ID, o)
}

// change adds a replace request unless RefusesChange refuses it.
func (m *Machine) change(c *Change) {
	o := m.find(c.Of)
	switch why := m.RefusesChange(c); {
	case m.folding && o == nil:
		return
	case why != "" && !m.folding:
		m.refuse(c.ID, o, why)
		return
	}
	q := request{
		id: c.ID, orig: o.next(), kind: kindReplace, ev: journalled, qty: c.Qty, px: c.Price, held: c.Held, due: c.Due,
	}
	qty, px := o.terms()
	q.qty = cmp.Or(q.qty, qty)
	q.px = cmp.Or(q.px, px)
	q.stop = cmp.Or(c.StopPrice, o.stopPrice(true))
	o.reqs = append(o.reqs, q)
	m.ids.Set(c.ID, o)
	m.created++ // a replace takes about as much memory as an order, so it counts towards packing
	if c.Cause != (risk.Cause{}) {
		key := idempotencyKey{o.Strategy, c.Cause}
		m.byCause(key) // a packed order would keep it
		m.causes.Set(key, o)
		o.replaceCauses = append(o.replaceCauses, c.Cause)
	}
	m.touch(o)
}

// bypass makes the waiting replaces follow the predecessor of an unsent request, whose ID the venue never saw.
func (o *order) bypass(gone *request) {
	for i := range o.reqs {
		if q := &o.reqs[i]; q.kind == kindReplace && q.ev == journalled && q.orig == gone.id {
			q.orig = gone.orig
		}
	}
}

// terms returns the quantity and price of the latest pending replace, or else of the order.
func (o *order) terms() (market.Qty, market.Price) {
	if q := o.openOf(kindReplace); q != nil {
		return q.qty, q.px
	}
	return o.qty, o.px
}

// RefusesChange returns the reason that the cancel/replace request c would be refused now, or "" if
// it would be accepted.
func (m *Machine) RefusesChange(c *Change) Reason {
	o := m.find(c.Of)
	switch {
	case o == nil:
		return ReasonNoOrder
	case c.ID == "" || m.taken(c.ID):
		return ReasonDuplicate
	case m.session != sessionOpen:
		return ReasonSession
	case o.uncertain():
		return ReasonUnknown
	case o.closed() && o.plain() != StatusFilled, o.ended():
		return ReasonClosed
	case o.closing:
		return ReasonClosing
	case o.cum >= o.qty && !m.opt.ReplaceFilled:
		return ReasonFilled
	}
	qty, _ := o.terms()
	qty = cmp.Or(c.Qty, qty)
	if qty <= o.cum {
		return ReasonBelowCum
	}
	return ""
}

// needCancel returns the orders that can still execute and need a cancel: those that are
// closed, those recovered from reserved IDs, and those whose last cancel was never sent or has used up
// the machine's immediate retries.
func (m *Machine) needCancel(closed func(*order) bool) []*order {
	var out []*order
	for _, o := range m.sweep() {
		if q, _ := o.held(); q == 0 || m.vanished(o) || o.isLost() { // the venue has nothing to cancel
			continue
		}
		c := o.openOf(kindCancel)
		under := c != nil && c.ev != unknown
		if !under && (o.recovered || closed(o) || c == nil && o.closing && !o.again && (o.stuck || o.cancelUnsent())) {
			out = append(out, o)
		}
	}
	return out
}

// cancelUnsent reports whether the gateway refused the latest cancel.
func (o *order) cancelUnsent() bool {
	for _, q := range slices.Backward(o.reqs) {
		if q.kind == kindCancel {
			return q.ev == unsent
		}
	}
	return false
}
