package strategy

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
func (x *exec) completeCall(i market.Instrument, call targetCall) targetCall {
	call.stands = x.run.TargetsStand() && x.run.Trading()
	call.hedge = call.hedge || x.run.Origin == run.FromFill
	call.late = call.late || call.verdict.reducesOnly() || !call.verdict.judged && (x.run.Origin == run.FromExpired || x.fillFollows(i))
	if call.verdict.may == run.MayEnterNear {
		call.mark = call.verdict.price
	}
	missedBar := x.run.Startup.CatchingUp() && (x.run.Root.IsBar() || x.run.Root.IsBarGroup())
	if cal := x.run.Config.Calendars[i]; cal != nil && !x.run.OnHistory() && x.run.Origin < run.FromSessionTimer && !missedBar {
		at := x.run.Now.Add(-call.verdict.age)
		if _, open := cal.Trading(at); !open {
			_, inBreak := cal.At(at)
			call.offHours = !inBreak && at.Sub(cal.Previous(at).Close) > run.ClosingGrace
		}
	}
	if call.within.time != 0 {
		call.mark, _ = x.run.MarkOf(i) // without a price, the first quote of the session counts
	}
	return call
}

// readConditions completes the situation of the standing target a.
func (x *exec) readConditions(a *goalState, s *situation, q *feeds.Quote, g *run.Gate) {
	i, w := a.key.Instrument, a.target()
	s.conditions = conditions{
		wall: market.StampOf(x.run.Now), calendar: x.run.Config.Calendars[i], history: x.run.OnHistory(), allowed: risk.Open,
		selling: x.queue.selling(a), salesEnded: x.queue.endedSales(), saleClosedAt: x.waiting.saleClosedAt,
		exitsOnly: x.run.BarsOverdueIn(i) || x.run.LacksBars(i) && !w.hedge, pair: x.pairs.PhaseOf(i, risk.Cause{}),
	}
	s.retriesRejections = x.run.RetriesRejections()
	for _, side := range [...]market.Side{market.Buy, market.Sell} {
		s.setbacks[side] = x.setbacks.Current(request.SetbackKey{Instrument: i, Side: side}, x.run.Instant)
	}
	switch {
	case g.Mode == risk.Open && w.requested == x.run.Instant: // nothing can have happened since the call
	case x.run.Config.Intervention != nil:
		s.allowed, s.ban = x.run.Config.Intervention(i, w.requested)
	case g.Why == risk.CodeTripped:
		s.allowed, s.ban = g.Mode, string(g.Why)
	}
	if !s.history {
		s.market = x.marketHold(w, q, s.calendar)
	}
	if !s.history && s.calendar != nil && q.Recv != 0 {
		opened, open := s.calendar.Trading(x.run.Now)
		s.overnight = open && q.Recv < market.StampOf(opened)
	}
}

// marketHold returns what in the market keeps w from trading, or "".
func (x *exec) marketHold(w *targetGoal, q *feeds.Quote, cal *calendar.Calendar) string {
	age, live := time.Duration(x.run.Instant-q.Mono), q.State == feeds.Live
	quiet := x.run.Config.MaxQuoteAge > 0 && age > x.run.Config.MaxQuoteAge
	if cal != nil {
		opened, open := cal.Trading(x.run.Now)
		if !open && (!w.offHours || quiet || !live || !q.Status.Continuous()) {
			return request.HeldClosed
		}
		quiet = quiet || open && w.reopens && x.run.Config.MaxQuoteAge > 0 && age > x.run.Now.Sub(opened)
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
func (x *exec) follow(a *goalState, m *move) {
	w := a.target()
	switch {
	case !w.active:
		x.reportEnd(a)
	case m.kind == hold && m.reason != request.HeldQueued:
		if m.reason != request.HeldClosing && m.reason != request.HeldWorking {
			x.queue.enlist(a)
		}
		x.waiting.changed = x.run.Instant
		x.review(a, request.FirstReview)
	case m.kind == backOff:
		x.review(a, min(time.Duration(w.resume-x.run.Instant), x.reviewInterval()))
	case !x.run.OnHistory() && m.kind != nothing:
		x.review(a, request.ReviewEvery)
	}
}

// review makes sure that a is reviewed within d.
func (x *exec) review(a *goalState, d time.Duration) {
	if !a.listed {
		a.listed, x.waiting.all = true, append(x.waiting.all, a)
	}
	x.reviewAll(d)
}

// reviewAll makes sure that the waiting targets are reviewed within d.
func (x *exec) reviewAll(d time.Duration) {
	if t, due := &x.waiting, max(1, x.run.Instant+int64(d)); len(t.all) > 0 && (t.due == 0 || due < t.due) {
		t.due = due
		x.run.Scheduler.Wake(reviewKey{}, d, run.WakeGoal, request.GoalKey{})
	}
}

// reviewInterval returns the time between two polls. On history files it keeps growing.
func (x *exec) reviewInterval() time.Duration {
	d := max(request.FirstReview, time.Duration(x.run.Instant-x.waiting.changed)/4)
	if x.run.OnHistory() {
		return d
	}
	return min(d, request.ReviewEvery, max(request.FirstReview, cmp.Or(x.run.Config.MaxQuoteAge/2, request.ReviewEvery)))
}

// reviewTargets advances and reports the waiting targets, if that is due.
func (x *exec) reviewTargets() error {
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
		if w.parked {
			x.recheck(a)
		}
		if w.active && a.pace.phase != queued {
			if err := x.step(a, w.next); err != nil {
				return err
			}
		}
	}
	next := time.Duration(math.MaxInt64)
	t.all = slices.DeleteFunc(t.all, func(a *goalState) bool {
		w := a.target()
		if w.parked {
			next = min(next, recheckEvery)
			return false
		}
		a.listed = w.active && (!a.hasOrder() || (w.price == 0 || a.cancelling()) && !x.run.OnHistory())
		if !a.listed {
			x.reportEnd(a)
			return true
		}
		if w.held == request.HeldClosed && a.pace.lane != buying {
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
func (x *exec) nextReview(a *goalState) time.Duration {
	w := a.target()
	switch {
	case a.hasOrder():
		return request.ReviewEvery
	case w.held == request.HeldSales: // the end of a sale prompts one
		return max(time.Minute, x.reviewInterval())
	case w.held == request.HeldClosed:
		if night := request.AfterOpenTime(x.run.Config.Calendars[a.key.Instrument], x.run.Now, 0).Sub(x.run.Now); night > 0 {
			if w.weight != 0 { // the equity may return before the open
				night = min(night, max(request.ReviewEvery, time.Duration(x.run.Instant-w.requested)/4))
			}
			return min(night, request.NightReview)
		}
	}
	return x.reviewInterval()
}

// finish lets the standing target in i, if there is one, send no further order.
func (x *exec) finish(i market.Instrument, reason string) {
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
	if !w.active && !w.parked {
		return
	}
	w.parked = false
	w.final = cmp.Or(w.final, reason)
	if x.run.CommitsState() {
		x.noteChange(a)
	}
	if w.active && w.stands && !a.hasOrder() && (needOf(x.run, a) != 0 || w.weight != 0) {
		x.execute(a, w.abandon(reason, &situation{now: x.run.Instant}))
	}
}
