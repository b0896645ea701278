// Package opening holds the rules for one order that waits in the runtime before it is sent: a
// plain order or the entry of a bracket that was placed while the market was closed, or an exit
// that was refused for a temporary reason. docs/reference/orders.md has the rules as a user sees
// them.
//
// # Model
//
// An Order is plain data, and its methods are pure. Package exec owns the waiting orders of each
// instrument, stores them, and reviews them. For each one it describes the present in a View, calls
// Order.Next, and performs the Step. Nothing here is safe for concurrent use.
//
//	Waits --Send--> Sent --> Ended
//	  ^              |
//	  +-- Postpone --+    (only if the order never reached the venue)
//
// An order can also end while it waits. A protective stop whose entry is still waiting may be sent
// for the position that is already held, and is then enlarged later (Grows). That takes a replace
// or, at a venue without replace, a cancel and a new order.
//
// The part of an order that reduces the position is its exit, and the rest is its entry. A reversal
// has both. The entry ends after five minutes of open market, at a halt or a kill switch, or if the
// market opens beyond its own stop-loss or take-profit (a gap). At the market, it pays at most 0.5%
// more than the first price of the session. The exit has no deadline and no price bound, and goes
// on alone if the entry ends.
//
// A plain order is one that the strategy places itself, and not through a target. The gate is the
// pre-trade risk check, and the collar is its limit on prices. To lift a stop order is to cancel it
// so that an exit can trade its shares. A run is one start of the strategy.
//
// # Invariants
//
//   - An order keeps its idempotency key through every attempt, so the order manager places it at
//     most once. Only proof that it never left puts it back to waiting, and the handlers see that
//     as held.
//   - The exit is fixed at the call, and capped at the position when it is sent. It is reduce-only
//     where open orders leave room, so the gate catches a stop that fills in between.
package opening
