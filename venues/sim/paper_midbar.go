package sim

import (
	"slices"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// This file has the rules for orders that are sent, replaced or cancelled while a bar is under way.
// A bar does not say which of its prices came after the request, so such an order fills only where
// every path through the bar would fill it.

// BarDoubts counts the cases in which an instrument's bars were too coarse or too small for a fill.
type BarDoubts struct {
	// Skipped counts the bars in which an order might have filled and did not, because it was sent,
	// replaced or cancelled after the open.
	Skipped BarCount
	// Assumed counts the stops that filled on the assumption that the bar took its worst path.
	Assumed BarCount
	// Limited counts the fills that the volume of their bar cut or prevented.
	Limited BarCount
}

// BarCount is a number of cases, with the start of the bar of the first.
type BarCount struct {
	N     int
	First market.Timestamp
}

func (c *BarCount) add(start market.Timestamp) {
	if c.N++; c.N == 1 {
		c.First = start
	}
}

// Doubts returns the counts for i so far.
func (f *PaperFeed) Doubts(i market.Instrument) BarDoubts { return f.bookOf(i).doubts }

// OpensAfter says that trading in the next bar of i begins after t, whatever its Start. Orders that
// were sent by then fill from its open.
func (f *PaperFeed) OpensAfter(i market.Instrument, t market.Timestamp) { f.bookOf(i).opens = t }

// OpenedBefore says that orders sent from t on are too late for the open of a bar of i that starts
// before t, even by less than the second that is otherwise allowed.
func (f *PaperFeed) OpenedBefore(i market.Instrument, t market.Timestamp) { f.bookOf(i).opened = t }

// cutoff returns the time by which an order must be sent to trade at the open of b.
func (d *recordedBook) cutoff(b *feeds.Bar) market.Timestamp {
	cutoff := max(b.Start, d.opens) + min(openGrace, (b.End-b.Start)/10)
	if d.opened != 0 && d.opened > b.Start {
		return min(cutoff, d.opened-1)
	}
	return cutoff
}

// barTerms are the prices that an order had from a time on. A price is 0 if there is none.
type barTerms struct {
	from        market.Timestamp
	stop, limit market.Price
}

// maxBarChanges bounds the replaces of one order, and the cancels in one instrument, that are
// remembered between two bars.
const maxBarChanges = 256

// limitPrice returns the price beyond which o fills: its take-profit if it is a waiting stop.
func (o *order) limitPrice() market.Price {
	if o.untriggered() {
		return o.takeProfit
	}
	return o.px
}

// noteTerms records the terms with which o is entered.
func (o *order) noteTerms(d *recordedBook) {
	if o.terms.from <= d.seen { // the terms before these cannot apply to the next bar
		o.earlier = o.earlier[:0]
	}
	if o.terms != (barTerms{}) && o.decided > d.seen {
		o.earlier = append(o.earlier[:min(len(o.earlier), maxBarChanges)], o.terms)
	}
	o.terms = barTerms{from: o.decided, limit: o.limitPrice()}
	if o.untriggered() {
		o.terms.stop = o.stop
	}
}

// farthest returns the prices farthest from the market that o has had since cutoff, and false if it
// was sent later.
func (o *order) farthest(cutoff market.Timestamp) (barTerms, bool) {
	far := o.terms
	for _, t := range slices.Backward(o.earlier) {
		if far.from <= cutoff {
			break
		}
		far.from, far.stop = t.from, worse(o.side, far.stop, t.stop)
		if far.limit == 0 || t.limit == 0 {
			far.limit = 0
		} else {
			far.limit = worse(o.side.Opposite(), far.limit, t.limit)
		}
	}
	return far, far.from <= cutoff && (o.expires == 0 || o.expires > cutoff)
}

// reachedIn reports whether an order on side with these terms could fill in b.
func (t barTerms) reachedIn(b *feeds.Bar, side market.Side) bool {
	return t.stop == 0 && t.limit == 0 || t.stop != 0 && within(side, t.stop, worse(side, b.Low, b.High)) ||
		through(side, worse(side.Opposite(), b.Low, b.High), t.limit)
}

// matchMidBarStop triggers a stop that was sent or replaced during the bar, if the bar reaches every
// stop price that it has had since the open, or closes beyond the last.
func (c *paperCore) matchMidBarStop(d *recordedBook, o *order) {
	m := &c.inBar
	if !o.untriggered() {
		return
	}
	px := m.Close
	if far, ok := o.farthest(m.cutoff); ok && within(o.side, far.stop, worse(o.side, m.Low, m.High)) {
		px = worse(o.side, far.stop, m.Open)
	} else if !o.triggersAt(px) {
		return
	}
	c.activate(d, o)
	m.stops = append(m.stops, o)
	c.matchAt(d, o, px)
	m.noteFill(d, o, px)
}

// matchMidBarLimit fills an order that was replaced during the bar, if the bar passes every limit
// that it has had since the open. Otherwise it counts the bar as skipped if o might have filled.
func (c *paperCore) matchMidBarLimit(d *recordedBook, o *order) {
	m := &c.inBar
	if slices.Contains(m.stops, o) {
		return
	}
	far, ok := o.farthest(m.cutoff)
	switch {
	case m.stopWon(o):
	case ok && through(o.side, worse(o.side.Opposite(), m.Low, m.High), far.limit):
		c.execute(o, o.leaves(), far.limit, true)
		m.noteFill(d, o, far.limit)
	case o.terms.reachedIn(&m.Bar, o.side):
		d.doubts.Skipped.add(m.Start)
	}
}

// withdrawnOrder is an order that was cancelled since the last bar.
type withdrawnOrder struct {
	*order
	at market.Timestamp
}

// noteWithdrawn remembers o if a request has just cancelled it.
func (c *paperCore) noteWithdrawn(d *recordedBook, o *order) {
	if d.kind == barData && o.status == StatusCancelled && c.decided != 0 && c.decided > d.seen &&
		o.tif != market.AtClose && len(d.withdrawn) < maxBarChanges {
		d.withdrawn = append(d.withdrawn, withdrawnOrder{o, c.decided})
	}
}

// countWithdrawn counts the orders that were cancelled during b, and might have filled before that.
func (d *recordedBook) countWithdrawn(b *feeds.Bar) {
	cutoff := d.cutoff(b)
	for _, w := range d.withdrawn {
		if w.at > cutoff && w.decided < b.End && w.terms.reachedIn(b, w.side) {
			d.doubts.Skipped.add(b.Start)
		}
	}
	d.withdrawn = nil
}
