package strategy

import (
	"slices"

	"github.com/failshut/failshut/market"
)

// restate rescales an order's executions to a new cumulative quantity, for example after a stock
// split. Quantities scale proportionally and prices inversely. The rule matches package orders, so
// the position is the same after a restart. If some of the executions are already merged into the
// opening position, its quantity is adjusted instead, at unchanged cost.
func (a *holding) restate(id market.ClOrdID, side market.Side, cum, change market.Qty) {
	order, was, last := hashID(id), market.Qty(0), -1
	for i := range a.all {
		if e := &a.all[i]; e.order == order {
			was, last = was+magnitude(e.Qty), i
		}
	}
	if change == 0 || cum < 0 {
		return
	}
	if was != cum-change {
		err := a.opening.Restate(change * market.Qty(side.Sign()))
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
		if q, fits := inProportion(int64(magnitude(e.Qty)), int64(cum), int64(was)); fits {
			e.Qty = market.Qty(q) * sign
		}
		if p, fits := inProportion(int64(e.Price), int64(was), int64(cum)); fits {
			e.Price = market.Price(p)
		}
		left -= magnitude(e.Qty)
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
