package plain

import "github.com/failshut/failshut/risk"

// worst is the exposure if all live buys fill (long) or all live sells fill (short). Quantities are
// net of the position. Notional amounts exclude the part that only closes an opposite position.
type worst struct{ longQty, shortQty, long, short number }

// flow holds the open quantity, notional and lowest valuation price of one side's live orders.
type flow struct{ qty, cost, lowest number }

func flowOf(f risk.CaseFlow) flow { return flow{of(f.Qty), money(f.Cost), of(f.Lowest)} }

func (j *evaluation) worstOf(buys, sells flow) worst {
	pos := of(j.Book.Position)
	multiplier := of(j.Contract.Multiplier)
	adds := func(f flow, opposite number) number {
		reducing := lower(f.qty, higher(opposite, zero))
		if reducing.is(f.qty) && reducing.above(zero) {
			return zero
		}
		return higher(f.cost.minus(worth(f.lowest, reducing, multiplier, false)), zero)
	}
	return worst{
		longQty: pos.plus(buys.qty), shortQty: sells.qty.minus(pos),
		long:  money(j.Book.LongCost).plus(adds(buys, zero.minus(pos))),
		short: money(j.Book.ShortCost).plus(adds(sells, pos)),
	}
}

// size checks the order's notional and that its ID is new, then computes exposure before and after
// it. A replace is charged for the worse of its old and new terms.
func (j *evaluation) size() risk.Refusal {
	multiplier := of(j.Contract.Multiplier)
	buys, sells := flowOf(j.Book.Buys), flowOf(j.Book.Sells)
	j.before = j.worstOf(buys, sells)
	if a := j.Amends; a != nil && j.replaces() {
		j.charge = higher(j.charge, of(a.Price))
	}
	cost := worth(j.charge, j.qty, multiplier, true)
	switch {
	case !cost.fits128():
		return j.in(leafScope, risk.CodeOverflow)
	case cost.above(money(j.Size.MaxNotional)) && !j.anySize():
		return j.in(leafScope, risk.CodeOrderNotional)
	case j.Seen:
		return no(risk.CodeDuplicateID)
	}
	more := j.qty
	if a := j.Amends; a != nil {
		left := higher(of(a.Leaves), j.qty.minus(of(j.order.Done)))
		more = left.minus(of(a.Leaves))
		if a.Parent != j.order.Parent && more.above(zero) { // a child order cannot grow without a check against its parent
			return j.in(strategyScope, risk.CodeOverParent)
		}
		cum := of(a.Executed)
		cost = worth(j.charge, cum.plus(left), multiplier, true).minus(worth(j.charge, cum, multiplier, true)).minus(money(a.Charge))
	}
	j.adds = cost
	side := &sells
	if j.buys() {
		side = &buys
	}
	side.qty, side.cost = side.qty.plus(more), side.cost.plus(cost)
	if side.lowest.is(zero) || side.lowest.above(j.charge) {
		side.lowest = j.charge
	}
	j.after = j.worstOf(buys, sells)
	j.reduces = !buys.qty.minus(of(j.Book.Buys.Superseded)).above(higher(zero.minus(of(j.Book.Position)), zero))
	if !j.buys() {
		j.reduces = !sells.qty.minus(of(j.Book.Sells.Superseded)).above(higher(of(j.Book.Position), zero))
	}
	if !side.qty.fits64() || !side.cost.fits128() {
		return j.in(leafScope, risk.CodeOverflow)
	}
	return risk.Refusal{}
}

// onlyReduces enforces REDUCE_ONLY mode and the order's reduce-only flag.
func (j *evaluation) onlyReduces() risk.Refusal {
	m := j.strictest()
	if (m.Mode != risk.ReduceOnly && !j.order.ReduceOnly) || j.reduces {
		return risk.Refusal{}
	}
	r := j.in(leafScope, risk.CodeReduceOnly)
	if m.Mode == risk.ReduceOnly {
		r.Why = risk.CodeReduceOnly
	}
	return r
}

// account checks the limits on unknown orders, open orders and live notional.
func (j *evaluation) account() risk.Refusal {
	a := j.Whole
	live := money(a.Live).plus(j.adds)
	switch {
	case a.Unknown > a.MaxUnknown && (j.Rules < 5 || !j.order.ReduceOnly):
		return j.in(accountInstrumentScope, risk.CodeUnknownOrders)
	case !j.replaces() && a.Open >= a.MaxOpen:
		return j.in(accountScope, risk.CodeOpenOrders)
	case !live.fits128():
		return j.in(accountScope, risk.CodeOverflow)
	case live.above(money(a.MaxLive)):
		return j.in(accountScope, risk.CodeLiveValue)
	}
	w := j.after
	if !w.longQty.fits64() || !w.shortQty.fits64() || !w.long.fits128() || !w.short.fits128() {
		return j.in(leafScope, risk.CodeOverflow)
	}
	return risk.Refusal{}
}

// shortSale checks that locates cover the worst-case short position, and that a replace does not
// turn a long sale into a short one.
func (j *evaluation) shortSale() risk.Refusal {
	more := j.after.shortQty.minus(j.before.shortQty)
	if j.buys() || !more.above(zero) {
		return risk.Refusal{}
	}
	short := of(j.Scopes[accountInstrumentScope].ShortQty).plus(more)
	switch {
	case !short.fits64():
		return j.in(accountInstrumentScope, risk.CodeOverflow)
	case short.above(higher(of(j.Whole.Located), zero)), j.replaces() && short.above(zero) && !j.Amends.Short:
		return j.in(accountInstrumentScope, risk.CodeNoLocate)
	}
	return risk.Refusal{}
}
