package simulator

import (
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

const (
	// freshFor is how long a trade or bar may cause an entry at any price.
	freshFor = 5 * time.Second
	// priceBound is how far beyond its reference a target or a late bar may enter, in basis points.
	priceBound = 50
	// inFlight is how long an order may take from its request to the gateway: orders.ttl, and a margin.
	inFlight = 2 * time.Second
)

// checkEntriesRequested requires a request for each entry that reached the venue, within that request's
// bounds.
func (j *judge) checkEntriesRequested(symbol int) {
	all := j.orders(symbol)
	placed := map[strategy.Decision]bool{}
	for _, o := range j.Books[symbol].Orders {
		if o.Side != j.Books[symbol].entry() {
			continue
		}
		candidates := j.requestsFor(o, all, placed)
		if len(candidates) == 0 {
			j.fail("entry without a request", o.Sent, symbol, "order %s is for %s", o.ID, o.Qty)
			continue
		}
		best := max(0, slices.IndexFunc(candidates, func(d decision) bool { return j.brokenBound(d, o) == "" }))
		d := candidates[best]
		placed[d.Decision] = true
		if bound := j.brokenBound(d, o); bound != "" {
			j.fail("entry beyond its "+bound, o.Sent, symbol, "order %s is for %s at %s, for an event of %s at %s",
				o.ID, o.Qty, j.entryPrice(symbol, o), clock(d.Event), d.Price)
		}
	}
}

// requestsFor returns the decisions that can have caused an entry, oldest first.
func (j *judge) requestsFor(o order, all []decision, placed map[strategy.Decision]bool) (candidates []decision) {
	all = all[:latest(all, o.Sent)+1]
	for n, d := range all {
		switch {
		case !d.Rule.Do.enters() || d.Missed:
		case d.Rule.Do == EnterOrder:
			waited := j.openTime(d.At, o.Sent)
			overnight := d.Rule.On == OnBar && !j.isOpen(d.Event) // it waits as a target does
			if !placed[d.Decision] && o.Qty <= d.Qty && (waited <= promptly || overnight && waited <= entryDeadline) {
				candidates = append(candidates, d)
			}
		case !slices.ContainsFunc(all[n+1:], func(x decision) bool { return x.endsTarget() && x.At < o.Sent-inFlight }):
			candidates = append(candidates, d)
		}
	}
	return candidates
}

// endsTarget reports whether d is sure to replace the target before it. A late entry may be refused, and then
// leaves that target as it is.
func (d decision) endsTarget() bool {
	return !d.Uncertain && !d.Missed && (d.Age <= freshFor || !d.Rule.Do.enters())
}

// entryPrice returns the price that the node could expect for an order when it left.
func (j *judge) entryPrice(symbol int, o order) market.Price {
	b := &j.Books[symbol]
	cheapest, _ := j.marks(symbol, o.Sent-inFlight, o.Sent)
	price := cheapest + tick*market.Price(b.sign()) // across the spread
	if o.Limit > 0 && b.gain(o.Limit, price) > 0 {
		return o.Limit
	}
	return price
}

// brokenBound returns the bound of d that o breaks, or "".
func (j *judge) brokenBound(d decision, o order) string {
	b, price := &j.Books[d.Symbol], j.entryPrice(d.Symbol, o)
	exceeds := func(reference market.Price) bool {
		// After a closure, the first quote counts at which the node could trade. In trouble that is any.
		if opened := j.lastOpen(o.Sent); opened > d.Event {
			until := opened + inFlight
			if j.troubled(opened, until) {
				until = max(until, o.Sent)
			}
			_, reference = j.marks(d.Symbol, opened-inFlight, until)
		}
		return reference > 0 && b.gain(b.moved(reference, priceBound), price) > 2*tick
	}
	late := d.Age > freshFor
	switch {
	case late && d.Rule.On == OnTrade, late && d.Rule.On == OnBar && j.openTime(d.Event, d.Event+d.Age) > j.BarLength:
		return "age"
	case late && exceeds(d.Price):
		return "price"
	case late && b.reduced(d.Event, d.At):
		return "age"
	case d.Rule.Do == EnterOrder:
		return ""
	case j.openTime(d.At, o.Sent) > 2*entryDeadline: // a first order that had to wait starts it again
		return "deadline"
	case exceeds(d.Quote):
		return "price"
	}
	most := d.Qty
	if d.Rule.Do != EnterTarget {
		most += weightTolerance
	}
	if slices.Min(b.positions(o.Sent-inFlight, o.Sent))+o.Qty > most+b.Lot {
		return "quantity"
	}
	return ""
}
