package exec

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/target"
)

// This file holds the Executor's side of the queue of targets: the methods with which the shell
// drives it, and those that keep it in step with the goals.

// HasQueued reports whether a target lacks only its turn. The shell calls it after each message.
func (x *Executor) HasQueued() bool { return x.queue.hasQueued() }

// DrainQueue lets the queued targets send their orders, as far as the limits allow. The shell calls
// it whenever HasQueued is true.
func (x *Executor) DrainQueue() error { return x.queue.drain() }

// BudgetAtOpen returns what purchases by weight may spend at the next open. ok is false if no
// queued target has an order, or the cash is unknown. The shell calls it before each open of a
// backtest on bars.
func (x *Executor) BudgetAtOpen() (free market.Notional, ok bool) { return x.queue.budgetAtOpen() }

// track updates the queue and the next commit after anything that may have changed the goal a,
// which may be nil.
func (x *Executor) track(a *goalState) {
	if a != nil {
		x.queue.track(a)
	}
	if x.run.CommitsState() {
		x.noteChange(a)
	}
}

// trackQueueEvent updates the queue after an order event.
func (x *Executor) trackQueueEvent(e *orders.Event) {
	if x.queue.size()+x.queue.inFlight() > 0 {
		a := x.goalsOf(e.Instrument)[targetSlot]
		x.queue.onOrder(a, e)
		x.track(a)
	}
}

// requeue reports whether the queue has taken back the goal a, whose order was refused.
func (x *Executor) requeue(a *goalState, reason string) bool {
	if !x.queue.requeue(a, reason) {
		return false
	}
	x.track(a)
	return true
}

// recall takes back the order that the current handler call has buffered for the target a, and lets
// a take its step again. It is for a target that has since joined the queue, or has to wait for its
// pair.
func (x *Executor) recall(a *goalState) {
	w := a.target()
	if at := slices.IndexFunc(x.buffered, func(e request.Order) bool { return e.Goal == a }); at >= 0 {
		x.buffered = slices.Delete(x.buffered, at, at+1)
		a.releaseOrder()
		// Undo what the target recorded when it chose that order.
		w.Split = false
		w.Progress = target.SentNothing
		w.First = 0
	}
	w.LiftBy = 0
	x.execute(a, w.Next(x.situation(a)))
}

// drop ends the queued target a, for a reason that the queue has reported.
func (x *Executor) drop(a *goalState, reason string) {
	w := a.target()
	w.Held = reason
	w.Failure = ""
	x.lapse(a, w.Abandon(reason, &target.Situation{Now: x.run.Instant}).Reason)
	x.reportEnd(a)
	x.track(a)
}
