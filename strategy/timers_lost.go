package strategy

import (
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

// lose drops the inherited timer with the given key.
func (ts *timers) lose(key string, t *storedTimer) {
	text := "a timer was dropped in the restart, because the strategy has no saved state; embed strategy.Saved to keep it"
	if ts.savesState {
		text = "a timer was dropped in the restart, because the strategy's state was not restored"
	}
	ts.log.Warn(text, "event", "timer", "key", key, "due", t.due.String())
	if !ts.ordersByTime() || ts.stored.Get(commit.Lost) != nil { // its suspension pages
		return
	}
	ts.note(key, storedTimer{})
	ts.store.lost[key] = *t
	ts.awaitLost(key, t.due.Time().Sub(ts.now))
}

func (ts *timers) awaitLost(key string, d time.Duration) {
	ts.self.After(timerKey(key), max(d, lostTimerWait), Message{kind: gotTimer, payload: tick{key: key}})
}

// onLostDue reports a lost timer that nothing has set again or stopped.
func (ts *timers) onLostDue(key string) {
	held := slices.DeleteFunc(slices.Clone(ts.instruments), func(i market.Instrument) bool {
		return ts.blotter.position(i) == 0 || ts.blotter.fullPosition(i).Opened > ts.startTime()
	})
	if len(held) > 0 && !slices.ContainsFunc(held, ts.hasTradedForWait) {
		ts.awaitLost(key, 0)
		return
	}
	ts.note(key, storedTimer{})
	for _, i := range held {
		ts.reportLost(key, i)
	}
}

// hasTradedForWait reports whether the market of i has been open for lostTimerWait.
func (ts *timers) hasTradedForWait(i market.Instrument) bool {
	_, open := ts.cfg.Calendars[i].Trading(ts.now)
	_, was := ts.cfg.Calendars[i].Trading(ts.now.Add(-lostTimerWait))
	return open && was
}
