package orders

import (
	"fmt"

	"github.com/failshut/failshut/risk"
)

// tripOnIntrusion calls Deps.Trip if in shows an order for which no risk capacity is reserved. It
// runs before in is journalled, so a crash cannot keep the message and skip the call.
func (d *Manager) tripOnIntrusion(in Inbound) {
	if d.p.Trip == nil || d.m.takingOver || d.partial != nil { // unknown orders are expected then
		return
	}
	r, ok := in.(Report)
	if a, answer := in.(Answer); answer {
		r, ok = a.Report()
	}
	if !ok || r.Status == StatusRejected {
		return
	}
	o, open := d.m.named(&r), r.Status.reportedOpen()
	trip := func(mode risk.Mode, what string) {
		d.p.Trip(mode, fmt.Sprintf("order %q in %s %s", heldID(r.ID, r.OrderID), r.Instrument, what))
	}
	_, _, _, ours := ParseID(r.ID)
	switch {
	case o != nil:
		if o.ended() && (o.why == ReasonAbsent || o.why == ReasonOperator) && (open || r.Cum > o.cum) {
			trip(risk.Closed, "appeared at the venue after it was closed as absent or resolved")
		}
	case d.m.isSpent(r.ID) && !open:
	case ours:
		trip(risk.Closed, "was sent by another node or an earlier owner of the account")
	default:
		trip(risk.CancelOnly, "was not placed by this node")
	}
}
