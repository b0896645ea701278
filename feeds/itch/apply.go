package itch

import (
	"encoding/binary"

	"github.com/failshut/failshut/feeds"
)

func (c *Codec) add(d *feeds.BookSet, msg []byte) {
	p := c.listed(d, locateOf(msg), msg[24:])
	if p != nil && p.state == nil && p.unlisted != nil {
		d.RefuseSymbol(p.unlisted)
		p.unlisted = nil
	}
	if p == nil || p.state == nil || !d.Applies(p.state) {
		return
	}
	o := order{ref: refOf(msg), shares: u32(msg, 20), price: u32(msg, 32), locate: uint16(p.locate), live: true}
	var known bool
	if o.side, known = sideFrom(msg[19]); !known {
		d.Contradict(p.state, "order without side")
		return
	}
	if twin := c.orders.find(o.ref); twin != nil {
		c.contradictBoth(d, p, twin, "order added twice")
		return
	}
	if c.insert(d, p, o) {
		c.changed(d, p)
	}
}

// insert adds o to the book of p. Its reference number must be unused.
func (c *Codec) insert(d *feeds.BookSet, p *symbolBook, o order) bool {
	if !c.validOrder(d, p, o) {
		return false
	}
	now, ok := p.book.add(o.side, o.price, o.shares, c.levels)
	if !ok {
		d.Refuse(p.state, "too many levels")
		return false
	}
	if now > maxShares {
		d.Counts.Saturated++
	}
	c.orders.add(o)
	d.Level(p.state, o.side.market(), priceOf(o.price), qtyOf(now), true)
	return true
}

// validOrder checks the size and price of a new order, and the limit on live orders.
func (c *Codec) validOrder(d *feeds.BookSet, p *symbolBook, o order) bool {
	switch {
	case o.shares == 0:
		d.Contradict(p.state, "order without shares")
	case o.price == 0:
		d.Refuse(p.state, "order without price")
	case c.orders.live >= c.orders.limit:
		d.Refuse(p.state, "too many orders")
	default:
		return true
	}
	return false
}

func (c *Codec) execute(d *feeds.BookSet, msg []byte) {
	p := c.bookFor(d, msg, refOf(msg))
	if p == nil {
		return
	}
	if o, ok := c.reduceOrder(d, p, msg); ok {
		c.publishTrade(d, p, o, o.price, u32(msg, 19))
		c.changed(d, p)
	}
}

// executeAt handles an execution with an explicit price. That price is used only for the trade; the
// shares are removed from the level at the order's price.
func (c *Codec) executeAt(d *feeds.BookSet, msg []byte) {
	p := c.bookFor(d, msg, refOf(msg))
	if p == nil {
		return
	}
	if o, ok := c.reduceOrder(d, p, msg); ok {
		if msg[31] == printable {
			c.publishTrade(d, p, o, u32(msg, 32), u32(msg, 19))
		}
		c.changed(d, p)
	}
}

func (c *Codec) cancel(d *feeds.BookSet, msg []byte) {
	p := c.bookFor(d, msg, refOf(msg))
	if p == nil {
		return
	}
	if _, ok := c.reduceOrder(d, p, msg); ok {
		c.changed(d, p)
	}
}

// reduceOrder removes the shares in msg from the order it refers to, and returns the order as it
// was before.
func (c *Codec) reduceOrder(d *feeds.BookSet, p *symbolBook, msg []byte) (order, bool) {
	resting := c.findOrder(d, p, refOf(msg))
	if resting == nil {
		return order{}, false
	}
	shares, o := u32(msg, 19), *resting
	if shares > o.shares {
		d.Contradict(p.state, "more taken than rests")
		return order{}, false
	}
	if shares == o.shares {
		c.orders.remove(resting)
	} else {
		resting.shares -= shares
	}
	c.reduceLevel(d, p, o, shares, true)
	return o, true
}

// reduceLevel removes shares from the price level of o.
func (c *Codec) reduceLevel(d *feeds.BookSet, p *symbolBook, o order, shares uint32, complete bool) {
	now := p.book.take(o.side, o.price, shares)
	d.Level(p.state, o.side.market(), priceOf(o.price), qtyOf(now), complete)
}

func (c *Codec) delete(d *feeds.BookSet, msg []byte) {
	p := c.bookFor(d, msg, refOf(msg))
	if p == nil {
		return
	}
	resting := c.findOrder(d, p, refOf(msg))
	if resting == nil {
		return
	}
	o := *resting
	c.orders.remove(resting)
	c.reduceLevel(d, p, o, o.shares, true)
	c.changed(d, p)
}

// replace is a deletion and an addition in one batch: the new order inherits symbol and side.
func (c *Codec) replace(d *feeds.BookSet, msg []byte) {
	p := c.bookFor(d, msg, refOf(msg))
	if p == nil {
		return
	}
	resting := c.findOrder(d, p, refOf(msg))
	if resting == nil {
		return
	}
	old := *resting
	o := order{ref: binary.BigEndian.Uint64(msg[19:]), shares: u32(msg, 27), price: u32(msg, 31), side: old.side, locate: old.locate, live: true}
	if o.ref != old.ref {
		if twin := c.orders.find(o.ref); twin != nil {
			c.contradictBoth(d, p, twin, "order added twice")
			return
		}
	}
	c.orders.remove(resting)
	c.reduceLevel(d, p, old, old.shares, false)
	if c.insert(d, p, o) {
		c.changed(d, p)
	}
}

// publishTrade publishes an execution against the resting order o.
func (c *Codec) publishTrade(d *feeds.BookSet, p *symbolBook, o order, price, shares uint32) {
	if shares > 0 {
		d.Trade(p.state, priceOf(price), qtyOf(uint64(shares)), o.side.market().Opposite())
	}
}

// trade publishes an execution against a hidden order. The book does not change.
func (c *Codec) trade(d *feeds.BookSet, msg []byte) {
	p := c.listed(d, locateOf(msg), msg[24:])
	if shares := u32(msg, 20); p != nil && p.state != nil && shares > 0 {
		d.Trade(p.state, priceOf(u32(msg, 32)), qtyOf(uint64(shares)), 0)
	}
}

// cross publishes an auction trade, unless it has no shares.
func (c *Codec) cross(d *feeds.BookSet, msg []byte) {
	p := c.listed(d, locateOf(msg), msg[19:])
	if shares := binary.BigEndian.Uint64(msg[11:]); p != nil && p.state != nil && shares > 0 {
		if shares > maxShares {
			d.Counts.Saturated++
		}
		d.Trade(p.state, priceOf(u32(msg, 27)), qtyOf(shares), 0)
	}
}
