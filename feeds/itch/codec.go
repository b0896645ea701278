package itch

import (
	"encoding/binary"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// Codec is the feeds.Codec for ITCH 5.0, which builds books from individual orders. Create one per
// Channel with NewCodec.
//
// Each message is a complete batch of depth changes. Quotes are published once per datagram. ITCH
// timestamps are read as time since midnight UTC, on the date that puts them closest to the receive
// time. Without a receive time they remain times of day.
type Codec struct {
	orders   orders
	byLocate []located // zero for locate codes not assigned in this epoch
	bySymbol map[uint64]*symbolBook
	midnight market.Timestamp
	preOpen  bool // from the start of messages until system hours or the first release of a symbol
	levels   int  // limit per side
}

// located holds both addresses of a symbol, so that neither cache miss has to wait for the other.
type located struct {
	book  *symbolBook
	state *feeds.BookState
}

// symbolBook is the book and halt state of one symbol. The fields before the book's levels fill one
// cache line.
type symbolBook struct {
	state    *feeds.BookState // nil if the symbol was rejected
	unlisted error            // why the symbol was rejected; reported at its first order
	symbol   uint64
	locate   int32 // -1 until assigned in this epoch
	haltedOn uint8 // one bit for each market with an operational halt
	book     ladder
}

// MaxOrders is the default limit on live orders in a Codec. A Nasdaq trading day has two to three
// million at a time.
const MaxOrders = 1 << 23

// NewCodec returns an empty Codec for at most the given number of live orders, or MaxOrders if that
// is not positive. If an order exceeds the limit, the order book of its symbol is taken out of
// service.
func NewCodec(orders int) *Codec {
	if orders <= 0 {
		orders = MaxOrders
	}
	return &Codec{orders: newOrders(orders), bySymbol: map[uint64]*symbolBook{}}
}

// Orders returns the number of live orders.
func (c *Codec) Orders() int { return c.orders.live }

// Check validates the type and length of msg. A known type must have exactly its specified length.
func (*Codec) Check(msg []byte) feeds.Judgement {
	switch size := sizes[msg[0]]; {
	case size == 0:
		return feeds.UnknownType
	case len(msg) != int(size):
		return feeds.BadLength
	}
	return feeds.KnownType
}

// Apply applies one message to the books, and publishes any trade or trading status in it.
func (c *Codec) Apply(d *feeds.BookSet, msg []byte) {
	c.preload(msg)
	d.Time(c.time(d, msg))
	switch msg[0] {
	case addOrder, addAttributed:
		c.add(d, msg)
	case orderExecuted:
		c.execute(d, msg)
	case executedAtPrice:
		c.executeAt(d, msg)
	case orderCancel:
		c.cancel(d, msg)
	case orderDelete:
		c.delete(d, msg)
	case orderReplace:
		c.replace(d, msg)
	case trade:
		c.trade(d, msg)
	case crossTrade:
		c.cross(d, msg)
	case stockDirectory:
		c.listed(d, locateOf(msg), msg[11:])
	case systemEvent:
		c.systemEvent(d, msg[11])
	case tradingAction:
		c.tradingAction(d, msg)
	case operationalHalt:
		c.operationalHalt(d, msg)
	case declineStatus:
		circuitBreaker(d, msg[11])
	}
}

func locateOf(msg []byte) int       { return int(binary.BigEndian.Uint16(msg[1:])) }
func refOf(msg []byte) uint64       { return binary.BigEndian.Uint64(msg[11:]) }
func u32(msg []byte, at int) uint32 { return binary.BigEndian.Uint32(msg[at:]) }

// time returns the timestamp of msg, with the date taken from the receive time.
func (c *Codec) time(d *feeds.BookSet, msg []byte) market.Timestamp {
	since := TimeOf(msg)
	recv := d.Recv()
	if recv == 0 {
		return since
	}
	if t := c.midnight + since; t-recv <= halfDay && recv-t <= halfDay {
		return t
	}
	c.midnight = recv - recv%day
	switch t := c.midnight + since; {
	case t-recv > halfDay:
		c.midnight -= day
	case recv-t > halfDay:
		c.midnight += day
	}
	return c.midnight + since
}

// at returns the symbol with the given locate code, or nil.
func (c *Codec) at(locate int) *symbolBook {
	if locate >= len(c.byLocate) {
		return nil
	}
	return c.byLocate[locate].book
}

// preload reads from each cache line that applying msg is likely to need. With thousands of symbols
// they are all cache misses, which overlap here and would otherwise come one after another. The
// result and the directive only keep the compiler from removing the loads.
//
//go:noinline
func (c *Codec) preload(msg []byte) uint32 {
	locate := locateOf(msg)
	if len(msg) < headSize+8 || locate >= len(c.byLocate) || c.byLocate[locate].state == nil {
		return 0
	}
	p, state := c.byLocate[locate].book, c.byLocate[locate].state
	first, second := side(0), side(1)
	if msg[0] == addOrder || msg[0] == addAttributed {
		first, _ = sideFrom(msg[19])
		second = first
	}
	return c.orders.slot(refOf(msg)).shares + uint32(state.Own()) + uint32(p.locate) + p.book.preload(first) + p.book.preload(second)
}

// bookFor returns the book for msg, which refers to order ref, or nil if msg must not be applied.
func (c *Codec) bookFor(d *feeds.BookSet, msg []byte, ref uint64) *symbolBook {
	p := c.at(locateOf(msg))
	if p == nil {
		c.unknownLocate(d, ref)
		return nil
	}
	if p.state == nil || !d.Applies(p.state) {
		return nil
	}
	return p
}

// unknownLocate handles an order message whose locate code has not been assigned.
func (c *Codec) unknownLocate(d *feeds.BookSet, ref uint64) {
	if !d.Exact() {
		d.Counts.Unapplied++
		return
	}
	d.Counts.UnknownOrders++
	if o := c.orders.find(ref); o != nil {
		c.contradict(d, c.at(int(o.locate)), "order of another symbol")
	}
}

// contradict marks the book of p Suspect, if it exists and is in sequence.
func (c *Codec) contradict(d *feeds.BookSet, p *symbolBook, kind string) {
	if p != nil && p.state != nil && d.Exact() && p.state.Own() == feeds.Live {
		d.Contradict(p.state, kind)
	}
}

// contradictBoth marks Suspect both p and the book of o, since either may be wrong.
func (c *Codec) contradictBoth(d *feeds.BookSet, p *symbolBook, o *order, kind string) {
	q := c.at(int(o.locate))
	c.contradict(d, p, kind)
	c.contradict(d, q, kind)
}

// findOrder returns order ref. If p has no such order, it marks p Suspect and returns nil.
func (c *Codec) findOrder(d *feeds.BookSet, p *symbolBook, ref uint64) *order {
	o := c.orders.find(ref)
	switch {
	case o == nil:
		d.UnknownOrder(p.state)
	case int32(o.locate) != p.locate:
		c.contradictBoth(d, p, o, "order of another symbol")
		return nil
	}
	return o
}

// changed finishes an update of p: it checks for a crossed book and schedules a quote.
func (c *Codec) changed(d *feeds.BookSet, p *symbolBook) {
	d.Applied(p.state)
	if p.book.lockedOrCrossed {
		d.Judge(p.state)
	}
	d.Touch(p.state)
}

// listed returns the book of symbol and assigns it the locate code on first use. If the two
// conflict with an earlier assignment, it marks both books Suspect and returns nil.
func (c *Codec) listed(d *feeds.BookSet, locate int, symbol []byte) *symbolBook {
	name := binary.BigEndian.Uint64(symbol)
	p := c.at(locate)
	if p != nil && p.symbol == name {
		return p
	}
	known := c.bySymbol[name]
	if p != nil || known != nil && known.locate >= 0 {
		c.contradict(d, p, "locate code of another symbol")
		c.contradict(d, known, "symbol under another locate code")
		return nil
	}
	if known == nil {
		known = c.addSymbol(d, name)
	}
	known.locate = int32(locate)
	for len(c.byLocate) <= locate {
		c.byLocate = append(c.byLocate, located{})
	}
	c.byLocate[locate] = located{known, known.state}
	return known
}

// addSymbol creates the book of a new symbol.
func (c *Codec) addSymbol(d *feeds.BookSet, name uint64) *symbolBook {
	p := &symbolBook{symbol: name}
	c.levels = d.Limits().Levels
	text := binary.BigEndian.AppendUint64(nil, name)
	for len(text) > 0 && text[len(text)-1] == ' ' {
		text = text[:len(text)-1]
	}
	i, err := market.Listed(d.Venue(), market.Symbol(text))
	if err == nil {
		p.state, err = d.Seat(i, &p.book, feeds.Live)
	}
	if err != nil {
		p.unlisted = err
		return p
	}
	c.bySymbol[name] = p
	return p
}

// endDay empties every Live book and publishes the removed levels.
func (c *Codec) endDay(d *feeds.BookSet) {
	if !d.Exact() {
		return
	}
	for _, e := range c.byLocate {
		p := e.book
		if p == nil || p.state == nil || p.state.Own() != feeds.Live {
			continue
		}
		for _, side := range [2]market.Side{market.Buy, market.Sell} {
			for i := p.book.Len(side) - 1; i >= 0; i-- {
				last := i == 0 && (side == market.Sell || p.book.Len(market.Sell) == 0)
				d.Level(p.state, side, p.book.Level(side, i).Price, 0, last)
			}
		}
		p.book.clear()
		d.Touch(p.state)
	}
	c.orders.clear()
}

// Flush does nothing, because [feeds.Channel] itself publishes the changed order books after each
// datagram.
func (*Codec) Flush(*feeds.BookSet) {}

// Reset empties every book and clears the locate codes, which are valid for one day.
func (c *Codec) Reset(*feeds.BookSet) {
	c.preOpen = false
	c.orders.clear()
	for _, e := range c.byLocate {
		if p := e.book; p != nil {
			p.book.clear()
			p.locate, p.haltedOn = -1, 0
		}
	}
	clear(c.byLocate)
	c.byLocate = c.byLocate[:0]
}
