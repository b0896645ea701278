package timers

import (
	"maps"
	"slices"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file resumes the plain timers of a run that has no saved state: orphans.
//
// Such a timer may be an exit, so it fires. But its handler finds empty fields, and could repeat a
// purchase whose count it has lost. So it can only reduce positions, like the timers that it sets,
// until another handler sets it again. The replay of bars does that along with rebuilding the
// fields.

// orphanTimers holds the keys of the orphans. The zero value has none.
type orphanTimers struct {
	keys    map[string]bool
	running bool // the handler of an orphan is running
}

func (o *orphanTimers) add(key string) {
	if o.keys == nil {
		o.keys = map[string]bool{}
	}
	o.keys[key] = true
}

// orphanMark in the fired field of a pending plain timer marks an orphan. The state that a later
// run restores may have been saved since, and then lacks the timer's fields too. An earlier release
// ignores it.
const orphanMark market.Timestamp = 1

// stored returns the stored form of the timer t.
func (o *orphanTimers) stored(key string, t storedTimer) storedTimer {
	if o.keys[key] && !t.session && t.due != 0 {
		t.fired = orphanMark
	}
	return t
}

// load is the inverse of stored.
func (o *orphanTimers) load(key string, t storedTimer) storedTimer {
	if t.fired == orphanMark && !t.session && t.due != 0 {
		t.fired = 0
		o.add(key)
	}
	return t
}

// onSet follows a handler's After, At or Every. An orphan's handler sets orphans, and any other
// handler adopts the timer.
func (o *orphanTimers) onSet(key string) {
	if o.running {
		o.add(key)
	} else {
		delete(o.keys, key)
	}
}

// ResumeOrphans sets the inherited timers that OnStart has left alone. It precedes the replay, so
// an overdue one fires at its place among the missed bars.
//
// If a strategy has lost its saved state, they end with it, provided that it is flat or its
// suspension pages.
func (ts *Set) ResumeOrphans() {
	s := &ts.store
	if len(s.inherited) > 0 || ts.run.Stored.Get(run.VersionKey) != nil {
		ts.lostExits.notePositions(ts.run)
	}
	// No orphan is added if the state is back, under the rules of an older recording, or in the
	// case above. commit.Lost marks a strategy that is suspended for its lost state.
	if s.restored || !keepsTimers(ts.run) ||
		ts.run.SavesState && (ts.run.Stored.Get(commit.Lost) != nil || !ts.run.Exposed()) {
		return
	}
	for _, key := range slices.Sorted(maps.Keys(s.inherited)) {
		old := s.inherited[key]
		// Take each pending plain timer that OnStart has not touched. A repeating one that only an
		// earlier OnStart has set is dropped, as in Resume.
		if !s.changed[key] && old.due != 0 && !old.session && (!old.fromStart || old.period == 0) {
			ts.resumeTick(key, &old)
			ts.orphans.add(key)
			ts.lostExits.wasOrphan[key] = true
		}
	}
}

// deliverTick calls OnTimer for a plain timer that was set as t.
func (ts *Set) deliverTick(r orderkey.Root, timer Call, t Setting) error {
	defer ts.noteFired(t, ts.changes.requests)
	if !ts.orphans.keys[t.Key] {
		return ts.deliverWatched(r, timer)
	}
	if ts.run.FirstWarning("orphan timer") {
		ts.run.Log.Warn("a timer from before the restart fires without the strategy's fields, "+
			"and can only reduce positions; embed strategy.Saved to keep them", "event", "timer", "key", t.Key)
	}
	if ts.Pending(t.Key).Due == 0 {
		delete(ts.orphans.keys, t.Key)
	}
	was := ts.run.Origin
	if !ts.run.Startup.RunsWithoutBars() { // no entry passes then, and the replay may yet set the timer
		ts.run.EnterOrigin(run.FromExpired)
	}
	ts.orphans.running = true
	err := ts.deliverWatched(r, timer)
	ts.orphans.running = false
	ts.run.EnterOrigin(was)
	if err != nil || ts.run.Startup.CatchingUp() { // the end of the catch-up reviews all cancelled stops
		return err
	}
	// If this timer was to replace a cancelled stop, its empty fields may have prevented that.
	return ts.exec.UndoStopMoves(func(moved Setting) bool { return moved == t })
}

// loadLost inherits the timers that an earlier release has dropped, and stored only to report them.
func (ts *Set) loadLost() {
	for _, e := range ts.run.Stored.Under(commit.LostTimers) {
		due, ok := coding.DecodeEntry(ts.run.Config.Commits, e, codeLostTimer)
		switch key := e.Key[len(commit.LostTimers):]; {
		case !ok:
		case keepsTimers(ts.run):
			ts.store.inherited[key] = storedTimer{due: due}
			ts.orphans.add(key)
		default:
			ts.store.lost[key] = true
		}
	}
}

// codeLostTimer decodes such an entry, and discards all but the due time.
func codeLostTimer(c *coding.Coder, due *market.Timestamp) {
	var since market.Timestamp
	var held, entering []market.Instrument
	coding.Number(c, due)
	coding.Number(c, &since)
	coding.Sequence(c, &held, (*coding.Coder).Instrument)
	coding.Sequence(c, &entering, (*coding.Coder).Instrument)
}
