package blotter

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// This file decides what an UNKNOWN order blocks. It blocks every entry in its instrument, and an exit
// only if both together could close more than the position. An order that the order manager has abandoned
// blocks no exit. It stays in the blotter, but no goal or bracket waits for it any longer.

// TrackAbandoned takes an event that apply has seen, and reports whether it abandons an order.
func (b *Blotter) TrackAbandoned(e *orders.Event) bool {
	if len(b.abandoned) == 0 && e.Kind != orders.EventAbandoned {
		return false
	}
	d := e.Cause
	w := b.live.Get(d)
	switch id := b.abandoned[d]; {
	case w == nil:
		delete(b.abandoned, d)
	case e.Kind == orders.EventAbandoned && id != e.Order:
		if b.abandoned == nil {
			b.abandoned = map[risk.Cause]market.ClOrdID{}
		}
		b.abandoned[d] = e.Order
		b.restored = slices.DeleteFunc(b.restored, func(other risk.Cause) bool { return other == d })
		w.Unknown = true
		return true
	case id == "" || e.Order == "":
	case id != e.Order: // the order manager has placed a stop again under the same key
		delete(b.abandoned, d)
		w.Unknown = e.Status == orders.StatusUnknown
		w.Closing = false
	case !w.Unknown: // it has appeared, and the order manager cancels it
		w.Closing = true
	}
	return false
}

func (b *Blotter) IsAbandoned(d risk.Cause) bool {
	return len(b.abandoned) > 0 && b.abandoned[d] != ""
}
