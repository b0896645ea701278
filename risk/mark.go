package risk

import "github.com/failshut/failshut/market"

// markPrice returns the price at which a position in i is valued: the bid for a long position and
// the ask for a short one, negative or not. If that side is empty or the book is crossed, it is the
// worst of the previous mark, the book and the last trade. While the book is not live the previous
// mark stands. 0 means that no price is known.
func (g *Gate) markPrice(i market.Instrument, pos market.Qty, previous market.Price) market.Price {
	q, _ := g.engine.prices.Price(i)
	if q.State != PriceLive {
		return previous
	}
	long, closing := pos > 0, q.Ask
	if long {
		closing = q.Bid
	}
	if crossed := q.Bid != 0 && q.Ask != 0 && q.Bid > q.Ask; closing != 0 && !crossed {
		return closing
	}
	if closing == 0 && previous == 0 && q.Last == 0 {
		return 0 // the far side may be a stub quote: it can worsen a mark but cannot establish one
	}
	worst := previous
	for _, p := range [...]market.Price{q.Bid, q.Ask, q.Last} {
		if p != 0 && (worst == 0 || (p < worst) == long) {
			worst = p
		}
	}
	return worst
}

// revalue marks every position and returns the account's PnL since its journal began. If a position
// has no price or no contract, known is false and the account is REDUCE_ONLY until a later call.
func (g *Gate) revalue() (sum market.Notional, known bool, err error) {
	r := &g.pnl
	sum = r.cash
	var unvalued *leaf
	still := r.marked[:0]
	leaves := *g.leaves.Load()
	for _, n := range r.marked {
		l := leaves[n]
		if l.pos == 0 {
			l.marked, l.last = false, 0
			continue
		}
		still = append(still, n)
		l.last = g.markPrice(l.instrument, l.pos, l.last)
		if l.last == 0 || !l.listed {
			unvalued = l
		}
		value, errWorth := market.Worth(l.last, l.pos, l.multiplier, (l.pos < 0) != (l.last < 0))
		if errWorth == nil {
			sum, errWorth = sum.Add(value)
		}
		err = first(err, errWorth)
	}
	r.marked = still
	if r.unvalued.Load() != unvalued {
		r.unvalued.Store(unvalued)
		g.engine.wake()
	}
	return sum, unvalued == nil, err
}

// valuationMode returns ReduceOnly, with the cause and the position's scope, while a position cannot
// be valued. It is safe for concurrent use.
func (g *Gate) valuationMode() (Mode, Code, Scope) {
	switch l := g.pnl.unvalued.Load(); {
	case l == nil:
		return Open, "", Scope{}
	case !l.listed:
		return ReduceOnly, CodeUnknownInstrument, l.scope(5)
	default:
		return ReduceOnly, CodeStalePrice, l.scope(5)
	}
}

// requireValued refuses new risk while the account's exposure or loss is unknown.
func (g *Gate) requireValued() error {
	if g.unpriced > 0 && !g.priceRestored() {
		return Refusal{Code: CodeStalePrice, Scope: g.scope, Value: "a restored position has no price"}
	}
	if l := g.pnl.unvalued.Load(); l != nil {
		what := "a position in " + l.instrument.String() + " that cannot be valued"
		return Refusal{Code: CodeStalePrice, Scope: g.scope, Value: what}
	}
	return nil
}
