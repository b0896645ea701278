package exec

import (
	"slices"

	"github.com/failshut/failshut/internal/backfill"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// This file decides when the replay of past bars has to wait. Order events and retries are held
// back during a replay, which can take minutes with slow handlers.
//
// A bracket would not learn of the end of its order until then, and its position would have no
// stop. So brackets cancel no stop during the replay, and the replay does not begin while one of
// them is between two stops.
//
// Exits go first too. The outage that has withheld the past bars has often blocked an exit as well,
// and the bars can load a moment before the gate opens or the quotes return.

// maxExitDelay is how long loaded bars wait for exits. The bars may cause other exits, so one that
// stays blocked must not withhold them.
const maxExitDelay = int64(run.GateWait)

// LoadedBars keeps the result of a load, which its source returns only once, while exits go first.
// The zero value is empty.
type LoadedBars struct {
	answers []backfill.Series
	done    bool
	since   int64 // monotonic
}

// Poll returns the answers, and whether the load has ended.
func (l *LoadedBars) Poll(source backfill.Source, now int64) (answers []backfill.Series, done bool) {
	if !l.done {
		l.answers, l.done = source.Result()
		l.since = now
	}
	return l.answers, l.done
}

// Clear prepares for the next load.
func (l *LoadedBars) Clear() { *l = LoadedBars{} }

// ExitsGoFirst reports whether the replay of l has to wait for an immediate exit in an open market.
// The shell calls it once the bars have loaded, and polls until it is false.
func (x *Executor) ExitsGoFirst(l *LoadedBars) bool {
	if !x.run.KeepsExits() || x.run.Startup.HoldsHandlers() || x.run.Instant-l.since >= maxExitDelay {
		return false
	}
	return slices.ContainsFunc(x.run.Instruments, func(i market.Instrument) bool {
		held := x.run.Blotter.Position(i)
		_, open := x.run.Config.Calendars[i].Trading(x.run.Now)
		return held != 0 && open && x.exitsUnderWay(failedKey{i, immediateExit}, signed.Side(-held)) > 0
	})
}

// RestoreStops submits the stop orders that brackets lack. The shell calls it during a slow replay,
// because their timer waits for its end.
func (x *Executor) RestoreStops() {
	if !x.brackets.HasLost() || !x.run.KeepsExits() {
		return
	}
	x.run.BeginRuntimeEvent("stops")
	x.brackets.RestoreLost()
	x.submitAll()
	if x.run.CommitsState() {
		x.run.Config.Commits.Send()
	}
}

// DelaysReplay reports whether the replay of past data has to wait for a stop order. The shell
// calls it before each replay, and polls until it is false.
func (x *Executor) DelaysReplay() bool { return x.brackets.DelaysReplay() }
