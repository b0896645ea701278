package exec

import (
	"slices"

	"github.com/failshut/failshut/internal/util/stoprule"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file holds cancels. CancelOrder and CancelAll are the user's, and leave some protective stops
// open; Cancel is the unconditional one that they and the runtime use.
//
// A cancel is sent at once, unless it ends a stop. That one leaves with the run's next orders, because
// a crash in between would drop the stop's successor and leave the position with neither.

// holdStopCancel must directly precede a cancel that may end a stop. A strategy that is stopping
// places no successor, and may make no further commit.
func (x *Executor) holdStopCancel() {
	if x.run.CommitsState() && !x.run.Stopping {
		x.run.Config.Commits.HoldCancel()
	}
}

// sendCancel submits the cancel of w.
func (x *Executor) sendCancel(w *blotter.Working) error {
	if x.waitsForCatchUp(w) {
		x.startCancels.exits = append(x.startCancels.exits, w.Key)
		return nil
	}
	if w.StopPrice != 0 {
		x.holdStopCancel()
	}
	return x.run.Route(w.Instrument).Desk.Cancel(x.run.Config.Name, w.Key)
}

// sendCancelAll submits the message that cancels all orders and ends all stops that wait.
func (x *Executor) sendCancelAll() {
	x.rejectedStops = nil
	if err := x.run.Config.Route.Desk.CancelAll(x.run.Config.Name); err != nil {
		x.run.Log.Error("failed to submit cancel-all request", "err", err)
	}
	for _, i := range x.run.Instruments {
		x.endLevel(i)
	}
}

// mayHaveStops reports whether the order manager may have a stop of the strategy, open or waiting.
func (x *Executor) mayHaveStops() bool {
	for w := range x.run.Blotter.All() {
		if w.StopPrice != 0 {
			return true
		}
	}
	return len(x.rejectedStops) > 0 || x.levels.everRequested
}

// CancelOrder implements Context.Cancel, after KeepsStop and NoteCancel. Cancelling the order of a
// standing target also ends that target.
func (x *Executor) CancelOrder(d risk.Cause) {
	if w := x.run.Blotter.Order(d); w != nil {
		x.cancelledStops.note(x.run, w)
	}
	// Nothing is sent for an order that still waits, nor yet for a stop at a closed market or one
	// that a missed bar cancels.
	if x.opening.cancel(d) || x.run.Source == run.SourceMissed && x.downtime.takeCancel(d) {
		return
	}
	if w := x.run.Blotter.Order(d); w != nil {
		// If w is the exit of a bracket, EndByExit ends that whole bracket.
		if x.ignoresCancel(w) || x.run.Trading() && x.brackets.EndByExit(w) {
			return
		}
		if a := x.goalOf(w.Instrument, d); a != nil && a.stands() {
			x.endTarget(w.Instrument, request.EndedCancelled)
		}
	} else if x.cancelRejected(func(s rejectedStop) bool { return s.key == d && x.mayEndRejected(s) }) {
		return
	}
	x.Cancel(d)
}

// Cancel requests cancellation of the order d, or withdraws it if it is still buffered. Package
// bracket calls it for its exits.
func (x *Executor) Cancel(d risk.Cause) {
	if x.withdraw(func(e request.Order) bool { return e.Key == d }) {
		return
	}
	w := x.run.Blotter.Order(d)
	if w == nil {
		x.refuse(request.Order{Key: d}, request.ReasonNotMine)
		return
	}
	x.markClosing(w)
	if err := x.sendCancel(w); err != nil {
		w.Closing = false
		x.run.Log.Error("failed to submit cancel request", "err", err, "order", w.Order)
	} else if stoprule.IsPositionKey(d) {
		x.endLevel(w.Instrument)
	}
}

// markClosing records that the strategy is cancelling w. A Target does not repeat such an order.
func (x *Executor) markClosing(w *blotter.Working) {
	w.Closing = true
	x.sentExits.take(w.Key)
	x.gtcEntries.take(w.Key)
	if !orderkey.IsZero(w.Key) {
		x.pairs.NoteEnd(w.Instrument, w.Key, request.EndedCancelled, "")
	}
	if a := x.goalOf(w.Instrument, w.Key); a != nil {
		a.lifts = false
	}
}

// withdraw refuses the matching requests that are buffered or wait for another order, and reports
// whether there were any.
func (x *Executor) withdraw(match func(request.Order) bool) bool {
	var left, back []request.Order
	for _, e := range x.buffered {
		if match(e) {
			back = append(back, e)
		} else {
			left = append(left, e)
		}
	}
	x.buffered, back = left, append(back, x.takeDependents(match)...)
	for _, e := range back {
		x.refuse(e, string(orders.ReasonCancelled))
	}
	return len(back) > 0
}

// CancelAll implements Context.CancelAll, after CancelAllButStops and NoteCancelAll. It normally
// cancels all orders with one high-priority message. That message can overtake orders that the
// order manager has not seen yet, so those are also cancelled individually. If some stop has to
// stay, all orders are cancelled individually instead.
func (x *Executor) CancelAll() {
	x.opening.cancelAll()
	if x.run.Source == run.SourceMissed {
		x.downtime.takeCancelAll()
		x.failedExits.forgetResting()
	}
	if x.cancelAllOutsideTrading() || x.cancelAllLate() {
		x.cancelRejected(x.mayEndRejected)
		return
	}
	x.endTargets()
	x.withdraw(func(request.Order) bool { return true })
	singly := slices.ContainsFunc(slices.Collect(x.run.Blotter.All()), x.opening.isOvernightStop)
	switch {
	case singly:
		x.cancelRejected(x.mayEndRejected)
	case defersStartCancels(x.run) && len(x.run.OpenPositions()) > 0:
		singly = true
		x.startCancels.all = !x.brackets.Active() // a bracket may send an exit before the catch-up
	default:
		if x.mayHaveStops() {
			x.holdStopCancel()
		}
		x.sendCancelAll()
	}
	for w := range x.run.Blotter.All() {
		d := w.Key
		x.cancelledStops.note(x.run, w)
		if singly && x.opening.defersCancel(d) {
			continue
		}
		x.markClosing(w)
		// An order with an ID is known to the order manager, so the one message cancels it.
		if w.Order != "" && !singly {
			continue
		}
		if err := x.sendCancel(w); err != nil {
			x.run.Log.Error("failed to submit cancel request", "err", err, "decision", orderkey.Text(d))
		}
	}
	if x.run.Trading() {
		x.brackets.EndAll()
	}
}

// endTargets is the part of a CancelAll that concerns targets.
func (x *Executor) endTargets() {
	if x.run.Stopping && x.run.CommitsState() { // a clean restart must not drop a waiting exit
		return
	}
	if inMissedRefill(x.run) { // MergeMissed ends those that are no exits
		return
	}
	for _, i := range x.run.Instruments {
		x.endTarget(i, request.EndedCancelled)
	}
	x.queue.drop(request.EndedCancelled, reducing)
}

// ignoresCancel reports whether a cancel from the current handler leaves w open. A protective stop
// stays if it protects a fill that is newer than the handler's event. It also stays in warm-up, or
// else a restart would remove stops, perhaps while the gate allows no new ones. The exit of a
// bracket stays whenever the handler cannot trade. A signal from the past cancels nothing, nor does
// a bar that is repeated.
func (x *Executor) ignoresCancel(w *blotter.Working) bool {
	if (x.run.Blotter.Protects(w) || x.brackets.Manages(w)) && x.protectsLaterFill(w.Instrument) {
		return true
	}
	return x.run.Source == run.SourcePastSignal || x.run.Repeating() ||
		!x.run.Trading() && x.run.Blotter.Protects(w) && (x.run.Warming() || x.brackets.Manages(w))
}

// cancelAllOutsideTrading is CancelAll for a handler that cannot trade. If some order has to stay,
// it cancels the others one by one and returns true. Otherwise it does nothing and returns false.
func (x *Executor) cancelAllOutsideTrading() bool {
	if x.run.Source == run.SourcePastSignal || x.run.Repeating() {
		return true
	}
	if x.run.Trading() || !slices.ContainsFunc(slices.Collect(x.run.Blotter.All()), x.ignoresCancelAll) {
		return false
	}
	for w := range x.run.Blotter.All() {
		if !x.ignoresCancelAll(w) {
			x.Cancel(w.Key)
		}
	}
	return true
}
