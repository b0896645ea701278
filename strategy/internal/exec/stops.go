package exec

import (
	"slices"

	"github.com/failshut/failshut/internal/retry"
	"github.com/failshut/failshut/internal/util/stoprule"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// This file holds the rules for when a position may be without its stop order.

// mayLiftStops reports whether an order on side could trade now, so that a stop order can make way.
func (x *Executor) mayLiftStops(i market.Instrument, side market.Side) bool {
	return x.run.GateAllowsExit(i, side) && x.run.ExitTerms(i).AllowsLift()
}

// liftsStops returns Intent.LiftStops for a new order. Only an order that can fill at once gets it:
// a Target's reduction, which plain stop orders would leave no room for, and an addition to the
// position, which a venue with NoWashTrades rejects while a stop order is open.
func (x *Executor) liftsStops(e *request.Order) bool {
	in := &e.Intent
	i, held := in.Instrument, x.run.Blotter.Position(in.Instrument)
	if held == 0 || in.Type == market.Stop || in.Parent != (risk.Cause{}) {
		return false
	}
	adds := signed.Side(held) == in.Side
	inTheWay := slices.ContainsFunc(x.run.Blotter.In(i), func(w *blotter.OpenOrder) bool {
		return x.run.Blotter.Protects(&w.Working) && (adds || !x.brackets.Manages(&w.Working))
	})
	switch {
	case !inTheWay || !x.mayLiftStops(i, in.Side):
		return false
	case !adds:
		return e.Goal != nil && in.Marketable
	}
	marketable := in.Type == market.Market || !in.PostOnly && request.AtOrPast(in.Side, in.Price, x.run.TradablePrice(i, in.Side))
	return marketable && x.run.Route(i).NoWashTrades && x.run.Config.Gate(i).Mode == risk.Open && x.takeLift(i, held, e.Key)
}

// exitsBesideBrackets reports whether e is a plain exit to which brackets give way, as they do to a target.
func (x *Executor) exitsBesideBrackets(e *request.Order) bool {
	in := &e.Intent
	return e.Beside && x.run.KeepsExits() && kindOf(e) == immediateExit && in.Qty <= x.opening.reducible(in) &&
		x.mayLiftStops(in.Instrument, in.Side)
}

// liftPacing spaces the lifts for additions that do not fill, so that a strategy which repeats a
// failing order does not keep its position without a stop.
type liftPacing struct {
	retry.Backoff
	position market.Qty // at the last lift
	order    risk.Cause // that it was for
	at       int64      // its monotonic time
}

// endLift takes the end of an order, for which the stops in i may have been lifted.
func (x *Executor) endLift(i market.Instrument, order risk.Cause) {
	if p, ok := x.lifts[i]; ok && p.order == order && restsAfterLift(x.run) {
		p.Until, p.order = max(p.Until, request.RestAfter(p.at, x.run.Instant, stoprule.MaxIdleDelay)), risk.Cause{}
		x.lifts[i] = p
	}
}

// takeLift reports whether the stop orders in i may be lifted now for an addition, and counts that.
func (x *Executor) takeLift(i market.Instrument, position market.Qty, order risk.Cause) bool {
	p := x.lifts[i]
	if p.position != position || x.run.Instant-p.Until > int64(stoprule.MaxIdleDelay) {
		p = liftPacing{position: position}
	} else if x.run.Instant < p.Until {
		return false
	}
	if x.lifts == nil {
		x.lifts = map[market.Instrument]liftPacing{}
	}
	p.Fail(x.run.Instant, stoprule.MaxIdleDelay)
	p.order, p.at = order, x.run.Instant
	x.lifts[i] = p
	return true
}

// yieldToExit keeps a target from trading back what the fill e has closed, if e belongs to a
// bracket's exit or to a stop order against the position. It runs before the handlers, which may
// set the target again.
func (x *Executor) yieldToExit(e *orders.Event) {
	a := x.goalsOf(e.Instrument)[0]
	if a == nil {
		return
	}
	w := a.target()
	x.yieldToAdjustment(e)
	if !w.Active || !x.isExit(e) {
		return
	}
	if w.Stands && a.hasOrder() && !x.run.OnHistory() {
		x.review(a, 0)
	}
	// An open order can still overshoot the target, so the rule applies again when that has ended.
	w.NoteExit(e.Side, x.run.Blotter.Position(e.Instrument)-e.LastQty*market.Qty(e.Side.Sign()))
	if !a.hasOrder() && w.Weight == 0 && w.UndoesExit(needOf(x.run, a)) {
		x.execute(a, w.Yield())
	}
}

// yieldToAdjustment ends a target if the fill e is an adjustment.
func (x *Executor) yieldToAdjustment(e *orders.Event) {
	if isAdjustment(x.run, e) {
		x.finish(e.Instrument, request.EndedAdjusted)
	}
}

// isAdjustment reports whether the fill e belongs to no order of the strategy, and is neither a fee
// nor dust.
func isAdjustment(s *run.State, e *orders.Event) bool {
	if e.IsFee() && s.NetsFees() {
		return false
	}
	return e.Cause == (risk.Cause{}) && e.LastQty >= s.Contract(e.Instrument).Lot
}

// isExit reports whether the fill e, which the blotter has applied, is that of an exit.
func (x *Executor) isExit(e *orders.Event) bool {
	reduced := x.run.Blotter.Position(e.Instrument)*market.Qty(e.Side.Sign()) < e.LastQty
	return e.StopPrice != 0 && reduced || x.brackets.Placed(e)
}
