// Package target holds the rules by which a strategy reaches a position (Target) or keeps a limit
// order in the market (Rest). Both are a Goal: a state that the strategy asks for, and that the
// runtime sends orders to reach. docs/guides/targets.md has the rules as a user sees them.
//
// # Model
//
// A goal is plain data, and its methods are pure: they read no clock, quote or gate, and send
// nothing. After each call of the strategy, order event or poll, package exec describes the present
// in a Situation, asks the goal for its next Move, and performs it. Nothing here is safe for
// concurrent use; the strategy's actor owns every goal.
//
// A Target chooses its move in this order:
//
//  1. With a working order, it cancels that order if it no longer fits, and otherwise waits.
//  2. It ends if the position equals it, or if it would undo a stop or take-profit that has filled.
//  3. It sizes the next order. A reversal is an exit followed by an entry. An exit above the size
//     limit is split, and a remainder below the minimum ends the target.
//  4. It ends if a rule forbids that order, and waits if an obstacle or a backoff prevents it.
//  5. Otherwise it sends the order. When that has ended, Conclude sets the backoff, if any.
//
// states.go lists the ways in which a target ends.
//
// # Terms
//
// An entry is an order that adds risk, and an exit one that reduces the position. An entry has a
// price bound and a deadline (bounds.go). An exit has neither, and is retried until it fills.
//
// A standing target is retried until it is reached or a rule ends it, and is stored across
// restarts. With continuity: false, and in the replay of a version 1 recording, a target does not
// stand: it gets one attempt within the time to live (TTL) of an order (oneattempt.go).
//
// A call is the strategy's request for a target, and a run is one start of the strategy. An event
// is late if its handler runs too long after it happened; see Verdict. A plain order is one that
// the strategy places itself. The gate is the pre-trade risk check. The queue, in package exec,
// paces the targets of a portfolio and sends its sales first. A weight is a target given as a share
// of the equity. To lift a stop order is to cancel it so that an exit can trade its shares.
// "History" is a backtest on bars or history files, where each order fills at the next price.
//
// A marketable order is priced to trade at once; a target sends those unless it has a Price. A
// target is held while it is active but may send no order, and Held is the reason, usually a
// request.Held* constant. To absorb a call is to count it and do nothing else. A bracket is an
// entry with a stop-loss or a take-profit. A pair is the long and short entries of one handler
// call, which start together. A sale is a reduction or a short sale. To page is to alert an
// operator.
//
// The options of a call are strategy.At, which sets Price; strategy.Within, which sets the bounds
// of an entry, so that Within.Time is 0 without it; and strategy.Protect, which attaches a stop. In
// the code, w is a target, s a Situation and m a Move.
//
// Times of type int64 are monotonic nanoseconds, and are not stored. A market.Timestamp is wall
// time.
//
// # Invariants
//
//   - A goal has at most one working order, and waits for a cancelled one to end before it sends
//     another. A late fill can therefore never carry the position past the target.
//   - Once a stop or take-profit has filled, a target trades only on that side until it is set
//     again. Otherwise it would reopen the position that was just closed.
//   - A refusal that is not known to be temporary ends a target, with an alert. Only the codes for
//     which reasons.OfExit says so are retried.
//   - The backoff after a rejection belongs to the instrument and side (request.Setbacks), not to
//     the target. Otherwise a strategy that changes its target on every tick would keep its stop
//     lifted.
//   - A stored target has the position and the order that it knew, so that the next run can apply
//     the order events that it has missed; see Stored.
package target
