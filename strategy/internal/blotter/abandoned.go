package blotter

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// This file tracks abandoned orders: UNKNOWN orders that the order manager has stopped waiting for.
// Such an order stays in the blotter and blocks entries, but it blocks no exit, and no target or
// bracket waits for it any longer.

// TrackAbandoned must follow Apply for each event. It reports whether e abandons an order.
func (b *Blotter) TrackAbandoned(e *orders.Event) bool {
	if len(b.abandoned) == 0 && e.Kind != orders.EventAbandoned {
		return false
	}
	key := e.Cause
	w := b.byKey.Get(key)
	switch id := b.abandoned[key]; {
	case w == nil: // the order has ended
		delete(b.abandoned, key)
	case e.Kind == orders.EventAbandoned && id != e.Order:
		if b.abandoned == nil {
			b.abandoned = map[risk.Cause]market.ClOrdID{}
		}
		b.abandoned[key] = e.Order
		b.unclaimed = slices.DeleteFunc(b.unclaimed, func(other risk.Cause) bool { return other == key })
		w.Unknown = true
		return true
	case id == "" || e.Order == "": // it is not abandoned, or e names no order
	case id != e.Order: // the order manager has placed a stop again under the same key
		delete(b.abandoned, key)
		w.Unknown = e.Status == orders.StatusUnknown
		w.Closing = false
	case !w.Unknown: // it has appeared, and the order manager cancels it
		w.Closing = true
	}
	return false
}

// IsAbandoned reports whether the order manager has abandoned the order with the given key.
func (b *Blotter) IsAbandoned(key risk.Cause) bool {
	return len(b.abandoned) > 0 && b.abandoned[key] != ""
}
