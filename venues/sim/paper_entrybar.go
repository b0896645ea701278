package sim

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// This file applies a bracket's first exit order to the bar in which its entry filled. The client
// learns of that fill only at the close, but in a live market it would have sent the exit at once.
// The same holds for a stop that returns after it has made way for an exit. That exit then takes the
// place of the entry, and is on the side of the stop.

// bracketEntry records the part of a bar that follows the fill of a bracket's entry order.
type bracketEntry struct {
	order *order
	px    market.Price // market price at the fill
	best  market.Price // the most profitable price that is certain to come after the fill
	worst market.Price // the least profitable price that may come after it
	sure  market.Price // the least profitable price that is certain to
}

// noteFill records o as a possible entry of a bracket, if it has filled with the market at px. A
// market that has moved from the open to px has its extreme in that direction still to come. The
// other extreme may be past, so only the close is known on that side. An immediate order counts even
// if it has missed its limit.
func (m *barMatch) noteFill(d *recordedBook, o *order, px market.Price) {
	if o.cum == m.before && !o.immediate() || o.bracket == (risk.Cause{}) {
		return
	}
	e := bracketEntry{order: o, px: px, best: worse(o.side, m.Low, m.High), worst: worse(o.side.Opposite(), m.Low, m.High)}
	switch e.sure = e.worst; {
	case o.typ == market.Stop && o.resting, through(o.side, px, m.Open):
		e.best = m.Close
	case px != m.Open:
		e.sure = m.Close
	}
	d.entries = append(d.entries, e)
}

// entryOf returns the index in d.entries of the entry that an order would close, or of the exit
// that it has made way for, or -1.
func (d *recordedBook) entryOf(a *account, bracket risk.Cause, side market.Side) int {
	return slices.IndexFunc(d.entries, func(e bracketEntry) bool {
		return e.order.bracket == bracket && e.order.account == a && (e.order.side != side || e.order.immediate())
	})
}

// exitsEntryBar reports whether r is the first exit order of an entry that filled in the last bar.
func (c *paperCore) exitsEntryBar(s *session, r *Request) bool {
	if r.Kind != NewOrder {
		return false
	}
	i, listed := c.indexOf(r.Symbol)
	return listed && c.books[i].entryOf(s.account, r.Bracket, r.Side) >= 0
}

// receiveAtOnce handles r without latency, so that the client has its fill before it sees the bar.
// The requests that r overtakes keep their sequence numbers.
func (c *paperCore) receiveAtOnce(s *session, r *Received, now market.Timestamp) {
	expected := s.in
	c.now = max(c.now, now)
	c.receive(r)
	if s.arrival > now {
		s.in = expected
	}
}

// matchEntryBar matches o against what followed its bracket's entry, and reports whether o has ended
// or triggered. If that reaches both exits, the stop wins.
func (c *paperCore) matchEntryBar(d *recordedBook, o *order) bool {
	i := d.entryOf(o.account, o.bracket, o.side)
	if i < 0 {
		return false
	}
	e, profit := d.entries[i], o.limitPrice()
	if e.order.side == o.side { // the entry stays, because several stops may return
		e = bracketEntry{px: e.px, best: e.px, worst: e.best, sure: e.best}
		o.bracket = risk.Cause{} // a replace comes after the bar
	} else {
		d.entries = slices.Delete(d.entries, i, i+1)
	}
	switch {
	case through(o.side, e.px, profit):
		c.take(o, o.leaves(), e.px)
	case o.untriggered() && o.triggersAt(e.worst):
		if !o.triggersAt(e.px) && (!o.triggersAt(e.sure) || through(o.side, e.best, profit)) {
			d.doubts.Assumed.add(d.barStart)
		}
		c.activate(d, o)
		c.matchAt(d, o, worse(o.side, o.stop, e.px))
		return true
	case through(o.side, e.best, profit):
		c.execute(o, o.leaves(), profit, true)
	}
	return !o.status.Open()
}
