package indicator

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// HighestHigh returns the highest price of bars, such as those of a history, or 0 if there are none.
func HighestHigh(bars []feeds.Bar) (high market.Price) {
	for i := range bars {
		if i == 0 || bars[i].High > high {
			high = bars[i].High
		}
	}
	return high
}

// LowestLow returns the lowest price of bars, or 0 if there are none.
func LowestLow(bars []feeds.Bar) (low market.Price) {
	for i := range bars {
		if i == 0 || bars[i].Low < low {
			low = bars[i].Low
		}
	}
	return low
}

// MeanClose returns the average close of bars, rounded like [SMA.Value], or 0 if there are none.
func MeanClose(bars []feeds.Bar) market.Price {
	var sum wide
	for i := range bars {
		sum = sum.add(wideOf(int64(bars[i].Close)))
	}
	return market.Price(sum.div(uint64(max(len(bars), 1)))) //nolint:gosec // positive
}
