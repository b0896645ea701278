package exec

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// This file records when a position was enlarged, so that late.go can tell which part of it is
// newer than a late event. In its types, event is the time of the event that caused a request, and
// handled the time of its handler call.

// maxAdditions bounds recentFills.additions. An older addition counts as held at any time.
const maxAdditions = 32

// recentFills has the times of one instrument's fills in this run. Order events overtake market
// data in the mailbox, so the handler of a late event sees fills that came after it. All times are
// monotonic.
type recentFills struct {
	last      int64      // of the latest fill, or 0
	additions []addition // to the present position, oldest first
	// These are indexed by side.
	requests [market.Sell + 1]lastRequest
	admitted [market.Sell + 1]admittedOrder
}

// addition is a fill that has increased the position.
type addition struct {
	at  int64 // when it would have filled if the strategy had not been late
	qty market.Qty
}

// admittedOrder is the latest immediate plain order on one side that was not late.
type admittedOrder struct {
	key     risk.Cause
	event   int64
	handled int64
}

// lastRequest is the latest order or target on one side.
type lastRequest struct {
	event   int64
	handled int64
	rests   bool // it is a resting order, which may fill much later
}

func (f *recentFills) noteRequest(side market.Side, r lastRequest) {
	if last := f.requests[side]; r.event >= last.event || last == (lastRequest{}) {
		f.requests[side] = r
	}
}

// noteFill records a fill of qty that has left the signed position. An immediate order counts as
// filled at the time of its event. Otherwise a strategy that lags could not exit what it has just
// bought.
func (f *recentFills) noteFill(side market.Side, qty, position market.Qty, now int64) {
	f.last = now
	held := position * market.Qty(side.Sign())
	if held >= 0 && held <= qty { // it has closed or opened the position
		f.additions = f.additions[:0]
	}
	if held <= 0 {
		return
	}
	r := f.requests[side]
	at := r.event
	// A resting order counts as filled as long after its event as it has rested.
	if r.rests {
		at += now - r.handled
	}
	if len(f.additions) == maxAdditions {
		f.additions = slices.Delete(f.additions, 0, 1)
	}
	f.additions = append(f.additions, addition{at, min(qty, held)})
}

// addedSince returns the quantity by which the position has been increased after the given time.
func (f *recentFills) addedSince(at int64) (sum market.Qty) {
	for _, a := range f.additions {
		if a.at > at {
			sum += a.qty
		}
	}
	return sum
}
