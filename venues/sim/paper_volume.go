package sim

import (
	"slices"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// This file decides how much of a recorded market paper orders can take: nothing outside the sessions
// of its calendar or after its end, and of a bar at most its volume.

// reasonDelisted is the reject text of an order for an instrument after [PaperFeed.Delist].
const reasonDelisted = "delisted"

// LimitToVolume makes the fills in a bar of i take at most its volume together, if traded returns true
// for the bar's end. Such a bar without volume fills nothing, and orders wait for the next.
func (f *PaperFeed) LimitToVolume(i market.Instrument, traded func(end market.Timestamp) bool) {
	f.bookOf(i).traded = traded
}

// opensRoom sets how much of b orders can take, and reports whether they can fill in it.
func (d *recordedBook) opensRoom(b *feeds.Bar) bool {
	d.room = feeds.SaturatedQty
	if d.traded != nil && d.traded(b.End) {
		d.room = b.Volume
	}
	return !d.halted && d.room > 0 && d.inSession(b.Start, b.End)
}

// inSession reports whether any part of a period lies in a session of the book's calendar.
func (d *recordedBook) inSession(from, to market.Timestamp) bool {
	return d.sessions == nil || market.StampOf(d.sessions.Next(from.Time()).Open) < to
}

// countHeldBack counts a bar without volume if an order would otherwise have filled in it.
func (d *recordedBook) countHeldBack(b *feeds.Bar) {
	if d.room > 0 || d.halted || !d.inSession(b.Start, b.End) {
		return
	}
	for _, list := range [...][]*order{d.stops, d.parked, d.rest[0], d.rest[1]} {
		if slices.ContainsFunc(list, func(o *order) bool { return o.decided < b.End && o.terms.reachedIn(b, o.side) }) {
			d.doubts.Limited.add(d.barStart)
			return
		}
	}
}

// withinRoom returns the part of q that the volume of the last bar still allows o, in whole lots. A
// FOK order fills whole or not at all.
func (c *paperCore) withinRoom(o *order, q market.Qty) market.Qty {
	switch d := c.books[o.sym]; {
	case d.kind != barData || q <= d.room:
		return q
	case o.tif == market.FOK:
		return 0
	default:
		return c.symbols[o.sym].c.ToLot(d.room)
	}
}

// useRoom is withinRoom for a fill, which it takes from the bar.
func (c *paperCore) useRoom(o *order, q market.Qty) market.Qty {
	d := c.books[o.sym]
	if d.kind != barData || d.room == feeds.SaturatedQty {
		return q
	}
	allowed := c.withinRoom(o, q)
	if allowed < q {
		o.lacksVolume = true
		d.doubts.Limited.add(d.barStart)
	}
	d.room -= allowed
	return allowed
}

// endImmediate ends the rest of an order that may not rest. An order with Request.Trim expires if the
// volume has cut it, because a cancel would tell the client that the cash has.
func (c *paperCore) endImmediate(o *order, why string) {
	if !o.trim || !o.lacksVolume {
		c.drop(o, why)
		return
	}
	c.finish(o, StatusExpired, why)
	c.report(o, ExecExpired, nil)
}
