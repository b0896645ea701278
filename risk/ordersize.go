package risk

import "github.com/failshut/failshut/market"

// OrderSizeLimit returns the largest quantity of i that a strategy may send in one order without
// explicit confirmation (Intent.Confirm). It is the smallest of max_order_qty, soft_order_qty, the
// contract's maximum, and the quantity that max_order_notional allows at the highest permitted
// price. The result is not rounded to the lot size.
//
// ok is false if the limits are not known yet or the strategy may not trade i. OrderSizeLimit is
// safe for concurrent use.
func (e *Engine) OrderSizeLimit(a market.Account, strategy string, i market.Instrument) (most market.Qty, ok bool) {
	g := e.gates[a]
	if g == nil {
		return 0, false
	}
	v, l := g.view.Load(), g.entitled[entitledLeaf{strategy, i}]
	if v == nil || l == nil || !v.terms[l.at].complete {
		return 0, false
	}
	return g.sizeLimit(l, v.terms[l.at]), true
}

func (g *Gate) sizeLimit(l *leaf, r *terms) market.Qty {
	most := min(r.maxQty, l.contract.MaxQty)
	if r.soft {
		most = min(most, r.softQty)
	}
	q, _ := g.engine.prices.Price(l.instrument)
	_, top, _ := r.collar(max(0, q.Bid, q.Ask, q.Last))
	cost, err := market.Worth(top, market.Unit, l.contract.Multiplier, true)
	if err != nil {
		return most
	}
	affordable, err := r.maxNotional.Share(market.Unit, narrow(cost), false)
	if err != nil { // no price, or more than any quantity
		return most
	}
	return min(most, narrow(affordable))
}
