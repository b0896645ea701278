package timers

import (
	"maps"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file keeps a late bar from undoing what has happened to a timer since.
//
// While bars are withheld or overdue, timers fire and other handlers set and stop them. In time
// order the bar would have come first, so it changes no such timer. Otherwise a timer could fire
// twice, and repeat a partial exit. But a bar that adds risk does set an ended timer again, because
// that may be its exit. And a call that has requested nothing is no change, because it may have
// lacked what that bar sets.
//
// noteChange records the time of each change. beginChange compares it with the time of the late
// bar, and AfterBar decides on the ended timers that the bar's handler has set again.

// timerChanges has the time at which each timer was last set, stopped or due. The zero value has
// none.
type timerChanges struct {
	at      map[string]market.Timestamp
	kept    int      // the size of that map when it was last pruned
	revived []string // timers that ended after the current bar, and that it has set again

	requests uint64 // counts the handlers' orders and targets
}

// minPruned is the number of changes below which none is pruned.
const minPruned = 1024

func (c *timerChanges) note(key string, at market.Timestamp) {
	if c.at == nil {
		c.at = map[string]market.Timestamp{}
	}
	c.at[key] = max(c.at[key], at)
}

// prune drops the changes before oldest, once their number has doubled.
func (c *timerChanges) prune(oldest func() market.Timestamp) {
	if len(c.at) >= max(minPruned, 2*c.kept) {
		from := oldest()
		maps.DeleteFunc(c.at, func(_ string, at market.Timestamp) bool { return at < from })
		c.kept = len(c.at)
	}
}

// noteChange records a change that a bar may yet precede. A feed reports its outage only after some
// time, so that is any change of a live run.
func (ts *Set) noteChange(key string, at market.Timestamp) {
	if !ts.bars.Refills() {
		return
	}
	ts.changes.note(key, at)
	if ts.run.Startup.IsLive() {
		ts.changes.prune(func() market.Timestamp {
			return min(ts.run.Outages.Earliest(), market.StampOf(ts.run.Now)-run.MaxUndetected)
		})
	}
}

// OnRequest counts a handler's order or target, which could trade again if its call were repeated.
func (ts *Set) OnRequest() { ts.changes.requests++ }

// noteFired records the end of t as a change, if its call has requested something. before is the
// count of requests before the call. A catch-up with bars needs no record, because it makes its
// calls in time order.
func (ts *Set) noteFired(t Setting, before uint64) {
	ended := ts.Pending(t.Key).Due == 0
	if ended && ts.changes.requests != before && (ts.run.Startup.IsLive() || ts.run.Startup.RunsWithoutBars()) {
		ts.noteChange(t.Key, t.Due)
	}
}

// beginChange begins a handler's change of a timer, and reports whether to make it.
func (ts *Set) beginChange(key string) bool {
	c := &ts.changes
	if ts.run.Startup.IsLive() || ts.run.Startup.RunsWithoutBars() && !ts.run.Startup.CatchingUp() {
		// The handler has a present event, which a late bar may yet precede.
		ts.noteChange(key, market.StampOf(ts.run.Now))
		return true
	}
	// The handler is late if it runs in the catch-up after a feed outage, or has a past bar that no
	// run has acted on. ReplayTime is the time of its event.
	late := ts.run.Startup.Refilling() || ts.run.Root.IsBars() && !ts.run.Repeating()
	switch {
	case !late, c.at[key] <= ts.run.Startup.ReplayTime(), slices.Contains(c.revived, key): // no conflict
	case ts.Pending(key).Due != 0: // a later event has set it
		return false
	case ts.run.Root.IsBars(): // it has ended since; AfterBar decides
		c.revived = append(c.revived, key)
	default: // the handler of a timer that a bar has set
		delete(c.at, key)
	}
	return true
}

// AfterBar follows the handler of a bar. It keeps the ended timers that the handler has set again
// only if the handler has added risk, which is not known earlier.
func (ts *Set) AfterBar() {
	c := &ts.changes
	if len(c.revived) == 0 {
		return
	}
	keep := ts.exec.CallAddsRisk()
	for _, key := range c.revived {
		if keep {
			delete(c.at, key)
		} else {
			ts.remove(key)
		}
	}
	c.revived = nil
}
