package sim

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// PaperFeed is a feeds.Sink that supplies a paper venue with the market data of one feed.
type PaperFeed struct {
	paper *Paper
	by    map[market.Instrument]*recordedBook
	list  []*recordedBook // in the order in which they were seen
	last  market.Instrument
	at    *recordedBook // cached book of last, as updates for one instrument come in runs
}

// Feed returns a sink for one feed. Subscribe it before the strategies, so that the venue sees each
// update before any order based on it. A book is tradable from the end of its first batch until its
// next state change. Instruments are matched by symbol, so two feeds must not carry the same
// symbol.
func (p *Paper) Feed() *PaperFeed {
	return &PaperFeed{paper: p, by: map[market.Instrument]*recordedBook{}}
}

// Quote does nothing; the venue uses depth updates.
func (f *PaperFeed) Quote(feeds.Quote) {}

// Depth applies an update to one price level.
func (f *PaperFeed) Depth(e feeds.Depth) {
	d := f.bookOf(e.Instrument)
	f.catchUp(e.Recv)
	d.of(e.Side).set(e.Price, e.Qty)
	fresh := e.Complete && !d.synced
	d.inBatch = !e.Complete
	if fresh {
		d.synced = true
	}
	if d.quiet() || !d.synced {
		return
	}
	c := f.enter(e.Recv)
	c.changed(d, e.Side, e.Price, e.Qty, e.Complete, fresh)
	f.leave()
}

// Trade applies a recorded trade. It can fill orders only while the book is live.
func (f *PaperFeed) Trade(e feeds.Trade) {
	d := f.bookOf(e.Instrument)
	f.catchUp(e.Recv)
	if d.quiet() || !d.synced || e.State != feeds.Live || f.paper.core.halted[d] {
		return
	}
	c := f.enter(e.Recv)
	c.printed(d, e.Price, e.Qty, e.Aggressor)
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
		delete(c.halted, d)
		c.release(d)
		return
	}
	c.halted[d] = true
	c.dropImmediate(d, "not trading")
}

// bookOf returns an instrument's book, binding it to this feed on first use.
func (f *PaperFeed) bookOf(i market.Instrument) *recordedBook {
	if i == f.last && f.at != nil {
		return f.at
	}
	d := f.by[i]
	if d == nil {
		d = f.paper.core.bookOf(i.Symbol())
		f.by[i] = d
		f.list = append(f.list, d)
	}
	f.last, f.at = i, d
	return d
}

// catchUp processes the requests that arrive before time t.
func (f *PaperFeed) catchUp(t market.Timestamp) {
	c := f.paper.core
	if len(c.timers.list) == 0 || c.timers.list[0].at >= t {
		return
	}
	c.clear()
	c.arrive(t)
	f.leave()
}

func (f *PaperFeed) enter(t market.Timestamp) *paperCore {
	c := f.paper.core
	c.clear()
	c.now = max(c.now, t)
	return c
}

func (f *PaperFeed) leave() { f.paper.perform(f.paper.core.out) }
