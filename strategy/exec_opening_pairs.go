package strategy

import (
	"cmp"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/pair"
	"github.com/failshut/failshut/strategy/internal/request"
)

// This file applies the verdict of a pair to its orders that wait for the open.

// viewLeg returns the state of the entry d in i, and false unless that order waits.
func (op *waitingOrders) viewLeg(i market.Instrument, d risk.Cause) (_ pair.LegView, waits bool) {
	o := op.findIn(i, d)
	if o == nil || o.state != orderWaits {
		return pair.LegView{}, false
	}
	quote, _ := op.run.Config.Quotes.Quote(i)
	v := op.view(o, op.marketState(i, &quote), &quote)
	trial := *o
	trial.After = risk.Cause{} // that order may be the other leg
	switch step := trial.next(&v); {
	case step.action == openingSend:
		return pair.LegView{State: pair.LegReady}, true
	case step.action != openingHold:
		return pair.EndedLeg(step.reason), true
	case op.closedAt(i, v.wall):
		return pair.LegView{State: pair.LegAway, Reason: step.reason}, true
	default:
		return pair.LegView{State: pair.LegBlocked, Reason: step.reason}, true
	}
}

// endLeg ends the entry of the order d in i, and those that its handler call has placed beside it.
func (op *waitingOrders) endLeg(i market.Instrument, d risk.Cause, reason string) {
	leg := cmp.Or(op.findIn(i, request.ReversalKey(d)), op.findIn(i, d))
	if leg == nil {
		return
	}
	own, _ := op.viewLeg(i, leg.Key)
	if own.State == pair.LegFailed {
		reason = own.Reason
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
func (op *waitingOrders) awaitsPair(o *openingOrder) bool {
	i := o.Intent.Instrument
	return o.opens() > 0 && slices.ContainsFunc(op.in(i), func(leg *openingOrder) bool {
		return leg.since == o.since && op.pairs.PhaseOf(i, leg.Key) == pair.Waits
	})
}

// holdEntry makes the entry of o wait for its pair. An exit must not wait, so a reversal becomes two
// orders, as it does at a venue that forbids reversals.
func (op *waitingOrders) holdEntry(o *openingOrder, v *openingView) {
	if o.closes == 0 || v.closable == 0 {
		op.hold(o, request.HeldPair)
		return
	}
	entry := *o
	entry.Key = request.ReversalKey(o.Key)
	entry.After = o.Key
	entry.Intent.Qty = o.opens()
	entry.closes = 0
	op.insert(&entry)
	o.Intent.Qty = o.closes
	o.Intent.Short = false
	o.Exits = orders.Exits{}
	op.noteChange(o.Intent.Instrument) // the review that follows at once sends the exit
}
