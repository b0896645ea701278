package sim

import (
	"slices"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
)

// recordedLevel is a price level of a recorded book: the displayed quantity, and how much of it
// paper orders have consumed.
type recordedLevel struct {
	px         market.Price
	qty, taken market.Qty
}

// free returns the quantity that paper orders can still take.
func (l *recordedLevel) free() market.Qty { return l.qty - l.taken }

// take consumes q, unless the size of the level is unknown.
func (l *recordedLevel) take(q market.Qty) {
	if l.qty != feeds.SaturatedQty {
		l.taken += q
	}
}

// recordedSide is one side of a recorded book, with the best price last.
type recordedSide struct {
	side   market.Side
	levels []recordedLevel
	// hidden holds partly consumed levels that left the display. A feed that shows only the best
	// prices removes a level when a better one appears, and its return is not new size.
	hidden []recordedLevel
}

// maxHiddenLevels bounds recordedSide.hidden. The oldest level is forgotten first.
const maxHiddenLevels = 16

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

// set replaces the displayed quantity at px. What was consumed stays consumed, so only an increase
// is new size. A qty of 0 removes the level.
func (s *recordedSide) set(px market.Price, qty market.Qty) {
	i, ok := s.search(px)
	switch {
	case ok && qty > 0:
		s.levels[i].qty, s.levels[i].taken = qty, min(s.levels[i].taken, qty)
	case ok:
		s.hide(s.levels[i])
		s.levels = slices.Delete(s.levels, i, i+1)
	case qty > 0:
		s.levels = slices.Insert(s.levels, i, recordedLevel{px: px, qty: qty, taken: min(s.reveal(px), qty)})
	}
}

// setBest makes l the only level.
func (s *recordedSide) setBest(l feeds.Level) {
	if best := s.best(); best != nil && best.px != l.Price {
		s.set(best.px, 0)
	}
	s.set(l.Price, l.Qty)
}

func (s *recordedSide) hide(l recordedLevel) {
	if l.taken == 0 {
		return
	}
	if len(s.hidden) == maxHiddenLevels {
		s.hidden = slices.Delete(s.hidden, 0, 1)
	}
	s.hidden = append(s.hidden, l)
}

// reveal removes px from the hidden levels and returns how much of it was consumed.
func (s *recordedSide) reveal(px market.Price) market.Qty {
	for i, l := range s.hidden {
		if l.px == px {
			s.hidden = slices.Delete(s.hidden, i, i+1)
			return l.taken
		}
	}
	return 0
}

// endBatch forgets the hidden levels that the feed would show if they still existed.
func (s *recordedSide) endBatch() {
	if len(s.hidden) > 0 {
		s.hidden = slices.DeleteFunc(s.hidden, func(l recordedLevel) bool {
			return len(s.levels) == 0 || s.ahead(l.px, s.levels[0].px)
		})
	}
}

// clear removes all levels.
func (s *recordedSide) clear() {
	for _, l := range s.levels {
		s.hide(l)
	}
	s.levels = s.levels[:0]
}

// best returns the best level, or nil.
func (s *recordedSide) best() *recordedLevel {
	if len(s.levels) == 0 {
		return nil
	}
	return &s.levels[len(s.levels)-1]
}

// at returns the displayed quantity at px.
func (s *recordedSide) at(px market.Price) market.Qty {
	if i, ok := s.search(px); ok {
		return s.levels[i].qty
	}
	return 0
}

// dataKind is the kind of market data against which an instrument's orders are matched.
type dataKind uint8

const (
	noData   dataKind = iota
	bookData          // depth updates or quotes, with or without trades
	tradeData
	barData
)

// recordedBook holds one instrument's recorded market and its open paper orders.
type recordedBook struct {
	kind      dataKind
	synced    bool             // the book is live and has received a complete batch of updates
	inBatch   bool             // a batch of updates is in progress
	halted    bool             // not in continuous trading
	last      market.Price     // last trade or close, or 0
	seen      market.Timestamp // time of the last quote or trade, or end of the last bar, of a history
	barStart  market.Timestamp // of the last bar
	entries   []bracketEntry   // filled in the last bar
	withdrawn []withdrawnOrder

	rest    [2][]*order // resting orders by side, best price first, then by arrival
	parked  []*order    // orders waiting for their first chance to trade, in arrival order
	stops   []*order    // untriggered stop orders, in arrival order
	closing []*order    // orders at the close, in arrival order

	// A bar without orders does not read the fields below, so they come last.
	bids, asks recordedSide
	opens      market.Timestamp // see PaperFeed.OpensAfter
	opened     market.Timestamp // see PaperFeed.OpenedBefore
	doubts     BarDoubts

	sessions *calendar.Calendar              // may be nil
	closed   bool                            // the last quote or trade of a history is outside them
	delisted bool                            // see PaperFeed.Delist
	traded   func(end market.Timestamp) bool // see PaperFeed.LimitToVolume; may be nil
	room     market.Qty                      // the volume of the last matched bar that is still free
}

func newRecordedBook() *recordedBook {
	return &recordedBook{
		seen: earliest, opens: earliest, room: feeds.SaturatedQty, bids: recordedSide{side: market.Buy}, asks: recordedSide{side: market.Sell},
	}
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
	return len(d.rest[0])+len(d.rest[1])+len(d.parked)+len(d.stops)+len(d.closing) == 0
}

// invalidate clears the price levels because they can no longer be trusted.
func (d *recordedBook) invalidate() {
	d.bids.clear()
	d.asks.clear()
	d.synced, d.inBatch = false, false
}

// matches reports whether an order can execute against the displayed levels now.
func (d *recordedBook) matches() bool { return d.synced && !d.inBatch && !d.halted && !d.closed }

// queue adds o to the resting orders in price-time priority.
func (d *recordedBook) queue(o *order) {
	list, side := d.resting(o.side), d.of(o.side)
	i := len(*list)
	for i > 0 && side.ahead(o.px, (*list)[i-1].px) {
		i--
	}
	*list = slices.Insert(*list, i, o)
}

// drop removes o from the open orders.
func (d *recordedBook) drop(o *order) {
	for _, list := range [...]*[]*order{d.resting(o.side), &d.parked, &d.stops, &d.closing} {
		if len(*list) == 1 && (*list)[0] == o {
			(*list)[0], *list = nil, (*list)[:0]
		} else if len(*list) > 1 {
			*list = slices.DeleteFunc(*list, func(x *order) bool { return x == o })
		}
	}
}
