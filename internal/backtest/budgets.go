package backtest

import (
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues/sim"
)

// budgeted is the part of a strategy's actor that says what its purchases by weight may spend. Its
// methods are called only while the node is idle.
type budgeted interface {
	CashBudget() (free market.Notional, ok bool)
	OwnPosition(i market.Instrument) market.Qty
}

// splitsCash reports whether a strategy of the plan has less than all the cash.
func splitsCash(plan *nodeplan.Plan) bool {
	if len(plan.Strategies) != 1 {
		return true
	}
	share := plan.Strategies[0].Allocation
	return share != 0 && share < market.One
}

// budgets keeps each strategy's purchases by weight on bars within its own cash and credit. A live
// strategy does that itself, but on bars it cannot know the prices of the open.
type budgets struct {
	all    []*budget
	owners map[market.ClOrdID]*budget // of the open orders
	sized  []*budget                  // the owner of each order by weight of the current open; may be nil
}

// budget is the money of one strategy.
type budget struct {
	name     string
	strategy budgeted

	binds  bool                             // the fields below are valid for the current open
	free   market.Notional                  // after the fills that are expected so far
	traded map[market.Instrument]market.Qty // by those fills
}

// add takes a new incarnation of a strategy.
func (bs *budgets) add(name string, s budgeted) {
	b := bs.named(name)
	if b == nil {
		b = &budget{name: name, traded: map[market.Instrument]market.Qty{}}
		bs.all = append(bs.all, b)
	}
	b.strategy = s
}

func (bs *budgets) named(name string) *budget {
	for _, b := range bs.all {
		if b.name == name {
			return b
		}
	}
	return nil
}

// apply follows the owners of the open orders.
func (bs *budgets) apply(e *orders.Event) {
	switch e.Kind {
	case orders.EventAccepted:
		bs.owners[e.Order] = bs.named(e.Strategy)
	case orders.EventClosed:
		delete(bs.owners, e.Order)
	default:
	}
}

// read gets the budgets for the next open. The strategies must not have the prices of its bars yet.
func (bs *budgets) read() {
	bs.sized = bs.sized[:0]
	for _, b := range bs.all {
		b.free, b.binds = b.strategy.CashBudget()
		clear(b.traded)
	}
}

// revalue settles the move of a contract with a margin from its last price to the open.
func (bs *budgets) revalue(h *holding, open market.Price) {
	if h.margin.IsZero() {
		return
	}
	for _, b := range bs.all {
		if b.binds {
			b.free = plus(b.free, h.worth(open-h.price, b.position(h), false))
		}
	}
}

func (b *budget) position(h *holding) market.Qty {
	i := h.contract.Instrument
	return b.strategy.OwnPosition(i) + b.traded[i]
}

// expect books the fill p.
func (b *budget) expect(h *holding, p sim.Purchase) {
	before := b.position(h)
	after := before + p.Qty*market.Qty(p.Side.Sign())
	b.traded[p.Instrument] += after - before
	if h.margin.IsZero() {
		b.free = minus(b.free, h.outlay(p, p.Qty))
		return
	}
	tied, _ := h.margin.Share(max(after, -after)-max(before, -before), market.Unit, true)
	b.free = minus(b.free, plus(tied, h.fee(p.Price, p.Qty)))
}

// AtOpen is called by the venue for each order that fills at the current open or, with trim, that
// FundWhole returns.
func (a *cashAccount) AtOpen(id market.ClOrdID, p sim.Purchase, trim bool) {
	if a.budgets == nil {
		return
	}
	switch b := a.budgets.owners[id]; {
	case trim:
		a.budgets.sized = append(a.budgets.sized, b)
	case b != nil && b.binds:
		b.expect(a.of(p.Instrument), p)
	}
}

// keepWithin lowers the purchases among the orders by weight of one strategy in proportion, until its
// budget pays for them. Its sales count in full, and so does the part that covers a short position.
func (a *cashAccount) keepWithin(b *budget, grants []*grant) {
	var purchases []*grant
	for _, g := range grants {
		h := a.of(g.order.Instrument)
		if g.order.Side == market.Buy && h.margin.IsZero() {
			g.closes = min(g.most, max(0, -b.position(h)))
			purchases = append(purchases, g)
		} else {
			b.expect(h, g.order)
		}
	}
	resize := func(g *grant, share int) {
		h := a.of(g.order.Instrument)
		qty := g.at(share, h.contract)
		b.free = minus(plus(b.free, h.outlay(g.order, g.qty)), h.outlay(g.order, qty))
		g.qty = qty
	}
	shrink(purchases, resize, func() bool { return b.free.Sign() < 0 })
	for _, g := range purchases {
		*g = grant{order: g.order, most: g.qty}
	}
}

// applyBudgets calls keepWithin for each strategy. The grants are in the order of FundWhole.
func (a *cashAccount) applyBudgets(grants []*grant) {
	for _, b := range a.budgets.all {
		if !b.binds {
			continue
		}
		var own []*grant
		for n, g := range grants {
			if a.budgets.sized[n] == b {
				own = append(own, g)
			}
		}
		sortGrants(own)
		a.keepWithin(b, own)
	}
}
