package timers

import (
	"maps"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file repeats early calls: those that were made while the past bars of a start were overdue.
//
// Timers fire during that wait, because they may be exits. But their handlers see empty indicators,
// and cannot add risk. The shell keeps each call that has requested nothing, or whose request had
// to wait, and has it repeated after the bars.
//
// NoteEarlyCall records such a call. EndEarly runs before the replay of the bars, and
// RestoreSessions and RepeatEarly after it.

// earlyTimers is what the timers carry over the replay of overdue bars.
type earlyTimers struct {
	calls    []earlyCall            // at most one for each key, oldest first
	sessions sessionTimers          // as they were before the replay
	stored   map[string]storedTimer // timerStore.current before the replay
}

// earlyCall is a call of OnTimer that has to be repeated.
type earlyCall struct {
	root   orderkey.Root
	timer  Call
	at     time.Time // when the call was made
	origin run.Origin
	next   storedTimer // the stored timer with its key, after the call
}

// NoteEarlyCall notes a call that has just been made without bars, so that RepeatEarly makes it again.
func (ts *Set) NoteEarlyCall(r orderkey.Root, t Call) {
	calls := slices.DeleteFunc(ts.early.calls, func(c earlyCall) bool { return c.timer.Key == t.Key })
	ts.early.calls = append(calls, earlyCall{r, t, ts.run.Now, ts.run.Origin, ts.store.current[t.Key]})
	if ts.orphans.running { // the repeat is an orphan too, unless the replay sets the timer
		ts.orphans.add(t.Key)
	}
}

// EndEarly prepares the replay of the bars, which must neither revive a timer that has fired nor
// stop one that was set meanwhile.
func (ts *Set) EndEarly() {
	s, e := &ts.store, &ts.early
	// A call is obsolete if its timer has been set or stopped since.
	e.calls = slices.DeleteFunc(e.calls, func(c earlyCall) bool { return s.current[c.timer.Key] != c.next })
	e.sessions = slices.Clone(ts.sessions)
	e.stored = maps.Clone(s.current)
	// The replay preserves the plain timers of an earlier run, so present the current ones as such.
	maps.DeleteFunc(s.inherited, func(_ string, t storedTimer) bool { return !t.session })
	for key, t := range s.current {
		if !t.session {
			s.inherited[key] = t
		}
	}
}

// RestoreSessions moves the session timers that the replay has rewound past the calls that were
// made.
func (ts *Set) RestoreSessions() {
	for _, was := range ts.early.sessions {
		n := slices.IndexFunc(ts.sessions, func(t SessionTimer) bool { return t.SessionRule == was.SessionRule })
		if n >= 0 && ts.sessions[n].Due < was.Due {
			ts.sessions[n] = was
			ts.markChanged(was.Key, ts.early.stored[was.Key])
		}
	}
	ts.ScheduleSessions()
}

// RepeatEarly makes the calls of NoteEarlyCall again, as late ones. They keep their idempotency keys.
func (ts *Set) RepeatEarly() error {
	calls := ts.early.calls
	ts.early = earlyTimers{}
	defer ts.run.EnterOrigin(ts.run.Origin)
	for _, c := range calls {
		ts.run.EnterOrigin(c.origin)
		if ts.isExpired(&c) {
			ts.run.EnterOrigin(run.FromExpired)
		}
		c.timer.Late = true
		if err := ts.deliverTick(c.root, c.timer, Setting{Key: c.timer.Key}); err != nil {
			return err
		}
	}
	return nil
}

// isExpired reports whether c is so old that it can only reduce positions: its session has ended
// since the call, or for a plain timer, a whole session has passed.
func (ts *Set) isExpired(c *earlyCall) bool {
	if session := c.timer.Session; !session.Close.IsZero() {
		return c.at.Before(session.End()) && !ts.run.Now.Before(session.End())
	}
	return ts.sessionPassedSince(c.at)
}

// replayLimit returns the time from which session timers do not belong to warm-up. One that falls
// due during the wait for past bars is delivered after them, and can trade.
func (ts *Set) replayLimit() market.Timestamp {
	if !ts.run.Config.Backfills || !ts.run.ExitsDuringBackfill() || ts.run.Startup.Early() {
		return run.Never
	}
	return ts.run.StartTime()
}
