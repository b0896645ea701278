package orders

import (
	"fmt"

	"github.com/failshut/failshut/risk"
)

// Resends rely on the venue to accept each client order ID once. If it shows a second order under
// an ID, that order is journalled without the ID. The machine then books it like any order that was
// placed elsewhere, and so does a release that knows nothing of resends.

// reusedIDCursor names the journalled cursor that marks the venue as having done so. It ends all
// resends.
const reusedIDCursor = "ids/reused"

// separateSecondOrder returns in without its client order ID if it is about such a second order.
func (m *Manager) separateSecondOrder(in Inbound) Inbound {
	switch v := in.(type) {
	case Report:
		if m.detach(&v) {
			return v
		}
	case Fill:
		if m.detach(&v.Report) {
			return v
		}
	case Answer:
		if v.kind == found && m.detach(&v.report) {
			return Found(v.report)
		}
	}
	return in
}

// detach removes the client order ID of another order from r, and reports whether r had one. For an
// order that is new to the machine, it first stops the account.
func (m *Manager) detach(r *Report) bool {
	id := &r.ID
	if r.Orig != "" { // r.ID is that of a cancel
		id = &r.Orig
	}
	first := m.machine.byID(*id)
	if first == nil || first.first() == nil || first.ID != *id || first.oid == "" || r.OrderID == "" || r.OrderID == first.oid {
		return false
	}
	*id = ""
	if m.machine.byOrderID(r.OrderID) != nil || r.Status == StatusRejected {
		return true
	}
	if m.deps.Trip != nil {
		m.deps.Trip(risk.CancelOnly, fmt.Sprintf("the venue has accepted order %q in %s twice, as %q and %q; lost orders are no longer sent again",
			first.ID, first.Instrument, first.oid, r.OrderID))
	}
	m.received(Cursor{Origin{Session: reusedIDCursor, Seq: 1}})
	m.second = r.OrderID
	return true
}

// cancelSecondOrder cancels the order that the last message has revealed, if it is open.
func (m *Manager) cancelSecondOrder() {
	o := m.machine.byOrderID(m.second)
	m.second = ""
	if o != nil && o.leaves() > 0 {
		m.cancelReason = "reused_id"
		m.step(Withdraw{ID: m.nextID(), Of: Ref{OrderID: o.oid}}) // without its ID, cancelFor would take it for a manual order
	}
}
