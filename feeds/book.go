package feeds

import (
	"math"

	"github.com/failshut/failshut/market"
)

// Ladder gives read access to the price levels of an order book.
type Ladder interface {
	// Len returns the number of levels on side.
	Len(side market.Side) int
	// Level returns the i-th best level on side, counting from 0. The index must be less than Len.
	Level(side market.Side, i int) Level
	// Range returns the price range within which the book is complete.
	Range() PriceRange
}

// Book is an order book aggregated by price level. Create one with NewBook. It is not safe for
// concurrent use.
//
// Each side is a sorted slice with the best level last. Most updates are near the best level, so
// they move only a few cached entries, which is cheaper than walking a tree.
type Book struct {
	bids, asks []Level // best level last
	maxLevels  int
	known      PriceRange
}

// NewBook returns an empty Book with at most the given number of levels per side. When a side
// overflows, its worst level is dropped and Range narrows accordingly.
func NewBook(levels int) *Book { return &Book{maxLevels: max(levels, 1)} }

// Set sets the quantity at price on side; 0 removes the level. It reports whether the level already
// existed. It allocates only when the book grows.
func (b *Book) Set(side market.Side, price market.Price, qty market.Qty) (known bool) {
	if side == market.Buy {
		b.bids, known = b.set(b.bids, price, qty, 1)
		return known
	}
	b.asks, known = b.set(b.asks, price, qty, -1)
	return known
}

// set updates one side, whose levels are sorted by ascending sign*price.
func (b *Book) set(levels []Level, price market.Price, qty market.Qty, sign market.Price) ([]Level, bool) {
	i := searchLevels(levels, price, sign)
	known := i < len(levels) && levels[i].Price == price
	switch {
	case known && qty != 0:
		levels[i].Qty = qty
	case known:
		copy(levels[i:], levels[i+1:])
		levels = levels[:len(levels)-1]
	case qty != 0:
		levels = b.insert(levels, i, Level{price, qty}, sign)
	}
	return levels, known
}

func (b *Book) insert(levels []Level, i int, l Level, sign market.Price) []Level {
	if len(levels) >= b.maxLevels {
		if i == 0 { // the side is full and l is its worst level
			b.narrow(levels[0].Price, sign)
			return levels
		}
		copy(levels, levels[1:i])
		levels[i-1] = l
		b.narrow(levels[0].Price, sign)
		return levels
	}
	levels = append(levels, Level{})
	copy(levels[i+1:], levels[i:])
	levels[i] = l
	return levels
}

// narrow shrinks the known price range so that it ends at worst.
func (b *Book) narrow(worst, sign market.Price) {
	if b.known == (PriceRange{}) {
		b.known = PriceRange{math.MinInt64, math.MaxInt64}
	}
	if sign > 0 {
		b.known.Low = max(b.known.Low, worst)
	} else {
		b.known.High = min(b.known.High, worst)
	}
}

// searchLevels returns the index at which price is or would be inserted. It scans the best few
// levels first, because most updates are there.
func searchLevels(levels []Level, price, sign market.Price) int {
	hi := len(levels)
	for n := 0; n < 8 && hi > 0; n++ {
		p := levels[hi-1].Price
		if p == price {
			return hi - 1
		}
		if (p < price) == (sign > 0) {
			return hi
		}
		hi--
	}
	lo := 0
	for lo < hi {
		mid := int(uint(lo+hi) >> 1)
		if p := levels[mid].Price; p != price && (p < price) == (sign > 0) {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	return lo
}

// Clear removes all levels and resets Range to cover all prices.
func (b *Book) Clear() {
	b.bids, b.asks, b.known = b.bids[:0], b.asks[:0], PriceRange{}
}

// SetRange records the price range covered by a snapshot of limited depth.
func (b *Book) SetRange(r PriceRange) { b.known = r }

// Range returns the price range within which the book is complete.
func (b *Book) Range() PriceRange { return b.known }

// Len returns the number of levels on side.
func (b *Book) Len(side market.Side) int {
	if side == market.Buy {
		return len(b.bids)
	}
	return len(b.asks)
}

// Level returns the i-th best level on side, counting from 0. The index must be less than Len.
func (b *Book) Level(side market.Side, i int) Level {
	if side == market.Buy {
		return b.bids[len(b.bids)-1-i]
	}
	return b.asks[len(b.asks)-1-i]
}

// Best returns the best level on side, or the zero Level if the side is empty.
func (b *Book) Best(side market.Side) Level { return best(b, side) }

func best(l Ladder, side market.Side) Level {
	if l.Len(side) == 0 {
		return Level{}
	}
	return l.Level(side, 0)
}
