package blotter

import (
	"errors"
	"slices"

	"github.com/failshut/failshut/internal/util/holdtime"
	"github.com/failshut/failshut/internal/util/keytable"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// Holding is a strategy's executions in one instrument and the resulting position.
type Holding struct {
	factor  market.Factor
	lot     market.Qty
	opening market.Inventory // position before the first execution
	gained  market.Notional  // earlier realised PnL that opening does not include
	all     []keptExecution
	sum     market.Inventory
	fees    market.Notional // of the opening position and all executions
	broken  error           // set on overflow
	inexact bool            // an execution in opening has changed, so the cost is approximate

	openingTime market.Timestamp // Position.Opened of opening
	opened      market.Timestamp // and of sum

	coinFees CoinFees
}

// keptExecution is what a bust, correction or restatement needs of an Execution. It keeps hashes of
// the IDs, which take a quarter of the space.
type keptExecution struct {
	order, exec uint64
	Qty         market.Qty
	Price       market.Price
	time        market.Timestamp
}

func hashID[S ~string](id S) uint64 { return keytable.HashText(id) }

// maxExecutions bounds holding.all. For a bust of an older execution, see adopt.
const maxExecutions = 1 << 15

// execute adds an execution.
func (a *Holding) execute(e Execution) {
	if len(a.all) == maxExecutions {
		a.merge(maxExecutions / 2)
	}
	a.coinFees.note(&e)
	a.all = append(a.all, keptExecution{hashID(e.Order), hashID(e.Exec), e.Qty, e.Price, e.Time})
	a.take(&a.sum, &a.opened, &a.all[len(a.all)-1])
}

// take adds e to one of the two positions of a, and updates the time at which that was opened.
func (a *Holding) take(to *market.Inventory, opened *market.Timestamp, e *keptExecution) {
	before := to.Qty()
	if err := to.Take(e.Price, e.Qty); err != nil {
		a.broken = err
	}
	if holdtime.Opens(before, to.Qty(), a.lot) {
		*opened = e.time
	}
}

// merge moves the oldest n executions into the opening position.
func (a *Holding) merge(n int) {
	for i := range n {
		a.take(&a.opening, &a.openingTime, &a.all[i])
	}
	a.all = slices.Delete(a.all, 0, n)
}

// charge adds a fee. Fees do not depend on the order of executions, so they are never recomputed.
func (a *Holding) charge(fee market.Notional) {
	var err error
	a.fees, err = a.fees.Add(fee)
	if err != nil {
		a.broken = err
	}
}

// change corrects or busts the execution ref and recomputes the position. If ref is not found, the
// difference is applied as a new execution.
func (a *Holding) change(ref string, by Execution) {
	order, exec := hashID(by.Order), hashID(ref)
	for i := range slices.Backward(a.all) {
		e := &a.all[i]
		if e.order != order || e.exec != exec || ref == "" {
			continue
		}
		qty, err := e.Qty.Add(by.Qty)
		if err != nil {
			a.broken = err
			return
		}
		e.Qty, e.Price = qty, by.Price
		if qty == 0 {
			a.all = slices.Delete(a.all, i, i+1)
		}
		a.recompute()
		return
	}
	by.Time = a.opened // a bust that brings a position back does not open it
	a.execute(by)
	a.inexact = true
}

// adopt replaces an approximate position with the order manager's, which follows from all executions. The
// quantities differ if more events of the same venue message follow.
func (a *Holding) adopt(exact market.Inventory) {
	if a.inexact && exact.Qty() == a.sum.Qty() {
		a.opening, a.sum, a.all, a.inexact = exact, exact, a.all[:0], false
		a.openingTime = a.opened
	}
}

// recompute rebuilds the position from all executions.
func (a *Holding) recompute() {
	a.broken = nil
	a.sum = a.opening
	a.opened = a.openingTime
	for i := range a.all {
		a.take(&a.sum, &a.opened, &a.all[i])
	}
}

// Position returns the current Position, marked Unknown after an overflow.
func (a *Holding) Position(i market.Instrument) Position {
	p := Position{Instrument: i, Qty: a.sum.Qty(), Fees: a.fees, Unknown: a.broken != nil}
	if p.Qty != 0 {
		p.Opened = a.opened
	}
	avg, err := a.sum.Average()
	gain, err2 := a.sum.Realised(a.factor)
	total, err3 := gain.Add(a.gained)
	if a.broken != nil || errors.Join(err, err2, err3) != nil {
		p.Unknown = true
		return p
	}
	p.Avg, p.Realised = avg, total
	return p
}

// split changes the quantity at unchanged cost. Earlier executions are in the old units, so they can
// no longer be amended one by one.
func (a *Holding) split(change market.Qty) {
	a.merge(len(a.all))
	err := a.opening.Restate(change)
	if a.recompute(); err != nil {
		a.broken = err
	}
}

// restate rescales an order's executions to a new cumulative quantity, for example after a stock
// split. Quantities scale proportionally and prices inversely. The rule matches package orders, so
// the position is the same after a restart. If some of the executions are already merged into the
// opening position, its quantity is adjusted instead, at unchanged cost.
func (a *Holding) restate(id market.ClOrdID, side market.Side, cum, change market.Qty) {
	order, was, last := hashID(id), market.Qty(0), -1
	for i := range a.all {
		if e := &a.all[i]; e.order == order {
			was, last = was+signed.Abs(e.Qty), i
		}
	}
	if change == 0 || cum < 0 {
		return
	}
	if was != cum-change {
		err := a.opening.Restate(change * market.Qty(side.Sign()))
		a.inexact = true
		a.recompute()
		if err != nil {
			a.broken = err
		}
		return
	}
	left, sign := cum, market.Qty(1)
	for i := range a.all {
		e := &a.all[i]
		if e.order != order {
			continue
		}
		if e.Qty < 0 {
			sign = -1
		}
		if q, fits := inProportion(int64(signed.Abs(e.Qty)), int64(cum), int64(was)); fits {
			e.Qty = market.Qty(q) * sign
		}
		if p, fits := inProportion(int64(e.Price), int64(was), int64(cum)); fits {
			e.Price = market.Price(p)
		}
		left -= signed.Abs(e.Qty)
	}
	a.all[last].Qty += left * sign // the newest execution absorbs the rounding error
	a.all = slices.DeleteFunc(a.all, func(e keptExecution) bool { return e.order == order && e.Qty == 0 })
	a.recompute()
}

// inProportion returns v·num/den, rounded half away from zero. It reports false on overflow or if
// den is 0.
func inProportion(v, num, den int64) (int64, bool) {
	n, err := market.NotionalOf(v, 9)
	if err == nil {
		n, err = n.Mul(num)
	}
	if err != nil {
		return 0, false
	}
	p, err := market.AvgPrice(n, market.Qty(den), market.Factor(1e18)) // cancels AvgPrice's two scalings by 1e9
	return int64(p), err == nil
}

// Qty returns the signed quantity.
func (a *Holding) Qty() market.Qty { return a.sum.Qty() }
