package request

import (
	"encoding/hex"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/orderkey"
)

// MaxPerCall is the maximum number of orders that one handler call may request.
const MaxPerCall = 64

type Order struct {
	Intent      risk.Intent
	Key         risk.Cause
	Beside      bool
	FromBracket bool
	Attributed  bool
	Bounded     bool       // the runtime has set intent.Bounds
	Waited      bool       // for the open
	OneAttempt  bool       // the strategy has chosen IOC or FOK
	Exit        market.Qty // the part of a plain order that reduces the position; see exitPart
	Goal        any        // the target or resting order that has requested it, which only exec can read; nil for Place

	Exits     orders.Exits // levels of a bracket's entry
	After     risk.Cause   // the order that the venue must accept first, or zero
	BadOption string       // a PlaceOption that has an invalid value
}

// IsPlainStop reports whether e is a strategy's own request for a stop order, or may amend one.
func (e *Order) IsPlainStop() bool {
	return (e.Intent.Type == market.Stop || e.Amends()) && e.Goal == nil && !e.FromBracket && !e.Waited
}

// Amends reports whether e replaces an order.
func (e *Order) Amends() bool {
	a := &e.Intent.Amends
	return a.Order != "" || a.Done != 0 || a.Least != 0 || a.Price != 0 || !orderkey.IsZero(a.Of)
}

// Amended returns the order that e replaces, or the zero Decision.
func (e *Order) Amended() risk.Cause { return e.Intent.Amends.Of }

func IsImmediate(e *Order) bool {
	return !e.Amends() && (e.Intent.Type == market.Market || e.Intent.Type == market.Limit && (e.Intent.TIF == market.IOC || e.Intent.TIF == market.FOK))
}

func CodeOrder(c *coding.Coder, e *Order) {
	c.Intent(&e.Intent)
	c.Cause(&e.Key)
	c.Cause(&e.After)
	c.Exits(&e.Exits)
	c.Bool(&e.Beside)
}

// ReversalKey returns the Decision of the second part of the reversal d.
func ReversalKey(d risk.Cause) risk.Cause {
	return orderkey.Once("reversal " + hex.EncodeToString(d[:]))
}

// PastOrders is how many ended orders a goal remembers, in case the venue reopens one.
const PastOrders = 64
