package strategy

import (
	"slices"
	"sort"
	"time"

	"github.com/failshut/failshut/market"
)

// This file keeps the purchases of weighted targets within the cash that their sales have raised. On
// bars, all orders fill at one open, so the paper venue does that instead; see risk.Intent.Trim.

// ReasonCash is the OrderEvent.Reason of a [KindRemainder] event that reports the part of a purchase
// by weight that the cash did not cover.
const ReasonCash = "CASH"

// heldCash is why the queue waits while the cash is unknown.
const heldCash = "cash"

// leverageBps is the share of the equity that targets must borrow to be taken for leverage. Less is
// the result of rounding and of price changes. Leverage gets as much again for its costs.
const leverageBps = 100

// budget is the money of the purchases by weight.
type budget struct {
	equity    market.Notional // that the latest weights were sized from
	sizedIn   uint64          // number of the handler call that read it
	unplanned bool            // credit is out of date
	credit    market.Notional // what the targets mean to borrow
	reserved  market.Notional // for the open purchases
}

func (b *budget) release(p *pace) {
	b.reserved, _ = b.reserved.Minus(p.reserved)
	p.reserved = market.Notional{}
}

// paysInFull reports whether a position in i takes its whole value from the cash.
func (s *shell) paysInFull(i market.Instrument) bool { return s.cfg.Funds.Margins[i].IsZero() }

// planCredit computes how much the strategy would owe if its latest targets were all reached at
// current prices.
func (s *shell) planCredit() {
	q := &s.queue
	q.credit = market.Notional{}
	cash, err := s.cash()
	if q.unplanned = err != nil; q.unplanned {
		return
	}
	for _, i := range slices.SortedFunc(s.goalSets.Keys(), market.Instrument.Compare) { // a replay must read the same quotes
		a := s.goalsOf(i)[0]
		if a == nil || !s.inPlan(a) || !s.paysInFull(i) || s.need(a) == 0 {
			continue
		}
		price, err := s.markOf(i)
		if err != nil {
			return
		}
		cost, _ := s.valued(i).Worth(price, s.need(a), true)
		cash, _ = cash.Minus(cost)
	}
	margin, _ := q.equity.MulBps(leverageBps, false)
	if left, _ := cash.Plus(margin); left.Sign() < 0 {
		q.credit, _ = margin.Minus(cash)
	}
}

// inPlan reports whether the target a counts for the credit. A sale that has failed still does, or
// the position that it left would be taken for leverage.
func (s *shell) inPlan(a *goalState) bool {
	w := a.goal.(*targetGoal)
	return a.batch == s.queue.batches || w.active || w.failed() && s.need(a) < 0
}

// awaitsLane reports whether the targets of a lane are still making progress, and then sets the timer
// for their deadline.
func (s *shell) awaitsLane(l lane) bool {
	left := salesTimeout
	if s.onHistory() {
		left = historySalesTimeout
	}
	left -= time.Duration(s.instant - s.queue.moved[l])
	if left <= 0 || s.queue.inLane[l] == 0 {
		return false
	}
	s.wakeQueue(left)
	return true
}

// fundingObstacle is obstacle for the money of a weighted target.
func (s *shell) fundingObstacle(a *goalState) string {
	for earlier := range a.pace.lane {
		if s.awaitsLane(earlier) {
			return heldSales
		}
	}
	if !s.spends(a) {
		return ""
	}
	q := &s.queue
	switch need, most, _, err := s.affordable(a); {
	case err != nil:
		return heldCash
	case most < need && !q.reserved.IsZero() && q.inPhase[starting]+q.inPhase[filling] > 0 && s.awaitsLane(buying):
		return heldSales // the open purchases may cost less than their limits
	}
	return ""
}

// spends reports whether the next order of a is bounded by the budget.
func (s *shell) spends(a *goalState) bool {
	return a.pace.weighted && a.pace.lane == buying && !s.onBars && s.paysInFull(a.key.instrument)
}

// affordable returns the quantity that a has to buy, how much of that the budget pays for at the
// order's limit price, and the cost.
func (s *shell) affordable(a *goalState) (need, most market.Qty, cost market.Notional, err error) {
	i, price := a.key.instrument, a.goal.(*targetGoal).price
	free, err := s.cash()
	if err != nil {
		return 0, 0, cost, err
	}
	free, _ = free.Plus(s.queue.credit)
	free, _ = free.Minus(s.queue.reserved)
	if price == 0 {
		quote, _ := s.cfg.World.Quote(i)
		price, _ = farTouch(s.contract(i), quote, market.Buy) // without a price, the target is held
	}
	c, size := s.valued(i), s.sizingOf(i, 0).at(price)
	exceeds := func(qty market.Qty) bool {
		var fee market.Notional
		cost, err = c.Worth(price, qty, true)
		if f := s.cfg.Pacing.Fee; f != nil && err == nil && qty > 0 {
			fee, err = f(c, price, qty)
		}
		cost, _ = cost.Plus(fee)
		return err != nil || cost.Cmp(free) > 0
	}
	need = size.round(s.need(a))
	if most = need; exceeds(need) {
		lots := sort.Search(int(need/c.Lot), func(n int) bool { return exceeds(market.Qty(n+1) * c.Lot) })
		most = size.round(market.Qty(lots) * c.Lot)
		exceeds(most)
	}
	return need, most, cost, nil
}

// fund reserves the cash for the turn of a, and lowers the target to what that buys.
func (s *shell) fund(a *goalState) {
	if !s.spends(a) {
		return
	}
	need, most, cost, _ := s.affordable(a) // fundingObstacle has seen the error
	a.pace.reserved = cost
	s.queue.reserved, _ = s.queue.reserved.Plus(cost)
	if most == need {
		return
	}
	i := a.key.instrument
	a.goal.(*targetGoal).qty = s.blotter.position(i) + most
	s.reportRefusal(OrderEvent{Kind: KindRemainder, Instrument: i, Side: market.Buy, Qty: need - most, Reason: ReasonCash})
	if f := s.cfg.Events.Held; f != nil {
		f(s.cfg.Name, ReasonCash)
	}
	if s.firstWarning(ReasonCash) {
		s.log.Warn("a purchase by weight was reduced to the available cash", "instrument", i.String(), "wanted", need.String(), "qty", most.String())
	}
}
