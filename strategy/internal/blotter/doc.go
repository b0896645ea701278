// Package blotter tracks a strategy's open orders and positions, and values them.
//
// A [Blotter] is the strategy's private copy of what the order manager knows about it. It begins
// with the [Recovered] state of the start, and follows the order events through [Blotter.Apply].
// The runtime applies each event before any handler gets it, so a handler sees its result.
//
// # Orders
//
// An order is identified by its idempotency key, because it has no ID until the order manager has
// answered. It is added when it is submitted, and removed when it has closed or is known never to
// have left. An order is UNKNOWN while the order manager cannot tell whether the venue has it. It
// may still fill, so the position is uncertain meanwhile. An order from an earlier run is unclaimed
// until a target, a resting order or a bracket takes it over.
//
// # Positions
//
// Positions follow from executions. A [Holding] keeps an opening position and the executions since.
// A fill is simply added. After a bust, a correction or a split, the position is computed again
// from the executions. Reversing a bust at its own price would give a different average cost than
// the order manager computes, and the position would then change with a restart. The list is
// bounded, so old executions are merged into the opening position. If one of those changes, the
// cost is approximate until the order manager supplies the exact one. After an arithmetic overflow
// the position is reported as unknown.
//
// # Past positions
//
// The blotter always holds the real positions. A start replays past bars, whose handlers must see
// the position of their own time. They get it in one of two ways:
//
//   - Bars that an earlier run has handled read a log of position changes; see
//     [Blotter.LogPositions]. It is stored by time, and so outlasts a change of bar length.
//   - Bars that were missed during the downtime are delivered in the catch-up, between the missed
//     order events. [RewindPositions] takes the missed fills and splits out of a copy of the
//     holdings, and the catch-up applies them again as it reaches them.
//
// # Equity
//
// [Equity] adds the PnL of all holdings to the strategy's capital. It caches each instrument's
// part, and values it again only if its position has changed or prices can have moved.
//
// Quantities of positions and executions are signed, and positive for long. Nothing here is safe
// for concurrent use; it all belongs to the goroutine of the strategy's actor.
package blotter
