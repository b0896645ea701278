package exec

import (
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/target"
)

// This file collects the inputs of a goal's state machine: its position and order, the quote, the
// gate and the other orders in its instrument. It decides nothing but the reason for which a goal
// is held.
//
// target.Situation and target.Conditions document the fields.

// situation collects the inputs for the goal's next step.
func (x *Executor) situation(a *goalState) (now target.Situation) {
	now.Now, now.TTL, now.Position = x.run.Instant, int64(x.cfg.TTL), x.run.Blotter.Position(a.key.Instrument)
	if a.hasOrder() {
		now.Order = x.workingOf(a)
	}
	q, known := x.run.Config.Quotes.Quote(a.key.Instrument)
	x.run.NoteQuote(a.key.Instrument, &q)
	gate := x.run.Config.Gate(a.key.Instrument)
	mode := gate.Mode
	if a.stands() {
		x.readConditions(a, &now, &q, &gate)
	}
	now.Touch = target.Touch{Bid: q.Bid.Price, Ask: q.Ask.Price, Status: q.Status}
	now.Bought, now.Sold = x.otherGoalHasOrder(a, market.Buy), x.otherGoalHasOrder(a, market.Sell)
	now.HoldReason = x.holdReason(a, q, known, mode)
	hasBrackets := x.brackets.ActiveIn(a.key.Instrument)
	if i := a.key.Instrument; hasBrackets {
		now.ExitSide, now.Exits = x.brackets.WorkingExits(i)
		now.MayLift = x.mayLiftStops(i, now.ExitSide)
	}
	// The rest matters only to a target that may send an order in this step.
	if a.isTarget() && !a.hasOrder() {
		now.Doubt = x.run.DoubtIn(a.key.Instrument)
		now.Staying = x.stayingStops(a, now.Position)
		if a.stands() {
			now.Entering = x.entryUnderWay(a.key.Instrument)
			now.Stops = x.stopsToLift(a.key.Instrument)
		}
		now.Size = x.run.SizingOf(a.key.Instrument, now.Position)
		now.CanExit = known && !x.run.HasGap(a.key.Instrument) && run.PricesExit(q, now.Position)
		now.Unpriced, now.Queued = x.run.FillsAtNextRow(), x.queue.awaitsTurn(a, hasBrackets)
		now.Rechecks = x.run.NetsFees()
		if level := a.target().Stop; level > 0 {
			// A new call has set the level, but not yet the quantity that gives its side.
			now.Level[market.Buy] = x.levelReach(a.key.Instrument, &q, market.Sell, level)
			now.Level[market.Sell] = x.levelReach(a.key.Instrument, &q, market.Buy, level)
		}
		now.MayReverse = now.Unpriced && now.Position != 0 && mode == risk.Open
	}
	return now
}

// workingOf describes the goal's order. An order that is not in the blotter yet is reported as
// closing, which makes the goal wait.
func (x *Executor) workingOf(a *goalState) target.WorkingOrder {
	w := orderOf(x.run, a)
	if w == nil {
		return target.WorkingOrder{Closing: true, Present: true}
	}
	price := w.Price
	if wanted := a.goal.Limit(); wanted != price && wanted != 0 && x.sentAs(w, wanted) {
		price = wanted
	}
	return target.WorkingOrder{
		Side: w.Side, Qty: w.Qty, Leaves: w.Leaves, Price: price, Kept: a.orderKind != orderPlain,
		Closing: w.Closing, Present: true,
		Replacing: a.orderState == orderAmending || w.Replacing > 0,
	}
}

// sentAs reports whether the limit of w is the price wanted, rounded to the venue's increment, and
// no cancel or replace is pending. The goal must not take that rounding for a change of price.
func (x *Executor) sentAs(w *blotter.Working, wanted market.Price) bool {
	return !w.Closing && w.Replacing == 0 && x.run.KeepsExits() &&
		x.run.ExitTerms(w.Instrument).SentAs(w.Side, wanted, w.Price, false)
}

// holdReason returns the first reason why the goal cannot send an order, or "" if it can.
func (x *Executor) holdReason(a *goalState, q feeds.Quote, known bool, mode risk.Mode) string {
	i := a.key.Instrument
	switch {
	case unknownHolds(x.run, a.key):
		return request.HeldUnknown
	case mode != risk.Open && mode != risk.ReduceOnly:
		return request.HeldGate
	case x.awaitsCancel(a):
		return request.HeldClosing
	case !known || x.run.HasGap(i) || !run.Tradable(&q):
		return request.HeldBook
	}
	return ""
}

// unknownHolds reports whether an UNKNOWN order or position blocks every order of a goal. Only a
// target has reduce-only orders.
func unknownHolds(s *run.State, goal request.GoalKey) bool {
	// Only a Rest has a side.
	if goal.Side != 0 {
		return s.Blotter.Uncertain(goal.Instrument)
	}
	return s.BlocksEveryExit(goal.Instrument)
}

// awaitsCancel reports whether the goal must wait for another order that is being cancelled. Target
// waits for either side, because a late fill changes the position. Rest waits only for its own
// side.
func (x *Executor) awaitsCancel(a *goalState) bool {
	for _, w := range x.run.Blotter.In(a.key.Instrument) {
		own := a.hasOrder() && a.order == w.Key
		if w.Closing && !own && !x.run.InDoubt(&w.Working) && (a.isTarget() || a.key.Side == w.Side) {
			return true
		}
	}
	return false
}

// readConditions completes the situation of the standing target a.
func (x *Executor) readConditions(a *goalState, s *target.Situation, q *feeds.Quote, g *run.Gate) {
	i, w := a.key.Instrument, a.target()
	s.Conditions = target.Conditions{
		Wall: market.StampOf(x.run.Now), Calendar: x.run.Config.Calendars[i], History: x.run.OnHistory(),
		Allowed: risk.Open, EntryBan: g.EntryBan(),
		Selling: x.queue.selling(a), SalesEnded: x.queue.endedSales(), SaleClosedAt: x.waiting.saleClosedAt,
		ExitsOnly: x.run.BarsOverdueIn(i) || x.run.LacksBars(i) && !w.Hedge, Pair: x.pairs.PhaseOf(i, risk.Cause{}),
	}
	s.RetriesRejections = x.run.RetriesRejections()
	for _, side := range [...]market.Side{market.Buy, market.Sell} {
		s.Setbacks[side] = x.setbacks.Current(request.SetbackKey{Instrument: i, Side: side}, x.run.Instant)
	}
	switch {
	case g.Mode == risk.Open && w.Requested == x.run.Instant: // nothing can have happened since the call
	// Intervention also reports a kill switch or an operator's action that is already over. Without
	// it, only the present state of the gate is known.
	case x.run.Config.Intervention != nil:
		s.Allowed, s.Ban = x.run.Config.Intervention(i, w.Requested)
	case g.Why == risk.CodeTripped:
		s.Allowed, s.Ban = g.Mode, string(g.Why)
	}
	if !s.History {
		s.Market = x.marketHold(w, q, s.Calendar)
	}
	if !s.History && s.Calendar != nil && q.Recv != 0 {
		opened, open := s.Calendar.Trading(x.run.Now)
		s.Overnight = open && q.Recv < market.StampOf(opened)
	}
}

// marketHold returns what in the market keeps w from trading, or "".
func (x *Executor) marketHold(w *target.Target, q *feeds.Quote, cal *calendar.Calendar) string {
	age, live := time.Duration(x.run.Instant-q.Mono), q.State == feeds.Live
	quiet := x.run.Config.MaxQuoteAge > 0 && age > x.run.Config.MaxQuoteAge
	if cal != nil {
		opened, open := cal.Trading(x.run.Now)
		// Outside the sessions, only a target that was set there may trade, and only on a current
		// quote of continuous trading.
		if !open && (!w.OffHours || quiet || !live || !q.Status.Continuous()) {
			return request.HeldClosed
		}
		// A target that has waited through a close needs a quote from after the open.
		quiet = quiet || open && w.Reopens && x.run.Config.MaxQuoteAge > 0 && age > x.run.Now.Sub(opened)
	}
	switch {
	case !live: // holdReason reports a feed that is down
	case q.Status == market.StatusClosed, q.Status == market.StatusPreOpen:
		return request.HeldClosed
	case q.Status == market.StatusAuction:
		return request.HeldAuction
	case !q.Status.Continuous():
		return request.HeldHalted
	case quiet:
		return request.HeldQuiet
	}
	return ""
}
