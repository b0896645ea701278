package strategy

import (
	"cmp"
	"time"

	"github.com/failshut/failshut/internal/backfill"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy/internal/blotter"
)

// This file delivers the bars that a running strategy has missed in a feed outage: a refill.
//
// Only the bars of that feed's instruments wait. Every other event is handled as it comes, so no exit
// from it depends on the venue's past bars. Once they have loaded, the run repeats the catch-up of a
// start, in one message and one commit. The fills of the outage are on its timeline only to give each
// bar the position of its time.

// refillPoll is the time between two checks of a load. Feeds that return within it share one.
const refillPoll = 50 * time.Millisecond

// pollRefill starts or finishes a load. It runs behind the market data.
func (s *shell) pollRefill() error {
	if !s.run.outages.any() || !s.run.startup.isLive() {
		return nil
	}
	defer s.bars.scheduleRefill()
	load := s.run.outages.currentLoad()
	if load == nil {
		if load = s.bars.beginLoad(); load == nil {
			return nil
		}
		if len(load.requests) > 0 {
			s.run.log.Info("the feed has returned; its bars wait until the missed ones have loaded", "event", "warmup")
			s.cfg.Backfill.Load(load.requests)
			s.awaitsSince = 0
		}
	}
	switch {
	case !s.bars.isSettled():
	case len(load.requests) > 0:
		return s.pollLoad()
	case s.bars.withholdsLoaded():
		return s.refill(nil)
	default:
		s.run.outages.endLoad()
	}
	return nil
}

// pollLoad delivers the bars if they have loaded. Like a start, it first waits for the gate, because
// the order session may have failed with the feed.
func (s *shell) pollLoad() error {
	if s.awaitsMarket() || s.exec.delaysReplay() {
		return nil
	}
	loaded := &s.warmup.bars
	answers, done := loaded.poll(s.cfg.Backfill, s.run.instant)
	if !done {
		s.run.outages.setOverdue(s.barsOverdue())
		return nil
	}
	if s.exec.exitsGoFirst(loaded) {
		return nil
	}
	loaded.clear()
	return s.refill(answers)
}

// refill is the catch-up.
func (s *shell) refill(answers []backfill.Series) error {
	if err := s.commits.interrupt(); err != nil {
		return err
	}
	s.run.startup.beginRefill()
	s.run.date = eventDate{} // another feed's bars with the same end were fresh
	first := s.bars.planRefill(answers)
	var fills []blotter.Untold
	for _, f := range s.run.outages.fillsSince(first) {
		fills = append(fills, f.Untold)
		if f.targetSet != 0 && f.targetSet < first {
			s.exec.noteTargetFill(&f.Event)
		}
	}
	s.planMissed(fills, s.bars.newActions(), true)
	if err := inTurn(s.deliverMissedBars, s.deliverRest, s.resumeTargets); err != nil {
		return err
	}
	s.bars.storeOpen()
	s.timers.scheduleSessions()
	return nil
}

// deliverMissedBars delivers the timeline up to the first bar that may still trade.
func (s *shell) deliverMissedBars() error {
	defer s.run.enterSource(s.run.enterSource(sourceWarmup))
	for s.bars.nextPast() != never {
		if err := s.bars.deliverPast(); err != nil {
			return err
		}
	}
	return nil
}

// noteLiveFill keeps order event n for a refill, if it changes a position.
func (s *shell) noteLiveFill(e *orders.Event, n uint64) {
	if changesPosition(e) && s.bars.refills() {
		f := liveFill{blotter.Untold{n, *e}, s.exec.targetSetAt(e)}
		f.Event.Time = cmp.Or(e.Time, market.StampOf(s.run.now))
		s.run.outages.noteFill(f)
	}
}
