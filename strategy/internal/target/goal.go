package target

import (
	"github.com/failshut/failshut/internal/retry"
	"github.com/failshut/failshut/market"
)

// Goal is a desired state that the runtime sends orders to reach: a position (Target) or a resting
// order (Rest).
type Goal interface {
	// Next returns the next move.
	Next(now Situation) Move
	// End takes the end or refusal of the goal's order. If the goal itself cancelled the order, the
	// caller uses Next instead.
	End(filled bool, now Situation) Move
	// Pending returns the monotonic time of the latest request, and whether the goal is active.
	Pending() (since int64, active bool)
	// Limit returns the limit price, or 0 if there is none.
	Limit() market.Price
}

// moveKind is the action of a Move.
type moveKind uint8

// The kinds of a Move.
const (
	Nothing   moveKind = iota
	Send               // send an order for Qty on Side
	Cancel             // cancel the working order and await its end
	Amend              // change the working order to Qty at Price
	Hold               // report why the goal is blocked
	BackOff            // wait for the backoff after a failed order
	Lapse              // report that the goal has ended unreached
	Absorb             // count a repeated request that needs no action
	Remainder          // report that Qty on Side is too small to trade
)

// Move is the action that a Goal returns for its caller to perform.
type Move struct {
	Kind   moveKind
	Side   market.Side
	Qty    market.Qty
	Price  market.Price // 0 means a marketable order
	Worst  market.Price // bound of a marketable order, or 0
	Reduce bool         // the order is reduce-only
	Reason string       // of Hold and Lapse
}

// RetryAfter is how long repeats of a failed request are ignored while the market is unchanged.
const RetryAfter = int64(retry.First)

// holdFor stores reason in held and returns a Hold, or Nothing if the reason is unchanged.
func holdFor(held *string, reason string) Move {
	if *held == reason {
		return Move{Kind: Nothing}
	}
	*held = reason
	return Move{Kind: Hold, Reason: reason}
}
