package run

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/mark"
	"github.com/failshut/failshut/market"
)

// CurrentQuote reads the quote of i, and makes it stale if it is older than Config.MaxQuoteAge. It
// also notes that the current handler call has seen the quote.
func (s *State) CurrentQuote(i market.Instrument) (feeds.Quote, bool) {
	q, ok := s.Config.Quotes.Quote(i)
	if limit := int64(s.Config.MaxQuoteAge); limit > 0 && q.State == feeds.Live && s.Instant-q.Mono > limit {
		q = feeds.Quote{Pos: q.Pos, Instrument: i, State: feeds.Stale, Mono: q.Mono}
	}
	s.NoteQuote(i, &q)
	return q, ok
}

// HasGap reports whether the mailbox has dropped data of i, or a state change of a whole feed, that
// the feed has not resent yet. The book for i is then unreadable.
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
	price, _ := s.tradable(i, side)
	return price
}

// TriggerPrice returns the price that decides whether a stop on side is reached, or 0.
func (s *State) TriggerPrice(i market.Instrument, side market.Side) market.Price {
	price, later := s.tradable(i, side)
	return mark.Agreed(price, later, side == market.Sell)
}

// tradable returns TradablePrice, and the LaterTrade of its quote.
func (s *State) tradable(i market.Instrument, side market.Side) (price, later market.Price) {
	q, known := s.CurrentQuote(i)
	// An order on side closes a position of the opposite sign.
	if !known || s.HasGap(i) || !q.Status.Continuous() || !PricesExit(q, market.Qty(-side.Sign())) {
		return 0, 0
	}
	if side == market.Buy {
		return q.Ask.Price, q.LaterTrade
	}
	return q.Bid.Price, q.LaterTrade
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

// MidOf returns the mid price of q as a trade without quantity, and false if q has none.
func MidOf(q *feeds.Quote) (feeds.Trade, bool) {
	if q.State != feeds.Live || q.Bid.Qty <= 0 || q.Ask.Qty <= 0 || q.Bid.Price > q.Ask.Price {
		return feeds.Trade{}, false
	}
	// The spread may not fit in an int64, but half of it does.
	mid := q.Bid.Price + market.Price((uint64(q.Ask.Price)-uint64(q.Bid.Price))/2)
	return feeds.Trade{Pos: q.Pos, Instrument: q.Instrument, State: q.State, Price: mid, Recv: q.Recv, Mono: q.Mono}, true
}
