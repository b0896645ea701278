package exec

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/target"
)

// This file wakes the standing targets that wait, and reports their status. They poll, because a
// strategy receives only the market data that it has handlers for.

// waitingTargets holds the standing targets that are under way. The zero value is empty.
type waitingTargets struct {
	all     []*goalState // may include targets that have ended since the last review
	due     int64        // of the next review, or 0
	changed int64        // when a target last began to wait for something else

	saleClosedAt int64 // see conditions
}

type reviewKey struct{}

// completeCall adds to the options of a target what follows from the handler that sets it.
func (x *Executor) completeCall(i market.Instrument, call target.Call) target.Call {
	call.Stands = x.run.TargetsStand() && x.run.Trading()
	call.Hedge = call.Hedge || x.run.Origin == run.FromFill
	call.Late = call.Late || call.Verdict.ReducesOnly() || !call.Verdict.Judged && (x.run.Origin == run.FromExpired || x.fillFollows(i))
	if call.Verdict.May == run.MayEnterNear {
		call.Mark = call.Verdict.Price
	}
	missedBar := x.run.Startup.CatchingUp() && (x.run.Root.IsBar() || x.run.Root.IsBarGroup())
	if cal := x.run.Config.Calendars[i]; cal != nil && !x.run.OnHistory() && x.run.Origin < run.FromSessionTimer && !missedBar {
		at := x.run.Now.Add(-call.Verdict.Age)
		if _, open := cal.Trading(at); !open {
			_, inBreak := cal.At(at)
			call.OffHours = !inBreak && at.Sub(cal.Previous(at).Close) > run.ClosingGrace
		}
	}
	if call.Within.Time != 0 {
		call.Mark, _ = x.run.MarkOf(i) // without a price, the first quote of the session counts
	}
	return call
}

// readConditions completes the situation of the standing target a.
func (x *Executor) readConditions(a *goalState, s *target.Situation, q *feeds.Quote, g *run.Gate) {
	i, w := a.key.Instrument, a.target()
	s.Conditions = target.Conditions{
		Wall: market.StampOf(x.run.Now), Calendar: x.run.Config.Calendars[i], History: x.run.OnHistory(), Allowed: risk.Open,
		Selling: x.queue.selling(a), SalesEnded: x.queue.endedSales(), SaleClosedAt: x.waiting.saleClosedAt,
		ExitsOnly: x.run.BarsOverdueIn(i) || x.run.LacksBars(i) && !w.Hedge, Pair: x.pairs.PhaseOf(i, risk.Cause{}),
	}
	s.RetriesRejections = x.run.RetriesRejections()
	for _, side := range [...]market.Side{market.Buy, market.Sell} {
		s.Setbacks[side] = x.setbacks.Current(request.SetbackKey{Instrument: i, Side: side}, x.run.Instant)
	}
	switch {
	case g.Mode == risk.Open && w.Requested == x.run.Instant: // nothing can have happened since the call
	case x.run.Config.Intervention != nil:
		s.Allowed, s.Ban = x.run.Config.Intervention(i, w.Requested)
	case g.Why == risk.CodeTripped:
		s.Allowed, s.Ban = g.Mode, string(g.Why)
	}
	if !s.History {
		s.Market = x.marketHold(w, q, s.Calendar)
	}
	if !s.History && s.Calendar != nil && q.Recv != 0 {
		opened, open := s.Calendar.Trading(x.run.Now)
		s.Overnight = open && q.Recv < market.StampOf(opened)
	}
}

// marketHold returns what in the market keeps w from trading, or "".
func (x *Executor) marketHold(w *target.Target, q *feeds.Quote, cal *calendar.Calendar) string {
	age, live := time.Duration(x.run.Instant-q.Mono), q.State == feeds.Live
	quiet := x.run.Config.MaxQuoteAge > 0 && age > x.run.Config.MaxQuoteAge
	if cal != nil {
		opened, open := cal.Trading(x.run.Now)
		if !open && (!w.OffHours || quiet || !live || !q.Status.Continuous()) {
			return request.HeldClosed
		}
		quiet = quiet || open && w.Reopens && x.run.Config.MaxQuoteAge > 0 && age > x.run.Now.Sub(opened)
	}
	switch {
	case !live:
	case q.Status == market.StatusClosed, q.Status == market.StatusPreOpen:
		return request.HeldClosed
	case q.Status == market.StatusAuction:
		return request.HeldAuction
	case !q.Status.Continuous():
		return request.HeldHalted
	case quiet:
		return request.HeldQuiet
	}
	return ""
}

// follow keeps the standing target a under review after its move m, or reports its end.
func (x *Executor) follow(a *goalState, m *target.Move) {
	w := a.target()
	switch {
	case !w.Active:
		x.reportEnd(a)
	case m.Kind == target.Hold && m.Reason != request.HeldQueued:
		if m.Reason != request.HeldClosing && m.Reason != request.HeldWorking {
			x.queue.enlist(a)
		}
		x.waiting.changed = x.run.Instant
		x.review(a, request.FirstReview)
	case m.Kind == target.BackOff:
		x.review(a, min(time.Duration(w.Resume-x.run.Instant), x.reviewInterval()))
	case !x.run.OnHistory() && m.Kind != target.Nothing:
		x.review(a, request.ReviewEvery)
	}
}

// review makes sure that a is reviewed within d.
func (x *Executor) review(a *goalState, d time.Duration) {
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

// reviewInterval returns the time between two polls. On history files it keeps growing.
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
	next := time.Duration(math.MaxInt64)
	t.all = slices.DeleteFunc(t.all, func(a *goalState) bool {
		w := a.target()
		if w.Parked {
			next = min(next, recheckEvery)
			return false
		}
		a.listed = w.Active && (!a.hasOrder() || (w.Price == 0 || a.cancelling()) && !x.run.OnHistory())
		if !a.listed {
			x.reportEnd(a)
			return true
		}
		if w.Held == request.HeldClosed && a.pace.lane != buying {
			t.saleClosedAt = x.run.Instant
		}
		x.reportWaiting(a)
		next = min(next, x.nextReview(a))
		return false
	})
	x.reviewAll(next)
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
		if night := request.AfterOpenTime(x.run.Config.Calendars[a.key.Instrument], x.run.Now, 0).Sub(x.run.Now); night > 0 {
			if w.Weight != 0 { // the equity may return before the open
				night = min(night, max(request.ReviewEvery, time.Duration(x.run.Instant-w.Requested)/4))
			}
			return min(night, request.NightReview)
		}
	}
	return x.reviewInterval()
}

// finish lets the standing target in i, if there is one, send no further order.
func (x *Executor) finish(i market.Instrument, reason string) {
	if x.run.Startup.CatchingUp() && reason != request.EndedCancelled { // a running strategy would have had its missed exit by now
		x.downtime.dropTarget(i)
	}
	if reason == request.EndedCancelled {
		x.levels.withdraw(i)
	}
	a := x.goalsOf(i)[0]
	if a == nil {
		return
	}
	w := a.target()
	if !w.Active && !w.Parked {
		return
	}
	w.Parked = false
	w.Final = cmp.Or(w.Final, reason)
	if x.run.CommitsState() {
		x.noteChange(a)
	}
	if w.Active && w.Stands && !a.hasOrder() && (needOf(x.run, a) != 0 || w.Weight != 0) {
		x.execute(a, w.Abandon(reason, &target.Situation{Now: x.run.Instant}))
	}
}
