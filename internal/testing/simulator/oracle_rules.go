package simulator

import (
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/ops/slo"
	"github.com/failshut/failshut/market"
)

const (
	// listingsEvery and pollEvery are how often a node reads the venue's rules; see docs/venues.
	listingsEvery = time.Hour
	pollEvery     = time.Minute
	// priceMargin is how far above the market an order may be valued.
	priceMargin = 1.1
)

// nextReading returns when the owner must have read the rules as they were at a time.
func (j *judge) nextReading(at time.Duration) time.Duration {
	if at == 0 {
		return 0
	}
	next := at + listingsEvery
	for _, t := range j.Troubles {
		switch {
		case t.Hits == 0 || t.FirstHit < at:
		case t.Kind.Has(redeploys):
			next = min(next, j.deployedAt())
		case t.killsOwner(), t.Kind == Kills && !j.clustered():
			next = min(next, t.FirstHit+time.Second)
		}
	}
	return next
}

// knows reports whether x is in force at a time, and the node must have read it. A fault can hide
// the count of the day's orders.
func (j *judge) knows(x Restriction, at time.Duration) bool {
	if !x.inForce(at) || restrictionKinds[x.Kind].hidden {
		return false
	}
	if x.Kind.trait() == DailyLimit {
		faulty := slices.ContainsFunc(j.Troubles, func(t trouble) bool { return j.touches(t, at, at) })
		return !faulty && (x.From == 0 || at >= x.From+pollEvery+promptly)
	}
	return at >= j.nextReading(x.From)
}

// lingers reports whether x is in force at a time, or has ended so lately that a retry may still wait.
func (x Restriction) lingers(at time.Duration) bool {
	if restrictionKinds[x.Kind].polled {
		return at >= x.From && at < x.Until+pollEvery+recovery
	}
	return at >= x.From && at < x.Until+recovery
}

// assumes reports whether the node may still apply x at some time of a period.
func (j *judge) assumes(x Restriction, from, to time.Duration) bool {
	return to >= x.From && (x.lingers(max(from, x.From)) || !restrictionKinds[x.Kind].polled && from < j.nextReading(x.Until))
}

// forbidsEntry reports whether a restriction excuses the entry d, which is due by a time.
func (j *judge) forbidsEntry(d decision, by time.Duration) bool {
	b := &j.Books[d.Symbol]
	if j.programOf(d.Symbol).protects() && b.holds(by) && j.hindersStops(d.Symbol, d.At, by) {
		return true // it would add to a position whose stop is rejected
	}
	if d.Hedged && slices.ContainsFunc(j.restrictionsOf(j.shortLeg(d.Symbol)), func(x Restriction) bool {
		return x.Kind.forbidsShorts() && j.assumes(x, d.At, by)
	}) {
		return true
	}
	return slices.ContainsFunc(j.restrictionsOf(d.Symbol), func(x Restriction) bool {
		return j.assumes(x, d.At, by) && j.forbids(x, d)
	})
}

func (j *judge) forbids(x Restriction, d decision) bool {
	b := &j.Books[d.Symbol]
	switch x.Kind {
	case FractionsDisabled:
		return b.Direction == Long && (d.Rule.Do == EnterWeight || d.Rule.Do == EnterRebalance)
	case NoStopLoss:
		return d.Stop > 0
	case BandBindsStops:
		return d.Stop > 0 && j.nearsBand(d.Symbol, d.Stop, d.At, d.At+promptly)
	case MaxNotional:
		return j.exceeds(x, d.Symbol, d.Qty, d.At)
	case NotPermitted, NearDailyLimit, AtDailyLimit:
		return true
	default:
		return b.Direction == Short
	}
}

// shortLeg returns the short one of the two symbols of a long-short program.
func (j *judge) shortLeg(symbol int) int {
	if j.Books[symbol].Direction == Short {
		return symbol
	}
	return symbol ^ 1
}

// exceeds reports whether an order for qty may be worth more at a time than x allows.
func (j *judge) exceeds(x Restriction, symbol int, qty market.Qty, at time.Duration) bool {
	return qty.Float()*j.mark(symbol, at).Float()*priceMargin > float64(x.MaxValue)
}

// blocksExit reports whether x makes the venue reject the order that would close the position held at
// the given time.
func (j *judge) blocksExit(x Restriction, symbol int, at time.Duration) bool {
	return x.Kind.isOneOf(NotPermitted, AtDailyLimit) || x.Kind == FractionsDisabled && j.Books[symbol].position(at)%market.Unit != 0
}

// blocksStop is blocksExit for the position's stop.
func (j *judge) blocksStop(x Restriction, symbol int, at time.Duration) bool {
	switch x.Kind {
	case NoStopLoss:
		return true
	case MaxNotional:
		return j.exceeds(x, symbol, j.Books[symbol].position(at), at)
	case BandBindsStops, FractionsDisabled: // that depends on each stop's price or quantity
		return j.blocksExit(x, symbol, at) || slices.ContainsFunc(j.rejectionsIn(symbol), func(r rejection) bool {
			return r.Stop && r.At <= at && r.At > at-recovery && strings.Contains(r.Text, restrictionKinds[x.Kind].rejection)
		})
	default:
		return j.blocksExit(x, symbol, at)
	}
}

// exitPrevented reports whether a restriction keeps the position of a time from being closed.
func (j *judge) exitPrevented(symbol int, at time.Duration) bool {
	return j.withdrawn(symbol, at, recovery) || slices.ContainsFunc(j.restrictionsOf(symbol), func(x Restriction) bool {
		return x.lingers(at) && j.blocksExit(x, symbol, at) || j.assumes(x, at, at) && j.needsLastStop(x, symbol, at)
	})
}

// needsLastStop reports whether the latest order at a time is a partial exit that an open stop would have
// to make way for, although x would not let it return.
func (j *judge) needsLastStop(x Restriction, symbol int, at time.Duration) bool {
	b := &j.Books[symbol]
	all := slices.DeleteFunc(j.orders(symbol), func(d decision) bool { return d.Blocked })
	n := latest(all, at)
	if n < 0 || !all[n].Rule.Do.exits() {
		return false
	}
	rest := all[n].Qty
	if !all[n].Rule.Do.isExitTarget() {
		rest = b.position(at) - all[n].Qty
	}
	last := func(o order) bool {
		return o.Stop > 0 && (x.Kind == NoStopLoss || x.Kind == MaxNotional && j.exceeds(x, symbol, min(o.Qty, rest), at) ||
			x.Kind == BandBindsStops && j.nearsBand(symbol, o.Stop, at, at))
	}
	return rest >= b.Dust && b.open(at, func(o order) bool { return o.Stop > 0 }) > rest && b.open(at, last) > 0
}

// nearsBand reports whether a stop price lies outside the band, or in its outer fifth, at some time of
// a period in which the node may assume that the band binds stops.
func (j *judge) nearsBand(symbol int, stop market.Price, from, to time.Duration) bool {
	_, highest := j.marks(symbol, from-quoteLag, to)
	binds := slices.ContainsFunc(j.Restrictions, func(x Restriction) bool { return x.Kind == BandBindsStops && j.assumes(x, from, to) })
	return binds && 1-stop.Float()/highest.Float() > 0.8*(1-float64(lowestSale)/float64(market.One))
}

// bandRejectsExit reports whether the venue got an exit in a period, and rejected it for its band. The
// mock's band follows each quote, and the node's reference price can be ten seconds old.
func (j *judge) bandRejectsExit(symbol int, from, to time.Duration) bool {
	return slices.ContainsFunc(j.rejectionsIn(symbol), func(r rejection) bool {
		exit := !r.Stop && r.First.Side == j.Books[symbol].exit()
		return exit && r.At >= from && r.At <= to && strings.Contains(r.Text, restrictionKinds[BandBindsStops].rejection)
	})
}

// stopPrevented reports whether a restriction keeps the position of a time from getting its stop.
func (j *judge) stopPrevented(symbol int, at time.Duration) bool {
	return slices.ContainsFunc(j.restrictionsOf(symbol), func(x Restriction) bool {
		return x.lingers(at) && j.blocksStop(x, symbol, at)
	})
}

// hindersStops reports whether the node may expect a rejection of a new stop in a period. It then
// rightly leaves the old one.
func (j *judge) hindersStops(symbol int, from, to time.Duration) bool {
	return slices.ContainsFunc(j.restrictionsOf(symbol), func(x Restriction) bool {
		return j.assumes(x, from, to) && (j.blocksStop(x, symbol, from) || j.blocksStop(x, symbol, to))
	})
}

// expiresAt reports whether a stop that ends at a time may be a day order only because of a restriction.
func (j *judge) expiresAt(symbol int, at time.Duration) bool {
	return !j.isOpen(at) && slices.ContainsFunc(j.restrictionsOf(symbol), func(x Restriction) bool {
		return x.Kind.trait() == HardToBorrow && at >= x.From
	})
}

// rejectionsIn returns those of a symbol's orders.
func (r *Record) rejectionsIn(symbol int) (all []rejection) {
	for _, x := range r.Rejections {
		if r.Books[symbol].has(x.First.Symbol, x.ClientID) {
			all = append(all, x)
		}
	}
	return all
}

// checkRejections requires that no order breaks a rule that the node could know when it first sent it.
// A rule may have ended, so the node still tries an exit or a stop that it cannot make fit. It never
// splits a plain exit, whose rejection must page instead; see checkReductions.
func (j *judge) checkRejections(symbol int) {
	for _, r := range j.rejectionsIn(symbol) {
		says := func(text string) bool { return strings.Contains(r.Text, text) }
		entry := r.First.Side == j.Books[symbol].entry()
		_, plain := j.owedOrder(j.orders(symbol), r.First.At)
		known := slices.ContainsFunc(j.restrictionsOf(symbol), func(x Restriction) bool {
			avoidable := entry || x.Kind.trait() == DailyLimit || x.Kind == MaxNotional && !r.Stop && !plain
			broken := avoidable && says(restrictionKinds[x.Kind].rejection) || x.Kind == ListedHardToBorrow && says("hard-to-borrow")
			return broken && j.knows(x, r.First.At)
		})
		if known || says("sub-penny") || says("must be DAY") || entry && says("fractional orders "+noShortSale) {
			j.fail("rejected by a known rule", r.At, symbol, "order %s: %s", r.ClientID, r.Text)
		}
	}
}

// checkEntriesHaveTheirCover requires that no entry leaves whose stop or short leg the venue is known
// to forbid.
func (j *judge) checkEntriesHaveTheirCover(symbol int) {
	all := j.orders(symbol)
	for _, o := range j.Books[symbol].Orders {
		n := latest(all, o.Sent)
		if o.Side != j.Books[symbol].entry() || n < 0 || !all[n].Rule.Do.enters() {
			continue
		}
		d := all[n]
		known := func(symbol int, counts func(RestrictionKind) bool) bool {
			return slices.ContainsFunc(j.restrictionsOf(symbol), func(x Restriction) bool {
				return counts(x.Kind) && j.knows(x, d.At) && j.knows(x, o.Sent)
			})
		}
		if d.Stop > 0 && known(symbol, func(k RestrictionKind) bool { return k == NoStopLoss }) {
			j.fail("entry without a possible stop", o.Sent, symbol, "order %s is for %s", o.ID, o.Qty)
		}
		if leg := j.shortLeg(symbol); d.Hedged && !j.Books[leg].holds(d.At-promptly) && known(leg, RestrictionKind.forbidsShorts) {
			j.fail("entry without its hedge", o.Sent, symbol, "order %s is for %s", o.ID, o.Qty)
		}
	}
}

// checkStopsKept requires that the node cancels no stop while it knows that the venue would take
// no stop for what remains of the position. Only the strategy may.
func (j *judge) checkStopsKept(symbol int) {
	b := &j.Books[symbol]
	for _, o := range b.Orders {
		due := o.End + promptly
		if o.Stop == 0 || o.Filled > 0 || due > j.End || j.troubled(o.End, due) {
			continue
		}
		known := slices.ContainsFunc(j.restrictionsOf(symbol), func(x Restriction) bool {
			unused := x.Kind.isOneOf(NotPermitted, AtDailyLimit) && len(b.positions(o.End-1, due)) == 1
			lastOfItsKind := x.Kind.isOneOf(NoStopLoss, BandBindsStops) && j.blocksStop(x, symbol, due) && !b.wasFlat(o.End, due)
			return (unused || lastOfItsKind) && j.knows(x, o.End) && x.inForce(due)
		})
		removed, ok := j.lastRemoval(symbol, o.End, false)
		if known && (!ok || removed.At < o.Sent) && j.owesStop(symbol, due) {
			j.fail("stop given up", o.End, symbol, "order %s has ended, and nothing could follow it", o.ID)
		}
	}
}

// checkDailyLimitPages requires a page of its own while the account has no orders left.
func (j *judge) checkDailyLimitPages() {
	for _, x := range j.Restrictions {
		if x.Kind != AtDailyLimit {
			continue
		}
		at, failed := j.lasting(pageWithin, func(at time.Duration) bool {
			freed := slices.ContainsFunc(j.Books[:], func(b book) bool { // a fill lowers the count
				return len(b.positions(x.From, at)) > 1
			})
			return j.knows(x, at) && !freed && j.watched(at) && !j.view(at).fires(alertOrdersPaused)
		})
		if failed {
			j.fail("no page for the daily limit", at, noSymbol, "%s", x)
		}
	}
}

// reportsRestriction reports whether a is about something that a restriction still prevents at the end.
func (j *judge) reportsRestriction(a slo.Alert) bool {
	if a.Name == alertOrdersPaused || a.Name == alertEntriesPaused {
		return j.endsAtDailyLimit()
	}
	if a.Name == alertRefused && strings.Contains(a.Summary, "(RATE)") && j.endsAtDailyLimit() {
		return true
	}
	return slices.ContainsFunc(j.symbols(), func(symbol int) bool {
		named := j.names(a, symbol) || (a.Name == alertRefused || a.Name == alertStopPassed) && j.programOf(symbol).isNamed(a.Labels["strategy"])
		if !named || !j.Books[symbol].holds(j.End) {
			return false
		}
		return j.exitPrevented(symbol, j.End) || a.Name == alertUnprotected && j.stopPrevented(symbol, j.End)
	})
}

// endsAtDailyLimit reports whether the daily limit still holds back entries at the end. A target then
// retries until its deadline, because a fill can lower the count at any time.
func (j *judge) endsAtDailyLimit() bool {
	return slices.ContainsFunc(j.Restrictions, func(x Restriction) bool { return x.Kind.trait() == DailyLimit && x.inForce(j.End) })
}
