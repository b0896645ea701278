package strategy

import (
	"maps"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
)

// This file reports the timers that a restart has dropped.
//
// Without the state that it expects, a timer's handler could trade on empty fields, so it is not
// called. But the timer may have been an exit. It therefore stays stored until it is due, and then
// pages for the positions that are left from before the restart.

const (
	// endedTimerLost is the TargetStatus.Reason of that report.
	endedTimerLost = "timer_lost"
	// lostTimerWait is how long the strategy has, in an open market, to set a lost timer again.
	lostTimerWait = 30 * time.Second
)

// lostTimers holds the dropped timers that the strategy has neither set again nor stopped.
type lostTimers struct {
	of      map[string]*lostTimer
	changed map[string]bool // since the last commit
}

type lostTimer struct {
	due      market.Timestamp
	since    market.Timestamp    // of the loss; 0 while the start may yet set it again
	held     []market.Instrument // where the strategy had a position then
	entering []market.Instrument // where an entry was under way then
}

// concerns reports whether t may have been the exit of p.
func (t *lostTimer) concerns(i market.Instrument, p Position) bool {
	return p.Qty != 0 && (p.Opened <= t.since && slices.Contains(t.held, i) || slices.Contains(t.entering, i))
}

func (l *lostTimers) has(key string) bool { return l.of[key] != nil }

func (l *lostTimers) add(key string, due market.Timestamp) {
	l.of[key] = &lostTimer{due: due}
	l.changed[key] = true
}

func (l *lostTimers) remove(key string) {
	if l.has(key) {
		delete(l.of, key)
		l.changed[key] = true
	}
}

// reported takes i out of the instruments that the timer concerns.
func (l *lostTimers) reported(key string, i market.Instrument) {
	t, same := l.of[key], func(other market.Instrument) bool { return other == i }
	t.held = slices.DeleteFunc(t.held, same)
	t.entering = slices.DeleteFunc(t.entering, same)
	l.changed[key] = true
}

// load reads the timers that earlier runs have lost.
func (l *lostTimers) load(run *runState) {
	l.of = map[string]*lostTimer{}
	l.changed = map[string]bool{}
	for _, e := range run.stored.Under(commit.LostTimers) {
		key := e.Key[len(commit.LostTimers):]
		if t, ok := decodeEntry(run, e, (*coder).lostTimer); ok {
			l.of[key] = &t
		} else {
			l.changed[key] = true
		}
	}
}

// save appends the entries that have changed.
func (l *lostTimers) save(changes []commit.Entry) []commit.Entry {
	if len(l.changed) == 0 {
		return changes
	}
	for _, key := range slices.Sorted(maps.Keys(l.changed)) {
		entry := commit.Entry{Key: commit.LostTimers + key}
		if t := l.of[key]; t != nil {
			entry = encodeEntry(entry.Key, t, (*coder).lostTimer)
		}
		changes = append(changes, entry)
	}
	clear(l.changed)
	return changes
}

func (c *coder) lostTimer(t *lostTimer) {
	number(c, &t.due)
	number(c, &t.since)
	sequence(c, &t.held, (*coder).instrument)
	sequence(c, &t.entering, (*coder).instrument)
}

// watchLost logs the timers that this start has dropped, and waits for each lost one to be due.
func (ts *timers) watchLost() {
	for _, key := range slices.Sorted(maps.Keys(ts.lost.of)) {
		t := ts.lost.of[key]
		if t.since == 0 {
			ts.logDropped(key, t.due)
			ts.noteExposure(t)
		}
		if ts.ordersByTime() && ts.stored.Get(commit.Lost) == nil { // otherwise its suspension pages
			ts.awaitLost(key, t.due.Time().Sub(ts.now))
		} else {
			ts.lost.remove(key)
		}
	}
}

// noteExposure records the positions that t may have been meant for.
func (ts *timers) noteExposure(t *lostTimer) {
	t.since = market.StampOf(ts.now)
	for _, i := range ts.instruments {
		if ts.exec.isEntering(i) {
			t.entering = append(t.entering, i)
		} else if ts.withoutDust(ts.blotter.fullPosition(i)).Qty != 0 {
			t.held = append(t.held, i)
		}
	}
}

func (ts *timers) logDropped(key string, due market.Timestamp) {
	text := "a timer was dropped in the restart, because the strategy has no saved state; embed strategy.Saved to keep it"
	if ts.savesState {
		text = "a timer was dropped in the restart, because the strategy's state was not restored"
	}
	ts.log.Warn(text, "event", "timer", "key", key, "due", due.String())
}

func (ts *timers) awaitLost(key string, d time.Duration) {
	ts.self.After(timerKey(key), max(d, lostTimerWait), Message{kind: gotTimer, payload: tick{key: key}})
}

// onLostDue reports a lost timer for each position, once the strategy has had its time to set it
// again. It keeps the timer while an entry has been under way since the restart.
func (ts *timers) onLostDue(key string) {
	t, waits := ts.lost.of[key], false
	for _, i := range ts.instruments {
		held := t.concerns(i, ts.withoutDust(ts.blotter.fullPosition(i)))
		due := held && ts.hasTradedForWait(i)
		if due {
			ts.exec.reportLostTimer(key, i)
		}
		switch {
		case held && !due, slices.Contains(t.entering, i) && ts.exec.isEntering(i):
			waits = true
		case due:
			ts.lost.reported(key, i)
		}
	}
	if waits {
		ts.awaitLost(key, 0)
	} else {
		ts.note(key, storedTimer{})
	}
}

// hasTradedForWait reports whether the market of i has been open for lostTimerWait.
func (ts *timers) hasTradedForWait(i market.Instrument) bool {
	_, open := ts.cfg.Calendars[i].Trading(ts.now)
	_, was := ts.cfg.Calendars[i].Trading(ts.now.Add(-lostTimerWait))
	return open && was
}
