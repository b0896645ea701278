package exec

import (
	"cmp"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/opening"
	"github.com/failshut/failshut/strategy/internal/request"
)

// This file applies order events and local refusals to the orders that wait for the open. An
// attempt is one submission of such an order. If it fails for a temporary cause, the order waits
// again.

// track handles an order event. It returns true if the handlers must not see it, because it ends an
// attempt of an order that waits again.
func (op *waitingOrders) track(e *orders.Event) (hidden bool) {
	o := op.findIn(e.Instrument, e.Cause)
	if o != nil && o.State == opening.Grows {
		op.trackGrowth(o, e)
		return false
	}
	if e.Kind == orders.EventClosed && e.StopPrice != 0 { // its successor need not wait any more
		op.wake(0)
	}
	// The outcome of a cancel or a replace says nothing about the attempt.
	if o == nil || blotter.AboutRequest(e) || blotter.EndsReplace(e) {
		return false
	}
	unsent := e.Kind == orders.EventRefused || e.Kind == orders.EventUnsent
	switch {
	case o.State == opening.Waits && e.Cum == 0: // the last events of that attempt
		return true
	case unsent && op.postpone(o, e.Kind, string(e.Reason)):
		return true
	case e.Kind == orders.EventAbandoned: // it must not hold up the next order, or its own stop
		op.remove(o)
		op.alert(o, request.HeldUnknown, "", e.Leaves)
		return false
	case e.Kind == orders.EventRejected:
		o.Rejection = e.Text
	case isAccepted(e):
		op.releaseDependents(o.Key)
	}
	if e.Kind == orders.EventRepeated || o.State == opening.Waits {
		op.remove(o)
	} else if unsent || e.Kind == orders.EventClosed {
		op.conclude(o, o.Shortfall(e), e.Qty-e.Cum)
	}
	return false
}

// refused handles the local refusal of an order that a review has sent, and reports whether it
// waits again.
func (op *waitingOrders) refused(e *request.Order, reason string) bool {
	o := op.findIn(e.Intent.Instrument, e.Key)
	if o == nil || op.postpone(o, orders.EventRefused, reason) {
		return o != nil
	}
	op.conclude(o, reason, e.Intent.Qty)
	return false
}

// conclude removes an order after its last attempt. reason says why that has left a quantity
// untraded, or is "" if nothing is lost.
func (op *waitingOrders) conclude(o *opening.Order, reason string, left market.Qty) {
	op.remove(o)
	op.alert(o, reason, o.Rejection, left)
	// An exit has failed, and was not ended on purpose, so a stop that it replaced must return.
	if reason != "" && reason != string(orders.ReasonOperator) && o.Final == "" && o.IsExit() {
		op.exec.reinstateStop(&o.Intent, left)
	}
}

// postpone reports whether o waits again after an attempt that has failed.
func (op *waitingOrders) postpone(o *opening.Order, kind orders.EventKind, reason string) bool {
	if !o.MayRetry(kind, reason, request.IsTransient(op.run, reason), op.selling()) {
		return false
	}
	o.Postpone(reason, op.run.Instant)
	op.hold(o, o.Refusal)
	op.noteChange(o.Intent.Instrument)
	op.capExit(o, op.run.Blotter.Position(o.Intent.Instrument))
	return true
}

// releaseDependents lets the orders proceed that wait for the venue to accept the order first.
func (op *waitingOrders) releaseDependents(first risk.Cause) {
	for i, q := range op.of {
		for _, o := range q.orders {
			if o.After == first {
				o.After = risk.Cause{}
				op.noteChange(i)
			}
		}
	}
}

// onFill ends the orders that the fill e has overtaken, as it would end a target. position is the
// one that e has left, and exit is true if e belongs to a stop or a take-profit.
func (op *waitingOrders) onFill(e *orders.Event, position market.Qty, exit, adjustment bool) {
	for _, o := range op.in(e.Instrument) {
		switch {
		case adjustment:
			o.Final = cmp.Or(o.Final, request.EndedAdjusted)
		// The position was stopped out or has taken its profit, so do not enter it again.
		case exit && o.Intent.Side != e.Side:
			o.NoEntry = cmp.Or(o.NoEntry, request.EndedExited)
		}
		if o.Pending() {
			op.capExit(o, position)
			op.noteChange(e.Instrument)
		}
	}
}
