package plain

import (
	"cmp"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// market checks that the book is live, recent and not crossed. Unless the order is an exit, every
// position must also have a price.
func (j *evaluation) market() risk.Refusal {
	q := j.Quote
	switch {
	case j.needsNoQuote():
	case j.unquoted(), q.Age < 0:
		return j.in(leafScope, risk.CodeStalePrice)
	case (q.Unpriced || q.Blind) && !j.exits():
		return j.in(accountScope, risk.CodeStalePrice)
	}
	return risk.Refusal{}
}

// unquoted reports whether the book gives no current price.
func (j *evaluation) unquoted() bool {
	q := j.Quote
	return !q.Known || q.State != risk.PriceLive.String() || q.Age > q.MaxAge || q.Bid > 0 && q.Ask > 0 && q.Bid >= q.Ask || j.reference().is(zero)
}

// needsNoQuote reports whether the order is a protective stop that is collared around its stop price.
func (j *evaluation) needsNoQuote() bool {
	return j.waitsForOpen() || j.Rules >= 6 && j.is(market.Stop) && j.exits() && !j.Collar.Unpriced && j.unquoted()
}

// waitsForOpen reports whether the order is a protective stop outside trading hours.
func (j *evaluation) waitsForOpen() bool { return j.Quote.Stops && j.is(market.Stop) && j.exits() }

// anySize reports whether the order is a protective stop, which the order size limits do not bind.
func (j *evaluation) anySize() bool { return j.Rules >= 7 && j.is(market.Stop) && j.exits() }

// exits reports whether the order and the other live orders of its side can only reduce the
// position. An exit needs no price for other positions and is not bound by the collar window.
func (j *evaluation) exits() bool {
	if j.Rules == 0 {
		return false
	}
	more := j.qty
	if j.replaces() {
		if j.Amends == nil || j.order.Done < 0 {
			return false
		}
		more = higher(j.qty.minus(of(j.order.Done)).minus(of(j.Amends.Leaves)), zero)
	}
	live, held := of(j.Book.Sells.Qty).minus(of(j.Book.Sells.Superseded)), of(j.Book.Position)
	if j.buys() {
		live, held = of(j.Book.Buys.Qty).minus(of(j.Book.Buys.Superseded)), zero.minus(held)
	}
	return !live.plus(more).above(higher(held, zero))
}

// reference is the price that collars are measured from; 0: there is none. An exit needs only the
// side that it trades against, and its reference is never outside the book.
func (j *evaluation) reference() number {
	q := j.Quote
	against := q.Bid
	if j.buys() {
		against = q.Ask
	}
	exit, twoSided := j.exits() && against > 0, q.Bid > 0 && q.Ask > 0
	last := q.Reference == risk.ReferenceLast.String() && q.Last > 0
	switch {
	case exit && !twoSided:
		return of(against)
	case exit && last:
		return lower(higher(of(q.Last), of(q.Bid)), of(q.Ask))
	case exit, q.Reference == risk.ReferenceMid.String() && twoSided:
		return of(q.Bid).plus(of(q.Ask)).over(of(int64(2)), false)
	case last && q.Bid >= 0 && q.Ask >= 0:
		return of(q.Last)
	}
	return zero
}

// collar checks the order's quantity, and its price against the current collar and the collar at
// the start of the window. It also prices a market order.
func (j *evaluation) collar() risk.Refusal {
	size := j.Size
	switch {
	case j.anySize():
	case j.order.Qty > size.MaxQty:
		return j.in(leafScope, risk.CodeOrderQty)
	case size.SoftQty != nil && j.order.Qty > *size.SoftQty && !j.order.Confirm:
		return j.in(leafScope, risk.CodeSoftQty)
	}
	ref := j.acrossSpread(j.reference())
	if j.needsNoQuote() {
		ref = of(j.order.StopPrice)
	}
	lowest, top := j.around(ref)
	if !top.fits64() {
		return j.in(leafScope, risk.CodeOverflow)
	}
	highest := top
	if w := j.Collar; w.Began != 0 && w.Begun < w.Window && !j.exits() {
		least, most := j.around(of(w.Began))
		lowest, highest = higher(lowest, least), lower(highest, most)
	}
	switch {
	case j.stopMarket() && !j.Collar.Market:
		return j.in(leafScope, risk.CodeMarketNoCollar)
	case j.needsNoQuote():
	case j.stopWaits(ref) && (j.buys() && ref.above(highest) || !j.buys() && lowest.above(ref)):
		return j.in(leafScope, risk.CodeCollar)
	case j.stopWaits(ref):
		least, most := j.around(of(j.order.StopPrice))
		if !most.fits64() {
			return j.in(leafScope, risk.CodeOverflow)
		}
		switch _, wide := j.behindStub(); {
		case wide:
			lowest, highest = lower(lowest, least), higher(highest, most)
		case j.buys():
			highest = most
		default:
			lowest = least
		}
		if j.buys() || j.exits() {
			top = most
		}
	case j.stopMarket() && !j.Collar.Unpriced:
		return j.in(leafScope, risk.CodeStopReached)
	case j.is(market.Market) && (!j.Collar.Market || !j.Collar.Unpriced && !j.priceAtCollar(j.nearQuote(ref, lowest, highest))):
		return j.in(leafScope, risk.CodeMarketNoCollar)
	}
	if !j.price.is(zero) && (j.price.above(highest) || lowest.above(j.price)) {
		return j.in(leafScope, risk.CodeCollar)
	}
	j.charge = j.price
	if !j.buys() || j.is(market.Stop) || j.price.is(zero) { // these may fill above their price
		j.charge = higher(j.price, top)
	}
	return risk.Refusal{}
}

// priceAtCollar gives a market order the most aggressive tick inside the collar, if there is one.
func (j *evaluation) priceAtCollar(lowest, highest number) bool {
	tick := of(j.Contract.Tick)
	j.price = highest.over(tick, false).times(tick)
	if !j.buys() {
		j.price = lowest.over(tick, lowest.above(zero)).times(tick)
	}
	return j.price.above(zero) && !j.price.above(highest) && !lowest.above(j.price)
}

// stopWaits reports whether the order is a stop that the reference price has not reached. Such an
// order is collared and valued around its stop price.
func (j *evaluation) stopWaits(ref number) bool {
	if at, wide := j.behindStub(); wide {
		ref = at
	}
	if stop := of(j.order.StopPrice); j.is(market.Stop) && j.Rules >= 3 {
		return j.buys() && stop.above(ref) || !j.buys() && ref.above(stop)
	}
	return false
}

// behindStub reports whether the quote that an exit trades against is more than 0.5% from the other
// side. If so, the market is taken to be at the position's mark, within the bid and the ask.
func (j *evaluation) behindStub() (at number, wide bool) {
	q := j.Quote
	against, other := q.Bid, q.Ask
	if j.buys() {
		against, other = other, against
	}
	known := cmp.Or(q.Mark, q.Last, other)
	if j.Rules < 4 || !j.exits() || against <= 0 || known == 0 {
		return zero, false
	}
	spread := of(against).minus(of(cmp.Or(other, known)))
	at = of(known)
	if q.Bid != 0 {
		at = higher(at, of(q.Bid))
	}
	if q.Ask != 0 {
		at = lower(at, of(q.Ask))
	}
	return at, higher(spread, zero.minus(spread)).above(of(against / 200))
}

// acrossSpread lets an exit reach a quote that is outside the collar around ref. A priced order is
// collared around its own price, but no further than the quote; a market order around the quote.
// The last trade must support that price, unless the order is priced and confirmed.
func (j *evaluation) acrossSpread(ref number) number {
	quote, last, nearer := of(j.Quote.Bid), of(j.Quote.Last), higher
	if j.buys() {
		quote, nearer = of(j.Quote.Ask), lower
	}
	beyond := func(center, price number) bool {
		lowest, highest := j.around(center)
		return !highest.fits64() || j.buys() && price.above(highest) || !j.buys() && lowest.above(price)
	}
	to, confirmed := quote, false
	if !j.is(market.Market) {
		to, confirmed = nearer(j.price, quote), j.order.Confirm
	}
	switch {
	case j.Rules < 2, !j.exits(), !quote.above(zero), !beyond(ref, to):
	case confirmed, last.above(zero) && !beyond(last, to):
		return to
	}
	return ref
}

// around returns the collar around ref, using the tighter of the basis point and tick limits.
func (j *evaluation) around(ref number) (lowest, highest number) {
	by := lower(ref.times(of(j.Collar.Bps)).over(of(int64(10_000)), false), of(j.Collar.Distance))
	return ref.minus(by), ref.plus(by)
}

// parts checks that the executed and open quantity of all child orders is within the parent's
// quantity.
func (j *evaluation) parts() risk.Refusal {
	p := j.Parts
	if p == nil {
		return risk.Refusal{}
	}
	if j.order.Whole <= 0 {
		return no(risk.CodeInvalid)
	}
	sum := of(p.Done).plus(j.qty).minus(of(j.order.Done))
	for _, live := range p.Live {
		sum = sum.plus(of(live))
	}
	if p.Full || sum.above(of(j.order.Whole)) {
		return j.in(strategyScope, risk.CodeOverParent)
	}
	return risk.Refusal{}
}

// duplicate limits the number of identical recent orders.
func (j *evaluation) duplicate() risk.Refusal {
	d := j.Duplicates
	switch {
	case j.replaces():
	case d.Same >= d.Most:
		return j.in(leafScope, risk.CodeDuplicateOrder)
	case d.Full:
		return j.in(accountScope, risk.CodeDuplicateOrder)
	}
	return risk.Refusal{}
}

// amended checks that a replace has a new ID, leaves some quantity open, and refers to a live order
// with the same strategy, instrument and side.
func (j *evaluation) amended() risk.Refusal {
	switch {
	case !j.replaces():
	case j.Amends == nil, !j.Amends.Same, j.order.Done < 0, j.order.Done >= j.order.Qty:
		return no(risk.CodeInvalid)
	case j.Seen:
		return no(risk.CodeDuplicateID)
	case j.Whole.Full:
		return j.in(accountScope, risk.CodeOpenOrders)
	}
	return risk.Refusal{}
}
