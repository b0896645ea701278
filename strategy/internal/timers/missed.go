package timers

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file delivers the timers that were due while the strategy was down. The shell merges them by
// time with the missed bars and order events. Those that have to wait for the gate arrive later, as
// messages.
//
// MissedBefore lists the timers for that merge, and FireMissed delivers one. A plain timer that has
// had to wait comes through onLateTick instead, and both ways end in fireLate. timerStore.late has
// the plain timers that were overdue at the start, and firedLate the keys that have had a late
// call. admitsLate records a call with Set.attempt before it is made, to detect a crash loop.

// MissedTimer is the last missed occurrence of a timer.
type MissedTimer struct {
	At     market.Timestamp
	key    string
	stored storedTimer // as it was when listed, to detect a later change
}

// MissedBefore returns the timers whose last missed occurrence is before the given time, earliest
// first. It returns none while their orders would be refused: they then wait, and are delivered as
// messages. A session timer that is due after cutover is left out too, because it has to follow the
// market data that has been held since then.
func (ts *Set) MissedBefore(before, cutover market.Timestamp) (all []MissedTimer) {
	s, now := &ts.store, market.StampOf(ts.run.Now)
	for key := range s.late {
		t := s.current[key]
		at := t.due
		// A repeating timer fires once, for its last occurrence up to now.
		if period := market.Timestamp(t.period); period > 0 {
			at += (now - at) / period * period
		}
		if at < before {
			all = append(all, MissedTimer{at, key, t})
		}
	}
	for n := range ts.sessions {
		t := &ts.sessions[n]
		if t.Due >= before || !ts.missedAtStart(t) {
			continue
		}
		last, _ := ts.lastOccurrence(*t)
		if last.Due < before && ts.bars.AfterFeedBars(last.Due) <= cutover && !ts.awaitsGate(&last) {
			all = append(all, MissedTimer{last.Due, t.Key, s.current[t.Key]})
		}
	}
	if len(all) == 0 || ts.awaitsReset() || !ts.gateAdmitsLate() {
		return nil
	}
	slices.SortFunc(all, func(a, b MissedTimer) int { return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.key, b.key)) })
	return all
}

// FirstStored returns when the earliest timer of the last commit was due, or run.Never.
func (ts *Set) FirstStored() market.Timestamp {
	first := run.Never
	for _, t := range ts.store.inherited {
		first = min(first, cmp.Or(t.due, run.Never))
	}
	return first
}

// FireMissed delivers m, unless an earlier handler has stopped it or set it again.
func (ts *Set) FireMissed(m MissedTimer) (err error) {
	s := &ts.store
	if s.current[m.key] != m.stored {
		return nil
	}
	repeated := s.firedLate[m.key]
	if n := slices.IndexFunc(ts.sessions, func(t SessionTimer) bool { return t.Key == m.key }); n >= 0 {
		last, skipped := ts.lastOccurrence(ts.sessions[n])
		ts.sessions[n] = last
		err = ts.fireSession(last, skipped)
		ts.ScheduleSessions()
	} else {
		ts.run.Scheduler.Cancel(ActorKey(m.key))
		err = ts.fireLate(Tick{m.key, ts.run.InstantOf(m.stored.due), m.stored.period})
	}
	// The condition holds if admitsLate may have recorded this call.
	if err == nil && (!repeated || ts.bars.AfterCrash()) {
		ts.attempt("no timer") // or else the next crash would be attributed to this one
	}
	return err
}

// fireLate delivers a plain timer that was overdue at the start.
func (ts *Set) fireLate(t Tick) error {
	stored := ts.store.current[t.Key]
	timer := ts.advance(t)
	timer.Late = true
	last := stored.due.Time().Add(time.Duration(timer.Missed) * t.period)
	// The call can only reduce positions if the timer was already overdue when a past bar set it,
	// or if a whole session has passed since its last occurrence.
	if len(ts.run.Instruments) > 0 && stored.reduces || ts.sessionPassedSince(last) {
		defer ts.run.EnterOrigin(ts.run.EnterOrigin(run.FromExpired))
	}
	if !ts.cfg.HasOnTimer || !ts.admitsLate(&timer, stored.due) {
		return nil
	}
	return ts.deliverTick(ts.run.Moment(orderkey.OfTimer, t.Key, ts.run.Instant), timer, Setting{t.Key, stored.due})
}

// onLateTick delivers a late timer once trading is allowed, after those that were due earlier. A
// repeating one waits for at most its period.
func (ts *Set) onLateTick(t Tick) error {
	s := &ts.store
	due, wait := s.current[t.Key].due, time.Duration(0)
	if ts.gateAdmitsLate() {
		if ts.hasLateBefore(due) || ts.sessions.earliest(due, ts.awaitsGate) != nil {
			wait = time.Millisecond
		}
	} else if t.period == 0 || time.Duration(ts.run.Instant-ts.run.Startup.ReadySince()) < t.period {
		wait = run.PollEvery
	}
	if wait > 0 {
		ts.Postpone(t, wait)
		return nil
	}
	return ts.fireLate(t)
}

// sessionPassedSince reports whether a whole session lies between at and now, on the calendar of
// the first instrument.
func (ts *Set) sessionPassedSince(at time.Time) bool {
	if len(ts.run.Instruments) == 0 {
		return false
	}
	cal := ts.run.Config.Calendars[ts.run.Instruments[0]]
	session := cal.Next(at)
	if session.Open.Before(at) {
		session = cal.Next(session.Close)
	}
	return !ts.run.Now.Before(session.Close)
}

// hasLateBefore reports whether a late plain timer was due before the given time.
func (ts *Set) hasLateBefore(due market.Timestamp) bool {
	for key := range ts.store.late {
		if ts.store.current[key].due < due {
			return true
		}
	}
	return false
}

// admitsLate logs a timer that was due before the start, and reports whether to deliver it.
func (ts *Set) admitsLate(t *Call, due market.Timestamp) bool {
	// Each missed bar may set the timer again, so only its first call is logged and recorded.
	if ts.store.firedLate[t.Key] && ts.run.Startup.CatchingUp() && !ts.bars.AfterCrash() {
		return true
	}
	ts.store.firedLate[t.Key] = true
	log := ts.run.Log.With("event", "timer", "key", t.Key, "due", due.String(), "missed", t.Missed)
	switch {
	case !ts.attempt("timer " + t.Key + " " + strconv.FormatInt(int64(due), 10)):
		log.Error("a timer is skipped, because the strategy has crashed on it twice")
		return false
	case ts.run.Origin == run.FromExpired:
		log.Warn("a timer was due while the strategy was down, and is so late that it can only reduce positions")
	default:
		log.Info("a timer was due while the strategy was down")
	}
	return true
}

// LostAtClose reports whether e shows that the restart kept an order of an AtClose timer from the
// venue.
func (ts *Set) LostAtClose(e *orders.Event) bool {
	// The order was never sent, or was refused for a reason that shows that the venue does not have
	// it. Events of a cancel or a replace (e.Of is set) do not count.
	lost := e.Reason == orders.ReasonAbsent || e.Reason == orders.ReasonUnsent || e.Reason == orders.ReasonFenced
	lost = e.Kind == orders.EventUnsent || lost && (e.Kind == orders.EventRefused || e.Kind == orders.EventRejected)
	if !lost || blotter.AboutRequest(e) || e.Of != (risk.Cause{}) {
		return false
	}
	// The order is the timer's if it has the root of that timer's last call.
	for key, old := range ts.store.inherited {
		if old.atClose && orderkey.Root(e.Cause[:]) == orderkey.MomentRoot(0, orderkey.OfTimer, key, int64(old.fired)) {
			return true
		}
	}
	return false
}
