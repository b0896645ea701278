package sim

import (
	"cmp"
	"slices"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// ReasonCash is the reject text of an order that Config.BuyingPower cannot pay for.
const ReasonCash = "insufficient cash"

// BuyingPower limits the orders at a paper trading venue to what its accounts can pay for together.
// Several venues may share one. Its methods must be deterministic, and must not call the venue.
type BuyingPower interface {
	// Hold reports the position in i and the open quantities, without the orders that await Afford.
	Hold(i market.Instrument, position, buys, sells market.Qty)
	// Pay reports a fill and its fee.
	Pay(p Purchase, fee market.Notional)
	// Check decides on a new order, at the last prices. p.Price is its limit, or 0.
	Check(p Purchase) Funding
	// Expect reports an order that will fill at the open of the bars that are about to be matched.
	Expect(p Purchase)
	// Afford returns the quantity that can be paid for at p.Price: all or none, or with trim any
	// number of lots. During an open, it also expects that quantity.
	Afford(p Purchase, trim bool) market.Qty
	// Selling reports whether an order that reduces a position will fill at the next price.
	Selling() bool
}

// openWatcher is a BuyingPower that distinguishes the owners of the orders.
type openWatcher interface {
	// AtOpen reports an order that will fill at the open of the bars that are about to be matched or,
	// with trim, the next one that PaperFeed.FundWhole returns.
	AtOpen(id market.ClOrdID, p Purchase, trim bool)
}

func (c *paperCore) reportAtOpen(o *order, p Purchase) {
	if w, ok := c.cfg.BuyingPower.(openWatcher); ok {
		w.AtOpen(o.cl0, p, o.deferred && o.trim)
	}
}

// Purchase is an order or a fill, on either side, that a [BuyingPower] is asked about.
type Purchase struct {
	Instrument market.Instrument
	Side       market.Side
	Qty        market.Qty
	Price      market.Price
}

// Funding is the result of [BuyingPower.Check]. The zero value rejects the order.
type Funding uint8

// Values of Funding.
const (
	Unfunded     Funding = iota
	AwaitsSale           // the proceeds of a pending sale may pay for it
	FundedForNow         // it must be checked again at its fill price
	Funded
)

// orderFunding holds the fields of an order that Config.BuyingPower needs.
type orderFunding struct {
	trim     bool       // see Request.Trim
	deferred bool       // it is checked just before it can first fill
	funded   market.Qty // if not zero, the most that may fill
}

func (h *exchangeState) purchase(o *order, px market.Price) Purchase {
	return Purchase{h.symbols[o.sym].c.Instrument, o.side, o.leaves(), px}
}

// admit reports whether a new order can be paid for, now or when it fills. On bars and trades, no
// order fills on arrival, so a sale that arrives later can still fill first.
func (c *paperCore) admit(o *order) bool {
	power, kind := c.cfg.BuyingPower, c.books[o.sym].kind
	p := Purchase{c.symbols[o.sym].c.Instrument, o.side, o.qty, o.px}
	o.trim = o.trim && o.immediate() && o.tif != market.FOK
	nextPrice := o.immediate() && (kind == barData || kind == tradeData)
	switch funding := power.Check(p); {
	case o.tif == market.AtClose: // it fills after the opens, so it is checked only now
		return funding == Funded || funding == FundedForNow
	case nextPrice && (o.trim || funding == FundedForNow), funding == AwaitsSale && (nextPrice || kind == barData && o.typ == market.Limit):
		o.deferred = true
	case funding == Funded, funding == FundedForNow:
	case !o.trim:
		return false
	default:
		if best, _ := c.takes(o.sym, o.side, 0); best != 0 {
			p.Price = c.slipped(o, best)
			o.funded = power.Afford(p, true)
		}
		return o.funded > 0
	}
	return true
}

// hold tells Config.BuyingPower the sums of all accounts in a symbol.
func (h *exchangeState) hold(sym int) {
	var pos, buys, sells market.Qty
	for _, a := range h.accounts {
		if a.session != nil {
			pos, buys, sells = pos+a.pos[sym], buys+a.buys[sym], sells+a.sells[sym]
		}
	}
	if len(h.deferred) > 0 {
		bought, sold := h.sumDeferred(sym)
		buys, sells = buys-bought, sells-sold
	}
	h.cfg.BuyingPower.Hold(h.symbols[sym].c.Instrument, pos, buys, sells)
}

// sumDeferred returns the open quantities of the deferred orders in a symbol, and forgets the orders
// that no longer wait.
func (h *exchangeState) sumDeferred(sym int) (buys, sells market.Qty) {
	waiting := slices.DeleteFunc(h.deferred[sym], func(o *order) bool { return !o.deferred || !o.status.Open() })
	for _, o := range waiting {
		if o.side == market.Buy {
			buys += o.leaves()
		} else {
			sells += o.leaves()
		}
	}
	if len(waiting) > 0 {
		h.deferred[sym] = waiting
	} else {
		delete(h.deferred, sym)
	}
	return buys, sells
}

// AwaitsFunding reports whether an order at the venue must be checked before it can fill. If so, call
// [PaperFeed.ExpectOpen] for all bars that end together, then [PaperFeed.Fund] for each, and only
// then [PaperFeed.Bar].
func (f *PaperFeed) AwaitsFunding() bool { return len(f.paper.core.deferred) > 0 }

// HasOrders reports whether i has an open order.
func (f *PaperFeed) HasOrders(i market.Instrument) bool { return !f.bookOf(i).quiet() }

// ExpectOpen reports the orders that will fill at the open of b to Config.BuyingPower.
func (f *PaperFeed) ExpectOpen(b feeds.Bar) {
	c := f.paper.core
	for _, o := range f.ordersIn(b) {
		if px, fills := c.priceAtOpen(o, b); fills && !o.deferred {
			p := c.purchase(o, px)
			p.Qty = c.withinRoom(o, p.Qty)
			c.cfg.BuyingPower.Expect(p)
			c.reportAtOpen(o, p)
			if d := c.books[o.sym]; d.room != feeds.SaturatedQty {
				d.room -= p.Qty
			}
		}
	}
}

// Fund checks the deferred orders that could fill in b, and rejects those that cannot be paid for.
func (f *PaperFeed) Fund(b feeds.Bar) { f.fund(b, true) }

// FundWhole is like [PaperFeed.Fund], but returns the orders with Request.Trim instead of checking
// them. The caller can then divide the cash among those of all bars before it calls Fund.
func (f *PaperFeed) FundWhole(b feeds.Bar) []Purchase { return f.fund(b, false) }

func (f *PaperFeed) fund(b feeds.Bar, trim bool) (left []Purchase) {
	orders := f.ordersIn(b)
	c := f.enter(b.End)
	defer f.leave()
	for _, o := range c.inBar.midBar { // a limit order that was replaced during the bar can still fill in it
		if _, wasInTime := o.farthest(c.inBar.cutoff); wasInTime && !o.immediate() {
			orders = append(orders, o)
		}
	}
	for _, o := range orders {
		if !o.deferred || !o.status.Open() {
			continue
		}
		px, fills := c.priceAtOpen(o, b)
		if !fills {
			px = cmp.Or(o.px, c.slipped(o, b.Close))
		}
		p := c.purchase(o, px)
		if part := c.withinRoom(o, p.Qty); o.trim && part > 0 {
			p.Qty = part
		}
		if o.trim && !trim {
			left = append(left, p)
			c.reportAtOpen(o, p)
			continue
		}
		qty := c.cfg.BuyingPower.Afford(p, o.trim)
		if qty == p.Qty { // the volume may limit it, but the cash does not
			qty = o.leaves()
		}
		c.settleFunding(o, qty)
		if fills && !o.trim && o.status.Open() {
			c.reportAtOpen(o, p)
		}
	}
	return left
}

// ordersIn returns the orders that are in time for b.
func (f *PaperFeed) ordersIn(b feeds.Bar) []*order {
	d, m := f.bookOf(b.Instrument), &f.paper.core.inBar
	b.Start = min(max(b.Start, d.seen), b.End)
	if m.midBar = m.midBar[:0]; d.kind != barData || d.quiet() || !d.opensRoom(&b) {
		return nil
	}
	m.begin(d, b)
	return m.orders
}

// priceAtOpen returns the price of o if it is certain to fill at the open of b.
func (c *paperCore) priceAtOpen(o *order, b feeds.Bar) (market.Price, bool) {
	switch {
	case o.expires != 0 && o.expires < b.Start:
		return 0, false
	case through(o.side, b.Open, o.restingAt()):
		return b.Open, true
	case o.resting, o.untriggered() && !o.triggersAt(b.Open):
		return 0, false
	}
	return c.slipped(o, b.Open), o.accepts(b.Open)
}

// fundedAt reports whether o may fill against a trade at px. A deferred order that cannot be paid
// for waits as long as a sale does.
func (c *paperCore) fundedAt(o *order, px market.Price) bool {
	if !o.deferred {
		return true
	}
	power, p := c.cfg.BuyingPower, c.purchase(o, c.slipped(o, px))
	qty := power.Afford(p, false)
	if qty == 0 && power.Selling() {
		return false
	}
	if qty == 0 && o.trim {
		qty = power.Afford(p, true)
	}
	c.settleFunding(o, qty)
	return qty > 0
}

// settleFunding lets a deferred order fill up to qty, or rejects it if that is 0.
func (c *paperCore) settleFunding(o *order, qty market.Qty) {
	o.deferred = false
	if qty > 0 {
		if qty < o.leaves() {
			o.funded = qty
		}
		c.hold(o.sym)
		return
	}
	c.finish(o, StatusRejected, ReasonCash)
	c.report(o, ExecRejected, func(r *Report) { r.Reason, r.Text = OrderOverLimit, ReasonCash })
}
