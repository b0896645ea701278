package orders

import (
	"slices"

	"github.com/failshut/failshut/market"
)

// The previous owner may have sent a fallback although the copy has no record of that order. It has done
// so only if the stop ended without a fill, which the venue's report will show.

// inheritFallbacks takes over the fallbacks in the journal at a start. This node sends one only when
// its order is on the local disk, so those of an unbroken journal of its own were not sent.
func (m *Manager) inheritFallbacks() {
	for _, f := range m.machine.sortedFallbacks() {
		group, _, _, _ := ParseID(f.order.ID)
		switch {
		case f.state == fallbackInherited:
		case group == m.deps.Log.Group() && !m.machine.copied:
			m.recordAnyway(fallbackSet{key: f.key()})
		default:
			f.state = fallbackInherited
			m.recordAnyway(fallbackSet{f.key(), f})
		}
	}
}

// reviewInherited settles the inherited fallbacks on which the venue has reported enough. It must precede
// the review of the stops.
//
// The copy may have an order for which the stop made way. If that is open, no fallback has followed it. If
// it is lost, it holds the quantity and may be sent again, which a second lost order would prevent. The
// venue would have named the fallback by then.
func (m *Manager) reviewInherited() {
	for _, f := range m.machine.sortedFallbacks() {
		if f.state != fallbackInherited {
			continue
		}
		doubtful := m.doubtfulBefore(&f)
		switch qty := m.fallbackQty(&f); {
		case slices.ContainsFunc(doubtful, func(o *order) bool { return !o.isLost() && !m.machine.vanished(o) }):
		case len(doubtful) == 0 && qty > 0 && !m.hasSentImmediate(f.order.exitKey().positionKey):
			m.noteSent(f, qty)
		default:
			m.recordAnyway(fallbackSet{key: f.key()})
		}
	}
}

// doubtfulBefore returns the UNKNOWN orders whose fate decides whether f can have been sent: those of its
// stop, and the immediate ones of its position.
func (m *Manager) doubtfulBefore(f *fallback) (doubtful []*order) {
	for _, o := range m.machine.liveIn(f.order.Instrument) {
		if o.uncertain() && !o.abandoned() && (f.isOfStop(o) || immediate(o.TIF) && o.positionKey() == f.order.exitKey().positionKey) {
			doubtful = append(doubtful, o)
		}
	}
	return doubtful
}

// adoptNamed makes an order of the inherited fallback that the venue's message names, if any. That
// message may come before the report of its stop.
func (m *Manager) adoptNamed(in Inbound) {
	var r Report
	switch v := byValue(in).(type) {
	case Report:
		r = v
	case Fill:
		r = v.Report
	case Answer:
		r = v.report
	}
	for _, f := range m.machine.fallbacks {
		if f.state == fallbackInherited && f.order.ID == r.ID {
			m.swaps.givenUp = append(m.swaps.givenUp, m.doubtfulBefore(&f)...)
			m.noteSent(f, r.Qty)
			return
		}
	}
}

// endGivenUp ends the lost orders that precede a fallback at the venue. The previous owner has sent that
// only after their end, so one that the venue does not know was never sent.
func (m *Manager) endGivenUp() {
	orders := m.swaps.givenUp
	m.swaps.givenUp = nil
	for _, o := range orders {
		switch {
		case o.isLost():
			m.endUnsent(o.ID, ReasonJournal)
		case o.unconfirmed():
			m.swaps.givenUp = append(m.swaps.givenUp, o)
		}
	}
}

// noteSent makes an UNKNOWN order of the inherited fallback f. qty is its quantity, or 0 if that is not
// known. If the journal has no room, the next review tries again.
func (m *Manager) noteSent(f fallback, qty market.Qty) {
	f.state = fallbackSent
	if qty > 0 {
		f.order.Qty = qty
	}
	if m.record(fallbackSet{f.key(), f}) {
		m.reconcile.onAdjustment() // a position request that is under way may include its fill
	}
}

// awaitsFallback reports whether the strategy may have an order that the machine has yet to create.
func (m *Manager) awaitsFallback(strategy string) bool {
	for key, f := range m.machine.fallbacks {
		if key.strategy == strategy && f.state == fallbackInherited {
			return true
		}
	}
	return false
}
