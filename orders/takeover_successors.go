package orders

import "github.com/failshut/failshut/market"

// The previous owner may have sent the successor of a stop although the copy has no record of that
// order. It has done so only if the stop ended without a fill, which the venue's report will show.

// inheritSuccessors takes over the successors in the journal at a start. This node sends one only when
// its order is on the local disk, so those of an unbroken journal of its own were not sent.
func (m *Manager) inheritSuccessors() {
	for _, s := range m.machine.sortedSuccessors() {
		k := s.order.exitKey()
		group, _, _, _ := ParseID(s.order.ID)
		switch {
		case s.state == successorInherited:
		case group == m.deps.Log.Group() && !m.machine.copied:
			m.recordAnyway(successorSet{key: k})
			continue
		default:
			s.state = successorInherited
			m.recordAnyway(successorSet{k, s})
		}
		m.swaps.inherits = true
	}
}

// reviewInherited settles the inherited successors whose stops the venue has reported. It must precede
// the review of the stops.
func (m *Manager) reviewInherited() {
	m.swaps.inherits = false
	for _, s := range m.machine.sortedSuccessors() {
		switch stop := m.machine.byID(s.stop); {
		case s.state != successorInherited:
		case stop != nil && stop.uncertain():
			m.swaps.inherits = true
		case stop.endedUnfilled():
			m.noteSent(s)
		default:
			m.recordAnyway(successorSet{key: s.order.exitKey()})
		}
	}
}

// adoptNamed makes an order of the inherited successor that the venue's message names, if any. That
// message may come before the report of its stop.
func (m *Manager) adoptNamed(in Inbound) {
	var id market.ClOrdID
	switch v := byValue(in).(type) {
	case Report:
		id = v.ID
	case Fill:
		id = v.Report.ID
	case Answer:
		id = v.report.ID
	}
	for _, s := range m.machine.successors {
		if s.state == successorInherited && s.order.ID == id {
			m.noteSent(s)
			return
		}
	}
}

// noteSent makes an UNKNOWN order of the inherited successor s. If the journal has no room, the next
// review tries again.
func (m *Manager) noteSent(s successor) {
	s.state = successorSent
	if m.record(successorSet{s.order.exitKey(), s}) {
		m.reconcile.onAdjustment() // a position request that is under way may include its fill
	} else {
		m.swaps.inherits = true
	}
}

// awaitsSuccessor reports whether the strategy may have an order that the machine has yet to create.
func (m *Manager) awaitsSuccessor(strategy string) bool {
	for k, s := range m.machine.successors {
		if k.strategy == strategy && s.state == successorInherited {
			return true
		}
	}
	return false
}
