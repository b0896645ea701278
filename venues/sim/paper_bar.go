package sim

import (
	"cmp"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// An order sent this soon after a bar's start, and within its first tenth, is in time for the open.
// A client that waits for a cancel at one bar's close must not miss the next bar.
const openGrace = market.Timestamp(time.Second)

// barMatch is the state of matching one instrument's orders against one bar.
type barMatch struct {
	feeds.Bar
	cutoff market.Timestamp // orders that were sent by then are in time for the open
	orders []*order         // in time for the bar, in time priority
	midBar []*order         // sent or replaced during the bar, in time priority
	stops  []*order         // triggered in the bar
	late   []*order         // those of stops that were triggered after the open
	before market.Qty       // what the order that is being matched had executed
}

// matchBar fills orders: first at the open, then the stops within the bar's range, and last
// the limit orders. The path inside a bar is unknown, so this assumes that stops are reached first.
func (c *paperCore) matchBar(d *recordedBook, b feeds.Bar) {
	m := &c.inBar
	m.begin(d, b)
	for _, o := range m.orders {
		if o.tif == market.Day && o.typ != market.Market && o.expires == 0 {
			o.expires = c.dayEnd(o, b.Start)
		}
	}
	c.expireBy(b.Start)
	c.matchEach(d, m.orders, (*paperCore).matchOpen)
	c.matchEach(d, m.orders, (*paperCore).matchStop)
	c.matchEach(d, m.midBar, (*paperCore).matchMidBarStop)
	c.matchEach(d, m.orders, (*paperCore).matchLimit)
	c.matchEach(d, m.midBar, (*paperCore).matchMidBarLimit)
	c.matchClose(d)
	c.expireBy(b.End)
}

func (c *paperCore) matchEach(d *recordedBook, list []*order, step func(*paperCore, *recordedBook, *order)) {
	for _, o := range list {
		if o.status.Open() {
			c.inBar.before = o.cum
			step(c, d, o)
		}
	}
}

func (m *barMatch) begin(d *recordedBook, b feeds.Bar) {
	m.Bar, m.orders, m.stops, m.late = b, m.orders[:0], m.stops[:0], m.late[:0]
	m.cutoff, m.midBar = d.cutoff(&b), m.midBar[:0]
	for _, list := range [...]*[]*order{&d.stops, &d.parked, &d.rest[0], &d.rest[1]} {
		for _, o := range *list {
			if o.decided <= m.cutoff {
				m.orders = append(m.orders, o)
			} else if o.decided < b.End {
				m.midBar = append(m.midBar, o)
			}
		}
	}
	if len(m.orders)+len(m.midBar) > 1 {
		slices.SortFunc(m.orders, byPriority)
		slices.SortFunc(m.midBar, byPriority)
	}
}

func byPriority(a, b *order) int { return cmp.Compare(a.priority, b.priority) }

// expireBy expires the bar's day orders whose day has ended by t.
func (c *paperCore) expireBy(t market.Timestamp) {
	for _, o := range c.inBar.orders {
		if o.expires != 0 && o.expires < t {
			c.expireOne(o)
		}
	}
}

// stopWon reports whether a stop has filled in this bar for which the limit order o may be the
// target. The client would have cancelled o by now.
func (m *barMatch) stopWon(o *order) bool {
	return o.typ == market.Limit && slices.ContainsFunc(m.stops, func(s *order) bool {
		return s.cum > 0 && s.account == o.account && s.side == o.side
	})
}

// restingAt returns the price at which o waits as a maker, or 0.
func (o *order) restingAt() market.Price {
	switch {
	case o.resting:
		return o.px
	case o.untriggered():
		return o.takeProfit
	}
	return 0
}

func (c *paperCore) matchOpen(d *recordedBook, o *order) {
	m := &c.inBar
	if o.untriggered() && o.triggersAt(m.Open) {
		c.activate(d, o)
		m.stops = append(m.stops, o)
	}
	switch {
	case !o.resting && !o.untriggered():
		c.matchAt(d, o, m.Open)
	case through(o.side, m.Open, o.restingAt()):
		c.execute(o, o.leaves(), m.Open, true)
	}
	m.noteFill(d, o, m.Open)
}

func (c *paperCore) matchStop(d *recordedBook, o *order) {
	m := &c.inBar
	if !o.untriggered() || !o.triggersAt(worse(o.side, m.Low, m.High)) {
		return
	}
	if through(o.side, worse(o.side.Opposite(), m.Low, m.High), o.takeProfit) {
		d.doubts.Assumed.add(m.Start)
	}
	c.activate(d, o)
	m.stops, m.late = append(m.stops, o), append(m.late, o)
	c.matchAt(d, o, o.stop)
	m.noteFill(d, o, o.stop)
}

func (c *paperCore) matchLimit(d *recordedBook, o *order) {
	m := &c.inBar
	best := worse(o.side.Opposite(), m.Low, m.High)
	if slices.Contains(m.late, o) { // only the close is known to come after the trigger
		best = m.Close
	}
	if px := o.restingAt(); through(o.side, best, px) && !m.stopWon(o) {
		c.execute(o, o.leaves(), px, true)
		m.noteFill(d, o, px)
	}
}
