package simulator

// checkSentOnce also counts the orders that the venue rejected or lost.
func (j *judge) checkSentOnce() {
	seen := map[string]bool{}
	for _, a := range j.Arrivals {
		if seen[a.ClientID] {
			j.fail("order sent twice", a.At, noSymbol, "%s reached the venue again", a.ClientID)
		}
		seen[a.ClientID] = true
	}
}

// checkExposure values the positions after each entry at their cost, as the limits do.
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
