package orders

import (
	"encoding/binary"
	"runtime"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/storage/binenc"
	"github.com/failshut/failshut/internal/util/attribution"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// A page stores each field as its difference from a guess: the same field of the previous order, or
// an earlier field of the same order. A right guess takes one bit. Checkpoints contain pages, so
// any change to this file needs a new stateVersion.

// newPage packs orders, which must be sorted and belong to one page.
func newPage(orders []*order) *page {
	p := &page{number: orders[0].pageNumber()}
	p.summarize(orders)
	c := pageCoder{page: p}
	c.Buf = make([]byte, 0, 64*len(orders))
	c.dated = slices.ContainsFunc(orders, (*order).needsDatedPage)
	c.head(len(orders))
	previous := &order{serial: p.number * pageOrders}
	for _, o := range orders {
		c.order(o, previous)
		previous = o
	}
	p.data = slices.Clone(c.Buf)
	return p
}

// len returns the number of orders in p.
func (p *page) len() int {
	c := pageCoder{Codec: binenc.Codec{Buf: p.data, Reading: true}}
	n := c.head(0)
	runtime.KeepAlive(p)
	return n
}

func firstExecOf(orders []*order) uint64 {
	first := uint64(noExecution)
	for _, o := range orders {
		for i := range o.execs {
			if e := &o.execs[i]; !e.stocked {
				first = min(first, e.nth)
			}
		}
	}
	return first
}

// pageReader decodes pages, reusing the memory of the orders. The zero value is ready to use.
type pageReader struct {
	room   []orderRoom
	orders []*order
}

// read returns the orders of p, which are valid until the next call.
func (r *pageReader) read(p *page) []*order {
	orders, _ := r.decode(p) // pages from a checkpoint were validated when it was loaded
	return orders
}

func (r *pageReader) decode(p *page) ([]*order, error) {
	c := pageCoder{page: p, Codec: binenc.Codec{Buf: p.data, Reading: true}}
	n := min(c.head(0), pageOrders)
	if len(r.room) < n {
		r.room, r.orders = make([]orderRoom, n), make([]*order, n)
	}
	clear(r.room[:n])
	orders, previous := r.orders[:n], &order{serial: p.number * pageOrders}
	for i := range orders {
		o := r.room[i].use()
		if c.order(o, previous); o.pageNumber() != p.number || i > 0 && o.serial <= previous.serial {
			c.Failf("order %d is out of sequence", i)
		}
		o.packed, o.toldClosed = true, true
		orders[i], previous = o, o
	}
	if len(orders) == 0 {
		c.Failf("no orders")
	}
	err := c.End(errState)
	runtime.KeepAlive(p)
	return orders, err
}

// pageCoder reads or writes the orders of a page. Bits are stored eight to a byte, ahead of the
// values that they announce.
type pageCoder struct {
	binenc.Codec
	page  *page
	dated bool // the orders have attributions, and the executions have times and fee sources

	bitsAt int  // when writing, the position of the current byte of bits
	bits   byte // when reading, that byte
	mask   byte // its next bit; 0 if it is used up

	lastExec    execution
	lastExecID  string
	text        strings.Builder // memory of the strings that were read
	words       []string
	instruments map[string]market.Instrument // parsed so far
}

// head reads or writes the number of orders. In a dated page a zero precedes it, which is invalid
// before state version 10.
func (c *pageCoder) head(orders int) int {
	if c.dated {
		c.Len(0)
	}
	n := c.Len(orders)
	if c.Reading && n == 0 {
		c.dated = true
		n = c.Len(0)
	}
	return n
}

func (o *order) needsDatedPage() bool {
	return o.isAttributed() || slices.ContainsFunc(o.execs, func(e execution) bool { return e.time != 0 || e.feeStated })
}

func (c *pageCoder) order(o, previous *order) {
	counter(c, &o.serial, previous.serial+1)
	c.terms(&o.New, &previous.New)
	c.cause(&o.cause, &previous.cause)
	counter(c, &o.ttl, previous.ttl)
	similar(c, &o.oid, previous.oid)
	amount(c, &o.qty, o.Qty)
	amount(c, &o.px, o.Price)
	counter(c, &o.w, previous.w)
	word(c, &o.why, previous.why)
	c.flags(o, previous)
	c.requests(o, previous)
	c.reports(o, previous)
	c.times(o, previous)
	if c.dated {
		c.attribution(&o.attribution, &previous.attribution)
	}
}

func (c *pageCoder) attribution(a, previous *attribution.Order) {
	counter(c, &a.Cause, previous.Cause)
	amount(c, &a.Bid, previous.Bid)
	amount(c, &a.Ask, a.Bid+previous.Ask-previous.Bid)
}

func (c *pageCoder) terms(n, previous *New) {
	similar(c, &n.ID, previous.ID)
	word(c, &n.Account, previous.Account)
	word(c, &n.Strategy, previous.Strategy)
	c.instrument(&n.Instrument, previous.Instrument)
	counter(c, &n.Side, previous.Side)
	counter(c, &n.Type, previous.Type)
	counter(c, &n.TIF, previous.TIF)
	amount(c, &n.Qty, previous.Qty)
	amount(c, &n.Price, previous.Price)
	amount(c, &n.StopPrice, previous.StopPrice)
	counter(c, &n.Decided, previous.Decided)
	c.cause(&n.Parent, &previous.Parent)
}

// flagFields lists the booleans of o that a closed order can have either way, the most variable
// first.
func (o *order) flagFields() [14]*bool {
	return [...]*bool{
		&o.Short, &o.closing, &o.PostOnly, &o.ReduceOnly, &o.arrived, &o.ownsOID, &o.paper,
		&o.foreign, &o.signed, &o.recovered, &o.again, &o.stuck, &o.toldUnknown, &o.toldDoubt,
	}
}

func (c *pageCoder) flags(o, previous *order) {
	now, before := o.flagFields(), previous.flagFields()
	var flipped uint64
	for i := range now {
		if *now[i] != *before[i] {
			flipped |= 1 << i
		}
	}
	counter(c, &flipped, 0)
	for i := range now {
		*now[i] = *before[i] != (flipped&(1<<i) != 0)
	}
	if !c.bit(o.difference != 0 || o.tries != 0 || o.absents != 0 || o.absentAt != 0 || o.synthetic != 0 ||
		o.toldQty != 0 || len(o.aliases) > 0 || len(o.replaceCauses) > 0) {
		return
	}
	counter(c, &o.difference, 0)
	counter(c, &o.tries, 0)
	counter(c, &o.absents, 0)
	counter(c, &o.absentAt, 0)
	amount(c, &o.synthetic, 0)
	amount(c, &o.toldQty, 0)
	for i := range length(c, &o.aliases, 0) {
		similar(c, &o.aliases[i].id, c.lastExecID)
		counter(c, &o.aliases[i].idx, 0)
	}
	last := &o.cause
	for i := range length(c, &o.replaceCauses, 0) {
		c.cause(&o.replaceCauses[i], last)
		last = &o.replaceCauses[i]
	}
}

func (c *pageCoder) requests(o, previous *order) {
	last := request{id: o.ID, qty: o.Qty, px: o.Price}
	for i := range length(c, &o.reqs, len(previous.reqs)) {
		q, like, orig := &o.reqs[i], &last, last.id
		if i < len(previous.reqs) {
			like = &previous.reqs[i]
		}
		if i == 0 {
			orig = ""
		}
		similar(c, &q.id, last.id)
		similar(c, &q.orig, orig)
		counter(c, &q.kind, like.kind)
		counter(c, &q.ev, like.ev)
		amount(c, &q.qty, last.qty)
		if q.kind == kindCancel {
			last.px = 0
		}
		amount(c, &q.px, last.px)
		if c.bit(q.stop != 0 || q.due != 0 || q.held || q.again) {
			amount(c, &q.stop, last.stop)
			counter(c, &q.due, o.Decided)
			q.held, q.again = c.bit(q.held), c.bit(q.again)
		}
		last = *q
	}
}

// reports covers what the venue has reported: the identity of each report, the executions and the
// totals.
func (c *pageCoder) reports(o, previous *order) {
	seen, like := o.seen.sorted(), previous.seen.few
	for i := range length(c, &seen, len(like)) {
		r, kind := &seen[i], ExecTrade
		if i < len(like) {
			kind = like[i].kind
		}
		similar(c, &r.exec, c.lastExecID)
		counter(c, &r.kind, kind)
		if c.bit(r.cum != 0) {
			amount(c, &r.cum, o.qty)
		}
		c.lastExecID = r.exec
	}
	if c.Reading {
		o.seen.restore(seen)
	}
	cum, cost := c.executions(o, len(previous.execs), seen)
	for i := range length(c, &o.execKeys, len(o.execs)) {
		k, like := &o.execKeys[i], execKey{id: c.lastExecID}
		if i < len(o.execs) {
			like.id = o.execs[i].id
		}
		similar(c, &k.id, like.id)
		if c.bit(k.sym.Valid() || k.day != 0) {
			c.instrument(&k.sym, o.Instrument)
			counter(c, &k.day, c.lastExec.day)
		}
	}
	amount(c, &o.cum, cum)
	counter(c, &o.cost.hi, cost.hi)
	counter(c, &o.cost.lo, cost.lo)
	amount(c, &o.greatest, o.cum)
	amount(c, &o.worst, o.cum)
	if c.bit(o.toldPrice != 0) {
		amount(c, &o.toldPrice, o.px)
	}
}

// executions returns the quantity and cost that the executions add up to.
func (c *pageCoder) executions(o *order, guess int, seen []seenReport) (cum market.Qty, cost product) {
	for i := range length(c, &o.execs, guess) {
		e, last := &o.execs[i], &c.lastExec
		for len(seen) > 0 && seen[0].kind != ExecTrade {
			seen = seen[1:]
		}
		id := last.id
		if len(seen) > 0 {
			id, seen = seen[0].exec, seen[1:]
		}
		similar(c, &e.id, id)
		counter(c, &e.nth, last.nth+1)
		amount(c, &e.qty, o.qty-cum)
		if o.px != 0 {
			last.px = o.px
		}
		amount(c, &e.px, last.px)
		hi, lo := e.fee.Words()
		lastHi, lastLo := last.fee.Words()
		counter(c, &hi, lastHi)
		amount(c, &lo, lastLo)
		e.fee = market.NotionalFromWords(hi, lo)
		counter(c, &e.day, last.day)
		if c.dated {
			amount(c, &e.time, last.time)
			e.feeStated = c.bit(e.feeStated)
		}
		e.gone, e.synthetic, e.stocked = c.bit(e.gone), c.bit(e.synthetic), c.bit(e.stocked)
		if *last = *e; !e.gone {
			cum += e.qty
			cost.add(e.qty, e.px)
		}
	}
	return cum, cost
}

func (c *pageCoder) times(o, previous *order) {
	counter(c, &o.round, previous.round)
	counter(c, &o.named, previous.named)
	counter(c, &o.heard, o.Decided)
	counter(c, &o.opened.lsn, previous.lastLSN+1)
	counter(c, &o.lastLSN, o.opened.lsn+previous.lastLSN-previous.opened.lsn)
	wall := int64(0)
	if c.bit(o.opened.wall != 0) {
		wall = o.opened.wall
		counter(c, &wall, previous.opened.wall+o.Decided-previous.Decided)
	}
	o.opened.wall = wall

	p := c.page
	at := slices.Index(p.overs, o.over)
	if at < 0 && !c.Reading {
		at, p.overs = len(p.overs), append(p.overs, o.over)
	}
	if counter(c, &at, 0); at < 0 || at >= len(p.overs) {
		c.Failf("closing day %d does not exist", at)
		return
	}
	o.over = p.overs[at]
}

// bit writes v and returns it, or returns the bit that it has read.
func (c *pageCoder) bit(v bool) bool {
	if c.mask == 0 {
		c.nextBits()
	}
	if c.Reading {
		v = c.bits&c.mask != 0
	} else if v {
		c.Buf[c.bitsAt] |= c.mask
	}
	c.mask <<= 1
	return v
}

func (c *pageCoder) nextBits() {
	var next [1]byte
	c.bitsAt, c.mask = len(c.Buf), 1
	c.Fixed(next[:])
	c.bits = next[0]
}

type integer interface {
	~int | ~int8 | ~int32 | ~int64 | ~uint8 | ~uint32 | ~uint64
}

// counter reads or writes an integer. Differences wrap around, so any value survives.
func counter[N integer](c *pageCoder, v *N, guess N) {
	if !c.bit(*v != guess) {
		*v = guess
		return
	}
	d := int64(*v) - int64(guess)
	binenc.Int(&c.Codec, &d)
	*v = guess + N(d)
}

// amount is like counter for a fixed-point number, whose difference tends to end in zeros.
func amount[N integer](c *pageCoder, v *N, guess N) {
	if !c.bit(*v != guess) {
		*v = guess
		return
	}
	const zerosBits = 4
	d, zeros := int64(*v)-int64(guess), int64(0)
	for ; !c.Reading && d%10 == 0 && zeros < 1<<zerosBits-1; zeros++ {
		d /= 10
	}
	if c.bit(d<<zerosBits>>zerosBits == d) {
		d = d<<zerosBits | zeros
		binenc.Int(&c.Codec, &d)
		d, zeros = d>>zerosBits, d&(1<<zerosBits-1)
	} else {
		binenc.Int(&c.Codec, &d)
		binenc.Int(&c.Codec, &zeros)
	}
	for range zeros & (1<<zerosBits - 1) {
		d *= 10
	}
	*v = guess + N(d)
}

// similar reads or writes a string as a new ending for guess.
func similar[S ~string](c *pageCoder, v *S, guess S) {
	if !c.bit(*v != guess) {
		*v = guess
		return
	}
	keep := 0
	for keep < min(len(*v), len(guess)) && (*v)[keep] == guess[keep] {
		keep++
	}
	drop, add := uint64(len(guess)-keep), uint64(len(*v)-keep)
	if c.bit(drop == 1 && add == 1) { // the next value of a counter
		drop, add = 1, 1
	} else {
		binenc.Uint(&c.Codec, &drop)
		binenc.Uint(&c.Codec, &add)
	}
	switch {
	case !c.Reading:
		c.Buf = append(c.Buf, (*v)[keep:]...)
	case drop > uint64(len(guess)) || add > uint64(len(c.Buf)):
		c.Failf("invalid string")
	default:
		size := len(guess) - int(drop) + int(add)
		if c.text.Cap()-c.text.Len() < size {
			c.text.Reset()
			c.text.Grow(max(size, 2048))
		}
		c.text.WriteString(string(guess[:len(guess)-int(drop)]))
		c.text.Write(c.Buf[:add])
		*v, c.Buf = S(c.text.String()[c.text.Len()-size:]), c.Buf[add:]
	}
}

// word is like similar for a string that takes few values, each of which is stored once.
func word[S ~string](c *pageCoder, v *S, guess S) {
	if !c.bit(*v != guess) {
		*v = guess
		return
	}
	var at uint64 // position in words plus 1, or 0 for a new one
	if !c.Reading {
		at = uint64(slices.Index(c.words, string(*v)) + 1)
	}
	switch binenc.Uint(&c.Codec, &at); {
	case at == 0:
		binenc.String(&c.Codec, v)
		c.words = append(c.words, string(*v))
	case at <= uint64(len(c.words)):
		*v = S(c.words[at-1])
	default:
		c.Failf("word %d does not exist", at)
	}
}

// length reads or writes the length of a slice, and resizes the slice when reading.
func length[T any](c *pageCoder, v *[]T, guess int) int {
	n := len(*v)
	counter(c, &n, guess)
	if !c.Reading {
		return n
	}
	if n < 0 || n > 8*(len(c.Buf)+1) { // each element takes at least a bit
		c.Failf("invalid length %d", n)
		n = 0
	}
	*v = slices.Grow(*v, n)[:n]
	return n
}

// cause reads or writes the bytes in which v differs from guess, eight at a time.
func (c *pageCoder) cause(v, guess *risk.Cause) {
	if !c.bit(*v != *guess) {
		*v = *guess
		return
	}
	for at := 0; at < len(v); at += 8 {
		part, like := v[at:at+8], guess[at:at+8]
		var changed [1]byte
		if c.bit(binary.LittleEndian.Uint64(part) != binary.LittleEndian.Uint64(like)) {
			for i := range part {
				if part[i] != like[i] {
					changed[0] |= 1 << i
				}
			}
			c.Fixed(changed[:])
		}
		for i := range part {
			if changed[0]&(1<<i) != 0 {
				c.Fixed(part[i : i+1])
			} else {
				part[i] = like[i]
			}
		}
	}
}

func (c *pageCoder) instrument(v *market.Instrument, guess market.Instrument) {
	if !c.bit(*v != guess) {
		*v = guess
		return
	}
	name := v.String()
	if word(c, &name, guess.String()); !c.Reading || name == "" {
		return
	}
	i, known := c.instruments[name]
	if !known {
		var err error
		if i, err = market.ParseInstrument(name); err != nil {
			c.Failf("%w", err)
		}
		if c.instruments == nil {
			c.instruments = map[string]market.Instrument{}
		}
		c.instruments[name] = i
	}
	*v = i
}
