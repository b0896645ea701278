package strategy

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// This file holds the rules for when a position may be without its stop order.

// losesStop reports whether e, which is about the open exit order of b, says that it was cancelled or
// has expired without a request. The strategy may react to e before the order is reported as closed.
func (s *shell) losesStop(b *bracket, e *orders.Event) bool {
	gone := e.Kind == orders.EventCancelled && e.Status == orders.StatusCanceled || e.Kind == orders.EventExpired && e.Status == orders.StatusExpired
	return gone && !b.immediate && !b.cancelling && !s.onHistory()
}

// noteLostStop records that the resting order of b must be placed before any other order.
func (s *shell) noteLostStop(b *bracket) {
	if s.onHistory() {
		return
	}
	if b.lost = true; !slices.Contains(s.brackets.lost, b.instrument) {
		s.brackets.lost = append(s.brackets.lost, b.instrument)
	}
}

// restoreStopsFirst puts the orders that brackets have lost ahead of the buffered requests.
func (s *shell) restoreStopsFirst() {
	t, others := &s.brackets, s.effects
	t.lost = slices.DeleteFunc(t.lost, func(i market.Instrument) bool {
		return !slices.ContainsFunc(t.of[i], func(b *bracket) bool { return b.lost })
	})
	s.effects = nil
	for _, i := range t.lost {
		s.advanceBrackets(i, true)
	}
	s.effects = append(s.effects, others...)
}

// mayLiftStops reports whether an order on side could trade now, so that a stop order can make way.
func (s *shell) mayLiftStops(i market.Instrument, side market.Side) bool {
	if s.onHistory() {
		return true
	}
	mode := s.cfg.World.Gate(i).Mode
	return (mode == risk.Open || mode == risk.ReduceOnly) && !s.blotter.uncertain(i) && s.tradablePrice(i, side) != 0
}

// liftsStops returns Intent.LiftStops for a new order. Only an order that can fill at once gets it:
// a Target's reduction, which plain stop orders would leave no room for, and an addition to the
// position, which a venue with NoWashTrades rejects while a stop order is open.
func (s *shell) liftsStops(e *effect) bool {
	in := &e.intent
	i, held := in.Instrument, s.blotter.position(in.Instrument)
	if held == 0 || in.Type == market.Stop || in.Parent != (risk.Cause{}) {
		return false
	}
	adds := sideOf(held) == in.Side
	inTheWay := slices.ContainsFunc(s.blotter.in(i), func(w *openOrder) bool {
		return s.protects(&w.Working) && (adds || s.bracketWithExit(i, w.Decision) == nil)
	})
	switch {
	case !inTheWay || !s.mayLiftStops(i, in.Side):
		return false
	case !adds:
		return e.goal != nil && in.Marketable
	}
	marketable := in.Type == market.Market || !in.PostOnly && atOrPast(in.Side, in.Price, s.tradablePrice(i, in.Side))
	return marketable && s.route(i).NoWashTrades && s.cfg.World.Gate(i).Mode == risk.Open && s.takeLift(i, held)
}

// liftPacing spaces the lifts for additions that do not fill, so that a strategy which repeats a
// failing order does not keep its position without a stop.
type liftPacing struct {
	backoff
	position market.Qty // at the last lift
}

// takeLift reports whether the stop orders in i may be lifted now for an addition, and counts that.
func (s *shell) takeLift(i market.Instrument, position market.Qty) bool {
	p := s.lifts[i]
	if p.position != position || s.instant-p.until > int64(maxIdleDelay) {
		p = liftPacing{position: position}
	} else if s.instant < p.until {
		return false
	}
	if s.lifts == nil {
		s.lifts = map[market.Instrument]liftPacing{}
	}
	p.fail(s.instant, maxIdleDelay)
	s.lifts[i] = p
	return true
}

// protects reports whether w is a stop order that is no larger than the position that it closes.
func (s *shell) protects(w *Working) bool {
	return w.StopPrice != 0 && w.Leaves <= s.blotter.position(w.Instrument)*market.Qty(-w.Side.Sign())
}

// hasOrders reports whether the strategy has an open order in i on side.
func (s *shell) hasOrders(i market.Instrument, side market.Side) bool {
	return slices.ContainsFunc(s.blotter.in(i), func(w *openOrder) bool { return w.Side == side })
}

// spares reports whether a cancel from the current handler leaves w open. Without that, a restart
// would remove stop orders, perhaps while the gate allows no new ones. A signal from the past
// cancels nothing.
func (c *Context) spares(w *Working) bool {
	s := c.s
	return s.signals.suppressed || !c.trading() && s.protects(w) && (s.warming() || s.bracketWithExit(w.Instrument, w.Decision) != nil)
}

// cancelUnspared cancels every order that is not spared, one by one. If none is spared, it does
// nothing and returns false.
func (c *Context) cancelUnspared() bool {
	s := c.s
	if s.signals.suppressed {
		return true
	}
	if c.trading() || !slices.ContainsFunc(slices.Collect(s.blotter.all()), c.spares) {
		return false
	}
	for w := range s.blotter.all() {
		if !c.spares(w) {
			s.cancel(w.Decision)
		}
	}
	return true
}
