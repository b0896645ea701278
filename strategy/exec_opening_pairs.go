package strategy

import (
	"cmp"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// This file applies the verdict of a pair to its orders that wait for the open.

// viewLeg returns the state of the entry d in i, and false unless that order waits.
func (op *opening) viewLeg(i market.Instrument, d risk.Cause) (_ legView, waits bool) {
	o := op.findIn(i, d)
	if o == nil || o.state != orderWaits {
		return legView{}, false
	}
	quote, _ := op.run.Config.Quotes.Quote(i)
	v := op.view(o, op.marketState(i, &quote), &quote)
	trial := *o
	trial.after = risk.Cause{} // that order may be the other leg
	switch step := trial.next(&v); {
	case step.action == openingSend:
		return legView{state: legReady}, true
	case step.action != openingHold:
		return endedLeg(step.reason), true
	case op.closedAt(i, v.wall):
		return legView{state: legAway, reason: step.reason}, true
	default:
		return legView{state: legBlocked, reason: step.reason}, true
	}
}

// endLeg ends the entry of the order d in i, and those that its handler call has placed beside it.
func (op *opening) endLeg(i market.Instrument, d risk.Cause, reason string) {
	leg := cmp.Or(op.findIn(i, reversalKey(d)), op.findIn(i, d))
	if leg == nil {
		return
	}
	own, _ := op.viewLeg(i, leg.decision)
	if own.state == legFailed {
		reason = own.reason
	}
	for _, o := range op.in(i) {
		if o.since == leg.since && o.opens() > 0 {
			o.noEntry = cmp.Or(o.noEntry, reason)
		}
	}
	op.noteChange(i)
}

// awaitsPair reports whether o has an entry that must wait for the other side of a pair. That
// includes the take-profit of a leg.
func (op *opening) awaitsPair(o *openingOrder) bool {
	i := o.intent.Instrument
	return o.opens() > 0 && slices.ContainsFunc(op.in(i), func(leg *openingOrder) bool {
		return leg.since == o.since && op.pairs.phaseOf(i, leg.decision) == pairWaits
	})
}

// holdEntry makes the entry of o wait for its pair. An exit must not wait, so a reversal becomes two
// orders, as it does at a venue that forbids reversals.
func (op *opening) holdEntry(o *openingOrder, v *openingView) {
	if o.closes == 0 || v.closable == 0 {
		op.hold(o, heldPair)
		return
	}
	entry := *o
	entry.decision = reversalKey(o.decision)
	entry.after = o.decision
	entry.intent.Qty = o.opens()
	entry.closes = 0
	op.insert(&entry)
	o.intent.Qty = o.closes
	o.intent.Short = false
	o.exits = orders.Exits{}
	op.noteChange(o.intent.Instrument) // the review that follows at once sends the exit
}
