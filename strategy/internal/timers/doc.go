// Package timers runs the timers of one strategy, and carries them over restarts.
//
// A [Set] takes the handlers' requests to set and stop timers, and calls OnTimer when one is due.
// Its caller is the shell, the actor in package strategy that runs the user's handlers. A Set is
// not safe for concurrent use: it runs on the shell's goroutine, and starts none of its own.
//
// # Two kinds of timer
//
// Each timer has a key, and setting a key replaces any timer that has it. The number of pending
// timers is bounded (bound.go).
//
// A plain timer (After, At, Every) runs on the monotonic clock. Each has its own timer in the
// actor, whose message is a [Tick]. That message overtakes queued market data.
//
// A session timer (AtOpen, AtClose) is a [SessionRule], with one occurrence in each session of a
// calendar. All session timers share one timer of the actor, whose message also closes the bars and
// waits behind the market data. A session timer follows the bars that end at its time. A feed of
// bars does not say which is the last of an instant, so the timer then waits a nanosecond for them.
// It also waits, within its session, while the risk gate would refuse its orders.
//
// # Terms
//
//   - The gate is the risk check that every order goes through. It is open, admits only orders
//     that reduce a position, or admits none.
//   - A strategy has saved state if it has Snapshot and Restore (run.State.SavesState). Otherwise
//     its fields are empty after a restart, until past bars rebuild them.
//   - An exit is an order or a target that reduces a position, and an entry one that adds risk.
//   - The origin of a handler call (run.Origin) is its cause, and limits what its orders may do.
//   - A root (orderkey.Root) identifies a handler call. The idempotency keys of the call's orders
//     derive from it, so a repeated call with the same root does not trade twice.
//   - A late bar is one that is delivered after later events, because a feed outage has withheld it
//     or the venue's past bars were overdue.
//   - A recording holds the inputs of a run, and is replayed under the rules of the release that
//     made it. That is why some rules depend on a version (rules.go).
//
// # Restarts
//
// A commit stores the strategy's state together with its orders, and with the timers that have
// changed, in wall time. A backtest and a strategy with continuity: false make no commits, and
// store no timers. A start with commits has these steps:
//
//  1. [Set.Load] reads the inherited timers: those of the earlier run's last commit.
//  2. OnStart sets timers, and [Set.Resume] sets the inherited ones that still apply.
//  3. The replay passes past bars to the handlers, which may set timers. For a bar that an earlier
//     run has acted on (run.State.Repeating), the stored timers are the truth: a pending one keeps
//     its time, and one that has ended stays so (ended.go).
//  4. The catch-up delivers the bars, order events and timers of the downtime, by time. A timer
//     that was due fires once, as a late call (missed.go). A call that has crashed the strategy
//     twice is skipped.
//
// If the venue's past bars are overdue, timers fire before the replay, and may be repeated after it
// (early.go).
//
// # Invariants
//
// The runtime cannot tell what a timer is for. Any may be an exit, which must not be lost, and any
// may trade, so it must not trade twice.
//
//   - A timer that fires after its session, or after a whole later session, can only reduce
//     positions. Its call has the origin run.FromExpired.
//   - A strategy without saved state inherits its plain timers as orphans. They fire, but can only
//     reduce positions until another handler sets them again (orphans.go).
//   - A timer from before a restart that requests no exit pages an operator, unless bars can have
//     rebuilt its fields. They cannot if the strategy has OnFill or OnOrder. Session timers page
//     only for an exit without a quantity, because most of them are no exits (lost.go).
//   - A late bar changes no timer that has changed since, or else a partial exit could repeat. It
//     does set an ended one if it adds risk, which would otherwise have no exit. End times are
//     always stored, because the run may end before its feed reports an outage (latebars.go).
package timers
