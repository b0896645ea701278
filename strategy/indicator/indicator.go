// Package indicator provides streaming technical indicators.
//
// The zero value of each indicator is ready to use, so it can be a field of a strategy or be kept
// in a strategy.Per. Add takes the next input together with the period, which is normally a
// parameter of the strategy. A period below 1 is treated as 1, and a change of period restarts the
// indicator. Results are zero until Ready returns true.
//
// Add takes constant time, except in [CCI]. That time is amortised in [Highest], [Lowest],
// [Stochastic] and [Deviation]. Add allocates only while the first window fills. Results are the same
// on every machine, and no price or period overflows a sum. The definitions and starting values are
// those of TA-Lib, except where noted.
//
// An indicator can be saved and restored with encoding/json, and then continues with identical
// results. Restoring fails on null, on a missing field and on the state of another indicator.
//
// Indicators are not safe for concurrent use, and must not be copied after the first Add.
package indicator

import (
	"math"

	"github.com/failshut/failshut/market"
)

// toPrice rounds a value in the units of Price to the nearest Price.
func toPrice(f float64) market.Price {
	switch {
	case f >= math.MaxInt64:
		return math.MaxInt64
	case f <= -math.MaxInt64:
		return -math.MaxInt64
	default:
		return market.Price(math.Round(f))
	}
}

// distance returns |a − b|, which may not fit a Price.
func distance(a, b market.Price) uint64 { return uint64(max(a, b)) - uint64(min(a, b)) }
