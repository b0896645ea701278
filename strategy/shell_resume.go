package strategy

import (
	"cmp"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file continues from the last commit of an earlier run.

// quoteWait is how long a start waits for quotes.
const quoteWait = 2 * time.Second

// mayHaveMissed reports whether a start from state can have events to trade on.
func (s *shell) mayHaveMissed(state *State) bool {
	newProcess := s.why == WhyFirst && (s.run.SavesState || !state.empty() || s.bars.Wanted())
	return state.Stored.Get(run.VersionKey) != nil && (newProcess || len(state.Untold)+len(state.Working) > 0)
}

// awaitsMarket reports whether the start has to wait, because the orders that the strategy places for
// missed events would be refused. Meanwhile the order manager keeps its stops in place.
func (s *shell) awaitsMarket() bool {
	s.awaitsSince = cmp.Or(s.awaitsSince, s.run.Instant, 1)
	waited := time.Duration(s.run.Instant - s.awaitsSince)
	g := s.cfg.World.Gate(market.Instrument{})
	exitsPass := g.Mode == risk.ReduceOnly && g.Why == risk.CodeConfigDiffers && s.run.KeepsExits()
	if g.Mode != risk.Open && !exitsPass {
		return waited < run.GateWait && g.Why != risk.CodeTripped && g.Why != risk.CodeNeedsOperator
	}
	return waited < quoteWait && !s.run.OnHistory() && slices.ContainsFunc(s.run.Configured(), func(i market.Instrument) bool {
		q, _ := s.cfg.World.Quote(i)
		_, open := s.cfg.Calendars[i].Trading(s.run.Now)
		return open && q.State != feeds.Live
	})
}

// planCatchUp precedes the replay of the merged bars.
func (s *shell) planCatchUp() {
	defer func() { s.warmup.executions = nil }()
	if s.run.Startup.ReducesOnly() {
		s.planMissed(s.warmup.overdue.fills, s.bars.NewActions(), true)
		return
	}
	s.planMissed(s.warmup.untold, s.bars.NewActions(), false)
	if s.resumesTimersFirst() {
		s.timers.Resume()
	} else {
		s.timers.ResumeOrphans()
	}
}

// resumesTimersFirst reports whether all stored timers are set before the replay. Without saved state, the
// replay sets the session timers again.
func (s *shell) resumesTimersFirst() bool { return s.run.OrdersByTime() && s.run.Startup.HasState() }

// beginCatchUp restores the stored requests, unless that has been done. The replay calls it if an order event
// or a timer precedes a missed bar.
func (s *shell) beginCatchUp() {
	if s.run.Startup.CatchingUp() {
		return
	}
	s.run.Startup.Advance(run.PhaseCatchingUp)
	s.restoreRequests()
}

func (s *shell) restoreRequests() {
	s.warmup.missed.refusals = s.exec.Restore(s.warmup.untold)
}

// deliverOrderEvents delivers what was missed before the given time, and the refusals of orders that never
// left. Under older rules it delivers all order events.
func (s *shell) deliverOrderEvents(before market.Timestamp) error {
	w := &s.warmup
	rest := w.missed.refusals
	if !s.run.OrdersByTime() {
		rest = append(w.untold, rest...)
	}
	w.untold = nil
	w.missed.refusals = nil
	if err := s.CatchUpTo(before); err != nil {
		return err
	}
	return s.redeliver(rest)
}

// reportGate calls OnGate, which is about the present.
func (s *shell) reportGate() error {
	return s.exec.InPresent(func() error { return s.onGate(s.cfg.World.Gate(market.Instrument{})) })
}

// catchUp follows warm-up. It delivers what the strategy has missed, and resumes its targets and timers.
func (s *shell) catchUp() error {
	split, begun := s.run.Startup.ReducesOnly(), s.run.Startup.CatchingUp()
	if s.run.CommitsState() {
		s.run.Startup.Advance(run.PhaseCatchingUp)
	} else {
		s.run.Startup.Advance(run.PhaseLive)
	}
	s.signals.releaseHeld()
	s.scheduleWarmup()
	switch {
	case split:
		return s.finishCatchUp()
	case !s.run.CommitsState():
		return inTurn(s.reportGate, func() error { return s.deliverOrderEvents(run.Never) })
	case !begun:
		s.restoreRequests()
	}
	// OnGate precedes the bars that may trade. But it must not see the position of a fill that saved state lacks.
	reported := false
	gate := func(due bool) error {
		if !due || reported {
			return nil
		}
		reported = true
		return s.reportGate()
	}
	return inTurn(
		func() error { return gate(!s.run.Startup.HasState()) },
		func() error { return s.deliverOrderEvents(s.bars.TradesFrom()) },
		func() error { return gate(!s.exec.HasLaterFills()) },
		s.deliverRest,
		func() error { return gate(true) },
		s.resume,
	)
}

// inTurn calls the steps until one fails.
func inTurn(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// deliverRest delivers the timeline from the first bar that may still trade.
func (s *shell) deliverRest() error {
	if err := s.bars.DeliverLatest(); err != nil {
		return err
	}
	return s.CatchUpTo(run.Never)
}

func (s *shell) resume() error {
	if !s.resumesTimersFirst() {
		s.timers.Resume()
	}
	if err := s.undoStopMoves(); err != nil {
		return err
	}
	err := s.resumeTargets()
	s.run.ForgetStored()
	return err
}

func (s *shell) undoStopMoves() error { return s.exec.UndoStopMoves(s.timers.Dropped) }

// resumeTargets ends a catch-up, and allows commits.
func (s *shell) resumeTargets() error {
	err := s.exec.ResumeTargets()
	if err == nil && s.exec.HasQueued() {
		err = s.exec.DrainQueue()
	}
	s.run.Startup.EndCatchUp()
	s.commits.start()
	return err
}

func (s *shell) saveRequests(changes []commit.Entry) []commit.Entry {
	if s.exec.HasStopMoves() {
		s.exec.ReviewStopMoves(s.timers.Pending)
	}
	return s.timers.Save(s.exec.Save(changes))
}

func (s *shell) hasBarCalls() bool { return s.async.HasBarCalls() }

func (s *shell) IsLastMissedBar() bool {
	return s.bars.IsLastPast(s.run.Date.Series, s.run.Date.Basket.End)
}

func (s *shell) saveBars(changes []commit.Entry) []commit.Entry {
	if s.run.Startup.ReducesOnly() { // no bar has been handled
		return changes
	}
	return s.bars.Save(changes)
}
