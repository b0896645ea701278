package strategy

import (
	"cmp"

	"github.com/failshut/failshut/internal/backfill"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/exec"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/timers"
)

// This file lets a strategy reduce its positions while its past bars are overdue.
//
// The catch-up is then split in two. Missed order events, stored targets and timers resume at once, with
// commits, but nothing may add risk. The bars follow when they have loaded. A timer's handler may have
// needed them, so the call is then repeated, unless it has only reduced positions.

// timerOutcome is what a timer's handler has done without bars. A later value overrides an earlier one.
type timerOutcome uint8

const (
	noTimer         timerOutcome = iota // no such handler is running
	timerIdle                           // repeated, because its indicators were empty
	timerReduced                        // not repeated
	timerWithheld                       // repeated, because a request had to wait
	timerPlainOrder                     // not repeated, or else that order could be sent twice
)

// overdueWait is the state of a wait for past bars that takes too long.
type overdueWait struct {
	since int64 // when the first part of the catch-up began

	outcome     timerOutcome
	readHistory bool // the timer's handler has, so its requests rest on missing bars

	exits map[market.Instrument]exec.MissedTarget // set during the wait, and still under way at its end
	fills []blotter.Unprocessed                   // since the last commit of the earlier run
}

// barsOverdue also counts a feed that fails during each load, because no single load is late then.
func (s *shell) barsOverdue() bool {
	m, ok := s.cfg.Backfill.(backfill.Monitor)
	return ok && s.run.ExitsDuringBackfill() && (m.Overdue() || s.warmup.held.reloads > maxExtensions)
}

// onOverdue begins the first part of the catch-up, once there is something to reduce.
func (s *shell) onOverdue() error {
	o := &s.warmup.overdue
	if s.run.Startup.ReducesOnly() {
		return nil
	}
	s.run.Startup.Advance(run.PhaseOverdue)
	if !s.run.Exposed() || s.bars.HasNewSplit() { // only the bars can place a split, which the stored state predates
		return nil
	}
	s.run.Log.Warn("past bars are overdue; until they have loaded, order events and timers can reduce positions", "event", "warmup")
	s.run.Startup.Advance(run.PhaseCatchingUpEarly)
	o.since = s.run.Instant
	for _, u := range s.warmup.untold {
		o.noteEvent(u, market.StampOf(s.run.Now))
	}
	s.planMissed(s.warmup.untold, nil, false)
	s.restoreRequests()
	s.timers.Resume()
	return inTurn(func() error { return s.deliverOrderEvents(run.Never) }, s.undoStopMoves, s.resumeTargets, s.releaseRefusals)
}

// noteEvent keeps a fill that the handlers receive at the given time, because the bars have yet to see it.
func (o *overdueWait) noteEvent(u blotter.Unprocessed, now market.Timestamp) {
	if blotter.ChangesPosition(&u.Event) {
		u.Event.Time = cmp.Or(u.Event.Time, now)
		o.fills = append(o.fills, u)
	}
}

// releaseRefusals delivers the throttled refusals that the wait has held.
func (s *shell) releaseRefusals() error {
	for _, m := range s.warmup.held.wakeups {
		if m.kind != gotRefusalsDue {
			continue
		}
		if err := s.dispatch(&m.Message); err != nil {
			return err
		}
	}
	return nil
}

// endReducing precedes the replay of the bars, which is committed as a whole.
func (s *shell) endReducing() error {
	s.warmup.overdue.exits = s.exec.ExitsSince(s.warmup.overdue.since)
	s.timers.EndEarly()
	return s.commits.interrupt()
}

// finishCatchUp is the second part of the catch-up. It follows the replay.
func (s *shell) finishCatchUp() error {
	s.timers.RestoreSessions()
	if err := s.CatchUpTo(s.bars.TradesFrom()); err != nil {
		return err
	}
	s.exec.MergeMissed(s.warmup.overdue.exits)
	if err := inTurn(s.reportGate, s.deliverRest, s.resumeTargets); err != nil {
		return err
	}
	s.run.ForgetStored()
	return s.timers.RepeatEarly()
}

// deliverEarlyTimer calls OnTimer without bars.
func (s *shell) deliverEarlyTimer(r orderkey.Root, t timers.Call) error {
	o := &s.warmup.overdue
	var outcome timerOutcome
	err := s.handle(r, func(c *Context) error {
		o.outcome = timerIdle
		defer func() {
			outcome = o.outcome
			o.outcome = noTimer
			o.readHistory = false
		}()
		return s.on.timer.OnTimer(c, Timer(t))
	})
	if outcome == timerIdle || outcome == timerWithheld {
		s.timers.NoteEarlyCall(r, t)
	}
	return err
}

// inTimer reports whether a timer's handler is running without bars.
func (o *overdueWait) inTimer() bool { return o.outcome != noTimer }

// note records a request of that handler.
func (o *overdueWait) note(outcome timerOutcome) { o.outcome = max(o.outcome, outcome) }

// noteHistory makes the further requests of such a handler wait for the bars.
func (o *overdueWait) noteHistory() { o.readHistory = o.inTimer() }

// limitTarget returns the part of its target that does not have to wait, and false if there is none.
func (o *overdueWait) limitTarget(held, qty market.Qty) (market.Qty, bool) {
	allowed := min(max(qty, min(held, 0)), max(held, 0))
	if o.readHistory {
		allowed = held
	}
	switch {
	case allowed != qty, o.readHistory:
		o.note(timerWithheld)
		return allowed, allowed != held
	case allowed != held:
		o.note(timerReduced)
	}
	return qty, true
}

// place is exec.Executor.Place, and notes what a timer's handler orders without bars.
func (s *shell) place(in *risk.Intent, options *request.Options) risk.Cause {
	o := &s.warmup.overdue
	if !o.inTimer() {
		return s.exec.Place(in, options)
	}
	d, accepted := s.exec.PlaceEarly(in, options, o.readHistory)
	if accepted {
		o.note(timerPlainOrder)
	} else {
		o.note(timerWithheld)
	}
	return d
}
