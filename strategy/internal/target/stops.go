package target

import (
	"github.com/failshut/failshut/internal/util/ordersize"
	"github.com/failshut/failshut/market"
)

// LiftedStops are the protective stops of a position, which all make way for an exit that they leave
// no room for.
type LiftedStops struct {
	Terms      ordersize.Terms
	Successors []ordersize.Order
	Qty        market.Qty // their sum
}

// Refuses returns why the stops cannot make way for an exit that leaves rest, or "". l may be nil.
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
