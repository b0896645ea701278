// Package bracket manages the exits of a strategy's brackets. A bracket is an entry order with
// levels: a stop-loss, which may trail the market, a take-profit, or both. Its exits close what the
// entry has filled. docs/reference/orders.md has the rules as a user sees them.
//
// # Model
//
// A bracket keeps one resting order at the venue: a stop-market order or, without a stop-loss, a
// limit order at the take-profit. The runtime watches the quote. If the market reaches the
// take-profit, or stays beyond a stop order that does not fill, it cancels the resting order, waits
// for its end, and sends immediate-or-cancel orders. What they leave gets a new resting order.
//
//	no order --entry fills--> resting --level reached--> cancelling --> immediate --> closed
//	                           ^   |                                        |
//	                           +---+ resized or moved                       |
//	                           +-------------- a part remains --------------+
//
// Package exec passes order events to Set.Track (events.go). Those, quotes and timers mark an
// instrument as due for a review. A review (orders.go) takes three steps for each bracket in the
// instrument, oldest first:
//
//  1. Set.exitView reads the position, the open orders, the quote and the gate, and computes the
//     quantity to protect. Older brackets, other orders and a target on the same side reduce it.
//  2. exitGoal.next, which is pure, chooses one action (exits.go).
//  3. Set.executeExit passes that order, replace or cancel to the Router.
//
// A bracket ends when it has no open order and nothing left to close, or when the strategy ends it.
// A Set is not safe for concurrent use; the strategy's actor owns it.
//
// While the market is at a level and the exit is incomplete, the Set reports that exit as waiting
// (status.go), so it pages like any other exit that stays blocked.
//
// # Terms
//
// The gate is the pre-trade risk check. A refusal comes from this node, and a rejection from the
// venue. A risk.Cause is the idempotency key of an order, and also identifies it. A run is one
// start of the strategy. An order makes way, or is lifted, when it is cancelled so that another can
// trade its shares. A resting order is lost if it ends unfilled without the bracket's request.
// Terms (run.ExitTerms) are the venue's present restrictions on orders. "History" is a backtest on
// bars or history files, which has no deadlines. Times of type int64 are monotonic nanoseconds.
//
// # Invariants
//
//   - A bracket has one exit order at a time. FIX has no portable one-cancels-other order, so two
//     exits could both fill. The stop is the one at the venue, because there it also works while
//     the strategy is slow. On bars, the paper venue watches the take-profit (Intent.TakeProfit).
//   - Exits are reduce-only children of the entry, so the gate bounds them independently.
//   - Levels are journalled before their entry, and the rest is derived from the orders. Exits
//     therefore need no idempotency keys that survive a restart.
//   - A stop is cancelled only if it exceeds the position, or if another order can follow. That
//     needs an open gate, a price, continuous trading and terms that allow it. Package exec sets
//     Intent.LiftStops by the same test, because the order manager lifts a stop before it asks the
//     gate. Placing a stop needs no price.
//   - A stop that the market has passed has a deadline, because a venue may add a limit to it or
//     trigger it on other prices than ours. The deadline runs on a timer, because the quote that
//     passed the stop may be the last. A stop that has triggered and can fill gets five minutes,
//     because a new order would wait as long again.
//   - A lost stop precedes the strategy's other orders, which could otherwise use up the rate
//     limit. It counts as lost from the cancelled event on, since a handler can react to that
//     before the order is closed.
//   - The runtime paces these exits, and those of targets, so their rejections do not count towards
//     max_repeat_rejects.
//   - Every refusal is retried, and classifyRefusal only selects the backoff. The lists of
//     temporary refusals in the order manager and in request.IsTransient decide whether a stop or a
//     target is kept at all, so they can differ from it.
//   - A bracket polls the quote if the strategy receives no data for its instrument, as after the
//     instrument was removed from the configuration.
package bracket
