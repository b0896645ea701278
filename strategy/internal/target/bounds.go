package target

import (
	"cmp"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/strategy/internal/request"
)

// This file bounds the entry of a standing target in price and in time, so that retries cannot
// chase the market. Each call resets both bounds (restartBounds). Before each marketable entry,
// Bound computes the worst price from the anchor, which is the quote at the call. Deadline counts
// from the field started, and only while the market is open. The bounds are request.EntryBps and
// request.EntryTime, unless the call has the option Within.
//
// Without Within, Mark is the price that a late event showed the strategy. MarketHasLeft compares
// it with the current quote.

// priceBound is what limits the price of an entry. The zero value starts from the next quote.
type priceBound struct {
	anchor  Touch        // the quote that bounds the entry; zero until there is one
	First   market.Price // limit of the entry's first order that has filled, or else of its latest
	Partial bool         // the entry has filled in part, so First is its bound
}

// restartBounds restarts the price bound and the deadline, because each call is a new request.
func (w *standing) restartBounds(s *Situation) {
	w.Since, w.started = cmp.Or(w.Since, s.Wall), s.Wall
	w.priceBound = priceBound{anchor: Touch{Bid: cmp.Or(s.Touch.Bid, w.Mark), Ask: cmp.Or(s.Touch.Ask, w.Mark)}}
	if w.Within.Time == 0 && (s.Overnight || w.Reopens && s.Market != "") {
		w.anchor = Touch{} // the bound counts from the first quote of the session
	}
	// The bound of a late event counts from the price that the strategy saw.
	if v := &w.Verdict; v.Price != 0 {
		atCall := w.anchor
		w.anchor = Touch{Bid: v.Price - s.Touch.halfSpread(), Ask: v.Price + s.Touch.halfSpread()}
		if w.Within.Time == 0 && atCall.Ask != 0 { // a late event only narrows the default bound
			w.anchor = Touch{Bid: max(w.anchor.Bid, atCall.Bid), Ask: min(w.anchor.Ask, atCall.Ask)}
		}
	}
	if w.Within.Time != 0 { // its time counts from the event
		w.started -= market.Timestamp(w.Verdict.EntryAge())
	}
	// Forget what has ended the earlier call, and note whether this one may only reduce.
	w.Final = ""
	w.Refused = false
	w.Overtaken = false
	switch {
	case w.NoShort:
		w.NoEntry = ReasonNoShort
	case w.Late:
		w.NoEntry = request.EndedLate
	default:
		w.NoEntry = ""
	}
}

// ForbidShorts sets Call.NoShort after the call.
func (w *Target) ForbidShorts() {
	w.NoShort = true
	w.Hedge = false
	w.NoEntry = ReasonNoShort
}

// Bound sets the worst price of the entry m, and reports whether the market is within it.
func (w *Target) Bound(m *Move, s *Situation) bool {
	now := s.Touch.against(m.Side)
	from := cmp.Or(w.anchor.against(m.Side), now)
	switch {
	case w.Within.Time != 0:
		m.Worst = request.Beyond(from, m.Side, w.Within.Bps)
	// After a partial fill, the rest must not pay more than the limit that filled.
	case w.Partial && w.First != 0:
		m.Worst = w.First
	case s.History: // the order fills at the next price, however far that is
		return true
	default:
		m.Worst = request.Beyond(from, m.Side, request.EntryBps)
	}
	return request.AtOrPast(m.Side, m.Worst, now)
}

// Deadline returns when the entry ends, or 0 if its time is not running.
func (w *standing) Deadline(cal *calendar.Calendar) market.Timestamp {
	if w.started == 0 {
		return 0
	}
	return market.StampOf(request.AfterOpenTime(cal, w.started.Time(), cmp.Or(w.Within.Time, request.EntryTime)))
}

// overdue reports whether the entry's deadline has passed. It consults the calendar only once
// enough wall time has elapsed.
func (w *standing) overdue(s *Situation) bool {
	return w.started != 0 && time.Duration(s.Wall-w.started) >= cmp.Or(w.Within.Time, request.EntryTime) &&
		s.Wall >= w.Deadline(s.Calendar)
}

// MarketHasLeft reports whether quote has moved too far from the close of a late bar before the entry has
// sent its first order.
func (w *Target) MarketHasLeft(quote Touch) bool {
	return w.Mark != 0 && w.Within.Time == 0 && w.Progress != SentEntry && !IsNear(quote, w.Mark)
}

// IsNear reports whether the middle of quote is within request.EntryBps of reference. A better
// price counts as far too, because the strategy has not seen the move.
func IsNear(quote Touch, reference market.Price) bool {
	price := quote.Bid + quote.halfSpread()
	return request.Beyond(reference, market.Sell, request.EntryBps) <= price &&
		price <= request.Beyond(reference, market.Buy, request.EntryBps)
}
