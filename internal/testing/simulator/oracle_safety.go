package simulator

import "slices"

// checkOneOrderPerID requires that no two of the venue's orders share a client ID.
func (j *judge) checkOneOrderPerID() {
	seen := map[string]bool{}
	for symbol, b := range j.Books {
		for _, o := range b.Orders {
			if seen[o.ID] {
				j.fail("two orders under one ID", o.Begin, symbol, "the venue has accepted %s again", o.ID)
			}
			seen[o.ID] = true
		}
	}
}

// checkResends allows a client ID to arrive again only at Alpaca, which accepts each once, and only
// with the terms of its first arrival. It also counts the orders that the venue rejected or lost.
func (j *judge) checkResends(symbol int) {
	for n, a := range j.Arrivals {
		i := slices.IndexFunc(j.Arrivals[:n], func(x arrival) bool { return x.ClientID == a.ClientID })
		if i < 0 || !j.Books[symbol].has(j.Arrivals[i].Symbol, a.ClientID) {
			continue
		}
		switch first := j.Arrivals[i]; {
		case j.Venue != Alpaca:
			j.fail("order sent twice", a.At, symbol, "%s reached the venue again", a.ClientID)
		case a.Symbol != first.Symbol || a.Side != first.Side || a.Terms != first.Terms && !j.isPassedStop(symbol, first, a):
			j.fail("order resent with other terms", a.At, symbol, "%s was %s in %s, and is now %s in %s",
				a.ClientID, first.terms(), first.Symbol, a.terms(), a.Symbol)
		}
	}
}

// isPassedStop reports whether again is a market order for a stop that the price has reached.
func (j *judge) isPassedStop(symbol int, stop, again arrival) bool {
	worst, _ := j.marks(symbol, stop.At-inFlight, again.At)
	return again.Qty == stop.Qty && again.Limit == 0 && again.StopPrice == 0 && j.Books[symbol].stopped(worst, stop.StopPrice)
}

// checkExitsFillOnce requires that the exits and stops which have left by some time close no more than
// the position of that time. Otherwise one request has filled under two IDs, even if a later entry
// keeps the position from reversing.
func (j *judge) checkExitsFillOnce(symbol int) {
	b := &j.Books[symbol]
	for _, o := range b.Orders {
		if o.Side != b.exit() || o.Filled == 0 {
			continue
		}
		left := b.position(o.Sent - 1)
		for _, f := range b.Fills {
			switch of, _ := b.order(f.Order); {
			case f.Side == b.entry() && f.At == o.Sent:
				left += f.Qty
			case f.Side == b.exit() && f.At >= o.Sent && of.Sent <= o.Sent:
				left -= f.Qty
				if left < 0 {
					j.fail("request filled twice", f.At, symbol, "%s and the exits sent before it close more than the %s held at %s",
						o.ID, b.holding(o.Sent-1), clock(o.Sent))
				}
			}
		}
	}
}

// checkTargetsFillOnce requires that a position does not exceed its target. A second order for a plain
// entry is an entry without a request.
func (j *judge) checkTargetsFillOnce(p Program, symbol int) {
	b, entry := &j.Books[symbol], p.Rules[0]
	for _, f := range b.Fills {
		if entry.Do.stands() && f.Position > b.largestTarget(entry.Do) {
			j.fail("request filled twice", f.At, symbol, "the venue holds %s for %s", b.signed(f.Position), entry.call(b.Direction))
		}
	}
}

// checkExposure values the positions after each entry at their cost, as the limits do. It also
// requires that the order limit binds every entry.
func (j *judge) checkExposure() {
	for _, symbol := range j.symbols() {
		b := &j.Books[symbol]
		for _, f := range b.Fills {
			if f.Position < 0 {
				j.fail("position reversed", f.At, symbol, "the venue holds %s", b.signed(f.Position))
			}
		}
		for _, o := range b.Orders {
			if o.Side != b.entry() || o.Filled == 0 {
				continue
			}
			if value := o.Qty.Float() * j.entryPrice(symbol, o).Float(); j.OrderLimit > 0 && value > float64(j.OrderLimit) {
				j.fail("limit exceeded", o.Begin, symbol, "order %s is worth %.0f, and the limit is %d", o.ID, value, j.OrderLimit)
			}
			at := min(o.End, j.End)
			var total float64
			for _, other := range j.symbols() {
				total += j.Books[other].cost(at)
			}
			if total > exposureLimit {
				j.fail("limit exceeded", at, symbol, "the positions have cost %.0f, and the limit is %d", total, exposureLimit)
			}
		}
	}
}
