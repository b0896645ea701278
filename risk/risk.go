// Package risk implements pre-trade risk controls that fail closed. An order is refused if a
// required limit is unset, market data is stale, the node's trading lease has expired or a kill
// switch is active. Cancels are always allowed.
//
// Each process has one [Engine], with a [Gate] for each account. [Gate.Check] checks an order
// request (an [Intent]), reserves its exposure and returns a single-use [Permit] to send it.
// [Engine.Trip] is the kill switch: it sets a [Latch] that restricts trading until an operator
// resets it.
//
// To enforce limits across a cluster, a replicated state machine ([Machine]) allocates each account
// a share of every exposure limit in advance. The gate checks orders against that share locally.
// The [Holder] requests shares and renews the node's time-limited right to trade ([Permission]). A
// timeout can stop trading but never frees a failed node's share, so limits do not depend on
// clocks.
//
// The package opens no sockets, and its rules take the time as an argument. See DESIGN.md for the
// invariants and docs/reference/controls.md for the controls.
package risk
