package run

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// SeenQuote is a quote that a handler call has received or read.
type SeenQuote struct {
	Instrument market.Instrument
	Bid, Ask   market.Price // both 0 if it could not be traded at
	call       uint64
	Instant    int64
}

// NoteQuote keeps q, unless the current call has already seen a quote of i.
func (s *State) NoteQuote(i market.Instrument, q *feeds.Quote) {
	if s.sawQuote(i) {
		return
	}
	seen := &s.Reads.quote
	*seen = SeenQuote{Instrument: i, call: s.Calls, Instant: s.Instant}
	if q.Status.Continuous() && Tradable(q) {
		seen.Bid = q.Bid.Price
		seen.Ask = q.Ask.Price
	}
}

// sawQuote reports whether the quote that NoteQuote has kept is of i and of the current call.
func (s *State) sawQuote(i market.Instrument) bool {
	seen := &s.Reads.quote
	return seen.Instant == s.Instant && seen.call == s.Calls && seen.Instrument == i
}

// QuoteSeen returns that quote, or else the zero value.
func (s *State) QuoteSeen(i market.Instrument) SeenQuote {
	if !s.sawQuote(i) {
		return SeenQuote{}
	}
	return s.Reads.quote
}

// MidOf returns the mid price of q as a trade without quantity, and false if q has none.
func MidOf(q *feeds.Quote) (feeds.Trade, bool) {
	if q.State != feeds.Live || q.Bid.Qty <= 0 || q.Ask.Qty <= 0 || q.Bid.Price > q.Ask.Price {
		return feeds.Trade{}, false
	}
	mid := q.Bid.Price + market.Price((uint64(q.Ask.Price)-uint64(q.Bid.Price))/2)
	return feeds.Trade{Pos: q.Pos, Instrument: q.Instrument, State: q.State, Price: mid, Recv: q.Recv, Mono: q.Mono}, true
}
