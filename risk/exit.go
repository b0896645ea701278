package risk

import "github.com/failshut/failshut/market"

// isExit reports whether the order, together with the other live orders of its side, can only
// reduce the strategy's position.
func (g *Gate) isExit(l *leaf, in *Intent) bool {
	more := in.Qty
	if a := &in.Amends; a.Order != "" {
		n, ok := g.slotOf(a.Order)
		if !ok || !g.slots[n].live || a.Done < 0 {
			return false
		}
		leaves := g.slots[n].leaves
		more = max(leaves, in.Qty-a.Done) - leaves
	}
	live, fits := l.side(in.Side).qty.Plus(more)
	return fits && l.reduces(in.Side, live)
}

// exitReference returns the price that an exit on side s is collared against, or 0. It needs only
// the side of the book that the exit trades against, and it follows the book when the last trade
// is out of date.
func (p *Price) exitReference(r Reference, s market.Side) market.Price {
	against, other := p.Ask, p.Bid
	if s == market.Sell {
		against, other = other, against
	}
	switch {
	case against <= 0:
		return p.reference(r)
	case other <= 0:
		return against
	case r == ReferenceLast && p.Last > 0:
		return min(max(p.Last, p.Bid), p.Ask)
	}
	return p.reference(ReferenceMid)
}

// acrossSpread moves an exit's reference price toward the quote that it trades against, if that
// quote is outside the collar around ref. Otherwise it returns ref.
//
// The quote may be a stub, far from any real price, and strategies copy it into their limit prices.
// The reference therefore moves only if the last trade supports it, or for a confirmed priced order.
func (r *rule) acrossSpread(q *Price, in *Intent, ref market.Price) market.Price {
	against, to := q.Ask, min(in.Price, q.Ask)
	if in.Side == market.Sell {
		against, to = q.Bid, max(in.Price, q.Bid)
	}
	if in.Type == market.Market {
		to = against
	}
	if against <= 0 || r.reaches(in.Side, ref, to) {
		return ref
	}
	if in.Confirm && in.Type != market.Market || q.Last > 0 && r.reaches(in.Side, q.Last, to) {
		return to
	}
	return ref
}

// reaches reports whether the collar around ref allows an order on side s to be as aggressive as
// price. It returns false if the collar overflows.
func (r *rule) reaches(s market.Side, ref, price market.Price) bool {
	low, high, ok := r.collar(ref)
	return ok && (s == market.Buy && price <= high || s == market.Sell && price >= low)
}
