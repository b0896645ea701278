package target

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy/internal/request"
)

// Rest is the state machine behind strategy.Context.Rest: it keeps one limit order on one side of
// an instrument. Unlike a Target, it amends its order, and never replaces one that has ended.
type Rest struct {
	Side      market.Side
	Qty       market.Qty // 0 means no order
	Price     market.Price
	requested int64  // monotonic time of the latest request
	active    bool   // still to be acted on
	tried     bool   // its order ended unfilled, or was refused
	held      string // why it sends no order at present, or ""
	ended     int64  // monotonic time at which the order ended
	touch     Touch  // top of book at the time of the request
	resume    int64  // monotonic time before which requests are ignored; see NoteRefusal
}

// Set updates the desired order. It ignores a repeat of a request that has just failed, unless the
// market has moved.
func (r *Rest) Set(price market.Price, qty market.Qty, s Situation) Move {
	same := r.Price == price && r.Qty == qty
	switch {
	case same && r.active:
		r.requested = s.Now
	// Either the delay of NoteRefusal is running, or the same order has just failed at this quote.
	case s.Now < r.resume && !s.Order.Present, same && r.tried && s.Now-r.ended < RetryAfter && r.touch == s.Touch:
		return Move{Kind: Absorb}
	default:
		*r = Rest{Side: r.Side, Price: price, Qty: qty, requested: s.Now, active: true, touch: s.Touch, held: r.held}
	}
	return r.Next(s)
}

// Renew is the fast path of Set for an unchanged goal that has a working order.
func (r *Rest) Renew(now int64, o WorkingOrder) Move {
	r.requested = now
	switch {
	case o.Closing:
		return Move{Kind: Nothing}
	case r.Qty <= 0 || r.Price <= 0: // a replace would read a zero as unchanged
		return Move{Kind: Cancel}
	case o.Replacing || r.Qty == o.Qty && r.Price == o.Price:
		return Move{Kind: Nothing}
	}
	return Move{Kind: Amend, Qty: r.Qty, Price: r.Price}
}

// Matches reports whether the goal is active with this price and quantity.
func (r *Rest) Matches(price market.Price, qty market.Qty) bool {
	return r.active && r.Price == price && r.Qty == qty
}

// Next returns the next action toward the desired order.
func (r *Rest) Next(s Situation) Move {
	switch {
	case !r.active:
		return Move{Kind: Nothing}
	case s.Order.Present:
		return r.Renew(r.requested, s.Order)
	case r.Qty == 0:
		r.active, r.held = false, ""
		return Move{Kind: Nothing}
	case s.Now-r.requested > s.TTL:
		r.active = false
		return Move{Kind: Lapse, Reason: r.held}
	case s.HoldReason != "":
		return holdFor(&r.held, s.HoldReason)
	// A target or the exits of a bracket already use this side.
	case s.taken(r.Side) || s.ExitSide == r.Side:
		return holdFor(&r.held, request.HeldMixed)
	}
	r.held = ""
	return Move{Kind: Send, Side: r.Side, Qty: r.Qty, Price: r.Price}
}

// End handles the end or refusal of the order, which is not replaced automatically.
func (r *Rest) End(filled bool, s Situation) Move {
	r.active = false
	r.tried = !filled
	r.ended = s.Now
	return Move{Kind: Nothing}
}

// NoteRefusal delays the next order if the reason is one that another price does not resolve.
func (r *Rest) NoteRefusal(reason orders.Reason, now int64) {
	if reason == orders.ReasonWashTrade || reason == orders.ReasonReversal || reason == orders.ReasonOpposite {
		r.resume = now + RetryAfter
	}
}

// Pending returns the monotonic time of the latest request, and whether the goal is active.
func (r *Rest) Pending() (since int64, active bool) { return r.requested, r.active }

// Limit returns the price of the desired order.
func (r *Rest) Limit() market.Price { return r.Price }
