package run

import (
	"fmt"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/mark"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// CurrentQuote reads the quote of i, and makes it stale if it is older than MaxQuoteAge.
func (s *State) CurrentQuote(i market.Instrument) (feeds.Quote, bool) {
	q, ok := s.Config.Quotes.Quote(i)
	if limit := int64(s.Config.MaxQuoteAge); limit > 0 && q.State == feeds.Live && s.Instant-q.Mono > limit {
		q = feeds.Quote{Pos: q.Pos, Instrument: i, State: feeds.Stale, Mono: q.Mono}
	}
	s.NoteQuote(i, &q)
	return q, ok
}

// HasGap reports whether an unrepaired gap in i's data, or in a channel's state changes, makes the
// book for i unreadable.
func (s *State) HasGap(i market.Instrument) bool {
	if len(s.Gapped) == 0 {
		return false
	}
	for k := range s.Gapped { // the low bits of a key are the 1-based contract index
		if place := uint16(k); place == 0 || s.Instruments[place-1] == i {
			return true
		}
	}
	return false
}

// TradablePrice returns the best price that an order on side can trade at, or 0.
func (s *State) TradablePrice(i market.Instrument, side market.Side) market.Price {
	q, known := s.CurrentQuote(i)
	if !known || s.HasGap(i) || !q.Status.Continuous() || !PricesExit(q, market.Qty(-side.Sign())) {
		return 0
	}
	if side == market.Buy {
		return q.Ask.Price
	}
	return q.Bid.Price
}

// PricesExit reports whether q is live, not crossed, and has a price at which position can close.
func PricesExit(q feeds.Quote, position market.Qty) bool {
	against := q.Bid
	if position < 0 {
		against = q.Ask
	}
	crossed := q.Bid.Qty > 0 && q.Ask.Qty > 0 && q.Bid.Price > q.Ask.Price
	return q.State == feeds.Live && !crossed && against.Qty > 0 && q.Range.Holds(against.Price)
}

// Tradable reports whether q.Tradable returns nil, without formatting an error on every tick.
func Tradable(q *feeds.Quote) bool {
	return q.State == feeds.Live && q.Bid.Qty > 0 && q.Ask.Qty > 0 && q.Bid.Price <= q.Ask.Price &&
		q.Range.Holds(q.Bid.Price) && q.Range.Holds(q.Ask.Price)
}

// Valued returns the contract of i, with a multiplier that gives amounts in the equity's currency.
func (s *State) Valued(i market.Instrument) market.Contract {
	c := s.Contract(i)
	if s.Config.Currencies.Base != "" {
		c, _ = s.Config.Currencies.Convert(c) // the risk engine has converted every contract
	}
	return c
}

// stubSpread is the share of its middle above which the spread of a quote makes that middle useless.
const stubSpread = 10

// MarkOf returns the price at which i is valued: the middle of its quote. If one side is missing or
// may be a stub quote, it is the last trade, bounded by the quote.
func (s *State) MarkOf(i market.Instrument) (market.Price, error) {
	q, ok := s.Config.Quotes.Quote(i)
	if !s.keepsQuietPrices() {
		q, ok = s.CurrentQuote(i)
	}
	if !ok {
		return 0, fmt.Errorf("no feed has quoted %s", i)
	}
	bid, ask, price := q.Bid.Price, q.Ask.Price, q.Last
	wide := s.marksByTrades() && !s.OnHistory() && price != 0 && mark.Wide(bid, ask, price, true)
	if mid, ok := MidOf(&q); ok && !wide && ask-bid <= max(mid.Price, -mid.Price)/stubSpread {
		return mid.Price, nil
	}
	if n, mine := s.Places[i]; mine && price == 0 && s.LastTrades != nil && s.marksByTrades() {
		price = s.LastTrades.ClosingPrice(n+1, market.StampOf(s.Now)) // a feed that reconnects at night has no prices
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

// GateAllowsExit reports whether the trading mode and the quote allow an exit on side.
func (s *State) GateAllowsExit(i market.Instrument, side market.Side) bool {
	if s.OnHistory() {
		return true
	}
	mode := s.Config.Gate(i).Mode
	return (mode == risk.Open || mode == risk.ReduceOnly) && !s.UnknownBlocks(i, side) && s.TradablePrice(i, side) != 0
}

// ClosingGrace is how long after the close a request still follows from the session's last bar.
const ClosingGrace = time.Minute
