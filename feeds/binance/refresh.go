package binance

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// A snapshot has limited depth, and a quote outside its price range is not tradable. When the price
// nears the edge of that range, the feed requests a new snapshot. The book stays Live meanwhile, and
// its recent events are kept so that they can be applied to the new snapshot.

// refreshEvents is the number of recent events kept during a refresh: 25 s of a 100 ms stream.
const refreshEvents = 256

// edge tracks the distance between a book's best prices and the limits of its known range.
type edge struct {
	bid, ask   market.Price // least acceptable distances: a tenth of those in the snapshot
	refreshing bool         // the book is Live, and its buffer holds events that were applied
	planned    bool         // the next rebuild is a refresh, which does not count as a recovery
}

func edgeOf(s event) (e edge) {
	if n := len(s.bids); n > 0 {
		e.bid = (s.bids[0].price - s.bids[n-1].price) / 10
	}
	if n := len(s.asks); n > 0 {
		e.ask = (s.asks[n-1].price - s.asks[0].price) / 10
	}
	return e
}

// near reports whether the best bid or ask of b is close to the limit of its range, or beyond it.
func (e edge) near(b *feeds.Book) bool {
	known, bid, ask := b.Range(), b.Best(market.Buy), b.Best(market.Sell)
	return bid.Qty > 0 && bid.Price-e.bid < known.Low || ask.Qty > 0 && ask.Price > known.High-max(e.ask, 0)
}

// watchEdge starts or continues a refresh after e was applied.
func (f *Feed) watchEdge(y *symbol, e event) {
	if !y.live() {
		return
	}
	if !y.edge.refreshing {
		if !y.edge.near(y.book) {
			return
		}
		y.edge.refreshing = true
		f.askIfNeeded(y)
	}
	if len(y.buffer) >= refreshEvents {
		f.drop(y, refreshEvents/4)
	}
	if !f.fits(e) {
		f.drop(y, len(y.buffer)) // the buffer must have no gap
		return
	}
	f.keep(y, e)
}

// beginRefresh discards the book so that it can be rebuilt from snapshot s. If s is too old for
// that, it keeps the book and returns false.
func (f *Feed) beginRefresh(y *symbol, s event) bool {
	oldest := event{first: y.last + 1, last: y.last + 1}
	if len(y.buffer) > 0 {
		oldest = y.buffer[0]
	}
	if !f.segment.predates(oldest, s) && !f.segment.links(s, oldest) {
		f.reject(y, "older than the buffer")
		return false
	}
	y.edge.refreshing, y.edge.planned = false, true
	y.oracle.forget()
	y.seen.clear()
	f.books.Turn(y.state, feeds.Syncing, "price near the edge of the snapshot")
	return true
}

// cancelRefresh discards the events kept for a refresh, if there is one.
func (f *Feed) cancelRefresh(y *symbol) {
	if y.edge.refreshing {
		y.edge.refreshing = false
		f.drop(y, len(y.buffer))
	}
}
