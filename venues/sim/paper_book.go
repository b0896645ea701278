package sim

import (
	"slices"

	"github.com/failshut/failshut/market"
)

// recordedLevel is a price level of a recorded book: the displayed quantity, and how much of it
// paper orders have consumed since its last update.
type recordedLevel struct {
	px         market.Price
	qty, taken market.Qty
}

// recordedSide is one side of a recorded book, with the best price last.
type recordedSide struct {
	side   market.Side
	levels []recordedLevel
}

// linearSearchLevels is how many of the best levels are scanned before falling back to binary
// search. Most updates are near the top of the book.
const linearSearchLevels = 6

// search returns the index for px and whether a level with that price exists.
func (s *recordedSide) search(px market.Price) (int, bool) {
	n := len(s.levels)
	stop := max(0, n-linearSearchLevels)
	for i := n - 1; i >= stop; i-- {
		if s.levels[i].px == px {
			return i, true
		}
		if s.ahead(s.levels[i].px, px) {
			continue
		}
		return i + 1, false
	}
	low, high := 0, stop
	for low < high {
		mid := int(uint(low+high) >> 1)
		if s.ahead(px, s.levels[mid].px) {
			low = mid + 1
			continue
		}
		high = mid
	}
	return low, low < stop && s.levels[low].px == px
}

// ahead reports whether a is a better price than b on this side.
func (s *recordedSide) ahead(a, b market.Price) bool {
	if s.side == market.Buy {
		return a > b
	}
	return a < b
}

// set replaces the displayed quantity at px and resets the consumed quantity. A qty of 0 removes
// the level.
func (s *recordedSide) set(px market.Price, qty market.Qty) {
	i, ok := s.search(px)
	switch {
	case ok && qty > 0:
		s.levels[i] = recordedLevel{px: px, qty: qty}
	case ok:
		s.levels = slices.Delete(s.levels, i, i+1)
	case qty > 0:
		s.levels = slices.Insert(s.levels, i, recordedLevel{px: px, qty: qty})
	}
}

// at returns the displayed quantity at px.
func (s *recordedSide) at(px market.Price) market.Qty {
	if i, ok := s.search(px); ok {
		return s.levels[i].qty
	}
	return 0
}

// recordedBook holds one instrument's recorded order book and its open paper orders.
type recordedBook struct {
	synced     bool // the book is live and has received a complete batch of updates
	inBatch    bool // a batch of updates is in progress
	bids, asks recordedSide
	rest       [2][]*order // resting orders by side, best price first, then by arrival
	parked     []*order    // orders waiting until the book can trade, in arrival order
}

func newRecordedBook() *recordedBook {
	return &recordedBook{bids: recordedSide{side: market.Buy}, asks: recordedSide{side: market.Sell}}
}

func (d *recordedBook) of(s market.Side) *recordedSide {
	if s == market.Buy {
		return &d.bids
	}
	return &d.asks
}

func (d *recordedBook) resting(s market.Side) *[]*order { return &d.rest[s-market.Buy] }

// quiet reports whether the book has no open paper orders.
func (d *recordedBook) quiet() bool {
	return len(d.rest[0])+len(d.rest[1])+len(d.parked) == 0
}

// invalidate clears the price levels because they can no longer be trusted.
func (d *recordedBook) invalidate() {
	d.bids.levels, d.asks.levels = d.bids.levels[:0], d.asks.levels[:0]
	d.synced, d.inBatch = false, false
}

// queue adds o to the resting orders in price-time priority.
func (d *recordedBook) queue(o *order) {
	list, side := d.resting(o.side), d.of(o.side)
	i := len(*list)
	for i > 0 && side.ahead(o.px, (*list)[i-1].px) {
		i--
	}
	*list = slices.Insert(*list, i, o)
}

// drop removes o from the resting and parked orders.
func (d *recordedBook) drop(o *order) {
	same := func(x *order) bool { return x == o }
	list := d.resting(o.side)
	*list = slices.DeleteFunc(*list, same)
	d.parked = slices.DeleteFunc(d.parked, same)
}
