package blotter

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// Apply updates the positions and open orders with an order event. It reports whether the event was
// a fill, a bust or a correction, and whether it ended an open order.
func (b *Blotter) Apply(e *orders.Event) (fill, ended bool) {
	key := e.Cause
	fill = b.applyToPosition(e)
	w := b.byKey.Get(key)
	if EndsReplace(e) && b.replaceEnded(e) {
		return false, false
	}
	switch e.Kind {
	case orders.EventClosed, orders.EventRefused, orders.EventUnsent:
		if AboutRequest(e) { // a cancel has failed, so the order stays open
			if w != nil {
				w.Closing = false
			}
			return fill, false
		}
		b.Remove(key)
		return fill, w != nil
	case orders.EventRepeated:
		// The request was a duplicate. If the original order has ended, no more events will follow.
		if w != nil && w.Order == "" && e.Leaves == 0 && e.Status != orders.StatusUnknown {
			b.Remove(key)
			return fill, true
		}
	case orders.EventReopened:
		b.Add(Working{
			Order: e.Order, Key: key, Instrument: e.Instrument, Side: e.Side,
			Qty: e.Qty, Leaves: e.Leaves, Price: e.Price, StopPrice: e.StopPrice,
		})
		return fill, false
	case orders.EventUnknown:
		if w != nil {
			w.Unknown = true
		}
	case orders.EventResolved: // no longer UNKNOWN; a rejected cancel may now be repeated
		if w != nil {
			w.Unknown, w.Closing = false, w.Closing && !b.cancelRejected[key]
			delete(b.cancelRejected, key)
		}
	case orders.EventCancelRejected, orders.EventCancelLost:
		// A venue rejects every cancel of an order that it does not know. An UNKNOWN order
		// therefore stays Closing, which delays the next cancel until it is resolved.
		if w != nil {
			w.Closing = w.Unknown
			if w.Unknown {
				b.cancelRejected[key] = true
			}
		}
	default:
	}
	if w != nil {
		w.Order, w.Qty, w.Leaves, w.Price, w.StopPrice = e.Order, e.Qty, e.Leaves, e.Price, e.StopPrice
	}
	return fill, false
}

// applyToPosition processes the part of e that changes a position, and reports whether e is a fill,
// a bust or a correction.
func (b *Blotter) applyToPosition(e *orders.Event) bool {
	fill := ChangesPosition(e)
	if fill {
		b.fill(e)
	}
	if e.Kind == orders.EventRestated {
		b.touch(e.Instrument).restate(e.Order, e.Side, e.Cum, e.LastQty)
	}
	// The order manager supplies the exact position if a very old fill has changed.
	if e.Inventory != nil {
		b.touch(e.Instrument).adopt(*e.Inventory)
	}
	if fill || e.Kind == orders.EventRestated {
		b.LogPosition(e.Instrument, e.Time)
	}
	return fill
}

// fill applies a fill, bust or correction to the position.
func (b *Blotter) fill(e *orders.Event) {
	by := Execution{
		Order: e.Order, Exec: e.Exec, Instrument: e.Instrument,
		Qty: e.LastQty * market.Qty(e.Side.Sign()), Price: e.LastPx,
	}
	by.Time = e.Time
	h := b.touch(e.Instrument)
	if e.Kind == orders.EventFill {
		h.execute(by)
		h.coinFees.Due = e.FeeQty != 0
	} else {
		h.amend(e.Ref, by)
	}
	h.charge(e.Fee)
}

// replaceEnded counts the outcome of a replace. It reports true if e says nothing else about the
// order, because the replace was never sent.
func (b *Blotter) replaceEnded(e *orders.Event) (unsent bool) {
	key, unsent, _ := ReplaceOutcome(e)
	if w := b.byKey.Get(key); w != nil {
		w.Replacing = max(0, w.Replacing-1)
	}
	return unsent
}

// Split changes the position in i at unchanged cost.
func (b *Blotter) Split(i market.Instrument, change market.Qty) { b.touch(i).split(change) }
