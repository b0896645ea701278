// Package pair keeps a strategy from trading one side of a long-short position without the other,
// and reports it if that happens anyway. docs/reference/late-events.md has the rules as a user sees
// them.
//
// # Model
//
// An entry is a target or an order that adds risk. The entries of one handler call are a pair if
// they add to a long position in one instrument and to a short position in another. Each is then a
// Leg, and a side may have many. A verdict lets all legs go, makes them wait, or ends them all.
//
//  1. Package exec handles each request as if it were the only one, buffers its order, and adds its
//     entry to the Set.
//  2. After the handler, and before any order leaves, Set.EndCall gives the first verdict.
//  3. Set.Judge renews the verdict before each review of the waiting targets and orders, until a
//     leg has been sent. The pair has then started: its other legs are a hedge, and are never late.
//  4. From then on, Set.Review compares the positions with the legs. It pages an operator for a leg
//     that stays behind the other side (unhedged.go).
//
// A Set sends no orders, and never touches the part of a request that reduces a position. It is
// stored with the strategy's state, and is not safe for concurrent use.
//
// # Terms
//
// A plain order is one that the strategy places itself, and not through a target. A weight is a
// target given as a share of the equity. An event is late if its handler runs too long after it
// happened for an entry, and timely if it has no delay to account for. A missed bar ended while the
// strategy was down; the next start, or run, handles such bars in its catch-up. A risk.Cause is the
// key of an order.
//
// # Invariants
//
//   - The verdict follows the handler, because only then are all legs known. Each request has been
//     handled alone by then, so a verdict only takes entries back, with the stops that would have
//     protected them.
//   - A missing leg is found from positions, so the page does not depend on how it has failed, or
//     in which run.
//   - The runtime does not close the side that has filled: no handler has asked for that trade.
package pair
