package timers

// This file bounds the pending timers.
//
// A handler that exceeds the bound fails. The timer may be the exit of that handler's entry, so
// refusing only the timer would open a position without an exit. The pending timers are stored, and
// fire in the next run.

const (
	// minPendingLimit is the bound of a strategy with few instruments. A timer takes about 1 KiB.
	minPendingLimit = 10_000
	// pendingPerInstrument is the bound of one with many.
	pendingPerInstrument = 10
)

// pendingTimers holds the keys of the plain timers that count towards the bound. The zero value is
// empty.
type pendingTimers map[string]struct{}

func (p *pendingTimers) add(key string) {
	if *p == nil {
		*p = pendingTimers{}
	}
	(*p)[key] = struct{}{}
}

// hasRoom reports whether the current handler may set a timer with the given key, and otherwise
// fails it. An earlier run may have stored more timers than the bound, and each of those may set
// its successor.
func (ts *Set) hasRoom(key string) bool {
	limit := max(minPendingLimit, pendingPerInstrument*len(ts.run.Instruments), len(ts.store.inherited))
	if len(ts.pending)+len(ts.sessions) < limit || ts.run.Source.Replayed() {
		return true
	}
	if _, replaces := ts.pending[key]; replaces || ts.sessions.has(key) {
		return true
	}
	ts.run.Fail("set timer %q: at most %d timers may be pending; reuse keys, or end timers with Stop", key, limit)
	return false
}
