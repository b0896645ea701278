package signed

import "github.com/failshut/failshut/market"

// Abs returns the absolute value of q. Position limits keep q away from the minimum int64,
// which would overflow.
func Abs(q market.Qty) market.Qty {
	return max(q, -q)
}

func Side(q market.Qty) market.Side {
	if q < 0 {
		return market.Sell
	}
	return market.Buy
}

// Extends reports whether a target only adds to a position.
func Extends(target, held market.Qty) bool {
	return held >= 0 && target > held || held <= 0 && target < held
}

// ReducedBy returns the position after an order that cannot add to it or reverse it.
func ReducedBy(position market.Qty, side market.Side, qty market.Qty) market.Qty {
	sign := market.Qty(side.Sign())
	return position + sign*max(0, min(qty, -sign*position))
}
