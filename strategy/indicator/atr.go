package indicator

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// ATR is Wilder's average true range.
type ATR struct {
	avg     smoother
	last    market.Price
	started bool
}

// Add updates the n-period average true range with bar b and returns the new value.
func (a *ATR) Add(b feeds.Bar, n int) market.Price {
	if a.started {
		a.avg.add(float64(trueRange(b, a.last)), n, 1)
	}
	a.last, a.started = b.Close, true
	return a.Value()
}

// trueRange returns the range of b, extended to the previous close.
func trueRange(b feeds.Bar, last market.Price) uint64 {
	return distance(max(b.High, last), min(b.Low, last))
}

// Ready reports whether n+1 bars have been added. The first bar only supplies a previous close.
func (a *ATR) Ready() bool { return a.avg.ready() }

// Value returns the average true range.
func (a *ATR) Value() market.Price { return a.avg.price() }
