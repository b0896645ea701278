package strategy

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/activity"
	"github.com/failshut/failshut/internal/util/attribution"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// This file collects facts for reports. It uses only quotes that were read for another purpose, so it
// adds nothing to a recording, and no decision depends on it.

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

// attribute marks a request of the handlers as a signal. All orders of a target share its quote.
func (x *exec) attribute(e *effect) {
	in := &e.intent
	if e.attributed { // the second order of a reversal
		return
	}
	e.attributed = true
	q := x.quoteSeen(in.Instrument)
	if a := e.goal; a != nil && a.key.side == 0 {
		if !x.inThisSession(&a.decidedAt) {
			a.decidedAt = q
		}
		q = a.decidedAt
	}
	in.Attribution = attribution.Order{Cause: attribution.Signal, Bid: q.bid, Ask: q.ask}
}

// inThisSession reports whether q has prices, and the market has not opened since.
func (s *runState) inThisSession(q *seenQuote) bool {
	if q.bid == 0 || q.instant == s.instant {
		return q.bid != 0
	}
	since, _ := s.cfg.Calendars[q.instrument].Trading(s.now)
	return !s.wallOf(q.instant).Time().Before(since)
}

// exitAttribution returns the attribution of an order of a bracket. Only its stop-loss trades at
// any price.
func (s *runState) exitAttribution(in *risk.Intent) attribution.Order {
	q := s.quoteSeen(in.Instrument)
	a := attribution.Order{Cause: attribution.TakeProfit, Bid: q.bid, Ask: q.ask}
	if in.Type == market.Stop || in.Marketable {
		a.Cause = attribution.Stop
	}
	return a
}

// recordLapse passes a request that has ended without its trade to Events.RecordLapse, unless an
// earlier run has handled the event.
func (s *runState) recordLapse(i market.Instrument, side market.Side, qty market.Qty, reason string) {
	if f := s.cfg.Events.RecordLapse; f != nil && !s.startup.rebuilding() && !s.repeating() {
		f(activity.Lapse{
			At: market.StampOf(s.now), Strategy: s.cfg.Name, Instrument: i, Side: side, Qty: qty, Reason: reason, Count: 1,
		})
	}
}

// recordGoalLapse is recordLapse for what a goal has not traded.
func (x *exec) recordGoalLapse(a *goalState, reason string) {
	if r, rests := a.goal.(*restGoal); rests {
		x.recordLapse(a.key.instrument, r.side, r.qty, reason)
	} else if need := x.need(a); need != 0 {
		x.recordLapse(a.key.instrument, sideOf(need), magnitude(need), reason)
	}
}
