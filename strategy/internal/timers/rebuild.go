package timers

import (
	"cmp"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/orderkey"
)

// This file repeats the session timers among the bars that rebuild the fields of a strategy with
// restored state, because their handlers may reset an indicator such as a VWAP. It changes no
// timer.

// HandledSessions returns the occurrences of the session timers, from first on, that an earlier run
// has handled, earliest first. A timer that no earlier run has stored gets those before last.
func (ts *Set) HandledSessions(first, last market.Timestamp) (all []SessionTimer) {
	if !ts.cfg.HasOnTimer {
		return nil
	}
	for _, current := range ts.sessions {
		until := last
		if old := ts.store.inherited[current.Key]; old.matches(current.SessionRule) {
			until = min(old.due, ts.run.StartTime())
		}
		for t := ts.firstOccurrence(current.SessionRule, first); t.Due < until; t = ts.nextOccurrence(&t) {
			all = append(all, t)
		}
	}
	slices.SortStableFunc(all, func(a, b SessionTimer) int { return cmp.Compare(a.Due, b.Due) })
	return all
}

// RepeatSession calls OnTimer for a result of HandledSessions.
func (ts *Set) RepeatSession(t *SessionTimer) error {
	ts.run.Startup.ReplayAt(t.Due)
	timer := Call{Key: t.Key, Due: ts.run.InstantOf(t.Due), Session: t.session}
	return ts.deliver(orderkey.MomentRoot(0, orderkey.OfTimer, t.Key, int64(t.Due)), timer)
}
