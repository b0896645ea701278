package feeds

import (
	"cmp"
	"time"

	"github.com/failshut/failshut/market"
)

// This file derives Quote.LaterTrade. Two kinds of trades can be ahead of a quote: those of the feed
// itself, until its next quote, and the node's own fills, which arrive on another connection.

// fillLead is how long after a fill the feed must confirm a quote to end that fill's lead. The timestamps
// of a feed and a venue may disagree indefinitely.
const fillLead = 2 * time.Second

// ownFill is an execution of one of the node's orders.
type ownFill struct {
	price market.Price
	at    market.Timestamp
	until int64 // monotonic
}

// NoteFill records that an order in i was filled at price, at the venue's time at, and that the
// report arrived at monotonic time mono. It is runtime plumbing, and is safe for concurrent use.
func (b *Board) NoteFill(i market.Instrument, price market.Price, at market.Timestamp, mono int64) {
	if v, ok := b.entries.Load(i); ok {
		v.(*boardEntry).fill.Store(&ownFill{price, at, mono + int64(fillLead)})
	}
}

// DropLaterTrade sets the LaterTrade of i to 0 until the next trade or fill. It is runtime plumbing, and
// is safe for concurrent use.
func (b *Board) DropLaterTrade(i market.Instrument) {
	if v, ok := b.entries.Load(i); ok {
		entry := v.(*boardEntry)
		entry.fill.Store(nil)
		entry.slot.Load().later.Store(0)
	}
}

// follows reports whether f happened after q. Its time is never later than its receipt, so if the node's
// clock is behind the venue's, only the quote's receipt is comparable with it.
func (f *ownFill) follows(q *Quote) bool {
	return min(cmp.Or(q.Event, q.Recv), cmp.Or(q.Recv, q.Event)) < f.at
}

// laterTrade returns the LaterTrade of q. traded is the price of the feed's last trade since q, or 0.
// fill may be nil. proven is when the feed last confirmed all its quotes.
func laterTrade(q *Quote, traded market.Price, fill *ownFill, proven int64) market.Price {
	if fill != nil && fill.follows(q) && max(q.Mono, proven) < fill.until && q.excludes(fill.price) {
		return fill.price
	}
	if q.excludes(traded) {
		return traded
	}
	return 0
}

// excludes reports whether price is below the bid or above the ask.
func (q *Quote) excludes(price market.Price) bool {
	return q.Bid.Qty > 0 && price < q.Bid.Price || q.Ask.Qty > 0 && price > q.Ask.Price
}
