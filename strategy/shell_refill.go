package strategy

import (
	"cmp"

	"github.com/failshut/failshut/internal/backfill"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file delivers the bars that a running strategy has missed in a feed outage: a refill.
//
// Only the bars of that feed's instruments wait. Every other event is handled as it comes, so no exit
// from it depends on the venue's past bars. Once they have loaded, the run repeats the catch-up of a
// start, in one message and one commit. The fills of the outage are on its timeline only to give each
// bar the position of its time.

// pollRefill starts or finishes a load. It runs behind the market data.
func (s *shell) pollRefill() error {
	if !s.run.Outages.Any() || !s.run.Startup.IsLive() {
		return nil
	}
	defer s.bars.ScheduleRefill()
	load := s.run.Outages.CurrentLoad()
	if load == nil {
		if load = s.bars.BeginLoad(); load == nil {
			return nil
		}
		if len(load.Requests) > 0 {
			s.run.Log.Info("the feed has returned; its bars wait until the missed ones have loaded", "event", "warmup")
			s.cfg.Backfill.Load(load.Requests)
			s.awaitsSince = 0
		}
	}
	switch {
	case !s.bars.IsSettled():
	case len(load.Requests) > 0:
		return s.pollLoad()
	case s.bars.WithholdsLoaded():
		return s.refill(nil)
	default:
		s.run.Outages.EndLoad()
	}
	return nil
}

// pollLoad delivers the bars if they have loaded. Like a start, it first waits for the gate, because
// the order session may have failed with the feed.
func (s *shell) pollLoad() error {
	if s.awaitsMarket() || s.exec.DelaysReplay() {
		return nil
	}
	loaded := &s.warmup.bars
	answers, done := loaded.Poll(s.cfg.Backfill, s.run.Instant)
	if !done {
		s.run.Outages.SetOverdue(s.barsOverdue())
		return nil
	}
	if s.exec.ExitsGoFirst(loaded) {
		return nil
	}
	loaded.Clear()
	return s.refill(answers)
}

// refill is the catch-up.
func (s *shell) refill(answers []backfill.Series) error {
	if err := s.commits.interrupt(); err != nil {
		return err
	}
	s.run.Startup.BeginRefill()
	s.run.Date = run.EventDate{} // another feed's bars with the same end were fresh
	first := s.bars.PlanRefill(answers)
	var fills []blotter.Unprocessed
	for _, f := range s.run.Outages.FillsSince(first) {
		fills = append(fills, f.Unprocessed)
		if f.TargetSet != 0 && f.TargetSet < first {
			s.exec.NoteTargetFill(&f.Event)
		}
	}
	s.planMissed(fills, s.bars.NewActions(), true)
	if err := inTurn(s.deliverMissedBars, s.deliverRest, s.resumeTargets); err != nil {
		return err
	}
	s.bars.StoreOpen()
	s.timers.ScheduleSessions()
	return nil
}

// deliverMissedBars delivers the timeline up to the first bar that may still trade.
func (s *shell) deliverMissedBars() error {
	defer s.run.EnterSource(s.run.EnterSource(run.SourceWarmup))
	for s.bars.NextPast() != run.Never {
		if err := s.bars.DeliverPast(); err != nil {
			return err
		}
	}
	return nil
}

// noteLiveFill keeps order event n for a refill, if it changes a position.
func (s *shell) noteLiveFill(e *orders.Event, n uint64) {
	if blotter.ChangesPosition(e) && s.bars.Refills() {
		f := run.LiveFill{Unprocessed: blotter.Unprocessed{N: n, Event: *e}, TargetSet: s.exec.TargetSetAt(e)}
		f.Event.Time = cmp.Or(e.Time, market.StampOf(s.run.Now))
		s.run.Outages.NoteFill(f)
	}
}
