package sim

import (
	"slices"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// This file matches paper orders against books and trades. Any report can fire a fault that
// disconnects the client and cancels its orders, so loops work on copies and check each order.

// match fills o from the displayed levels, then queues or cancels the remainder.
func (c *paperCore) match(d *recordedBook, o *order) {
	if _, takes := c.takes(o.sym, o.side, o.px); o.post && takes { // it was parked on arrival
		c.drop(o, "post_only")
		return
	}
	other := d.of(o.side.Opposite())
	if o.tif != market.FOK || other.available(o) >= o.qty {
		c.takeFrom(other, o)
	}
	o.trigger = 0
	c.placeRemainder(d, o)
}

// placeRemainder queues or cancels what is left of an order that has had its first chance to trade.
func (c *paperCore) placeRemainder(d *recordedBook, o *order) {
	switch {
	case !o.status.Open():
	case o.typ == market.Market:
		c.endImmediate(o, "market")
	case o.immediate():
		c.endImmediate(o, o.tif.String())
	case o.market(): // a triggered stop takes size as it appears
		d.parked = append(d.parked, o)
	default:
		o.resting, o.ahead = true, c.queueAt(d, o)
		d.queue(o)
	}
}

// queueAt returns the quantity ahead of an order that joins its price level now.
func (c *paperCore) queueAt(d *recordedBook, o *order) market.Qty {
	s := d.of(o.side)
	if best := s.best(); c.history && best != nil && s.ahead(best.px, o.px) {
		return feeds.SaturatedQty // unknown until a quote shows the level
	}
	return s.at(o.px)
}

// available returns how much of o could be filled.
func (s *recordedSide) available(o *order) market.Qty {
	var sum market.Qty
	for i := len(s.levels) - 1; i >= 0 && sum < o.qty && o.accepts(s.levels[i].px); i-- {
		sum += min(s.levels[i].free(), o.qty-sum)
	}
	return sum
}

// takeFrom fills o from the levels of s, as a taker at their prices or, if o was resting, as a
// maker at its own price.
func (c *paperCore) takeFrom(s *recordedSide, o *order) {
	for i := len(s.levels) - 1; i >= 0 && o.status.Open() && (o.funded == 0 || o.cum < o.funded); i-- {
		l := &s.levels[i]
		px := l.px
		if o.trigger != 0 { // feeds often report a trade before they remove the levels it took
			px = worse(o.side, px, o.trigger)
		}
		if !o.accepts(px) || o.resting && px == o.px && o.ahead > 0 {
			return
		}
		q := min(o.leaves(), l.free())
		if q == 0 {
			continue
		}
		l.take(q)
		if o.resting {
			c.execute(o, q, o.px, true)
		} else {
			c.take(o, q, px)
		}
	}
}

// advance caps the queue ahead of the orders at px at the newly displayed quantity.
func (d *recordedBook) advance(side market.Side, px market.Price, qty market.Qty) {
	for _, o := range *d.resting(side) {
		if o.px == px {
			o.ahead = min(o.ahead, qty)
		}
	}
}

// advanceToBest is like advance after a quote, which says nothing about worse prices.
func (d *recordedBook) advanceToBest() {
	for _, list := range d.rest {
		for _, o := range list {
			s := d.of(o.side)
			if best := s.best(); best == nil || !s.ahead(best.px, o.px) {
				o.ahead = min(o.ahead, s.at(o.px))
			}
		}
	}
}

// requeue sends every resting order to the back of its queue, after the book was rebuilt.
func (c *paperCore) requeue(d *recordedBook) {
	for _, list := range d.rest {
		for _, o := range list {
			o.ahead = c.queueAt(d, o)
		}
	}
}

// matchBook fills the resting orders that the other side has crossed, then matches the parked
// orders and any stops that the new prices trigger.
func (c *paperCore) matchBook(d *recordedBook) {
	if !d.matches() {
		return
	}
	for _, side := range [2]market.Side{market.Buy, market.Sell} {
		list, other := *d.resting(side), d.of(side.Opposite())
		if best := other.best(); best == nil || len(list) == 0 || !list[0].accepts(best.px) {
			continue
		}
		for _, o := range slices.Clone(list) {
			c.takeFrom(other, o)
		}
	}
	c.release(d)
	c.triggerOnQuotes(d)
}

// release matches the parked orders of d against its levels.
func (c *paperCore) release(d *recordedBook) {
	parked := d.parked
	d.parked = nil
	for _, o := range parked {
		if o.status.Open() {
			c.match(d, o)
		}
	}
}

// triggerOnQuotes activates the stops that the whole spread has reached. Until the instrument has
// traded, the price at which the stop would fill is enough, because the data may have no trades.
func (c *paperCore) triggerOnQuotes(d *recordedBook) {
	reached := func(o *order) bool {
		side := o.side
		if d.last == 0 {
			side = side.Opposite()
		}
		best := d.of(side).best()
		return best != nil && o.triggersAt(best.px)
	}
	for d.matches() {
		i := slices.IndexFunc(d.stops, reached)
		if i < 0 {
			return
		}
		o := d.stops[i]
		c.activate(d, o)
		c.match(d, o)
	}
}

// matchTrade applies a recorded trade to the resting orders and the stops. Without a book, the
// trade also sets the price for the orders that were waiting for one.
func (c *paperCore) matchTrade(d *recordedBook, t feeds.Trade) {
	c.fillResting(d, t, market.Buy)
	c.fillResting(d, t, market.Sell)
	for {
		i := slices.IndexFunc(d.stops, func(o *order) bool { return o.triggersAt(t.Price) })
		if i < 0 {
			break
		}
		o := d.stops[i]
		c.activate(d, o)
		o.trigger, d.parked = t.Price, append(d.parked, o)
	}
	if d.matches() {
		c.release(d)
	}
	if d.kind != tradeData {
		return
	}
	for _, o := range slices.Clone(d.parked) {
		if o.status.Open() && c.fundedAt(o, t.Price) {
			c.matchAt(d, o, t.Price)
		}
	}
}

// matchAt gives an order its first chance to trade where there is no book: it fills at px if its
// limit allows.
func (c *paperCore) matchAt(d *recordedBook, o *order, px market.Price) {
	d.drop(o)
	o.trigger = 0
	if o.accepts(px) {
		c.take(o, o.leaves(), px)
	}
	c.placeRemainder(d, o)
}

// fillResting fills the resting orders of one side with at most the size of the trade. A trade
// through an order's price fills it directly. A trade at its price first consumes the queue ahead,
// and is ignored if the queue is unknown or the aggressor was on the order's own side.
func (c *paperCore) fillResting(d *recordedBook, t feeds.Trade, side market.Side) {
	list, used := *d.resting(side), market.Qty(0)
	if len(list) == 0 || !list[0].accepts(t.Price) {
		return
	}
	for _, o := range slices.Clone(list) {
		atPrice := o.px == t.Price
		if !o.accepts(t.Price) || atPrice && (t.Aggressor == side || d.kind != bookData) {
			continue
		}
		avail := t.Qty - used
		if atPrice {
			avail -= min(o.ahead, avail)
			o.ahead -= min(o.ahead, t.Qty)
		}
		if q := min(o.leaves(), avail); q > 0 {
			used += q
			c.execute(o, q, o.px, true)
		}
	}
}
