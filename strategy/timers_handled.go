package strategy

import (
	"cmp"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/orderkey"
)

// This file repeats the session timers among handled bars, because their handlers may reset an indicator
// such as a VWAP; see shell_rebuild.go. It changes no timer.

// handledSessions returns the occurrences of the session timers since first that are over, earliest first.
// A timer that no earlier run has stored gets those before last.
func (ts *timers) handledSessions(first, last market.Timestamp) (all []sessionTimer) {
	if !ts.cfg.HasOnTimer {
		return nil
	}
	for _, current := range ts.sessions {
		until := last
		if old := ts.store.inherited[current.key]; old.follows(current.sessionRule) {
			until = min(old.due, ts.run.StartTime())
		}
		for t := ts.firstOccurrence(current.sessionRule, first); t.due < until; t = ts.following(&t) {
			all = append(all, t)
		}
	}
	slices.SortStableFunc(all, func(a, b sessionTimer) int { return cmp.Compare(a.due, b.due) })
	return all
}

// repeatSession calls OnTimer for one of them.
func (ts *timers) repeatSession(t *sessionTimer) error {
	ts.run.Startup.ReplayAt(t.due)
	timer := timerCall{Key: t.key, Due: ts.run.InstantOf(t.due), Session: t.session}
	return ts.deliver(orderkey.MomentRoot(0, orderkey.OfTimer, t.key, int64(t.due)), timer)
}
