package sim

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/cyclemap"
	"github.com/failshut/failshut/market"
)

// PaperFeed is a feeds.Sink and feeds.BarSink that supplies a paper venue with the market data of one feed.
type PaperFeed struct {
	paper *Paper
	by    cyclemap.Map[market.Instrument, *recordedBook]
	list  []*recordedBook // in the order in which they were seen
}

// Feed returns the sink through which one market data feed supplies the paper trading venue.
// Subscribe it before the strategies, so that the venue sees each update before any order based on
// it. Orders can fill once a book's first complete batch of updates has arrived, until the feed
// reports a change in that book's state. Instruments are matched by symbol, so two feeds must not
// carry the same symbol.
func (p *Paper) Feed() *PaperFeed {
	return &PaperFeed{paper: p}
}

// HistoryFeed is like [Paper.Feed], but for historical data files, which have quotes, trades or
// bars and no depth updates. Orders are matched against the most detailed data available for their
// instrument. A quote of size feeds.SaturatedQty fills any quantity. The returned sink must be the
// venue's only feed.
func (p *Paper) HistoryFeed() *PaperFeed {
	p.core.history = true
	return p.Feed()
}

// Quote applies a best bid and offer from a historical data file. It does nothing unless f came
// from [Paper.HistoryFeed]; other feeds update the order book through Depth.
func (f *PaperFeed) Quote(e feeds.Quote) {
	if !f.paper.core.history || e.State != feeds.Live {
		return
	}
	d := f.bookOf(e.Instrument)
	if e.Bid.Qty <= 0 && e.Ask.Qty <= 0 && d.kind != bookData {
		return // it carries only a last price
	}
	f.catchUp(e.Recv)
	d.kind, d.seen = bookData, e.Recv
	d.closed = !d.inSession(e.Recv-1, e.Recv+1)
	d.bids.setBest(e.Bid)
	d.asks.setBest(e.Ask)
	d.advanceToBest()
	f.endBatch(d, e.Recv)
}

// Depth applies an update to one price level.
func (f *PaperFeed) Depth(e feeds.Depth) {
	d := f.bookOf(e.Instrument)
	f.catchUp(e.Recv)
	d.kind, d.seen, d.inBatch = bookData, e.Recv, true
	d.of(e.Side).set(e.Price, e.Qty)
	d.advance(e.Side, e.Price, e.Qty)
	if e.Complete {
		f.endBatch(d, e.Recv)
	}
}

// endBatch matches the orders of d, whose levels are now consistent.
func (f *PaperFeed) endBatch(d *recordedBook, t market.Timestamp) {
	rebuilt := !d.synced
	d.synced, d.inBatch = true, false
	d.bids.endBatch()
	d.asks.endBatch()
	if d.quiet() {
		return
	}
	c := f.enter(t)
	if rebuilt {
		c.requeue(d)
	}
	c.matchBook(d)
	f.leave()
}

// Trade applies a recorded trade. The trade can fill orders only while the instrument's market data
// is in sync (feeds.Live).
func (f *PaperFeed) Trade(e feeds.Trade) {
	d := f.bookOf(e.Instrument)
	f.catchUp(e.Recv)
	if e.State != feeds.Live || d.halted {
		return
	}
	d.last = e.Price
	if f.paper.core.history {
		if d.seen = e.Recv; d.kind != bookData {
			d.kind = tradeData
		}
		if e.Qty == 0 { // the file has no sizes
			e.Qty = feeds.SaturatedQty
		}
		if !d.quiet() && !d.inSession(e.Recv-1, e.Recv+1) {
			return
		}
	}
	if d.quiet() || !d.synced && d.kind != tradeData {
		return
	}
	f.enter(e.Recv).matchTrade(d, e)
	f.leave()
}

// Bar matches open orders against b. The bar is ignored if the venue has already seen quotes or
// trades from its interval. Nothing fills in a bar that lies outside the sessions of its calendar.
func (f *PaperFeed) Bar(b feeds.Bar) {
	d := f.bookOf(b.Instrument)
	f.catchUp(b.End)
	if d.kind != barData {
		if d.kind != noData && (d.seen > b.Start || !f.paper.core.history) {
			return
		}
		d.invalidate()
		d.kind = barData
	}
	// A day on which the clocks go forward makes daily bars overlap by an hour.
	d.barStart, b.Start = b.Start, min(max(b.Start, d.seen), b.End)
	if len(d.withdrawn) > 0 {
		d.countWithdrawn(&b)
	}
	d.seen, d.last, d.entries = b.End, b.Close, d.entries[:0]
	if d.quiet() {
		return
	}
	if !d.opensRoom(&b) {
		d.countHeldBack(&b)
		return
	}
	f.enter(b.End).matchBar(d, b)
	f.leave()
}

// State handles a change in the feed's health by clearing the instrument's book, or all books if
// the instrument is zero. The feed sends a book in full when it becomes live again.
func (f *PaperFeed) State(e feeds.StateChange) {
	f.catchUp(e.Recv)
	c := f.enter(e.Recv)
	defer f.leave()
	changed := f.list
	if e.Instrument.Valid() {
		changed = []*recordedBook{f.bookOf(e.Instrument)}
	}
	for _, d := range changed {
		d.invalidate()
		if e.State != feeds.Live {
			c.dropImmediate(d, "book not live")
		}
	}
}

// Status applies a change of trading status. Orders fill only in continuous trading: auctions are
// not simulated, and limit orders that arrive meanwhile are matched when trading resumes.
func (f *PaperFeed) Status(e feeds.StatusChange) {
	d := f.bookOf(e.Instrument)
	f.catchUp(e.Recv)
	c := f.enter(e.Recv)
	defer f.leave()
	if e.Status.Continuous() {
		d.halted = false
		c.matchBook(d)
		return
	}
	d.halted = true
	c.dropImmediate(d, "not trading")
}

// bookOf returns an instrument's book, binding it to this feed on first use.
func (f *PaperFeed) bookOf(i market.Instrument) *recordedBook {
	d := f.by.Of(i)
	if *d == nil {
		*d = f.paper.core.bookOf(i.Symbol())
		f.list = append(f.list, *d)
	}
	return *d
}

// catchUp processes the requests that arrive before time t.
func (f *PaperFeed) catchUp(t market.Timestamp) {
	if due := f.paper.core.timers.list; len(due) > 0 && due[0].at < t {
		f.arrive(t)
	}
}

func (f *PaperFeed) arrive(t market.Timestamp) {
	f.paper.core.clear()
	f.paper.core.arrive(t)
	f.leave()
}

func (f *PaperFeed) enter(t market.Timestamp) *paperCore {
	c := f.paper.core
	c.clear()
	c.now = max(c.now, t)
	return c
}

func (f *PaperFeed) leave() { f.paper.perform(f.paper.core.out) }
