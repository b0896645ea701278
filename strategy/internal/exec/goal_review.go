package exec

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/target"
)

// This file reviews the standing targets that wait. They poll, because a strategy receives only the
// market data that it has handlers for. A subscription to quotes would cost every bar strategy a
// message for each. One timer serves all targets. It slows down while nothing changes, but stays
// below the age at which a quote is stale, and skips most of the time for which a market is closed.
//
// After each move, reviewAfterMove lists the target and sets the timer. When that fires,
// reviewTargets gives each listed target a step, and sets the timer to the earliest nextReview.

// waitingTargets holds the standing targets that are under way. The zero value is empty.
type waitingTargets struct {
	all     []*goalState // may include targets that have ended since the last review
	due     int64        // of the next review, or 0
	changed int64        // when a target last began to wait for something else

	saleClosedAt int64 // when a review last found a sale waiting for a closed market
}

// reviewKey identifies the review timer in the scheduler.
type reviewKey struct{}

// reviewAfterMove keeps the standing target a under review after its move m, or reports its end.
func (x *Executor) reviewAfterMove(a *goalState, m *target.Move) {
	w := a.target()
	switch {
	case !w.Active:
		x.reportEnd(a)
	case m.Kind == target.Hold && m.Reason != request.HeldQueued:
		// Many targets may be released at once, as at the open, so the queue paces them. A wait for
		// another order to end is particular to this one.
		if m.Reason != request.HeldClosing && m.Reason != request.HeldWorking {
			x.queue.enlist(a)
		}
		x.waiting.changed = x.run.Instant
		x.scheduleReview(a, request.FirstReview)
	case m.Kind == target.BackOff:
		x.scheduleReview(a, min(time.Duration(w.RetryAt-x.run.Instant), x.reviewInterval()))
	case !x.run.OnHistory() && m.Kind != target.Nothing:
		x.scheduleReview(a, request.ReviewEvery)
	}
}

// scheduleReview makes sure that a is reviewed within d.
func (x *Executor) scheduleReview(a *goalState, d time.Duration) {
	if !a.listed {
		a.listed, x.waiting.all = true, append(x.waiting.all, a)
	}
	x.reviewAll(d)
}

// reviewAll makes sure that the waiting targets are reviewed within d.
func (x *Executor) reviewAll(d time.Duration) {
	if t, due := &x.waiting, max(1, x.run.Instant+int64(d)); len(t.all) > 0 && (t.due == 0 || due < t.due) {
		t.due = due
		x.run.Scheduler.Wake(reviewKey{}, d, run.WakeGoal, request.GoalKey{})
	}
}

// reviewInterval returns the time between two polls: a quarter of the time for which nothing has
// changed, and at least request.FirstReview. It is capped at request.ReviewEvery and half of
// MaxQuoteAge, except on history, where it keeps growing.
func (x *Executor) reviewInterval() time.Duration {
	d := max(request.FirstReview, time.Duration(x.run.Instant-x.waiting.changed)/4)
	if x.run.OnHistory() {
		return d
	}
	return min(d, request.ReviewEvery, max(request.FirstReview, cmp.Or(x.run.Config.MaxQuoteAge/2, request.ReviewEvery)))
}

// reviewTargets advances and reports the waiting targets, if that is due.
func (x *Executor) reviewTargets() error {
	if err := x.reviewFirstOrders(); err != nil { // their timer has the same message
		return err
	}
	t := &x.waiting
	due := t.due
	t.due = 0
	if due > x.run.Instant { // the message is the queue's, or the actor's clock is behind
		x.reviewAll(time.Duration(due - x.run.Instant))
		return nil
	}
	x.sizeWeights()
	x.pairWaitingLegs()
	x.pairs.Judge()
	for _, a := range t.all { // a target that is added meanwhile has taken its first step
		w := a.target()
		if w.Parked {
			x.recheck(a)
		}
		if w.Active && a.pace.phase != queued {
			if err := x.step(a, w.Next); err != nil {
				return err
			}
		}
	}
	// Drop the targets that need no further review, publish the others, and find the earliest next
	// review.
	next := time.Duration(math.MaxInt64)
	t.all = slices.DeleteFunc(t.all, func(a *goalState) bool {
		w := a.target()
		if w.Parked {
			next = min(next, recheckEvery)
			return false
		}
		// With an open order, a target needs reviews only if that should end soon, because it is
		// marketable or being cancelled. On history it needs none.
		a.listed = w.Active && (!a.hasOrder() || (w.Price == 0 || a.cancelling()) && !x.run.OnHistory())
		if !a.listed {
			x.reportEnd(a)
			return true
		}
		// The purchases that wait for this sale then restart their price bounds; see
		// Target.Observe.
		if w.Held == request.HeldClosed && a.pace.lane != buying {
			t.saleClosedAt = x.run.Instant
		}
		x.watchTargetClose(a)
		x.reportLostWait(a.key.Instrument)
		x.reportWaiting(a)
		next = min(next, x.nextReview(a))
		return false
	})
	x.reviewAll(next)
	if len(x.levels.pending) > 0 { // the stop of an exit that has missed the close
		return x.shell.Settle()
	}
	return nil
}

// nextReview returns how long the target a can go without a review.
func (x *Executor) nextReview(a *goalState) time.Duration {
	w := a.target()
	switch {
	case a.hasOrder():
		return request.ReviewEvery
	case w.Held == request.HeldSales: // the end of a sale prompts one
		return max(time.Minute, x.reviewInterval())
	case w.Held == request.HeldClosed:
		// night is the time until the next open.
		if night := request.AfterOpenTime(
			x.run.Config.Calendars[a.key.Instrument], x.run.Now, 0,
		).Sub(x.run.Now); night > 0 {
			if w.Weight != 0 { // the equity may return before the open
				night = min(night, max(request.ReviewEvery, time.Duration(x.run.Instant-w.Requested)/4))
			}
			return min(night, request.NightReview)
		}
	}
	return x.reviewInterval()
}
