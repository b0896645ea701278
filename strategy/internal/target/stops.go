package target

import (
	"github.com/failshut/failshut/internal/util/ordersize"
	"github.com/failshut/failshut/market"
)

// LiftedStops describes the protective stops of a position at a venue that restricts stop orders.
// An exit that leaves less than their sum cancels them all, and they are placed again afterwards.
type LiftedStops struct {
	Terms      ordersize.Terms   // what the venue accepts
	Successors []ordersize.Order // the orders that would replace the stops
	Qty        market.Qty        // their sum
}

// Refuses returns why the venue would reject a stop for rest, the position that an exit leaves, or
// "". l may be nil.
func (l *LiftedStops) Refuses(rest market.Qty) string {
	if l == nil || rest <= 0 || l.Qty <= rest {
		return ""
	}
	for _, o := range l.Successors {
		o.Qty = min(o.Qty, rest)
		if why := l.Terms.FitStop(o).StopReason(); why != "" {
			return why
		}
	}
	return ""
}
