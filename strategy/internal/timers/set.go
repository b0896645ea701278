package timers

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/strategy/internal/bars"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/run"
)

// Set owns the timers that a strategy has set.
type Set struct {
	run       *run.State
	cfg       Config
	deliver   func(orderkey.Root, Call) error // calls OnTimer
	bars      *bars.Set
	pending   pendingTimers        // the plain timers, for their bound
	sessions  sessionTimers        // the next occurrence of each session timer
	store     timerStore           // all timers in their stored form
	early     earlyTimers          // calls to repeat after overdue bars
	attempt   func(id string) bool // detects crash loops; see New
	orphans   orphanTimers         // plain timers that lack the strategy's state
	ended     endedTimers          // timers that the replay must not set again
	changes   timerChanges         // what a late bar must not undo
	lostExits lostExits            // pages for exits that a restart has lost
	exec      Exits
}

// Config holds the settings of the timers.
type Config struct {
	Horizon     bool             // a restart of the process loses what the strategy has decided
	WarmupUntil market.Timestamp // earlier session timers belong to warm-up; may be 0

	HasOnTimer    bool
	HandlesOrders bool // the strategy has OnFill or OnOrder
}

// Call is the argument of OnTimer. It has the fields of strategy.Timer, which documents them.
type Call struct {
	Key     string
	Due     int64
	Missed  int
	Session calendar.Session
	Late    bool
}

// Exits is the part of order execution that timers consult. Package exec implements it.
type Exits interface {
	// MovesStop reports whether a stop has been cancelled, and t is to place its successor.
	MovesStop(t Setting) bool
	// CallAddsRisk reports whether the handler call that has just ended may have added risk.
	CallAddsRisk() bool
	// WatchExits notes the exits of each position. Its result compares them with the present ones.
	WatchExits() func() []ExitChange
	// ReportLostTimer pages for the position in i, whose exit a timer may have lost.
	ReportLostTimer(key string, i market.Instrument)
	// UndoStopMoves places the cancelled stops again whose timers were dropped.
	UndoStopMoves(dropped func(Setting) bool) error
}

// New returns a Set without timers. deliver calls OnTimer, with the root of the idempotency keys
// for its orders. attempt records that an input is about to be delivered, and returns false if that
// input has crashed the strategy twice.
func New(
	rs *run.State, cfg Config, deliver func(orderkey.Root, Call) error,
	bars *bars.Set, attempt func(id string) bool, exec Exits,
) Set {
	return Set{run: rs, cfg: cfg, deliver: deliver, bars: bars, attempt: attempt, exec: exec}
}

// Stop cancels a timer, unless the handler has a past or late bar and the timer has been set since.
func (ts *Set) Stop(key string) {
	// Stopping a timer that is not pending is not recorded as a change, or else it would keep a
	// late bar from setting the timer. A bar that an earlier run has handled stops neither a timer
	// that was pending afterwards (keepsStored), nor one that the restart has dropped (lost).
	pending := ts.Pending(key).Due != 0
	if (!pending || ts.beginChange(key)) && !ts.keepsStored(key) && (!ts.run.Repeating() || !ts.store.lost[key]) {
		ts.remove(key)
	}
}

// remove cancels a timer of either kind.
func (ts *Set) remove(key string) {
	ts.run.Scheduler.Cancel(ActorKey(key))
	delete(ts.pending, key)
	ts.sessions.remove(key)
	if !ts.run.Repeating() { // a replayed Stop does not prevent the repeat of an early call
		delete(ts.orphans.keys, key)
	}
	ts.markChanged(key, storedTimer{at: ts.store.current[key].at})
}

// Setting identifies one setting of a timer, by its key and its due time on the wall clock.
type Setting struct {
	Key string
	Due market.Timestamp
}

// Pending returns the setting of a timer. Its due time is 0 if there is none.
func (ts *Set) Pending(key string) Setting { return Setting{key, ts.store.current[key].due} }
