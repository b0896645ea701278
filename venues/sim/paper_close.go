package sim

import (
	"slices"
	"time"

	"github.com/failshut/failshut/market"
)

// This file fills the orders whose time in force is market.AtClose.

// shortestDay is the length of a daily bar on a day when the clocks go forward.
const shortestDay = market.Timestamp(23 * time.Hour)

// whyNoClose returns the reject text for an order at the close in a symbol, or "".
func (h *exchangeState) whyNoClose(sym int) string {
	c, paper := h.matcher.(*paperCore)
	if !paper {
		return "unsupported: " + market.AtClose.String()
	}
	if d := c.books[sym]; d.sessions == nil && (d.kind != barData || d.seen-d.barStart < shortestDay) {
		return "no closing time"
	}
	return ""
}

// closedSinceQuote reports whether a history file's last quote is from trading hours that have ended.
// An order that traded with it would avoid the gap to the next price.
func (c *paperCore) closedSinceQuote(sym int) bool {
	d := c.books[sym]
	if !c.history || d.kind != bookData || d.sessions == nil {
		return false
	}
	if _, open := d.sessions.Trading(c.now.Time()); open {
		return false
	}
	_, wasOpen := d.sessions.Trading(d.seen.Time())
	return wasOpen
}

// awaitClose keeps o until the next close: that of the session, or without a calendar that of the
// daily bar.
func (c *paperCore) awaitClose(d *recordedBook, o *order) {
	d.closing = append(d.closing, o)
	sessions := d.sessions
	if sessions == nil {
		return
	}
	session := sessions.Next(c.now.Time())
	if !session.End().After(c.now.Time()) {
		session = sessions.Next(session.Close)
	}
	o.closes = market.StampOf(session.End())
	if d.kind != barData {
		c.timers.add(o.closes, func() { c.matchLastPrice(d, o) })
	}
}

// matchLastPrice matches o against the last book or trade of its session.
func (c *paperCore) matchLastPrice(d *recordedBook, o *order) {
	switch {
	case !o.status.Open() || o.closes > c.now:
	case d.kind == tradeData:
		c.matchAt(d, o, d.last)
	case d.synced && !d.inBatch:
		d.drop(o)
		c.match(d, o)
	default:
		c.drop(o, "book not live")
	}
}

// matchClose fills the orders whose close is that of the bar. One whose session lacks its last bar
// expires.
func (c *paperCore) matchClose(d *recordedBook) {
	m := &c.inBar
	for _, o := range slices.Clone(d.closing) {
		switch {
		case !o.status.Open() || o.decided >= m.End || o.closes > m.End:
		case o.closes != 0 && o.closes <= m.Start:
			c.expireOne(o)
		default:
			if c.matchAt(d, o, m.Close); o.cum > 0 {
				d.entries = append(d.entries, bracketEntry{order: o, px: m.Close, best: m.Close, worst: m.Close, sure: m.Close})
			}
		}
	}
}
