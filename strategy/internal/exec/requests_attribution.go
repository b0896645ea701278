package exec

import (
	"github.com/failshut/failshut/internal/util/attribution"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/signed"
	"github.com/failshut/failshut/strategy/internal/target"
)

// This file labels each order with its cause and the quote at the time of the decision, for reports
// on execution costs. It uses only quotes that were read for another purpose, so it adds nothing to
// a recording, and no decision depends on it.

// attribute gives e the cause attribution.Signal, a decision of the strategy, and the quote of that
// decision. Within a session, all orders of a target share one quote (goalState.decidedAt).
func (x *Executor) attribute(e *request.Order) {
	in := &e.Intent
	if e.Attributed { // the second order of a reversal
		return
	}
	e.Attributed = true
	q := x.run.QuoteSeen(in.Instrument)
	if a := requesterOf(e); a != nil && a.isTarget() {
		if !inThisSession(x.run, &a.decidedAt) {
			a.decidedAt = q
		}
		q = a.decidedAt
	}
	in.Attribution = attribution.Order{Cause: attribution.Signal, Bid: q.Bid, Ask: q.Ask}
}

// inThisSession reports whether q has prices, and the market has not opened since.
func inThisSession(s *run.State, q *run.SeenQuote) bool {
	if q.Bid == 0 || q.Instant == s.Instant {
		return q.Bid != 0
	}
	since, _ := s.Config.Calendars[q.Instrument].Trading(s.Now)
	return !s.WallOf(q.Instant).Time().Before(since)
}

// exitAttribution returns the attribution of an order of a bracket. Only its stop-loss trades at
// any price.
func exitAttribution(s *run.State, in *risk.Intent) attribution.Order {
	q := s.QuoteSeen(in.Instrument)
	a := attribution.Order{Cause: attribution.TakeProfit, Bid: q.Bid, Ask: q.Ask}
	if in.Type == market.Stop || in.Marketable {
		a.Cause = attribution.Stop
	}
	return a
}

// recordGoalLapse records the quantity that the goal a has not traded, for the same reports.
func (x *Executor) recordGoalLapse(a *goalState, reason string) {
	if r, rests := a.goal.(*target.Rest); rests {
		x.report.RecordLapse(a.key.Instrument, r.Side, r.Qty, reason)
	} else if need := remainingQty(x.run, a); need != 0 {
		x.report.RecordLapse(a.key.Instrument, signed.Side(need), signed.Abs(need), reason)
	}
}
