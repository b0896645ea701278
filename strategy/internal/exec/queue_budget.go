package exec

import (
	"math"
	"sort"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file holds the cash budget of the queue. It bounds only purchases by weight, of instruments
// that are paid in full.
//
// The queue calls plan before it gives a turn, share and reserve at the turn of a purchase, spend
// for each fill, and release when the order has ended. Errors of Notional arithmetic are overflows,
// and are ignored.
//
// No purchase by weight waits for another purchase's first quote of the session. Until that quote
// arrives, the other one counts at its last price: that of its last quote or, if the feed has none,
// the one from which it was sized. A new position that has never had a price counts as its share of
// the equity. See estimate.

// leverageBps is the share of the equity that targets must borrow to be taken for leverage. Less is
// the result of rounding and of price changes. Leverage gets as much again for its costs.
const leverageBps = 100

// cashBudget keeps the purchases by weight within the cash, plus the credit that the weights imply.
//
// Before the first order of new weights, plan computes that credit: what the strategy would owe if
// it reached all its targets. At its turn, each purchase gets a share of the free cash, in
// proportion to the estimated costs of all that have yet to send an order. The cost of its order
// stays reserved until it has been spent or the order has ended.
//
// On bars, all orders fill at one open, so the paper venue bounds them; see risk.Intent.Trim and
// Executor.BudgetAtOpen.
type cashBudget struct {
	run      *run.State
	margins  map[market.Instrument]market.Notional // see strategy.Funds
	takerFee feeFunc                               // may be nil
	exec     budgetHost
	account  *blotter.Equity

	creditPlan
	sizedIn     uint64          // number of the handler call that read equity
	reserved    market.Notional // for the open purchases
	wanted      market.Notional // by the purchases that have yet to send their orders
	wantedUntil int64           // when that estimate is out of date
}

// budgetHost is what cashBudget needs of the Executor.
type budgetHost interface {
	goalsOf(i market.Instrument) *goalSet
	goalInstruments() []market.Instrument
}

// creditPlan is the part of the budget that survives a restart.
type creditPlan struct {
	equity    market.Notional // that the latest weights were sized from
	credit    market.Notional // what the targets mean to borrow
	unplanned bool            // credit is out of date
}

// funds is one target's part of the budget.
type funds struct {
	reserved market.Notional // cash that its order may cost
	estimate market.Notional // its part of cashBudget.wanted
}

// feeFunc returns the fee for taking qty at price.
type feeFunc = func(c market.Contract, price market.Price, qty market.Qty) (market.Notional, error)

func newCashBudget(
	rs *run.State, margins map[market.Instrument]market.Notional, fee feeFunc, exec budgetHost, account *blotter.Equity,
) cashBudget {
	return cashBudget{run: rs, margins: margins, takerFee: fee, exec: exec, account: account}
}

func (b *cashBudget) save() creditPlan { return b.creditPlan }

func (b *cashBudget) restore(p creditPlan) { b.creditPlan = p }

// sizingEquity returns the equity from which weights are sized. It reads it once for each handler
// call.
func (b *cashBudget) sizingEquity() (market.Notional, error) {
	if b.sizedIn != b.run.Calls {
		equity, err := b.account.Value(b.run.Reading(), !sizesByOwnEquity(b.run))
		if err != nil {
			return market.Notional{}, err
		}
		b.equity = equity
		b.sizedIn = b.run.Calls
	}
	return b.equity, nil
}

// hasSized reports whether this run has ever known the equity.
func (b *cashBudget) hasSized() bool { return b.sizedIn != 0 }

// replan marks the credit as out of date.
func (b *cashBudget) replan() { b.unplanned = true }

// reestimate marks the estimated costs of the purchases as out of date.
func (b *cashBudget) reestimate() { b.wantedUntil = 0 }

func (b *cashBudget) hasReserved() bool { return !b.reserved.IsZero() }

// reserve sets aside the cost of as much of share as a can afford. It returns the quantity that a
// has to buy, and how much of it that is.
func (b *cashBudget) reserve(a *goalState, share market.Qty) (need, most market.Qty) {
	need, most, cost, _ := b.affordable(a, share) // fundingObstacle has seen the error
	a.pace.funds.reserved = cost
	b.reserved, _ = b.reserved.Plus(cost)
	return need, most
}

// release ends the reservation of a.
func (b *cashBudget) release(a *goalState) {
	p := &a.pace.funds
	b.reserved, _ = b.reserved.Minus(p.reserved)
	p.reserved = market.Notional{}
}

// spend releases the part of a reservation that the fill e has taken from the cash.
func (b *cashBudget) spend(a *goalState, e *orders.Event) {
	p := &a.pace.funds
	if p.reserved.IsZero() || e.LastQty <= 0 {
		return
	}
	spent, _ := p.reserved.Share(e.LastQty, e.LastQty+e.Leaves, false)
	b.reserved, _ = b.reserved.Minus(spent)
	p.reserved, _ = p.reserved.Minus(spent)
}

// paysInFull reports whether a position in i takes its whole value from the cash.
func (b *cashBudget) paysInFull(i market.Instrument) bool { return b.margins[i].IsZero() }

// plan computes the credit for the targets of the given batch and those under way, if it is out of
// date.
func (b *cashBudget) plan(batch uint64) {
	if !b.unplanned {
		return
	}
	b.credit = market.Notional{}
	b.reestimate()
	cash, err := b.account.Cash(b.run.Reading())
	b.unplanned = err != nil
	if b.unplanned {
		return
	}
	for _, i := range b.exec.goalInstruments() { // a replay must read the same quotes
		a := b.exec.goalsOf(i)[targetSlot]
		if a == nil || !b.inPlan(a, batch) || !b.paysInFull(i) || remainingQty(b.run, a) == 0 && a.target().Weight == 0 {
			continue
		}
		cost, err := b.plannedCost(a)
		// The credit stays 0 if a cost is unknown, or a purchase is at a venue that does not lend.
		if err != nil || b.run.Config.CashOnly[i.Venue()] && cost.Sign() > 0 {
			return
		}
		cash, _ = cash.Minus(cost)
	}
	// cash is now what would be left once all targets are reached. If it is below -margin, the
	// weights mean to borrow, and the credit is that debt plus margin.
	margin, _ := b.equity.MulBps(leverageBps, false)
	if left, _ := cash.Plus(margin); left.Sign() < 0 {
		b.credit, _ = margin.Minus(cash)
	}
}

// plannedCost returns what the rest of the target a costs at the price from which it was sized. At
// a later price, an overnight gap would be taken for leverage.
func (b *cashBudget) plannedCost(a *goalState) (cost market.Notional, err error) {
	i, w := a.key.Instrument, a.target()
	price := w.SizedAt
	// A weight that is not sized yet has no quantity, so it costs its share of the equity.
	if w.Weight != 0 && positionOf(b.run, a) == 0 {
		return b.equity.MulBps(int64(w.Weight*10_000), false)
	}
	if price == 0 {
		price, err = b.run.MarkOf(i)
	}
	cost, _ = b.run.Valued(i).Worth(price, remainingQty(b.run, a), true)
	return cost, err
}

// inPlan reports whether the target a counts for the credit. A sale that has failed still does, or
// the position that it left would be taken for leverage.
func (b *cashBudget) inPlan(a *goalState, batch uint64) bool {
	w := a.target()
	return a.batch == batch || w.Active || w.Failed() && remainingQty(b.run, a) < 0
}

// bounds reports whether the next order of a is bounded by the budget.
func (b *cashBudget) bounds(a *goalState) bool {
	return a.pace.weighted && a.pace.lane == buying && !b.run.FillsAtNextOpen() && b.paysInFull(a.key.Instrument)
}

// freeCash returns what the purchases that have no order may spend.
func (b *cashBudget) freeCash() (market.Notional, error) {
	free, err := b.account.Cash(b.run.Reading())
	free, _ = free.Plus(b.credit)
	free, _ = free.Minus(b.reserved)
	return free, err
}

// limitOf returns the limit price of the next purchase of a, or 0 if there is no quote.
func (b *cashBudget) limitOf(a *goalState) market.Price {
	i, price := a.key.Instrument, a.target().Price
	if price == 0 {
		quote, _ := b.run.Config.Quotes.Quote(i)
		price, _ = request.FarTouch(b.run, i, quote, market.Buy)
	}
	return price
}

// costOf returns the cost of a purchase with its fee.
func (b *cashBudget) costOf(c market.Contract, price market.Price, qty market.Qty) (market.Notional, error) {
	var fee market.Notional
	cost, err := c.Worth(price, qty, true)
	if f := b.takerFee; f != nil && err == nil && qty > 0 {
		fee, err = f(c, price, qty)
	}
	cost, _ = cost.Plus(fee)
	return cost, err
}

// estimatePurchases sums the costs of the purchases that have yet to send their orders.
func (b *cashBudget) estimatePurchases() {
	b.wanted = market.Notional{}
	b.wantedUntil = b.run.Instant + int64(time.Second)
	for _, i := range b.run.Instruments {
		a := b.exec.goalsOf(i)[targetSlot]
		if a == nil {
			continue
		}
		a.pace.funds.estimate = market.Notional{}
		if !a.hasOrder() && b.bounds(a) && !a.target().AwaitsSales {
			b.estimate(a)
		}
	}
}

// estimate adds the estimated cost of the purchase a to b.wanted.
func (b *cashBudget) estimate(a *goalState) {
	p := &a.pace.funds
	if price := b.limitOf(a); price != 0 && a.target().Weight == 0 {
		p.estimate, _ = b.costOf(b.run.Valued(a.key.Instrument), price, remainingQty(b.run, a))
	} else {
		p.estimate, _ = b.plannedCost(a)
	}
	b.wanted, _ = b.wanted.Plus(p.estimate)
}

// share returns how much a may buy if all purchases shrink in proportion to fit the cash. It rounds
// to the nearest lot, or else a fee would cost each of them a whole one.
func (b *cashBudget) share(a *goalState) market.Qty {
	p, need := &a.pace.funds, remainingQty(b.run, a)
	if b.run.Instant >= b.wantedUntil {
		b.estimatePurchases()
	} else if p.estimate.IsZero() { // it had an order then
		b.estimate(a)
	}
	// wanted includes a, and b.wanted from here on only the others. The last purchase needs no
	// proportion, because reserve limits it to the cash.
	wanted := b.wanted
	b.wanted, _ = wanted.Minus(p.estimate)
	p.estimate = market.Notional{}
	free, _ := b.freeCash() // fundingObstacle has seen the error
	if free.Cmp(wanted) >= 0 || b.wanted.Sign() <= 0 {
		return need
	}
	lot := b.run.Contract(a.key.Instrument).Lot
	return market.Qty(math.Round(float64(need/lot)*max(0, free.Float()/wanted.Float()))) * lot
}

// affordable returns the quantity that a has to buy, how much of it up to share the budget pays for
// at the order's limit price, and the cost.
func (b *cashBudget) affordable(a *goalState, share market.Qty) (need, most market.Qty, cost market.Notional, err error) {
	free, err := b.freeCash()
	if err != nil {
		return 0, 0, cost, err
	}
	i, price := a.key.Instrument, b.limitOf(a) // without a price, the target is held
	c, size := b.run.Valued(i), b.run.SizingOf(i, 0).On(market.Buy).At(price)
	exceeds := func(qty market.Qty) bool {
		cost, err = b.costOf(c, price, qty)
		return err != nil || cost.Cmp(free) > 0
	}
	need = size.Round(remainingQty(b.run, a))
	// Fees need not be linear, so search for the largest affordable number of lots. The last call
	// of exceeds sets cost.
	if most = size.Round(share); exceeds(most) {
		lots := sort.Search(int(most/c.Lot), func(n int) bool { return exceeds(market.Qty(n+1) * c.Lot) })
		most = size.Round(market.Qty(lots) * c.Lot)
		exceeds(most)
	}
	return need, most, cost, nil
}
