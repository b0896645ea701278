package bracket

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// This file gives priority to a resting order that was lost. noteLostStop marks the bracket, and
// RestoreLost reviews it ahead of the strategy's other orders. The mark stays until the venue has
// accepted a new resting order (see Track).

// losesStop reports whether e, which is about the open exit order of b, says that it was cancelled
// or has expired without a request. The strategy may react to e before the order is reported as
// closed.
func (bs *Set) losesStop(b *Bracket, e *orders.Event) bool {
	gone := e.Kind == orders.EventCancelled && e.Status == orders.StatusCanceled ||
		e.Kind == orders.EventExpired && e.Status == orders.StatusExpired
	return gone && !b.immediate && !b.cancelling && !bs.run.OnHistory()
}

// noteLostStop records that the resting order of b must be placed before any other order.
func (bs *Set) noteLostStop(b *Bracket) {
	if bs.run.OnHistory() {
		return
	}
	b.lost = true
	if !slices.Contains(bs.lost, b.Instrument) {
		bs.lost = append(bs.lost, b.Instrument)
	}
}

// HasLost reports whether a bracket may have lost its resting order; see RestoreLost.
func (bs *Set) HasLost() bool { return len(bs.lost) > 0 }

// WakeLost schedules a review of the brackets that may have lost their resting orders.
func (bs *Set) WakeLost() {
	for _, i := range bs.lost {
		bs.wake(i, 0)
	}
}

// RestoreLost requests the resting orders that brackets have lost. It must precede the strategy's
// other orders, which could use up the rate limit.
func (bs *Set) RestoreLost() {
	bs.lost = slices.DeleteFunc(bs.lost, func(i market.Instrument) bool {
		return !slices.ContainsFunc(bs.byInstrument[i], func(b *Bracket) bool { return b.lost })
	})
	for _, i := range bs.lost {
		bs.advance(i, true)
	}
}
