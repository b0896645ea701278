package timers

import (
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file implements After, At and Every.
//
// Each ends in set, which schedules a Tick and marks the timer for the next commit. OnTick receives
// that message. A handler of past data goes through setInPast instead, which respects what an
// earlier run has stored. timerStore.inherited has those timers, and timerStore.current the present
// ones. The latter is nil in a run without commits.

// ActorKey names the actor's timer for the plain timer with that key.
type ActorKey string

// Tick is the message that the actor schedules for a plain timer.
type Tick struct {
	Key    string
	due    int64         // on the monotonic clock
	period time.Duration // 0 unless it repeats
}

// CodeTick encodes or decodes t, for a recording.
func CodeTick(c *coding.Coder, t *Tick) {
	coding.Text(c, &t.Key)
	coding.Number(c, &t.due)
	coding.Number(c, &t.period)
}

// beginSet begins a handler's After, At or Every, and reports whether that call may take effect.
func (ts *Set) beginSet(key string) bool {
	if !ts.hasRoom(key) || !ts.beginChange(key) {
		return false
	}
	ts.orphans.onSet(key)
	return !ts.revives(key)
}

// After sets a timer that fires once, after d. For a handler of past data, d counts from the time
// of that data.
func (ts *Set) After(key string, d time.Duration) {
	if !ts.beginSet(key) {
		return
	}
	if ts.run.Source.Replayed() && ts.store.current != nil {
		ts.setInPast(key, ts.run.Startup.ReplayTime()+market.Timestamp(max(d, 0)))
		return
	}
	ts.set(Tick{Key: key, due: ts.recordedClock(key) + int64(max(d, 0))})
}

// At sets a timer that fires once, at the given time. If OnStart sets a timer again that has
// ended in an earlier run, and the state is restored, it does not fire a second time.
func (ts *Set) At(key string, at time.Time) {
	if !ts.beginSet(key) {
		return
	}
	// done is what remains stored of such a timer once it has ended: only the argument of At.
	s, done := &ts.store, storedTimer{at: market.StampOf(at)}
	if old, ok := s.inherited[key]; ok && ts.run.Startup.InOnStart() && s.restored && old == done {
		ts.markChanged(key, done)
		return
	}
	if ts.run.Source.Replayed() && s.current != nil {
		ts.setInPast(key, done.at)
		return
	}
	ts.After(key, at.Sub(ts.run.Now))
	// Keep the argument, so that the next start recognizes the same call.
	if t, ok := s.current[key]; ok && ts.run.Startup.InOnStart() {
		t.at = done.at
		s.current[key] = t
	}
}

// Every sets a timer that repeats. d must be positive.
func (ts *Set) Every(key string, d time.Duration) {
	if !ts.beginSet(key) {
		return
	}
	if ts.keepsStored(key) {
		ts.setInPast(key, 0)
		return
	}
	ts.set(Tick{key, ts.recordedClock(key) + int64(d), d})
}

// setInPast sets a timer for a handler of past data. If an earlier run has handled that data, the
// timer is set only if it was still pending.
func (ts *Set) setInPast(key string, due market.Timestamp) {
	switch old := ts.store.inherited[key]; {
	case ts.run.Repeating() && (ts.store.firedLate[key] || ts.store.lost[key]): // it is over
	case ts.run.Repeating() && old.due != 0 && !old.session: // it keeps its stored time
		ts.resumeTick(key, &old)
	case ts.run.Repeating() && ts.run.Stored.Get(run.VersionKey) != nil && due <= market.StampOf(ts.run.Now):
		ts.Stop(key) // the earlier run has committed without it, so it has fired or was stopped
	default:
		ts.resumeTick(key, &storedTimer{due: due, reduces: due <= market.StampOf(ts.run.Now)})
	}
}

// keepsStored reports whether the handler must leave the timer with the given key as it is. It has
// a bar that an earlier run has handled, and that run had the timer pending afterwards.
func (ts *Set) keepsStored(key string) bool {
	old := ts.store.inherited[key]
	return ts.run.OrdersByTime() && ts.run.Repeating() && old.due != 0 && !old.session
}

// set schedules t in place of any timer with its key.
func (ts *Set) set(t Tick) {
	ts.sessions.remove(t.Key)
	if !ts.run.Source.Replayed() { // past data is finite, and most of its timers are already due
		ts.pending.add(t.Key)
	}
	if s := &ts.store; s.current != nil {
		old := s.current[t.Key]
		// A repeating timer of OnStart keeps that mark from tick to tick.
		fromStart := ts.run.Startup.InOnStart() || old.fromStart && t.period > 0 && old.period == t.period
		ts.markChanged(t.Key, storedTimer{due: ts.run.WallOf(t.due), period: t.period, fromStart: fromStart})
	}
	ts.run.Scheduler.Wake(ActorKey(t.Key), time.Duration(t.due-ts.run.Clock()), run.WakeTimer, t)
}

// advance schedules the tick after t before the handler runs, so that the handler can cancel it. It
// keeps to the original schedule, so that late ticks cause no drift.
func (ts *Set) advance(t Tick) Call {
	call := Call{Key: t.Key, Due: t.due}
	if t.period > 0 {
		call.Missed = int(max(0, ts.recordedClock(t.Key)-t.due) / int64(t.period))
		ts.set(Tick{t.Key, t.due + int64(call.Missed+1)*int64(t.period), t.period})
	} else {
		ts.markChanged(t.Key, storedTimer{at: ts.store.current[t.Key].at})
		delete(ts.pending, t.Key)
	}
	return call
}

// Postpone sets the actor's timer of t again, because its message could not be handled yet.
func (ts *Set) Postpone(t Tick, d time.Duration) {
	ts.run.Scheduler.Wake(ActorKey(t.Key), d, run.WakeTimer, t)
}

// OnTick handles the message of a plain timer. It calls OnTimer, unless the timer has to wait or
// was dropped.
func (ts *Set) OnTick(t Tick) error {
	if ts.store.lost[t.Key] {
		return nil
	}
	if ts.awaitsReset() {
		ts.store.late[t.Key] = true
		ts.Postpone(t, run.PollEvery)
		return nil
	}
	if ts.store.late[t.Key] {
		return ts.onLateTick(t)
	}
	setting := ts.Pending(t.Key)
	call := ts.advance(t)
	if !ts.cfg.HasOnTimer {
		return nil
	}
	return ts.deliverTick(ts.run.Moment(orderkey.OfTimer, t.Key, t.due), call, setting)
}

// recordedClock reads the monotonic clock for the timer with the given key. Its result is recorded
// and replayed, unlike that of run.State.Clock, which must not influence the strategy.
func (ts *Set) recordedClock(key string) int64 {
	now := ts.run.Clock()
	if ts.run.Tape == nil {
		return now
	}
	// This writes now to the recording, or in a replay overwrites it with the recorded value.
	if c := ts.run.Tape.Answer(run.AnswerClock, key); c != nil {
		coding.Relative(c, &now, ts.run.Instant)
		ts.run.Tape.End()
	}
	return now
}
