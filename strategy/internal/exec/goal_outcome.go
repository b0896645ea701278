package exec

import (
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/signed"
	"github.com/failshut/failshut/strategy/internal/target"
)

// This file tells a goal what has become of its order, and what other fills mean for it. A setback
// (request.Setbacks) is the backoff after a rejection. It belongs to the instrument and side, so a
// new target does not reset it.
//
// goalOrderEnded is the entry point for an order that has ended, and refuseStanding for one that
// the Executor itself has refused. For a standing target both lead to concludeOrder, unless the
// target had withdrawn the order, has been reached, or returns to the queue. yieldToExit handles
// the fills of stops and take-profits.

// orderIsEnding reports whether the order of a has ended or is about to, as a day order is at the
// close.
func (x *Executor) orderIsEnding(a *goalState) bool {
	o := orderOf(x.run, a)
	if o == nil {
		return !slices.ContainsFunc(x.buffered, func(e request.Order) bool { return e.Goal == a })
	}
	if cal := x.run.Config.Calendars[a.key.Instrument]; a.orderKind == orderResting && cal != nil && !x.run.OnHistory() {
		if x.run.Now.Sub(cal.Previous(x.run.Now).Close) < run.ClosingGrace {
			return true
		}
	}
	return o.Closing || o.Leaves == 0
}

// concludeOrder passes the end or refusal of its order to the standing target a.
func (x *Executor) concludeOrder(a *goalState, e *orders.Event) {
	w, s := a.target(), x.situation(a)
	entry := s.Position == 0 || signed.Side(s.Position) == e.Side
	// A plain stop (a.lifts) or the exits of a bracket had to make way for the order.
	lifted := a.lifts || s.ExitSide == e.Side
	isSetback := w.Conclude(target.OrderEnd{
		Kind: e.Kind, Status: e.Status, Reason: string(e.Reason), Qty: e.Qty, Cum: e.Cum,
		Entry: entry, Weighted: entry && a.pace.weighted,
		Transient: request.IsTransient(x.run, string(e.Reason)) || !entry && x.outgrewLimit(a, e, s.Position),
		Aged:      a.lifts,
		Lifted:    lifted,
		// A sale has ended since the order was sent. One that ended at this very instant counts
		// only for a refused order.
		Resold: w.SalesEnded != s.SalesEnded && (!x.queue.saleJustEnded() || e.Kind == orders.EventRefused),
	}, &s)
	if w.Outcome == target.OutcomeMissed {
		x.queue.rejoin(a)
	}
	if !isSetback {
		return
	}
	// If stops were lifted in vain for an exit, the backoff grows with the time that they were
	// away.
	k := request.SetbackKey{Instrument: a.key.Instrument, Side: e.Side}
	if !lifted || entry {
		x.setbacks.Failed(k, w.Failure, 0, x.run.Instant)
		return
	}
	x.setbacks.Failed(k, w.Failure, request.LiftedSince(e, a.sentAt, x.run.Instant), x.run.Instant)
	x.brackets.FollowExit(k)
}

// outgrewLimit reports whether the price has risen since the exit e was sized to the largest order value.
// The next order will then be smaller, so the refusal is not final.
func (x *Executor) outgrewLimit(a *goalState, e *orders.Event, position market.Qty) bool {
	if risk.Code(e.Reason) != risk.CodeOrderNotional || a.target().Price != 0 || !x.run.KeepsExits() || x.run.OnHistory() {
		return false
	}
	return x.run.SizingOf(a.key.Instrument, position).First(e.Qty) < e.Qty
}

// retriesEntry reports whether a target of qty would repeat an entry that the venue has rejected.
// The queue keeps such orders within max_repeat_rejects.
func (x *Executor) retriesEntry(a *goalState, qty market.Qty) bool {
	if len(x.setbacks.Of) == 0 || !x.run.Trading() || !x.run.TargetsStand() {
		return false
	}
	held := positionOf(x.run, a)
	side := signed.Side(qty - held)
	b := x.setbacks.Current(request.SetbackKey{Instrument: a.key.Instrument, Side: side}, x.run.Instant)
	return b != nil && b.Failures > 0 && (held == 0 || side == signed.Side(held))
}

// refuseStanding handles the local refusal of the order e of a standing target. No order can be
// sent from inside a refusal, so a review takes the next step.
func (x *Executor) refuseStanding(a *goalState, e *request.Order, reason string, withdrawn bool) {
	if !withdrawn {
		x.concludeOrder(a, &orders.Event{Kind: orders.EventRefused, Reason: orders.Reason(reason), Side: e.Intent.Side})
	}
	if final := a.target().Final; final != "" {
		x.endTarget(a.key.Instrument, final)
	}
	x.scheduleReview(a, 0)
	x.track(a)
}

// goalOrderEnded handles the end of a goal's working order.
func (x *Executor) goalOrderEnded(d risk.Cause, e *orders.Event) error {
	a := x.goalOf(e.Instrument, d)
	if a == nil {
		x.warnIfDropped(e)
		return nil
	}
	if withdrawn := a.releaseOrder(); withdrawn {
		return x.step(a, a.goal.Next)
	}
	if a.stands() {
		w := a.target()
		// A shortcut for a target that is reached, which saves reading the quote and the gate.
		if x.stepIsIsolated() && w.Weight == 0 && w.Qty == x.run.Blotter.Position(e.Instrument) &&
			!x.entryUnderWay(e.Instrument) {
			w.Reach() // whatever the market does
			x.reportEnd(a)
			return nil
		}
		if e.Kind == orders.EventRefused && x.requeue(a, string(e.Reason)) {
			return nil
		}
		x.concludeOrder(a, e)
		x.queue.admitOrder(a, w.Qty) // such as the entry of a reversal
		return x.step(a, w.Next)
	}
	if e.Kind == orders.EventRefused && x.requeue(a, string(e.Reason)) {
		return nil
	}
	// What remains is a Rest, or a target that gets one attempt. A throttled attempt does not
	// count.
	if w, ok := a.goal.(*target.Target); ok && isThrottle(e.Reason) && w.Throttled(x.run.Instant) {
		x.run.Scheduler.Wake(a.key, time.Duration(target.RetryAfter), run.WakeGoal, a.key)
		return nil
	}
	switch g := a.goal.(type) {
	// A target whose order waited for the cancel of a stop gets one more attempt; see Target.End.
	case *target.Target:
		g.Lifted = a.lifts && e.Kind == orders.EventClosed && e.Status != orders.StatusRejected && !x.run.OnHistory()
	case *target.Rest:
		g.NoteRefusal(e.Reason, x.run.Instant)
	}
	filled := e.Kind == orders.EventClosed && e.Leaves == 0 && e.Cum >= e.Qty && e.Qty > 0
	if w, ok := a.goal.(*target.Target); ok && x.stepIsIsolated() && w.Qty == x.run.Blotter.Position(e.Instrument) {
		w.End(filled, target.Situation{Now: x.run.Instant, Position: w.Qty}) // it is reached, whatever the market does
		return nil
	}
	return x.step(a, func(now target.Situation) target.Move {
		m := a.goal.End(filled, now)
		if !filled && m.Kind == target.Nothing {
			x.reportMiss(a, e)
		}
		return m
	})
}

// isThrottle reports whether a refusal is one that waiting resolves.
func isThrottle(reason orders.Reason) bool {
	return risk.Code(reason) == risk.CodeDuplicateOrder || risk.Code(reason) == risk.CodeRate
}

// goalOrderReopened handles an order that was considered ended but is still open at the venue. If
// the goal has since placed another order, the old one is cancelled.
func (x *Executor) goalOrderReopened(d risk.Cause, i market.Instrument) {
	if orderkey.IsZero(d) {
		return
	}
	for _, a := range x.goalsOf(i) {
		switch {
		case a == nil:
		case a.order == d:
			a.wantOrder()
		case slices.Contains(a.past, d):
			x.Cancel(d)
		}
	}
}

// yieldToExit keeps a target from trading back what the fill e has closed, if e belongs to a
// bracket's exit or to a stop order against the position. It runs before the handlers, which may
// set the target again.
func (x *Executor) yieldToExit(e *orders.Event) {
	a := x.goalsOf(e.Instrument)[targetSlot]
	if a == nil {
		return
	}
	w := a.target()
	x.yieldToAdjustment(e)
	if !w.Active || !x.isExit(e) {
		return
	}
	if w.Stands && a.hasOrder() && !x.run.OnHistory() {
		x.scheduleReview(a, 0)
	}
	// An open order can still overshoot the target, so the rule applies again when that has ended.
	w.NoteExit(e.Side, x.run.Blotter.Position(e.Instrument)-e.LastQty*market.Qty(e.Side.Sign()))
	if !a.hasOrder() && w.Weight == 0 && w.UndoesExit(remainingQty(x.run, a)) {
		x.execute(a, w.Yield())
	}
}

// yieldToAdjustment ends a target if the fill e is an adjustment.
func (x *Executor) yieldToAdjustment(e *orders.Event) {
	if isAdjustment(x.run, e) {
		x.endTarget(e.Instrument, request.EndedAdjusted)
	}
}

// isAdjustment reports whether the fill e changes the position from outside: it belongs to no order
// of the strategy, and is neither a fee nor less than a lot.
func isAdjustment(s *run.State, e *orders.Event) bool {
	if e.IsFee() && s.NetsFees() {
		return false
	}
	return orderkey.IsZero(e.Cause) && e.LastQty >= s.Contract(e.Instrument).Lot
}

// isExit reports whether the fill e, which the blotter has applied, belongs to the exit of a
// bracket or to a stop order that has reduced the position.
func (x *Executor) isExit(e *orders.Event) bool {
	// With the side of e as positive, the position before the fill was negative.
	reduced := x.run.Blotter.Position(e.Instrument)*market.Qty(e.Side.Sign()) < e.LastQty
	return e.StopPrice != 0 && reduced || x.brackets.Placed(e)
}
