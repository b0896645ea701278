package stoprule

import "github.com/failshut/failshut/market"

// Tightened is the reason of a restatement of a bracket's stop order, if its price is one to which the
// account's owner has tightened the stop.
const Tightened = "tightened"

// IsTighter reports whether a stop on side triggers sooner at the price a than at b.
func IsTighter(side market.Side, a, b market.Price) bool {
	if side == market.Sell {
		return a > b
	}
	return a < b
}
