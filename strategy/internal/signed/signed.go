package signed

import "github.com/failshut/failshut/market"

// Abs returns the absolute value of q. Position limits keep q away from the minimum int64,
// which would overflow.
func Abs(q market.Qty) market.Qty {
	return max(q, -q)
}

// Side returns the side of an order that changes a position by q. It returns Buy for 0.
func Side(q market.Qty) market.Side {
	if q < 0 {
		return market.Sell
	}
	return market.Buy
}

// Extends reports whether going from the position held to target only adds to it. That includes
// opening a position, but not reversing one.
func Extends(target, held market.Qty) bool {
	return held >= 0 && target > held || held <= 0 && target < held
}

// ReducedBy returns the position after a reduce-only order for qty on side, which can neither add
// to it nor reverse it.
func ReducedBy(position market.Qty, side market.Side, qty market.Qty) market.Qty {
	sign := market.Qty(side.Sign())
	return position + sign*max(0, min(qty, -sign*position))
}
