package opening

import (
	"cmp"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/mark"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/request"
)

// This file compares a waiting entry with the market. It detects a gap, and applies the price
// bound, which lies request.EntryBps beyond Order.Anchor, the first price at which the entry could
// trade.
//
// View.Price is the best price that the order could trade at, and View.Mark is an estimate that one
// side of a wide quote cannot distort. request.AtOrPast(side, a, b) means a >= b for a purchase,
// and a <= b for a sale.

// gapped reports whether the entry would trade at or beyond one of its own exits. A price beyond a
// stop has the other side of the quote behind it, so only the take-profit needs the mark.
func (o *Order) gapped(v *View) bool {
	price := o.entryPrice(v.Price)
	for _, stop := range append(v.Stops, o.Exits.StopLoss) {
		if stop != 0 && request.AtOrPast(o.Intent.Side, stop, price) {
			return true
		}
	}
	return o.passesTakeProfit(cmp.Or(v.Mark, v.Price))
}

// awaitsNarrowQuote reports whether only one side of a wide quote is beyond the take-profit. That
// is no gap, and no price to enter at either.
func (o *Order) awaitsNarrowQuote(v *View) bool {
	return v.Mark != 0 && o.passesTakeProfit(v.Price) && !o.passesTakeProfit(v.Mark)
}

// passesTakeProfit reports whether the entry would trade at or beyond its take-profit in a market
// at price.
func (o *Order) passesTakeProfit(price market.Price) bool {
	return o.Exits.TakeProfit != 0 && request.AtOrPast(o.Intent.Side, o.entryPrice(price), o.Exits.TakeProfit)
}

// entryPrice returns the price at which the entry would trade in a market at price.
func (o *Order) entryPrice(price market.Price) market.Price {
	switch in := &o.Intent; {
	case in.Type == market.Stop && !request.AtOrPast(in.Side, price, in.StopPrice):
		return in.StopPrice
	case in.Type == market.Limit && request.AtOrPast(in.Side, price, in.Price):
		return in.Price
	}
	return price
}

// EntryMark returns View.Mark for an entry on side. q has both sides. As for a stop-loss, one side
// of a wide quote alone reaches no level: that takes a trade, or both sides.
func EntryMark(q *feeds.Quote, side market.Side) market.Price {
	far := q.Bid.Price
	if side == market.Sell {
		far = q.Ask.Price
	}
	return mark.Price(q.Bid.Price, q.Ask.Price, cmp.Or(q.Last, far), side == market.Sell)
}

// atMarket reports whether o would go out as a market order. A stop entry that the market has
// passed does, because the gate refuses it, and a backtest fills it at the open. The order manager
// does the same for a protective stop, and retries it.
func (o *Order) atMarket(v *View) bool {
	in := &o.Intent
	passed := in.Type == market.Stop && !o.IsProtectiveStop() && in.Price == 0 &&
		v.Mid != 0 && request.AtOrPast(in.Side, v.Mid, in.StopPrice)
	return in.Type == market.Market || passed
}

// worst returns the price bound of an entry at the market.
func (o *Order) worst() market.Price {
	return request.Beyond(o.Anchor, o.Intent.Side, request.EntryBps)
}

// tooFar reports whether o is an entry at the market, and the market is beyond its price bound.
func (o *Order) tooFar(v *View) bool {
	return o.Opens() > 0 && o.atMarket(v) && !request.AtOrPast(o.Intent.Side, o.worst(), v.Price)
}

// Bound turns in, if it is an entry at the market, into a marketable limit order at the price
// bound. After a refusal by the gate's collar it stays a market order, because the collar is then
// tighter.
func (o *Order) Bound(in *risk.Intent, v *View) {
	if o.Closes > 0 || in.Type != market.Market || in.TIF == market.AtClose || o.Refusal == string(risk.CodeCollar) {
		return
	}
	in.Type, in.Marketable = market.Limit, true
	in.Price, _ = v.Contract.ToTick(o.worst(), in.Side == market.Sell) // the gate refuses a price of 0
}
