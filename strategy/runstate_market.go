package strategy

import (
	"fmt"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/mark"
	"github.com/failshut/failshut/internal/util/ordersize"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/run"
)

// currentQuote reads the quote of i, and makes it stale if it is older than MaxQuoteAge.
func (s *runState) currentQuote(i market.Instrument) (feeds.Quote, bool) {
	q, ok := s.cfg.Quotes.Quote(i)
	if limit := int64(s.cfg.MaxQuoteAge); limit > 0 && q.State == feeds.Live && s.instant-q.Mono > limit {
		q = feeds.Quote{Pos: q.Pos, Instrument: i, State: feeds.Stale, Mono: q.Mono}
	}
	s.noteQuote(i, &q)
	return q, ok
}

// hasGap reports whether an unrepaired gap in i's data, or in a channel's state changes, makes the
// book for i unreadable.
func (s *runState) hasGap(i market.Instrument) bool {
	if len(s.gapped) == 0 {
		return false
	}
	for k := range s.gapped { // the low bits of a key are the 1-based contract index
		if place := uint16(k); place == 0 || s.instruments[place-1] == i {
			return true
		}
	}
	return false
}

// tradablePrice returns the best price that an order on side can trade at, or 0.
func (s *runState) tradablePrice(i market.Instrument, side market.Side) market.Price {
	q, known := s.currentQuote(i)
	if !known || s.hasGap(i) || !q.Status.Continuous() || !pricesExit(q, market.Qty(-side.Sign())) {
		return 0
	}
	if side == market.Buy {
		return q.Ask.Price
	}
	return q.Bid.Price
}

// pricesExit reports whether q is live, not crossed, and has a price at which position can close.
func pricesExit(q feeds.Quote, position market.Qty) bool {
	against := q.Bid
	if position < 0 {
		against = q.Ask
	}
	crossed := q.Bid.Qty > 0 && q.Ask.Qty > 0 && q.Bid.Price > q.Ask.Price
	return q.State == feeds.Live && !crossed && against.Qty > 0 && q.Range.Holds(against.Price)
}

// tradable reports whether q.Tradable returns nil, without formatting an error on every tick.
func tradable(q *feeds.Quote) bool {
	return q.State == feeds.Live && q.Bid.Qty > 0 && q.Ask.Qty > 0 && q.Bid.Price <= q.Ask.Price &&
		q.Range.Holds(q.Bid.Price) && q.Range.Holds(q.Ask.Price)
}

// valued returns the contract of i, with a multiplier that gives amounts in the equity's currency.
func (s *runState) valued(i market.Instrument) market.Contract {
	c := s.contract(i)
	if s.cfg.Currencies.Base != "" {
		c, _ = s.cfg.Currencies.Convert(c) // the risk engine has converted every contract
	}
	return c
}

// stubSpread is the share of its middle above which the spread of a quote makes that middle useless.
const stubSpread = 10

// markOf returns the price at which i is valued: the middle of its quote. If one side is missing or
// may be a stub quote, it is the last trade, bounded by the quote.
func (s *runState) markOf(i market.Instrument) (market.Price, error) {
	q, ok := s.cfg.Quotes.Quote(i)
	if !s.keepsQuietPrices() {
		q, ok = s.currentQuote(i)
	}
	if !ok {
		return 0, fmt.Errorf("no feed has quoted %s", i)
	}
	bid, ask, price := q.Bid.Price, q.Ask.Price, q.Last
	wide := s.marksByTrades() && !s.onHistory() && price != 0 && mark.Wide(bid, ask, price, true)
	if mid, ok := midOf(&q); ok && !wide && ask-bid <= max(mid.Price, -mid.Price)/stubSpread {
		return mid.Price, nil
	}
	if n, mine := s.places[i]; mine && price == 0 && s.traded != nil && s.marksByTrades() {
		price = s.traded.ClosingPrice(n+1, market.StampOf(s.now)) // a feed that reconnects at night has no prices
	}
	if price == 0 { // a quote that is not live has no prices
		return 0, fmt.Errorf("%s has no usable price (its market data is %s)", i, q.State)
	}
	if q.Bid.Qty > 0 {
		price = max(price, bid)
	}
	if q.Ask.Qty > 0 {
		price = min(price, ask)
	}
	return price, nil
}

// gateAllowsExit reports whether the trading mode and the quote allow an exit on side.
func (s *runState) gateAllowsExit(i market.Instrument, side market.Side) bool {
	if s.onHistory() {
		return true
	}
	mode := s.cfg.Gate(i).Mode
	return (mode == risk.Open || mode == risk.ReduceOnly) && !s.unknownBlocks(i, side) && s.tradablePrice(i, side) != 0
}

// route returns the route of the orders in i.
func (s *runState) route(i market.Instrument) run.Route {
	for n := range s.cfg.Others {
		if s.cfg.Others[n].Venue == i.Venue() {
			return s.cfg.Others[n]
		}
	}
	return s.cfg.Route
}

// restingTIF returns usual, which is Day or GTC, or the other of the two if i's venue accepts only
// that one.
func (s *runState) restingTIF(i market.Instrument, usual market.TIF) market.TIF {
	r := s.route(i)
	for _, tif := range [...]market.TIF{usual, market.Day, market.GTC} {
		if r.Accepts(tif) {
			return tif
		}
	}
	return usual
}

func (s *runState) exitTerms(i market.Instrument) run.ExitTerms {
	if s.cfg.ExitTerms == nil {
		return run.ExitTerms{}
	}
	return s.cfg.ExitTerms(i)
}

// sizing holds the bounds on the quantity of one order. A zero field sets no bound.
type sizing struct {
	lot, least, most market.Qty
	leastValue       market.Notional
	leastPurchase    market.Notional // see on
	multiplier       market.Factor
}

// on returns z with the minimum value of an order on side.
func (z sizing) on(side market.Side) sizing {
	if side == market.Buy {
		z.leastValue = z.leastValue.Max(z.leastPurchase)
	}
	return z
}

// terms returns the lower bounds of z.
func (z sizing) terms() ordersize.Sizes {
	return ordersize.Sizes{Lot: z.lot, MinQty: z.least, MinValue: z.leastValue, Multiplier: z.multiplier}
}

// at returns z with the minimum quantity raised to what is worth leastValue at price.
func (z sizing) at(price market.Price) sizing {
	z.least = z.terms().Least(price)
	return z
}

// round returns qty rounded down to the lot, or 0 if that is below the minimum.
func (z sizing) round(qty market.Qty) market.Qty { return z.terms().Tradable(qty, 0) }

// first returns the size of the first order when qty, which is on the lot, is split by the size
// limit. If the limit allows no order at all it returns qty, so that the gate names the limit.
func (z sizing) first(qty market.Qty) market.Qty {
	most := z.round(z.most)
	if most == 0 || qty <= most {
		return qty
	}
	if part := z.round(min(most, qty-z.least)); part > 0 { // leaves enough for another order
		return part
	}
	return most
}

// sizingOf returns the bounds for i. Only exits are split, so a flat position needs no size limit.
func (s *runState) sizingOf(i market.Instrument, position market.Qty) sizing {
	c := s.contract(i)
	z := sizing{lot: c.Lot, least: c.MinQty, most: c.MaxQty, multiplier: c.Multiplier}
	if s.cfg.MinOrderValue != nil {
		z.leastValue = s.cfg.MinOrderValue(i)
	}
	if least := s.cfg.MinPurchase; len(least) > 0 && position >= 0 {
		z.leastPurchase = least[i.Venue()]
	}
	if position != 0 {
		z = z.within(s.exitTerms(i))
	}
	if position != 0 && s.cfg.OrderSizeLimit != nil {
		if most, ok := s.cfg.OrderSizeLimit(i); ok {
			z.most = most
		}
	}
	return z
}

// within returns z with the venue's lot and minimum.
func (z sizing) within(t run.ExitTerms) sizing {
	z.lot = max(z.lot, t.Lot)
	z.least = max(z.least, t.MinQty)
	return z
}
