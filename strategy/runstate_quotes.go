package strategy

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// seenQuote is a quote that a handler call has received or read.
type seenQuote struct {
	instrument market.Instrument
	bid, ask   market.Price // both 0 if it could not be traded at
	call       uint64
	instant    int64
}

// noteQuote keeps q, unless the current call has already seen a quote of i.
func (s *runState) noteQuote(i market.Instrument, q *feeds.Quote) {
	if s.sawQuote(i) {
		return
	}
	seen := &s.reads.quote
	*seen = seenQuote{instrument: i, call: s.calls, instant: s.instant}
	if q.Status.Continuous() && tradable(q) {
		seen.bid = q.Bid.Price
		seen.ask = q.Ask.Price
	}
}

// sawQuote reports whether the quote that noteQuote has kept is of i and of the current call.
func (s *runState) sawQuote(i market.Instrument) bool {
	seen := &s.reads.quote
	return seen.instant == s.instant && seen.call == s.calls && seen.instrument == i
}

// quoteSeen returns that quote, or else the zero value.
func (s *runState) quoteSeen(i market.Instrument) seenQuote {
	if !s.sawQuote(i) {
		return seenQuote{}
	}
	return s.reads.quote
}

// midOf returns the mid price of q as a trade without quantity, and false if q has none.
func midOf(q *feeds.Quote) (feeds.Trade, bool) {
	if q.State != feeds.Live || q.Bid.Qty <= 0 || q.Ask.Qty <= 0 || q.Bid.Price > q.Ask.Price {
		return feeds.Trade{}, false
	}
	mid := q.Bid.Price + market.Price((uint64(q.Ask.Price)-uint64(q.Bid.Price))/2)
	return feeds.Trade{Pos: q.Pos, Instrument: q.Instrument, State: q.State, Price: mid, Recv: q.Recv, Mono: q.Mono}, true
}
