package sim

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/failshut/failshut/internal/util/keytable"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// paperOrder holds the fields of an order that only a paper venue uses.
type paperOrder struct {
	bracket    risk.Cause
	takeProfit market.Price
	decided    market.Timestamp // when the client sent the current terms
	expires    market.Timestamp // last instant of a day order's trading day; 0 until that day is known
	resting    bool             // it is in a queue, so its fills add liquidity
	ahead      market.Qty       // displayed quantity ahead of it in the queue
	closes     market.Timestamp // of the session of an order at the close; 0 without a calendar
	terms      barTerms         // on bars, the current ones
	earlier    []barTerms       // those that terms replaced during a bar, oldest first
	trigger    market.Price     // trade that triggered a stop order, until it has met the book

	lacksVolume bool // the volume of a bar has cut one of its fills

	// A fill price with slippage has nine decimals, so order.cost is too coarse for the average.
	fills   market.Inventory
	average market.Price
}

// within reports whether px is at least as good as limit for an order of the given side.
func within(side market.Side, px, limit market.Price) bool {
	if side == market.Buy {
		return px <= limit
	}
	return px >= limit
}

// through reports whether the market at px has passed a limit price, which is 0 if there is none.
func through(side market.Side, px, limit market.Price) bool {
	return limit != 0 && px != limit && within(side, px, limit)
}

// worse returns the price that is less favourable to an order of the given side.
func worse(side market.Side, a, b market.Price) market.Price {
	if side == market.Buy {
		return max(a, b)
	}
	return min(a, b)
}

// accepts reports whether o can trade at px.
func (o *order) accepts(px market.Price) bool { return o.market() || within(o.side, px, o.px) }

// immediate reports whether o is cancelled if it cannot fill at its first chance.
func (o *order) immediate() bool {
	return o.typ == market.Market || o.tif == market.IOC || o.tif == market.FOK || o.tif == market.AtClose
}

func (o *order) untriggered() bool { return o.typ == market.Stop && !o.triggered }

// enter matches, parks or cancels an acknowledged order, depending on the state of the market.
func (c *paperCore) enter(o *order) {
	if !o.status.Open() {
		return
	}
	d := c.books[o.sym]
	if o.target != nil { // an injected fill bypasses the recorded market
		c.settle(o.target, o.qty, cmp.Or(o.px, d.last), true)
		c.drop(o, "fault")
		return
	}
	o.decided, o.resting = cmp.Or(c.decided, c.now), false
	if o.tif == market.Day && o.typ != market.Market && o.expires == 0 && d.kind != barData {
		c.scheduleExpiry(o)
	}
	if d.kind == barData {
		o.noteTerms(d)
	}
	switch {
	case o.tif == market.AtClose:
		c.awaitClose(d, o)
	case c.matchEntryBar(d, o):
	case o.untriggered():
		d.stops = append(d.stops, o)
		c.triggerOnQuotes(d)
	case d.halted && o.immediate():
		c.drop(o, "not trading")
	case d.closed, c.closedSinceQuote(o.sym):
		d.parked = append(d.parked, o)
	case d.matches():
		c.match(d, o)
	case o.post && d.kind == barData, d.kind == tradeData && o.mayRest() && !through(o.side, d.last, o.px):
		c.placeRemainder(d, o)
	case d.synced || !o.immediate() || d.kind == barData || c.history && d.kind != bookData:
		d.parked = append(d.parked, o)
	default:
		c.drop(o, "book not live")
	}
}

// takes implements matcher. Without a book, an order takes liquidity if it is priced beyond the
// last trade.
func (c *paperCore) takes(sym int, side market.Side, px market.Price) (market.Price, bool) {
	d := c.books[sym]
	if d.kind == tradeData || d.kind == barData {
		return d.last, through(side, d.last, px)
	}
	best := d.of(side.Opposite()).best()
	if best == nil || !d.matches() {
		return 0, false
	}
	return best.px, within(side, best.px, px)
}

// activate turns a stop order into a market or limit order that is in none of the lists of d.
func (c *paperCore) activate(d *recordedBook, o *order) {
	d.drop(o)
	o.triggered = true
	c.reprioritize(o)
	c.orderLine(o, "triggered")
}

// take fills q of o as a taker with the market at px, or as much of it as is funded.
func (c *paperCore) take(o *order, q market.Qty, px market.Price) {
	if o.funded != 0 {
		q = min(q, o.funded-o.cum)
	}
	if q > 0 {
		c.execute(o, q, c.slipped(o, px), false)
	}
}

// slipped returns px worsened by the slippage, but never beyond the limit of o.
func (c *paperCore) slipped(o *order, px market.Price) market.Price {
	if slip, err := c.cfg.Slippage.OfPrice(px); err == nil && slip != 0 {
		if slipped, err := px.Add(slip * market.Price(o.side.Sign())); err == nil && slipped != 0 {
			px = slipped
		}
		if !o.accepts(px) {
			px = o.px
		}
	}
	return px
}

// execute fills as much of q as the volume of a bar allows.
func (c *paperCore) execute(o *order, q market.Qty, px market.Price, maker bool) {
	if q = c.useRoom(o, q); q > 0 {
		c.settle(o, q, px, maker)
	}
}

// settle fills q of o at px and reports the fill.
func (c *paperCore) settle(o *order, q market.Qty, px market.Price, maker bool) {
	c.trades++
	c.tradeCount++
	c.fill(o, q, px)
	if q == o.cum && !o.status.Open() { // its only fill
		o.average = px
	} else if o.fills.Take(px, q) == nil {
		o.average, _ = o.fills.Average() // an average of prices cannot overflow
	}
	if !o.status.Open() {
		c.remove(o)
	}
	exec := c.execID()
	c.tradeLine(o, exec, q, px, maker)
	c.orderLine(o, "trade")
	c.exposure(o.account, o.sym)
	c.report(o, ExecTrade, func(r *Report) {
		r.ExecID, r.LastQty, r.LastPx = exec, q, px
		c.charge(r, o, maker)
		c.payInCoins(r, o)
	})
}

// payInCoins pays the fee of the purchase that r reports by selling part of it at the same price. The
// ledger has that sale as a trade without an order.
func (c *paperCore) payInCoins(r *Report, o *order) {
	if !c.cfg.FeesInCoins || o.side != market.Buy || r.Fee.Sign() <= 0 || r.LastPx <= 0 {
		return
	}
	k := c.symbols[o.sym].c
	// AvgPrice divides by its last two arguments, so it also turns a value into a quantity.
	quotient, err := market.AvgPrice(r.Fee, market.Qty(r.LastPx), k.Multiplier)
	qty := market.Qty(quotient)
	if err != nil || qty >= r.LastQty || qty > o.account.pos[o.sym] { // the cash pays instead
		return
	}
	r.FeeQty = qty
	o.account.pos[o.sym] -= qty
	c.pay(o, -qty, r.LastPx)
	if power := c.cfg.BuyingPower; power != nil {
		power.Pay(Purchase{k.Instrument, market.Sell, qty, r.LastPx}, market.Notional{})
	}
	c.trades++
	c.tradeCount++
	if !c.noLedger {
		c.line("trade", &TradeLine{
			ID: c.tradeID(), Sym: c.symbols[o.sym].sym, Qty: qty, Px: r.LastPx, Sell: &Party{Account: o.account.id, Exec: "FEE/" + r.ExecID},
		})
	}
	c.exposure(o.account, o.sym)
}

// tradeID returns the ID of the latest trade.
func (c *paperCore) tradeID() string { return c.prefix + "T" + strconv.FormatUint(c.trades, 10) }

func (c *paperCore) tradeLine(o *order, exec string, q market.Qty, px market.Price, maker bool) {
	if c.noLedger {
		return
	}
	t := &TradeLine{ID: c.tradeID(), Sym: c.symbols[o.sym].sym, Qty: q, Px: px, Aggressor: o.side}
	if maker {
		t.Aggressor = o.side.Opposite()
	}
	if o.side == market.Buy {
		t.Buy = party(o, exec)
	} else {
		t.Sell = party(o, exec)
	}
	c.line("trade", t)
}

// drop cancels and reports the remainder of an order.
func (c *paperCore) drop(o *order, why string) {
	c.finish(o, StatusCancelled, why)
	c.report(o, ExecCancelled, nil)
}

// dropImmediate cancels the parked orders of d that may not rest.
func (c *paperCore) dropImmediate(d *recordedBook, why string) {
	for _, o := range slices.Clone(d.parked) {
		if o.immediate() && o.status.Open() {
			c.drop(o, why)
		}
	}
}

// finishedOrder is an order that the venue still answers requests about.
type finishedOrder struct {
	*order
	at market.Timestamp
}

// historyMemory is how long a venue on historical data remembers a finished order. No session is
// lost there, so a later request cannot occur, and small maps stay in the processor's cache.
const historyMemory = market.Timestamp(time.Hour)

// remove deletes a finished order from its book, and forgets the finished orders that are too old
// or too many.
func (c *paperCore) remove(o *order) {
	c.books[o.sym].drop(o)
	c.noteWithdrawn(c.books[o.sym], o)
	if len(c.finished) == cap(c.finished) { // orders leave at the front, so append would grow it by little
		c.finished = slices.Grow(c.finished, 64)
	}
	c.finished = append(c.finished, finishedOrder{o, c.now})
	for len(c.finished) > c.cfg.Store || c.history && c.now-c.finished[0].at > historyMemory {
		c.unlist(c.finished[0].order)
		c.finished[0], c.finished = finishedOrder{}, c.finished[1:]
	}
}

// unlist removes the IDs of a finished order, except a ClOrdID that leads to an open duplicate.
func (h *exchangeState) unlist(o *order) {
	if h.byOID.Len() > 0 {
		h.byOID.Delete(o.oid)
	}
	for twin := o.older; twin != nil; twin = twin.older {
		if twin.status.Open() {
			return
		}
	}
	for _, id := range o.ids {
		keytable.DeleteValue(&o.account.byCl, id, o)
	}
}

// cut does nothing, because paper orders are not part of the displayed quantity.
func (c *paperCore) cut(*order, market.Qty) {}

// move removes o from its book and calls change.
func (c *paperCore) move(o *order, change func()) {
	c.books[o.sym].drop(o)
	if change(); !o.status.Open() {
		c.remove(o)
	}
}

// dayEnd returns the last instant of the trading day of o's instrument that contains t.
func (c *paperCore) dayEnd(o *order, t market.Timestamp) market.Timestamp {
	if sessions := cmp.Or(c.cfg.Calendars[c.symbols[o.sym].c.Instrument], c.cfg.Calendar.Sessions); sessions != nil {
		return market.StampOf(sessions.Next(t.Time()).Close) - 1
	}
	const intoNextDay = int64(36 * time.Hour) // days have 23 to 25 hours
	return market.Timestamp(c.cfg.Calendar.Begun(c.cfg.Calendar.Begun(int64(t))+intoNextDay)) - 1
}

// scheduleExpiry makes o expire in the last instant of the current day. The client then knows the
// outcome when its own day changes, and does not have to ask.
func (c *paperCore) scheduleExpiry(o *order) {
	if len(c.expiries) == 1 && c.expiries[0] >= c.now && len(c.cfg.Calendars) == 0 {
		o.expires = c.expiries[0]
		return
	}
	if o.expires = c.dayEnd(o, c.now); !slices.Contains(c.expiries, o.expires) {
		c.expiries = append(c.expiries, o.expires)
		c.timers.add(o.expires, c.expireDayOrders)
	}
}

func (c *paperCore) expireDayOrders() {
	c.expiries = slices.DeleteFunc(c.expiries, func(at market.Timestamp) bool { return at <= c.now })
	for _, a := range c.accounts {
		for _, o := range slices.Clone(a.open) {
			if o.expires != 0 && o.expires <= c.now && c.books[o.sym].kind != barData {
				c.expireOne(o)
			}
		}
	}
}
