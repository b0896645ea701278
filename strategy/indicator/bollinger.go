package indicator

import (
	"math"

	"github.com/failshut/failshut/market"
)

// Bollinger gives bands around a simple moving average. The usual parameters are 20 prices and 2
// standard deviations. Its sums are exact, so a small deviation of large prices is not lost.
type Bollinger struct {
	mean    SMA
	squares wide
	width   float64
}

// Add adds the price p and returns the updated bands. Each band lies at a distance of width × σ
// from the average of the last n prices, where σ is their population standard deviation. A width
// that is not positive and finite is treated as 0.
func (b *Bollinger) Add(p market.Price, n int, width float64) Bands {
	if max(n, 1) != b.mean.n {
		b.squares = wide{}
	}
	dropped := b.mean.push(p, n)
	b.squares = b.squares.add(wideOf(int64(p)).square()).sub(wideOf(int64(dropped)).square())
	b.width = validWidth(width)
	return b.Value()
}

// Ready reports whether n prices have been added.
func (b *Bollinger) Ready() bool { return b.mean.Ready() }

// Value returns the current bands.
func (b *Bollinger) Value() Bands {
	if !b.Ready() {
		return Bands{}
	}
	n, middle := b.mean.n, b.mean.Value()
	deviation := math.Sqrt(b.squares.mul(uint64(n)).sub(b.mean.sum.square()).float()) / float64(n)
	return bandsAround(middle, b.width*deviation)
}
