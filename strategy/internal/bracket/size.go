package bracket

import (
	"cmp"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file decides how much of a bracket its exits can close.
//
// A bracket counts its entry after fees in coins, which a venue takes from the quantity bought. An
// exit is sent only if the venue would accept it at its own price. A remainder that no exit could
// close at either level ends the bracket. One that is too small only at today's price stays, keeps
// its stop order, and is reviewed with each price. If the venue changes its lot or minimum, the
// order manager reports what that leaves without a stop.

// exitSizing returns the lower bounds of an exit in i.
func (bs *Set) exitSizing(i market.Instrument, terms run.ExitTerms) run.Sizing {
	c := bs.run.Contract(i)
	z := run.Sizing{Lot: c.Lot, MinQty: c.MinQty, Multiplier: c.Multiplier}.Within(terms)
	if bs.run.NetsFees() && bs.run.Config.MinOrderValue != nil {
		z.MinValue = bs.run.Config.MinOrderValue(i)
	}
	return z
}

// noteFee takes an event of one of the orders of b, whose fill may have cost a fee in coins.
func (bs *Set) noteFee(b *Bracket, e *orders.Event) {
	if b.Side == market.Sell && bs.run.NetsFees() {
		b.fees += e.FeeQty
	}
}

// endIfClosed ends b if it has no open order and nothing that an exit could close, and reports
// whether it has. held is the position that its exits reduce.
func (bs *Set) endIfClosed(b *Bracket, held market.Qty, terms run.ExitTerms) bool {
	if bs.run.Blotter.Order(b.entry) != nil || !orderkey.IsZero(b.order) {
		return false
	}
	size := bs.exitSizing(b.Instrument, terms)
	rest := min(held, b.open())
	switch {
	case !bs.run.NetsFees():
		if held >= max(1, size.Lot) && b.open() > 0 {
			return false
		}
	// At the higher level, the smallest quantity reaches the venue's minimum value.
	case size.At(max(b.Levels.StopLoss, b.Levels.TakeProfit)).Round(rest) > 0:
		return false
	case rest >= bs.run.Contract(b.Instrument).Lot: // Position.Qty still shows it
		bs.reportRemainder(b, rest)
	}
	bs.end(b)
	return true
}

// reportRemainder reports once that qty of b is too small to trade.
func (bs *Set) reportRemainder(b *Bracket, qty market.Qty) {
	if !b.remainderReported {
		b.remainderReported = true
		bs.events.AddRemainder(b.Instrument, b.Side, qty)
	}
}

// claim returns the quantity that the exits of b may close. Fees leave fractions of a lot, which
// would add up to a position that is too small to sell. So the claim is rounded up, unless the
// strategy holds enough outside its brackets to sell them with that.
func (bs *Set) claim(b *Bracket, held market.Qty, size run.Sizing) market.Qty {
	open := b.open()
	if b.fees == 0 || size.Lot <= 0 || open%size.Lot == 0 {
		return open
	}
	up := open - open%size.Lot + size.Lot
	if w := bs.run.Blotter.Order(b.order); w != nil && w.Leaves > open-size.Lot {
		return min(up, max(open, w.Leaves)) // no order is replaced for a fraction
	}
	outside := held
	for _, other := range bs.byInstrument[b.Instrument] {
		outside -= other.open()
	}
	if size.At(b.Levels.StopLoss).Round(outside) > 0 {
		return open
	}
	return up
}

// keepAccepted lets the open order of v stay although the venue's new terms would make its
// successor smaller, or refuse it, because terms bind only new orders. The order must still fit
// covers, the quantity that the bracket may close.
func (bs *Set) keepAccepted(b *Bracket, v *exitView, covers market.Qty, size run.Sizing) {
	o := v.order
	if o != nil && o.StopPrice != 0 && b.Levels.StopLoss != 0 {
		v.outdated = bs.lacksSuccessor(b, v)
	}
	// Go on only for an order that fits the position, whose size the new terms do not allow, and
	// whose successor would be smaller.
	if o == nil || o.Leaves > covers || size.Round(o.Qty) == o.Qty || v.want >= o.Leaves || !bs.run.KeepsExits() {
		return
	}
	v.most = max(v.most, o.Leaves)
	v.outdated = true
}

// tradableExit returns the part of v.want that the exit which the market calls for can have.
func (bs *Set) tradableExit(b *Bracket, v *exitView, size run.Sizing) market.Qty {
	if size.MinValue.IsZero() {
		return size.Round(v.want)
	}
	qty := size.At(bs.exitPrice(b, v)).Round(v.want)
	if qty == 0 && size.Round(v.want) > 0 && bs.run.Blotter.Order(b.entry) == nil && v.want == v.most {
		bs.reportRemainder(b, v.want)
	}
	return qty
}

// exitPrice returns the price of the next order of b: one that closes at the market, one that takes
// the profit, or the resting one.
func (bs *Set) exitPrice(b *Bracket, v *exitView) market.Price {
	stop, profit := b.Levels.StopLoss, b.Levels.TakeProfit
	switch {
	case v.price == 0:
	case b.stopped || stop != 0 && v.mark != 0 && request.AtOrPast(b.Side, v.mark, stop):
		q, _ := bs.run.Config.Quotes.Quote(b.Instrument)
		price, _ := request.FarTouch(bs.run, b.Instrument, q, b.Side)
		return price
	case profit != 0 && request.AtOrPast(b.Side.Opposite(), v.price, profit):
		return profit
	}
	return cmp.Or(stop, profit)
}
