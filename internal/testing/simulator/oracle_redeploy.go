package simulator

import (
	"slices"
	"time"
)

// leftover is the period in which a symbol's position or orders have lost their strategy. It is
// zero if the redeploy leaves the symbol alone.
type leftover struct{ from, to time.Duration }

// findLeftovers ends each period when nothing is left of the orders from before the redeploy.
func (j *judge) findLeftovers() {
	t, _ := j.redeploy()
	from := j.deployedAt()
	for _, symbol := range (release{Scenario: j.Scenario, change: t.Fault}).removed() {
		l := leftover{from, from}
		for at := from; at <= j.End+time.Second; at += time.Second {
			open := func(o order) bool { return o.Sent < from && o.End > at }
			if j.Books[symbol].holdsFromBefore(from, at) || slices.ContainsFunc(j.Books[symbol].Orders, open) {
				l.to = at + time.Second
			}
		}
		j.leftovers[symbol] = l
	}
}

// holdsFromBefore reports whether there is a position at a time that no order since from has opened.
func (b *book) holdsFromBefore(from, at time.Duration) bool {
	return b.holds(at) && !slices.ContainsFunc(b.Orders, func(o order) bool {
		return o.Side == b.entry() && o.Sent >= from && o.Sent < at && o.Filled > 0 && !b.holds(o.Sent-1)
	})
}

// orphaned reports whether the position at a time has lost its strategy.
func (j *judge) orphaned(symbol int, at time.Duration) bool {
	l := j.leftovers[symbol]
	return l.to > 0 && at >= l.from && j.Books[symbol].holdsFromBefore(l.from, at)
}

// inherits reports whether a call belongs to a new name, for which the venue's position at a time
// may be that of the old name.
func (j *judge) inherits(c call, symbol int, at time.Duration) bool {
	return j.Starts[c.Run].Deployed && j.leftovers[symbol].to > 0 && at < j.leftovers[symbol].to+promptly
}

// askedForStops reports whether a program has requested a stop since its last entry fill by a time. One
// that a redeploy has removed may not have.
func (j *judge) askedForStops(symbol int, at time.Duration) bool {
	var asked time.Duration
	for _, d := range j.requests[symbol] {
		if d.Cancels && !d.Blocked {
			asked = 0
		} else if d.Rule.Do.isAboutStops() && !d.Uncertain {
			asked = d.At
		}
	}
	return !slices.ContainsFunc(j.Books[symbol].Fills, func(f fill) bool {
		return f.Side == j.Books[symbol].entry() && f.At > asked && f.At <= at
	})
}

// otherTrouble is troubled without the redeploy.
func (j *judge) otherTrouble(from, to time.Duration) bool {
	return slices.ContainsFunc(j.Troubles, func(t trouble) bool {
		return !t.Kind.Has(redeploys) && j.touches(t, from, to)
	})
}

func (j *judge) checkRedeploy() {
	t, begun := j.redeploy()
	if !begun {
		return
	}
	for _, symbol := range j.symbols() {
		j.checkStopsStay(symbol, t)
		j.checkLeftover(symbol)
	}
	j.checkLeftoverPageEnds()
	j.checkStateKept(t)
	j.checkUnattended(t)
}

// checkExitsRequested requires that each exit has a request, or a level that the price has
// reached. Entries have an oracle of their own.
func (j *judge) checkExitsRequested(symbol int) {
	b := &j.Books[symbol]
	var opened time.Duration // when the first entry of the position left
	for _, o := range b.Orders {
		if o.Side == b.entry() && o.Filled > 0 && !b.holds(o.Begin-1) {
			opened = o.Sent
		}
		if o.Side == b.entry() || o.Stop > 0 {
			continue
		}
		if j.flattens(o.Sent) {
			continue
		}
		orders, all := j.orders(symbol), j.requests[symbol]
		from := opened - promptly
		if n := latest(orders, from); n >= 0 {
			from = orders[n].At
		}
		if !slices.ContainsFunc(all[latest(all, from-1)+1:], func(d decision) bool { return j.explainsExit(d, o) }) {
			j.fail("exit without a request", o.Sent, symbol, "order %s is for %s", o.ID, o.Qty)
		}
	}
}

func (j *judge) explainsExit(d decision, o order) bool {
	if d.At > o.Sent || d.Blocked && j.orphaned(d.Symbol, o.Sent-1) {
		return false
	}
	b := &j.Books[d.Symbol]
	worst, best := j.marks(d.Symbol, d.At, o.Sent)
	switch do := d.Rule.Do; {
	case do.exits():
		return true
	case do == EnterWeight, do == EnterRebalance:
		return o.Qty <= weightTolerance
	case d.Rule.Trail > 0 && b.gain(worst, best) >= b.gain(d.Stop, d.Price)-tick:
		return true
	}
	below, above := j.Level.neighbours(d.Stop)
	return b.stopped(worst, below) || b.stopped(worst, above) || b.profits(best, d.Profit)
}

// checkStopsStay requires that the redeploy takes no stop from a position, even while the node is
// down.
func (j *judge) checkStopsStay(symbol int, t trouble) {
	b := &j.Books[symbol]
	for _, o := range b.Orders {
		due := o.End + promptly
		if o.Stop == 0 || o.Filled > 0 || due > j.End || !j.touches(t, o.End, o.End) || j.otherTrouble(o.End, due) {
			continue
		}
		if j.expiresAt(symbol, o.End) || j.stopPrevented(symbol, due) {
			continue
		}
		withdrawn := slices.ContainsFunc(j.requests[symbol], func(d decision) bool {
			return (d.Cancels || d.Rule.Do.exits()) && !d.Blocked && d.At >= o.Sent-promptly && d.At <= o.End
		})
		unchanged := len(b.positions(o.End-1, due)) == 1
		if !withdrawn && unchanged && j.unprotected(symbol, o.End) && j.unprotected(symbol, due) {
			j.fail("stop lost in a redeploy", o.End, symbol, "order %s has ended", o.ID)
		}
	}
}

// checkLeftover requires that a position without its strategy pages, does not grow, and completes
// its exit.
func (j *judge) checkLeftover(symbol int) {
	l := j.leftovers[symbol]
	if l.to == 0 {
		return
	}
	for _, o := range j.entriesSent(symbol) {
		if o.Sent > l.from && (j.orphaned(symbol, o.Sent-1) || !j.hasHeir()) {
			j.fail("entry after a removal", o.Sent, symbol, "order %s is for %s", o.ID, o.Qty)
		}
	}
	at, failed := j.lasting(pageWithin, func(at time.Duration) bool {
		v := j.view(at)
		return j.orphaned(symbol, at) && v.Deployed && !v.fires(alertRemoved) && !j.hidesFills(symbol, at)
	})
	if failed {
		j.fail("no page for a removed position", at, symbol, "the venue holds %s", j.Books[symbol].holding(at))
	}
	own := slices.DeleteFunc(j.orders(symbol), func(d decision) bool { return d.Blocked })
	at, failed = j.exitOverdue(symbol, func(at time.Duration) bool { return j.orphaned(symbol, at) && j.owesTarget(own, at) })
	if failed {
		j.fail("exit lost", at, symbol, "the venue holds %s of a removed strategy", j.Books[symbol].holding(at))
	}
}

func (j *judge) checkLeftoverPageEnds() {
	at, failed := j.lasting(dueWithin, func(at time.Duration) bool {
		v := j.view(at)
		return v.fires(alertRemoved) && len(v.Unknown) == 0 && !j.troubled(at, at) &&
			!slices.ContainsFunc(j.leftovers[:], func(l leftover) bool { return at < l.to })
	})
	if failed {
		j.fail("false page", at, noSymbol, "%s fires, but nothing is left", alertRemoved)
	}
}

// checkStateKept requires that a program which has saved an entry starts with state in the new
// release.
func (j *judge) checkStateKept(t trouble) {
	for n, p := range j.Programs {
		if !p.Saved || n == 0 && t.Kind.Has(UnannouncedRename) {
			continue
		}
		for _, s := range j.Starts {
			entered := func(symbol int) bool {
				return slices.ContainsFunc(j.Books[symbol].Orders, func(o order) bool { return o.Sent < s.At })
			}
			if s.Strategy == p.Name && s.Deployed && !s.Heir && !s.Restored && slices.ContainsFunc(p.Symbols, entered) {
				j.fail("state lost", s.At, p.Symbols[0], "%s starts without it", p.Name)
			}
		}
	}
}

// checkUnattended requires that a rolling change needs no operator: the cluster gets ready for each
// stop, and exits go on meanwhile.
func (j *judge) checkUnattended(t trouble) {
	if !t.Kind.Has(Rolling) {
		return
	}
	if t.Stalled > 0 && !j.view(t.Stalled-1).fires(alertUnknown) {
		j.fail("rolling change stalls", t.Stalled, noSymbol, "no member could stop for %v", postponeFor)
	}
	for _, symbol := range j.symbols() {
		all := j.orders(symbol)
		at, failed := j.lasting(pageWithin+t.Lasts, func(at time.Duration) bool {
			return j.touches(t, at, at) && !j.otherTrouble(at, at) && j.isOpen(at) && j.owesTarget(all, at) &&
				!j.exitAwaitsOperator(symbol, at) && !j.exitPrevented(symbol, at)
		})
		if failed {
			j.fail("exit waits for a rolling change", at, symbol, "the venue holds %s", j.Books[symbol].holding(at))
		}
	}
}
