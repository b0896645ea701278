package exec

import (
	"time"

	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
)

// This file holds the path of an order event, which the package comment outlines. An order has
// ended when the blotter has removed it.

// OnOrder applies order event n, has the shell call the handlers, and then advances the goals. The
// shell calls it once for each live order event, in sequence.
func (x *Executor) OnOrder(e *orders.Event, n uint64) error {
	// This needs the order, which applyEvent removes from the blotter.
	if e.Kind == orders.EventRefused {
		x.stopRefused(e)
	}
	fill, ended, replaced := x.applyEvent(e)
	if x.trackPlainOrders(e) {
		delete(x.reversalEntries, e.Cause)
		return x.skipEvent()
	}
	err := x.shell.DeliverEvent(e, n, fill)
	if err == nil {
		err = x.afterEvent(e, ended, replaced)
	}
	x.trackQueueEvent(e)
	if x.run.CommitsState() {
		x.noteChange(x.goalsOf(e.Instrument)[targetSlot])
	}
	return err
}

// applyEvent applies an order event before the handlers see it. It reports whether the event is an
// execution, whether the order has ended, and whether the event is the outcome of a replace. An
// event of an order whose key has been freed changes nothing.
func (x *Executor) applyEvent(e *orders.Event) (fill, ended, replaced bool) {
	x.clearReached(e.Instrument)
	if x.usedKeys.isStale(e) {
		return false, false, false
	}
	fill, ended = x.run.Blotter.Apply(e)
	x.freeSpentKey(e)
	if x.late.shortfalls.any() {
		x.late.shortfalls.onPosition(x.run, e.Instrument)
	}
	ended = x.trackKey(e) || ended
	ended = x.run.Blotter.TrackAbandoned(e) || ended
	if ended && x.hasLifted() {
		x.endLift(e.Instrument, e.Cause)
	}
	if e.StopPrice != 0 && (ended || e.Kind == orders.EventReopened) {
		x.trackRejectedStop(e)
	}
	if ended && e.Kind == orders.EventRefused {
		x.usedKeys.forget(e.Cause)
	}
	if x.run.RetriesRejections() {
		x.setbacks.OnOrder(e, x.run.Instant)
	}
	replaced = x.trackOrder(e, ended)
	switch e.Kind {
	case orders.EventReopened:
		x.goalOrderReopened(e.Cause, e.Instrument)
	case orders.EventRepeated:
		x.countRepeat()
	case orders.EventFill:
		x.noteFill(e)
		x.rearmAlert(e.Instrument)
		x.cancelledStops.onFill(x.run.Blotter, e.Instrument)
		x.blockedExits.onFill(x.run.Blotter, e.Instrument)
		x.yieldToExit(e)
	default:
	}
	return fill, ended, replaced
}

// trackOrder passes an order event, which the blotter has applied, to the goals and brackets. It
// reports whether the event is the outcome of a replace.
func (x *Executor) trackOrder(e *orders.Event, ended bool) bool {
	x.trackPositionStop(e, ended)
	if !blotter.EndsReplace(e) {
		if x.brackets.Used() {
			x.brackets.Track(e, ended)
		}
		return false
	}
	order, unsent, _ := blotter.ReplaceOutcome(e)
	outcome := e.Kind
	if unsent && e.Reason == orders.ReasonUnsupported { // only a new order can have these terms
		outcome = orders.EventReplaceRejected
	}
	x.replaceEnded(e.Instrument, order, outcome)
	if !unsent {
		x.brackets.Track(e, ended)
	}
	return true
}

// trackPlainOrders passes an event that the blotter includes to the plain exits, the waiting orders
// and the pairs. It reports whether to hide the event from the handlers, because its order gets
// another attempt. While past bars load it does nothing: OnMissed receives the event later.
func (x *Executor) trackPlainOrders(e *orders.Event) (hidden bool) {
	if x.run.Startup.HoldsHandlers() {
		return false
	}
	if x.keptExits.any() {
		x.trackKept(e)
	}
	if x.trackExit(e) || x.trackEntry(e) {
		return true
	}
	if x.failedExits.any() {
		if e.Kind == orders.EventFill {
			x.failedExits.onFill(e)
		}
		x.failedExits.dropCovered(e.Instrument)
	}
	if x.opening.active() && e.Kind == orders.EventFill {
		x.opening.onFill(e, x.downtime.held(e.Instrument), x.isExit(e), isAdjustment(x.run, e))
	}
	if x.opening.active() && x.opening.track(e) {
		return true
	}
	x.pairs.OnOrder(e)
	return false
}

// skipEvent lets the next commit acknowledge an order event that no handler sees.
func (x *Executor) skipEvent() error {
	x.run.Uncommitted.AddEvent()
	return x.shell.HandleStep(x.run.Moment(orderkey.OfRuntime, "open", x.run.Instant), func() {})
}

// afterEvent sends the orders that follow from an event which the handlers have seen.
func (x *Executor) afterEvent(e *orders.Event, ended, replaced bool) error {
	if x.keptExits.any() && e.Kind == orders.EventFill {
		x.fitKept(e)
	}
	if ended && x.usedKeys.freed[e.Order] { // whatever has its key now belongs to a new order
		return x.AdvanceGoals(e.Instrument)
	}
	if len(x.dependents) > 0 {
		if err := x.continueDependents(e, ended); err != nil {
			return err
		}
	}
	if replaced {
		return x.AdvanceGoals(e.Instrument)
	}
	if !ended {
		return nil
	}
	d := e.Cause
	if err := x.continueReversal(d, e); err != nil {
		return err
	}
	if err := x.goalOrderEnded(d, e); err != nil {
		return err
	}
	return x.AdvanceGoals(e.Instrument) // another goal may have been waiting for this order to end
}

// OnRefusal queues a refusal by the order manager for the user's OnOrder. It is throttled like a
// local one, so that a retry loop cannot spin. The shell calls it from DeliverEvent.
func (x *Executor) OnRefusal(e *orders.Event) {
	x.run.Flood.Add(x.run.Instant)
	x.events.AddRefusal(request.Event{
		Kind: e.Kind.String(), Order: e.Order, Key: e.Cause, Instrument: e.Instrument, Side: e.Side,
		Qty: e.Qty, Cum: e.Cum, Leaves: e.Leaves, Price: e.Price,
		Reason: string(e.Reason), Count: 1, Replay: e.Replay, Paper: e.Paper,
	})
}

func (x *Executor) countRepeat() {
	x.report.Repeated()
}

// warnIfDropped logs why the event e has ended a plain order that a backtest would have filled: the
// order kept a stop from being placed, or was not sent because its market is closed.
func (x *Executor) warnIfDropped(e *orders.Event) {
	if e.Kind == orders.EventCancelled && e.Reason == orders.ReasonWashTrade {
		x.run.Log.Warn("an order was cancelled because it did not fill in time, and the venue allows no stop beside it",
			"instrument", e.Instrument.String(), "reason", e.Reason)
	}
	if e.Kind != orders.EventRefused && e.Kind != orders.EventUnsent || x.run.OnHistory() ||
		x.brackets.HasExits(e.Instrument, e.Side) {
		return
	}
	if _, open := x.run.Config.Calendars[e.Instrument].Trading(x.run.Now); !open &&
		x.run.FirstWarning("closed "+x.run.Now.Format(time.DateOnly)) {
		x.run.Log.Warn("an order was not sent while the market is closed; only exits, targets and the orders of a session's last bar wait for the open",
			"instrument", e.Instrument.String(), "reason", e.Reason)
	}
}

// isAccepted reports whether e shows that the venue has accepted its order.
func isAccepted(e *orders.Event) bool {
	return e.Kind == orders.EventAccepted || e.Cum > 0 ||
		e.Kind == orders.EventRepeated && e.OrderID != "" && e.Status != orders.StatusRejected
}
