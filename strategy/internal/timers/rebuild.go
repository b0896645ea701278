package timers

import (
	"cmp"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/orderkey"
)

// This file repeats the session timers among handled bars, because their handlers may reset an indicator
// such as a VWAP; see shell_rebuild.go. It changes no timer.

// HandledSessions returns the occurrences of the session timers since first that are over, earliest first.
// A timer that no earlier run has stored gets those before last.
func (ts *Set) HandledSessions(first, last market.Timestamp) (all []SessionTimer) {
	if !ts.cfg.HasOnTimer {
		return nil
	}
	for _, current := range ts.sessions {
		until := last
		if old := ts.store.inherited[current.Key]; old.follows(current.SessionRule) {
			until = min(old.due, ts.run.StartTime())
		}
		for t := ts.firstOccurrence(current.SessionRule, first); t.Due < until; t = ts.following(&t) {
			all = append(all, t)
		}
	}
	slices.SortStableFunc(all, func(a, b SessionTimer) int { return cmp.Compare(a.Due, b.Due) })
	return all
}

// RepeatSession calls OnTimer for one of them.
func (ts *Set) RepeatSession(t *SessionTimer) error {
	ts.run.Startup.ReplayAt(t.Due)
	timer := Call{Key: t.Key, Due: ts.run.InstantOf(t.Due), Session: t.session}
	return ts.deliver(orderkey.MomentRoot(0, orderkey.OfTimer, t.Key, int64(t.Due)), timer)
}
