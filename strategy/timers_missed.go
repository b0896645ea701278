package strategy

import (
	"cmp"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file puts the timers of the downtime on the timeline; see shell_timeline.go.

// missedTimer is the last missed occurrence of a timer.
type missedTimer struct {
	at     market.Timestamp
	key    string
	stored storedTimer // when it was listed
}

// missedBefore returns the timers whose last missed occurrence is before the given time, earliest first.
// It returns none while their orders would be refused: they then wait, and are delivered as messages. So
// is a session timer after cut, because it follows the market data that has been held.
func (ts *timers) missedBefore(before, cut market.Timestamp) (all []missedTimer) {
	s, now := &ts.store, market.StampOf(ts.run.Now)
	for key := range s.late {
		t := s.current[key]
		at := t.due
		if period := market.Timestamp(t.period); period > 0 {
			at += (now - at) / period * period
		}
		if at < before {
			all = append(all, missedTimer{at, key, t})
		}
	}
	for n := range ts.sessions {
		t := &ts.sessions[n]
		if t.due >= before || !ts.missedAtStart(t) {
			continue
		}
		if last, _ := ts.lastOccurrence(*t); last.due < before && ts.bars.afterFeedBars(last.due) <= cut && !ts.awaitsGate(&last) {
			all = append(all, missedTimer{last.due, t.key, s.current[t.key]})
		}
	}
	if len(all) == 0 || ts.awaitsReset() || !ts.gateAdmitsLate() {
		return nil
	}
	slices.SortFunc(all, func(a, b missedTimer) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.key, b.key)) })
	return all
}

// firstStored returns when the earliest timer of the last commit was due, or never.
func (ts *timers) firstStored() market.Timestamp {
	first := run.Never
	for _, t := range ts.store.inherited {
		first = min(first, cmp.Or(t.due, run.Never))
	}
	return first
}

// gateAdmitsLate reports whether a late timer has no reason to wait for the gate.
func (ts *timers) gateAdmitsLate() bool {
	g := ts.run.Config.Gate(market.Instrument{})
	return g.Why == risk.CodeTripped || !ts.blocks(&g)
}

// lastOccurrence returns the last occurrence from t on that has passed, and how many that skips.
func (ts *timers) lastOccurrence(t sessionTimer) (last sessionTimer, skipped int) {
	for next := ts.following(&t); next.due < market.StampOf(ts.run.Now); next = ts.following(&t) {
		t = next
		skipped++
	}
	return t, skipped
}

// fireMissed delivers m, unless an earlier handler has stopped it or set it again.
func (ts *timers) fireMissed(m missedTimer) (err error) {
	s := &ts.store
	if s.current[m.key] != m.stored {
		return nil
	}
	repeated := s.firedLate[m.key]
	if n := slices.IndexFunc(ts.sessions, func(t sessionTimer) bool { return t.key == m.key }); n >= 0 {
		last, skipped := ts.lastOccurrence(ts.sessions[n])
		ts.sessions[n] = last
		err = ts.fireSession(last, skipped)
		ts.scheduleSessions()
	} else {
		ts.run.Scheduler.Cancel(timerKey(m.key))
		err = ts.fireLate(tick{m.key, ts.run.InstantOf(m.stored.due), m.stored.period})
	}
	if err == nil && (!repeated || ts.bars.afterCrash()) {
		ts.attempt("no timer") // or else the next crash would be attributed to this one
	}
	return err
}

// fireLate delivers a plain timer that was overdue at the start.
func (ts *timers) fireLate(t tick) error {
	stored := ts.store.current[t.key]
	timer := ts.advance(t)
	timer.Late = true
	last := stored.due.Time().Add(time.Duration(timer.Missed) * t.period)
	if len(ts.run.Instruments) > 0 && stored.reduces || ts.sessionPassedSince(last) {
		defer ts.run.EnterOrigin(ts.run.EnterOrigin(run.FromExpired))
	}
	if !ts.cfg.HasOnTimer || !ts.admitsLate(&timer, stored.due) {
		return nil
	}
	return ts.deliverTick(ts.run.Moment(orderkey.OfTimer, t.key, ts.run.Instant), timer, dueTimer{t.key, stored.due})
}

// keepsStored reports whether the handler must leave the timer with the given key as it is. It has a bar
// that an earlier run has handled, and that run had the timer pending afterwards.
func (ts *timers) keepsStored(key string) bool {
	old := ts.store.inherited[key]
	return ts.run.OrdersByTime() && ts.run.Repeating() && old.due != 0 && !old.session
}
