package risk

import "github.com/failshut/failshut/market"

// exemptFromSize reports whether max_order_qty, soft_order_qty and max_order_notional do not apply
// to in. That holds only for a stop that, with the other live orders of its side, can do no more
// than close the position. A position can outgrow those limits, by additions or by its price.
func (g *Gate) exemptFromSize(l *leaf, in *Intent) bool {
	return in.Type == market.Stop && g.isExit(l, in)
}

// OrderSizeLimit is [Exemption.OrderSizeLimit] for the gate's account. It is runtime plumbing, and
// safe for concurrent use.
func (g *Gate) OrderSizeLimit(strategy string, i market.Instrument) (most market.Qty, ok bool) {
	return (&Exemption{engine: g.engine}).OrderSizeLimit(g.account, strategy, i)
}
