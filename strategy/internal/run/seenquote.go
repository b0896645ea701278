package run

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// SeenQuote is a quote that a handler call has received or read. It shows at which prices the
// handler made its decision. Only one is kept, so a quote of another instrument replaces it.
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

// QuoteSeen returns the quote of i that NoteQuote has kept in the current call, or the zero value.
func (s *State) QuoteSeen(i market.Instrument) SeenQuote {
	if !s.sawQuote(i) {
		return SeenQuote{}
	}
	return s.Reads.quote
}
