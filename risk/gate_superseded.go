package risk

import "github.com/failshut/failshut/market"

// A superseded order is an exit that the venue cannot find, and that another order may replace. Both
// count toward every exposure limit, because the first may still arrive. Only the second counts in the
// checks that an order reduces its position and fits its parent.

// supersede sets whether the order in s is superseded.
func (s *slot) supersede(is bool) {
	if s.superseded == is {
		return
	}
	s.superseded = is
	if f := s.leaf.side(s.side); is {
		f.superseded += s.leaves
	} else {
		f.superseded -= s.leaves
	}
}

// AdmitsReplacement reports whether the live order id may be superseded; see [Held.Superseded]. The
// gate must be OPEN, and every exposure limit must hold if other orders close the whole position and
// the order then executes as well. It reserves nothing.
//
// Deprecated: Room under the limits is no reason to let two exits fill. The order manager does not
// call it.
func (g *Gate) AdmitsReplacement(id market.ClOrdID) bool {
	v := g.view.Load()
	n, known := g.slotOf(id)
	if v == nil || !known || !g.slots[n].live {
		return false
	}
	s := &g.slots[n]
	in := Intent{Strategy: s.leaf.strategy, Instrument: s.leaf.instrument, Side: s.side}
	l, r := g.ruleFor(v, &in)
	if r == nil || !r.complete {
		return false
	}
	if mode, _ := g.mode(v, l, nil); mode != Open {
		return false
	}
	after := *l.side(s.side)
	others := after.qty - after.superseded
	if !s.superseded {
		others -= s.leaves
	}
	in.Qty = max(0, l.opposite(s.side)-others)
	cost, err := market.Worth(s.price, in.Qty, l.multiplier, true)
	if err != nil || !after.change(0, in.Qty, market.Notional{}, cost, s.price) {
		return false
	}
	worst, fitsWorst := l.worst(s.side, &after)
	by, fits := worst.since(l.now.of(s.side))
	if !fitsWorst || !fits {
		return false
	}
	_, err = g.checkLimits(r, l, s.side, &by) // the replacement itself asks for capacity that is lacking
	return first(err, g.checkShortSale(l, &in, by.qty), g.checkCredit(v, r, l, by.cost)) == nil
}
