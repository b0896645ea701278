package orders

import (
	"fmt"

	"github.com/failshut/failshut/risk"
)

// tripOnIntrusion calls Deps.Trip or Events.Unrecorded if in shows an order for which no risk
// capacity is reserved. It runs before in is journalled, so a crash cannot keep the message and
// skip the call.
func (d *Manager) tripOnIntrusion(in Inbound) {
	if d.p.Trip == nil && d.p.Events.Unrecorded == nil || d.m.takingOver || d.partial != nil { // unknown orders are expected then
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
	describe := func(what string) string {
		return fmt.Sprintf("order %q in %s %s", heldID(r.ID, r.OrderID), r.Instrument, what)
	}
	trip := func(mode risk.Mode, what string) {
		if d.p.Trip != nil {
			d.p.Trip(mode, describe(what))
		}
	}
	if o != nil {
		if o.ended() && (o.why == ReasonAbsent || o.why == ReasonOperator) && (open || r.Cum > o.cum) {
			trip(risk.Closed, "appeared at the venue after it was closed as absent or resolved")
		}
		return
	}
	group, _, _, ours := ParseID(r.ID)
	switch {
	case !open && (d.m.isSpent(r.ID) || d.m.predatesTakeover(&r)):
	case ours && group == d.p.Log.Group() && !d.m.isSpent(r.ID) && d.p.Events.Unrecorded != nil:
		if (open || r.Leaves > 0 || r.Cum > 0) && !d.m.isSpent(r.Orig) && !d.m.predatesTakeover(&r) {
			d.p.Events.Unrecorded(describe("has this node's ID prefix but is not in its journal"))
		}
	case ours:
		trip(risk.Closed, "was sent by another node or an earlier owner of the account")
	default:
		trip(risk.CancelOnly, "was not placed by this node")
	}
}
