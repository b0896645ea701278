package orders

import (
	"slices"

	"github.com/failshut/failshut/market"
)

// link applies a session event. Reconciliation starts when the venue has resent all missed
// messages.
func (m *Machine) link(e LinkEvent) {
	switch e {
	case LinkLogout:
		m.logout()
	case LinkLogon:
		m.logout()
		m.session = sessionRecovering
		if m.opt.NoResend {
			m.missed()
		}
		m.sendQueued()
	case LinkReplayed:
		if m.session == sessionRecovering {
			m.session = sessionReconciling
			m.startList()
		}
	}
}

func (m *Machine) add(o *order) {
	o.listed, o.heard, o.serial, o.unstamped = true, m.now, m.created, m.watched
	m.created++
	m.orders = append(m.orders, o)
	m.live = append(m.live, o)
}

// sweep returns the orders that are not closed, in the order of creation but
// for those that opened again.
func (m *Machine) sweep() []*order {
	m.live = slices.DeleteFunc(m.live, func(o *order) bool {
		if o.closed() {
			o.listed = false
			return true
		}
		return false
	})
	return m.live
}

// SilentSince returns the working or pending orders that have had no venue message since the given
// monotonic time.
func (m *Machine) SilentSince(instant int64) []Ref {
	var out []Ref
	for _, o := range m.sweep() {
		if !o.waits() && o.heard < instant && (o.leaves() > 0 || o.anyOpen()) {
			out = append(out, Ref{ID: o.ID, OrderID: o.oid})
		}
	}
	return out
}

// heardSince reports whether a venue message about the order arrived after the status request sent
// at instant.
func (m *Machine) heardSince(of Ref, instant int64) bool {
	o := m.find(of)
	return o == nil || o.heard != instant
}

// acknowledged returns the order's requests that the venue has reported only as pending.
func (m *Machine) acknowledged(of Ref) (out []market.ClOrdID) {
	if o := m.find(of); o != nil {
		for i := range o.reqs {
			if o.reqs[i].ev == acked {
				out = append(out, o.reqs[i].id)
			}
		}
	}
	return out
}

// InDoubt returns the orders whose state at the venue is unknown.
func (m *Machine) InDoubt() []Ref {
	var out []Ref
	for _, o := range m.sweep() {
		if o.uncertain() {
			out = append(out, Ref{ID: o.ID, OrderID: o.oid})
		}
	}
	return out
}

// Live returns the orders that match s and are not closed.
func (m *Machine) Live(s Scope) []Ref {
	var out []Ref
	for _, o := range m.sweep() {
		if !o.phantom && s.holds(o.Strategy, o.Instrument) {
			out = append(out, Ref{ID: o.ID, OrderID: o.oid})
		}
	}
	return out
}

// logout makes every order that may be at the venue UNKNOWN. Cancel-on-disconnect is never assumed
// to have worked.
func (m *Machine) logout() {
	if m.session == sessionDown {
		return
	}
	m.session, m.listing, m.listWhole = sessionDown, false, false
	for _, o := range m.sweep() {
		if o.closed() || o.waits() {
			continue
		}
		m.doubt(o, doubtDisconnect)
		for i := range o.reqs {
			if q := &o.reqs[i]; q.ev == sent || q.ev == acked {
				q.ev = unknown
			}
		}
	}
}

// waits reports whether the order has yet to be sent.
func (o *order) waits() bool {
	n := o.first()
	return n != nil && n.ev == journalled
}

// sendQueued sends the cancels that were waiting for a logon, and recreates those lost in a crash.
func (m *Machine) sendQueued() {
	if m.folding {
		return
	}
	for _, o := range m.sweep() {
		if !o.closing || o.closed() || o.ended() && !o.uncertain() {
			continue
		}
		c := o.openOf(kindCancel)
		switch {
		case c == nil:
			o.again = true
			m.touch(o)
		case c.ev == journalled:
			c.ev, c.orig = sent, m.cancelOrig(o)
			m.touch(o)
			m.sendCancel(o, c.id, c.orig)
			m.record(cancelSent{Of: Ref{ID: o.ID, OrderID: o.oid}, ID: c.id, Orig: c.orig})
		}
	}
}

// askAll requests the status of all orders, with a mass status request if the venue supports it.
func (m *Machine) askAll() {
	if !m.replayEnded() {
		return
	}
	m.record(AskAll{})
	m.startList()
}

func (m *Machine) startList() {
	m.answers = 0
	m.round++
	if m.opt.NoMassStatus {
		m.askEach()
		return
	}
	m.listing, m.listWhole = true, m.listWhole && m.session == sessionOpen
	if !m.folding {
		m.out = append(m.out, Output{Kind: OutAsk, send: send{mass: true, order: New{Account: m.opt.Account}}})
	}
}

// askEach takes the place of a mass status.
func (m *Machine) askEach() {
	m.listing, m.listWhole = false, true
	for _, o := range m.sweep() {
		if !o.closed() && !o.waits() {
			m.ask(o)
		}
	}
}

// massEnd finishes a mass status reply. A reply whose length differs from count is ignored as
// incomplete.
func (m *Machine) massEnd(count int) {
	if !m.listing {
		return
	}
	m.listing = false
	if m.answers != count {
		return
	}
	m.listWhole = true
	m.lists++
	for _, o := range m.sweep() {
		if o.closed() || o.waits() {
			continue
		}
		if o.named != m.round && o.round < m.round {
			m.absent(o, false)
		}
		if o.uncertain() {
			m.ask(o)
		}
	}
}

func (m *Machine) massCancelAck(ok bool) {
	e := m.event(EventMassCancelAcked, nil)
	e.Reason = ReasonNone
	if !ok {
		e.Reason = ReasonVenue
	}
}

func (m *Machine) question(of Ref) {
	o := m.find(of)
	if o == nil {
		m.refuse(of.ID, nil, ReasonNoOrder)
		return
	}
	m.ask(o)
}

func (m *Machine) withdrawAll(s Scope) {
	if m.session == sessionDown || m.folding || m.opt.NoMassCancel {
		return
	}
	m.out = append(m.out, Output{Kind: OutMassCancel, scope: s})
}

// newDay starts a trading day. Day orders that are still open become UNKNOWN, and old closed orders
// are retired.
func (m *Machine) newDay(v NewDay) {
	if !v.Civil {
		m.day++
		for _, o := range m.sweep() {
			if !o.gtc() && !o.closed() && !o.waits() && o.w != wDoneForDay {
				m.doubt(o, doubtNewDay)
			}
		}
	}
	if v.At > 0 {
		m.retire(m.dayStart, v.At, v.Keep)
		m.dayStart = v.At
	}
}

// crash applies a restart: held requests end as unsent, and all other open orders become UNKNOWN.
func (m *Machine) crash() {
	m.session, m.listing, m.listWhole = sessionDown, false, false
	m.addPlaceholders()
	m.copied, m.incoming = false, nil
	for _, o := range m.sweep() {
		o.absents = 0
		if o.closed() {
			continue
		}
		m.crashRequests(o)
		if !o.ended() || o.uncertain() {
			m.doubt(o, doubtCrash)
		}
	}
}

func (m *Machine) crashRequests(o *order) {
	for i := 0; i < len(o.reqs); i++ {
		q := &o.reqs[i]
		switch {
		case !q.ev.open():
		case q.kind == kindCancel && q.ev == journalled:
			m.ids.Delete(q.id)
			o.reqs = slices.Delete(o.reqs, i, i+1)
			i--
		case q.held && !m.partial:
			m.unsent(Unsent{ID: q.id, Reason: ReasonUnsent})
		default:
			q.ev = unknown
			m.touch(o)
		}
	}
}

// A session opens as soon as no order is UNKNOWN. Some orders stay so until an operator acts, and
// must not stop the whole account meanwhile. Their worst case is reserved, so the session also opens
// once the venue has had Deps.AnswerAfter to settle them, or has denied ever receiving them.

// reconciliationID is the ID in the Timeout record that ends that wait. No request has it.
const reconciliationID market.ClOrdID = "*"

// mayOpenLate reports whether only UNKNOWN orders of a known size keep the session from opening.
// The size is not known for a reserved ID without a record, nor for another node's orders.
func (m *Machine) mayOpenLate() bool {
	return m.session == sessionReconciling && m.listWhole && !m.partial && !m.takingOver && m.sought == 0
}

// openLate opens the session despite its UNKNOWN orders.
func (m *Machine) openLate() {
	if m.mayOpenLate() {
		m.record(Timeout{ID: reconciliationID})
		m.session = sessionOpen
		m.event(EventOpen, nil)
	}
}

// onlyDeniedLeft reports whether the venue has denied each UNKNOWN order, and acknowledged none of them. A
// crash between the journal and the socket leaves such an order, and only the repeated denial is missing.
func (m *Machine) onlyDeniedLeft() bool {
	return !slices.ContainsFunc(m.sweep(), func(o *order) bool {
		n := o.first()
		return o.uncertain() && (o.absents == 0 || o.arrived || n == nil || !n.ev.open())
	})
}

// charged returns how many UNKNOWN orders need not keep the account closed.
func (m *Machine) charged() int {
	if m.session != sessionOpen || m.sought > 0 {
		return 0
	}
	return m.unknowns
}

// reconState summarizes the reconciliation state, to detect changes since the last report to the
// risk engine.
type reconState struct {
	lists   uint64 // complete mass status replies
	changes uint64 // changes to the sets of UNKNOWN and foreign orders
	clean   bool
}

func (m *Machine) reconState() reconState {
	return reconState{lists: m.lists, changes: m.changes, clean: m.unknowns == 0 && m.foreigns == 0}
}

// addDifference registers a foreign order as a numbered reconciliation break.
func (m *Machine) addDifference(o *order) {
	m.lastDifference++
	o.difference = m.lastDifference
	m.countForeign(true)
}

// countForeign increments or decrements the number of live foreign orders.
func (m *Machine) countForeign(live bool) {
	m.changes++
	if live {
		m.foreigns++
		return
	}
	m.foreigns--
}
