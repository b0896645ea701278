package backtest

import (
	"slices"
	"sort"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
)

// wholeShare is the share of an order that stands for all of it.
const wholeShare = 1 << 30

// grant is the part of an order by weight that the cash pays for at an open.
type grant struct {
	order  sim.Purchase
	most   market.Qty // the part that the budget of its strategy pays for
	closes market.Qty // the part that reduces the position, and is never cut
	qty    market.Qty
}

// at returns the quantity of g for a share, to the nearest lot.
func (g *grant) at(share int, c market.Contract) market.Qty {
	qty := g.most
	if share < wholeShare {
		lots, part := (qty-g.closes)/c.Lot, market.Qty(share)
		qty = g.closes + (lots/wholeShare*part+(lots%wholeShare*part+wholeShare/2)/wholeShare)*c.Lot
	}
	if qty < c.MinQty {
		return 0
	}
	return qty
}

// sortGrants makes the results independent of the order of the files.
func sortGrants(grants []*grant) {
	slices.SortStableFunc(grants, func(x, y *grant) int { return x.order.Instrument.Compare(y.order.Instrument) })
}

// shrink resizes all grants to the largest share for which the money is not short.
func shrink(grants []*grant, resize func(g *grant, share int), short func() bool) {
	exceeds := func(grants []*grant, share int) bool {
		for _, g := range grants {
			resize(g, share)
		}
		return short()
	}
	if !exceeds(grants, wholeShare) {
		return
	}
	share := sort.Search(wholeShare-1, func(n int) bool { return exceeds(grants, n+1) })
	exceeds(grants, share)
	for n, g := range grants { // equal orders reach their next lot together, and some may fit
		if exceeds(grants[n:n+1], share+1) {
			resize(g, share)
		}
	}
}

// apportion divides the cash among the orders by weight of one open. All get the same share of what
// the budgets of their strategies pay for. Afford then returns the results.
func (a *cashAccount) apportion(orders []sim.Purchase) {
	if len(orders) == 0 {
		return
	}
	all, grants := make([]grant, len(orders)), make([]*grant, len(orders))
	for n, p := range orders {
		all[n] = grant{order: p, most: p.Qty}
		grants[n] = &all[n]
	}
	if a.budgets != nil {
		a.applyBudgets(grants)
	}
	sortGrants(grants)
	for _, g := range grants {
		h := a.of(g.order.Instrument)
		g.closes = min(g.most, max(0, (h.held.pos+h.expected.pos)*market.Qty(-g.order.Side.Sign())))
		a.resize(g, 0)
	}
	shrink(grants, a.resize, func() bool { return a.freeWith(&a.holdings[0], &a.holdings[0]).Sign() < 0 })
	a.granted = make(map[sim.Purchase][]market.Qty, len(grants))
	for _, g := range grants {
		a.granted[g.order] = append(a.granted[g.order], g.qty)
	}
}

// resize sets the quantity of g to a share, and expects that in place of the last one.
func (a *cashAccount) resize(g *grant, share int) {
	h := a.of(g.order.Instrument)
	if qty := g.at(share, h.contract); qty != g.qty {
		h.expected.pos += (qty - g.qty) * market.Qty(g.order.Side.Sign())
		a.proceeds = minus(plus(a.proceeds, h.outlay(g.order, g.qty)), h.outlay(g.order, qty))
		g.qty = qty
		a.touch(h)
	}
}

// outlay returns the price of qty of the order p, with its fee.
func (h *holding) outlay(p sim.Purchase, qty market.Qty) market.Notional {
	if qty == 0 {
		return market.Notional{}
	}
	p.Qty = qty
	return plus(h.cost(p), h.fee(p.Price, qty))
}

// takeGrant returns what apportion has decided for p.
func (a *cashAccount) takeGrant(p sim.Purchase) market.Qty {
	all := a.granted[p]
	a.granted[p] = all[1:]
	if all[0] > 0 && all[0] < p.Qty {
		a.trimmed++
	}
	return all[0]
}
