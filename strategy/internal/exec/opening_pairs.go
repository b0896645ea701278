package exec

import (
	"cmp"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/opening"
	"github.com/failshut/failshut/strategy/internal/pair"
	"github.com/failshut/failshut/strategy/internal/request"
)

// This file applies the verdict of a pair to its orders that wait for the open. A pair is the long
// and short entries of one handler call, which enter together or not at all, and a leg is one of
// them; see package pair.

// viewLeg returns the state of the entry d in i, and false unless that order waits.
func (op *waitingOrders) viewLeg(i market.Instrument, d risk.Cause) (_ pair.LegView, waits bool) {
	o := op.findIn(i, d)
	if o == nil || o.State != opening.Waits {
		return pair.LegView{}, false
	}
	quote, _ := op.run.Config.Quotes.Quote(i)
	v := op.view(o, op.marketState(i, &quote), &quote)
	// Next may change its order, so ask a copy what it would do.
	trial := *o
	trial.After = risk.Cause{} // that order may be the other leg
	switch step := trial.Next(&v); {
	case step.Action == opening.Send:
		return pair.LegView{State: pair.LegReady}, true
	case step.Action != opening.Hold:
		return pair.EndedLeg(step.Reason), true
	case op.closedAt(i, v.Wall):
		return pair.LegView{State: pair.LegAway, Reason: step.Reason}, true
	default:
		return pair.LegView{State: pair.LegBlocked, Reason: step.Reason}, true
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
		// The orders of one handler call have the same Since, which, unlike Call, is stored.
		if o.Since == leg.Since && o.Opens() > 0 {
			o.NoEntry = cmp.Or(o.NoEntry, reason)
		}
	}
	op.noteChange(i)
}

// awaitsPair reports whether o has an entry that must wait for the other side of a pair. That
// includes the take-profit of a leg.
func (op *waitingOrders) awaitsPair(o *opening.Order) bool {
	i := o.Intent.Instrument
	return o.Opens() > 0 && slices.ContainsFunc(op.in(i), func(leg *opening.Order) bool {
		return leg.Since == o.Since && op.pairs.PhaseOf(i, leg.Key) == pair.Waits
	})
}

// holdEntry makes the entry of o wait for its pair. An exit must not wait, so a reversal becomes
// two orders, as it does at a venue that forbids reversals.
func (op *waitingOrders) holdEntry(o *opening.Order, v *opening.View) {
	if o.Closes == 0 || v.Closable == 0 {
		op.hold(o, request.HeldPair)
		return
	}
	entry := *o
	entry.Key = request.ReversalKey(o.Key)
	entry.After = o.Key
	entry.Intent.Qty = o.Opens()
	entry.Closes = 0
	op.insert(&entry)
	o.Intent.Qty = o.Closes
	o.Intent.Short = false
	o.Exits = orders.Exits{}
	op.noteChange(o.Intent.Instrument) // the review that follows at once sends the exit
}
