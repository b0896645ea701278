package timers

import (
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file implements AtOpen and AtClose.
//
// SetSession turns a rule into its next occurrence. ScheduleSessions sets the actor's timer for the
// earliest one, and FireSessions delivers those that are due. During warm-up, RewindSessions and
// ReplaySessions deliver past occurrences among the bars. Each of these calls goes through
// fireSession, which also moves the timer to the next session.
//
// Trading in a session stops at its End, which precedes its Close if the session ends with a break.

// SessionRule is what AtOpen or AtClose asked for.
type SessionRule struct {
	Key      string
	Offset   time.Duration // from the open or the close; negative is before it
	AtClose  bool
	calendar *calendar.Calendar
}

// SessionTimer is the next occurrence of a rule.
type SessionTimer struct {
	SessionRule
	session calendar.Session
	end     time.Time // of trading in the session
	Due     market.Timestamp
}

// occurrence returns the occurrence of r in the first session that closes after t.
func (ts *Set) occurrence(r SessionRule, t time.Time) SessionTimer {
	session := r.calendar.Next(t)
	end := session.End()
	if !usesSessionEnd(ts.run) {
		end = session.Close
	}
	due := end.Add(r.Offset)
	switch {
	case !r.AtClose:
		due = session.Open.Add(r.Offset)
	case r.Offset < 0 || !due.Before(session.Close): // not within a final break
	// The timer falls into a break that lasts until the close, as on CMES. It waits for the close
	// if a bar spans the break, or if an earlier run has stored that time.
	case !ts.bars.EndsAfter(end.Sub(session.Open)) || ts.store.inherited[r.Key].due == market.StampOf(session.Close):
		due = session.Close
	}
	return SessionTimer{r, session, end, market.StampOf(due)}
}

// nextOccurrence returns the occurrence in the session after that of t.
func (ts *Set) nextOccurrence(t *SessionTimer) SessionTimer {
	return ts.occurrence(t.SessionRule, t.session.Close)
}

// firstOccurrence returns the first occurrence of r that is not before from, or that the start
// missed.
func (ts *Set) firstOccurrence(r SessionRule, from market.Timestamp) SessionTimer {
	// With a positive offset, the occurrence of a session that has closed may still be ahead.
	t := ts.occurrence(r, (from - 1).Time().Add(-max(r.Offset, 0)))
	for t.Due < from && (!ts.run.Startup.InOnStart() || !ts.missedAtStart(&t)) {
		t = ts.nextOccurrence(&t)
	}
	return t
}

// lastOccurrence returns the last occurrence from t on that has passed, and how many that skips.
func (ts *Set) lastOccurrence(t SessionTimer) (last SessionTimer, skipped int) {
	for next := ts.nextOccurrence(&t); next.Due < market.StampOf(ts.run.Now); next = ts.nextOccurrence(&t) {
		t = next
		skipped++
	}
	return t, skipped
}

// sessionTimers holds a strategy's session timers, in the order in which they were set.
type sessionTimers []SessionTimer

func (ts *sessionTimers) remove(key string) {
	if len(*ts) > 0 {
		*ts = slices.DeleteFunc(*ts, func(t SessionTimer) bool { return t.Key == key })
	}
}

func (ts sessionTimers) has(key string) bool {
	return slices.ContainsFunc(ts, func(t SessionTimer) bool { return t.Key == key })
}

// earliest returns the first timer that is due before the given time and is not skipped, or nil.
func (ts sessionTimers) earliest(before market.Timestamp, skip func(*SessionTimer) bool) (first *SessionTimer) {
	for n := range ts {
		if t := &ts[n]; t.Due < before && (skip == nil || !skip(t)) {
			first, before = t, t.Due
		}
	}
	return first
}

// SetSession sets a session timer on the calendar of the given instruments, by default all. Setting
// the same rule again changes nothing. Misuse fails the current handler.
func (ts *Set) SetSession(r SessionRule, of []market.Instrument) {
	if r.Offset.Abs() >= 24*time.Hour {
		ts.run.Fail("session timer %q has an offset of %v, want less than a day", r.Key, r.Offset)
		return
	}
	if len(of) == 0 {
		of = ts.run.Configured()
	}
	for n, i := range of {
		switch _, configured := ts.run.Indexes[i]; {
		case !configured:
			ts.run.Fail("session timer %q: the strategy is not configured for %s", r.Key, i)
		case n == 0:
			r.calendar = ts.run.Config.Calendars[i]
		case ts.run.Config.Calendars[i].String() != r.calendar.String():
			ts.run.Fail("session timer %q: %s and %s have different calendars; pass one instrument to AtOpen or AtClose",
				r.Key, of[0], i)
		}
	}
	isSet := func(t SessionTimer) bool { return t.SessionRule == r }
	if ts.run.Fault != nil || !ts.hasRoom(r.Key) || !ts.beginChange(r.Key) || slices.ContainsFunc(ts.sessions, isSet) {
		return
	}
	if r.calendar == nil && ts.run.Startup.InOnStart() {
		ts.run.Log.Warn("session timer has no calendar, so sessions open and close at midnight UTC; "+
			"set --calendar or instruments[].calendar", "key", r.Key)
	}
	// Choose the time from which occurrences count. For past data, that is just after the data. In
	// OnStart and the catch-up of a start, it is where the earlier run left off.
	from := market.StampOf(ts.run.Now)
	switch {
	case ts.run.Source.Replayed():
		from = ts.run.Startup.ReplayTime() + 1
	case !ts.run.Startup.InOnStart():
		from++ // or else a timer that sets itself would never stop firing
	}
	if !ts.run.Source.Replayed() &&
		(ts.run.Startup.InOnStart() || ts.run.Startup.CatchingUp() && !ts.run.Startup.Refilling()) {
		from = ts.resumeFrom(r, from)
	}
	ts.addSession(r, from)
}

// addSession replaces any timer with the key of r by the first occurrence from the given time on.
func (ts *Set) addSession(r SessionRule, from market.Timestamp) {
	ts.remove(r.Key)
	t := ts.firstOccurrence(r, from)
	ts.sessions = append(ts.sessions, t)
	ts.noteSession(&t, ts.run.Startup.InOnStart(), ts.store.inherited[r.Key].fired)
	ts.ScheduleSessions()
}

// missedAtStart reports whether t was due while the strategy was down. Without a stored timer, that
// is assumed for an AtClose timer if the run started between t and the end of t's session. It is
// not assumed with Config.Horizon, under which an earlier call would have left no record.
func (ts *Set) missedAtStart(t *SessionTimer) bool {
	started := ts.run.StartTime()
	if old, ok := ts.store.inherited[t.Key]; ok && old.matches(t.SessionRule) {
		return old.due <= t.Due && t.Due <= started
	}
	return t.AtClose && !ts.cfg.Horizon && t.Due <= started && started < market.StampOf(t.end)
}

// sessionsKey names the one timer of the actor that serves all session timers.
type sessionsKey struct{}

// ScheduleSessions sets the actor's timer for the earliest session timer. Like the close of a bar,
// its message waits behind the market data.
func (ts *Set) ScheduleSessions() {
	if len(ts.sessions) == 0 || ts.run.Source.Replayed() {
		return
	}
	wait := time.Duration(math.MaxInt64)
	for n := range ts.sessions {
		if t := &ts.sessions[n]; ts.awaitsGate(t) {
			wait = min(wait, run.PollEvery)
		} else {
			wait = min(wait, ts.bars.AfterFeedBars(t.Due).Time().Sub(ts.run.Now))
		}
	}
	ts.run.Scheduler.Wake(sessionsKey{}, wait, run.WakeReview, nil)
}

// FireSessions delivers the session timers that are due. Of several occurrences of one, only the
// last fires.
func (ts *Set) FireSessions() error {
	now := market.StampOf(ts.run.Now)
	for {
		t := ts.sessions.earliest(run.Never, ts.awaitsGate)
		if t == nil || ts.bars.AfterFeedBars(t.Due) > now {
			ts.ScheduleSessions()
			return nil
		}
		last, missed := ts.lastOccurrence(*t)
		*t = last
		if err := ts.fireSession(last, missed); err != nil {
			return err
		}
	}
}

// RewindSessions moves the timers of OnStart back to the start of the warm-up data.
func (ts *Set) RewindSessions() {
	for n, t := range ts.sessions {
		past := ts.firstOccurrence(t.SessionRule, ts.run.Startup.ReplayTime())
		if past.Due < t.Due && !ts.run.Startup.HasState() {
			ts.sessions[n] = past
		}
	}
}

// ReplaySessions delivers the timers that are due before the given time as warm-up.
func (ts *Set) ReplaySessions(before market.Timestamp) error {
	for !ts.run.Startup.HasState() {
		t := ts.sessions.earliest(min(before, ts.replayLimit()), ts.missedAtStart)
		if t == nil {
			break
		}
		ts.run.Startup.ReplayAt(max(ts.run.Startup.ReplayTime(), t.Due))
		if err := ts.fireSession(*t, 0); err != nil {
			return err
		}
	}
	return nil
}

// fireSession delivers the bars that have ended, and then t unless their handlers have stopped
// it. The idempotency key depends only on the key and the time, so it is the same after any
// restart.
func (ts *Set) fireSession(t SessionTimer, missed int) error {
	if err := ts.bars.CloseDue(t.Due, true); err != nil {
		return err
	}
	n := slices.Index(ts.sessions, t)
	if n < 0 {
		return nil
	}
	if later := ts.occurrence(t.SessionRule, t.session.Open); later.Due > t.Due { // longer bars were added since
		ts.sessions[n] = later
		return nil
	}
	ts.sessions[n] = ts.nextOccurrence(&t)
	ts.noteSession(&ts.sessions[n], ts.store.current[t.Key].fromStart, t.Due)
	ts.run.Uncommitted.Need(run.CommitAfterOrders)
	if !ts.cfg.HasOnTimer {
		return nil
	}
	// A close at the very end of warm-up belongs to it, like the bar that ends there. An open does
	// not.
	until := ts.cfg.WarmupUntil
	past := until != 0 && (t.Due < until || t.Due == until && t.AtClose)
	defer ts.run.EnterSource(ts.run.EnterSource(ts.run.Source.OrPast(past)))
	// A timer that was due within its session, but fires after it, can only reduce positions.
	from := run.FromSessionTimer
	if t.Due < market.StampOf(t.end) && !ts.run.Now.Before(t.end) && !ts.run.OnHistory() {
		from = run.FromExpired
	}
	defer ts.run.EnterOrigin(ts.run.EnterOrigin(from))
	call := Call{
		Key: t.Key, Due: ts.run.Instant + int64(t.Due-market.StampOf(ts.run.Now)),
		Missed: missed, Session: t.session,
	}
	if ts.store.current != nil && ts.run.Source == run.SourceLive && ts.missedAtStart(&t) {
		call.Late = true
		if !ts.admitsLate(&call, t.Due) {
			return nil
		}
	}
	return ts.deliverWatched(orderkey.MomentRoot(0, orderkey.OfTimer, t.Key, int64(t.Due)), call)
}

// SessionIsDue reports whether a session timer is due and has not run, as when it waits for the
// gate.
func (ts *Set) SessionIsDue() bool {
	return ts.sessions.earliest(market.StampOf(ts.run.Now)+1, nil) != nil
}
