package simulator

import (
	"slices"
	"time"

	"github.com/failshut/failshut/market"
)

const (
	// entryDeadline is that of a target, in time of open market; see docs/guides/targets.md.
	entryDeadline = 5 * time.Minute
	// roomForEntry is an exposure at which the limit admits an entry in every symbol at once, each at the
	// price collar.
	roomForEntry = exposureLimit - symbolCount*1200
	// quoteLag is how old the quote of a healthy node can be.
	quoteLag = time.Second
	// weightTolerance covers the changes of price and equity by which a weight differs from entryQty.
	weightTolerance = entryQty / 8
)

// checkEntriesComplete requires that a target is reached if it was still feasible once the node was healthy.
func (j *judge) checkEntriesComplete(symbol int) {
	all, b := j.orders(symbol), &j.Books[symbol]
	for n, d := range all {
		if !d.Rule.Do.enters() || !d.Rule.Do.stands() || !d.timely() {
			continue
		}
		due, ok := j.nextHealthy(d.At)
		due += promptly
		if !ok || latest(all, due) != n || j.openTime(d.At, due) > entryDeadline-promptly || !j.feasible(d, j.nextOpen(d.At), due) {
			continue
		}
		want := d.Qty - max(b.Dust, d.Qty/500) // less a fee
		if d.Rule.Do != EnterTarget {
			want = d.Qty - weightTolerance
		}
		if got := slices.Max(b.positions(d.At, due)); got < want {
			j.fail("entry lost", due, symbol, "%s was called at %s, and the venue holds %s", d.Rule.call(b.Direction), clock(d.At), b.signed(got))
		}
	}
}

// checkPlainOrders requires that a healthy node sends a plain order at once. One from the last bar of
// a session waits for the open, as in a backtest. An exit that may exceed the order limit, that a stop
// overtakes, or that the venue's band rejects, is left to checkReductions.
func (j *judge) checkPlainOrders(symbol int) {
	all, b := j.orders(symbol), &j.Books[symbol]
	for n, d := range all {
		sendAt := j.nextOpen(d.At)
		due := sendAt + promptly
		overnight := sendAt > d.At
		switch {
		case d.Rule.Do.stands() || !d.timely() || overnight && d.Rule.On != OnBar:
			continue
		case due > j.End || !j.isOpen(due) || !overnight && !j.isOpen(d.At-tradeEvery) || j.troubled(d.At, due):
			continue
		case latest(all, due) != n || n > 0 && all[n-1].At > d.At-promptly || j.listingAwaitsOperator(symbol, d.At):
			continue
		case d.Rule.Do == EnterOrder && !j.feasible(d, d.Event, due):
			continue
		case d.Rule.Do.exits() && (j.OrderLimit > 0 || !b.holds(d.At-promptly) || j.overtaken(symbol, d.Event, due)):
			continue
		case d.Rule.Do.exits() && (j.exitPrevented(symbol, d.At) || j.exitPrevented(symbol, due)):
			continue
		case d.Rule.Do.exits() && j.bandRejectsExit(symbol, d.At, due):
			continue
		}
		side := b.sideOf(d.Rule.Do)
		if !slices.ContainsFunc(b.Orders, func(o order) bool { return o.Side == side && o.Stop == 0 && o.Sent >= d.At && o.Sent <= due }) {
			j.fail("order dropped", due, symbol, "%s was called at %s, and the venue got no order", d.Rule.call(b.Direction), clock(d.At))
		}
	}
}

// overtaken reports whether a stop, or an exit from before a period, has filled in that period.
func (j *judge) overtaken(symbol int, from, to time.Duration) bool {
	b := &j.Books[symbol]
	return slices.ContainsFunc(b.Fills, func(f fill) bool {
		o, _ := b.order(f.Order)
		return f.Side == b.exit() && f.At >= from && f.At <= to && (o.Stop > 0 || o.Begin < from)
	})
}

// timely reports whether a decision was committed, and made while its event could still cause an entry.
func (d decision) timely() bool { return !d.Missed && !d.Uncertain && d.Age <= freshFor }

// nextHealthy returns the first time from which the node is healthy for long enough to send an order.
func (j *judge) nextHealthy(from time.Duration) (time.Duration, bool) {
	for at := from; at+promptly <= j.End; at += time.Second {
		if j.isOpen(at) && j.isOpen(at+promptly) && !j.troubled(at, at+promptly) {
			return at, true
		}
	}
	return 0, false
}

// feasible reports whether nothing may end an entry by a time: its price is no worse than at the time
// priced, no stop has filled, the limits have room, no order awaits an operator, and none is opposite.
func (j *judge) feasible(d decision, priced, by time.Duration) bool {
	if l := j.leftovers[d.Symbol]; l.to > 0 && d.At <= l.from && by >= l.from { // its strategy was removed
		return false
	}
	if j.OrderLimit > 0 || j.isCancelled(d, by) || j.endedByOperator(d, by) || j.forbidsEntry(d, by) {
		return false
	}
	b := &j.Books[d.Symbol]
	if j.runsAway(d.Symbol, priced, by) || d.Hedged && j.runsAway(d.Symbol^1, priced, by) { // a leg waits for the other
		return false
	}
	worst, _ := j.marks(d.Symbol, priced, by)
	if b.stopped(worst, d.Stop) || b.reduced(d.Event-promptly, by) {
		return false
	}
	if slices.ContainsFunc(j.requests[d.Symbol], func(x decision) bool { // the target takes each new level
		return x.Rule.Do == MoveLevel && x.At >= d.At && x.At <= by && b.stopped(worst, x.Stop)
	}) {
		return false
	}
	if d.Quote > 0 && b.profits(d.Quote, d.Profit) { // the quote lags behind the trade, so the bracket is invalid
		return false
	}
	if j.exposure(d.At-time.Nanosecond) > roomForEntry { // an exit of the same instant may fill after the call
		return false
	}
	for at := d.At; at <= by; at += time.Second {
		if j.exposure(at) > roomForEntry || j.listingAwaitsOperator(d.Symbol, at) {
			return false
		}
	}
	return !j.isOpposed(d, by)
}

// runsAway reports whether the price of an entry becomes worse in a period than it was at its start.
func (j *judge) runsAway(symbol int, from, to time.Duration) bool {
	quoted, _ := j.marks(symbol, from-quoteLag, from)
	_, best := j.marks(symbol, from, to)
	return j.Books[symbol].gain(quoted, best) > 0
}

// isOpposed reports whether the venue has an order on the other side between an entry's request and a
// time, beside which it may refuse the entry. A program's own stop makes way for a marketable one.
func (j *judge) isOpposed(d decision, by time.Duration) bool {
	return slices.ContainsFunc(j.sharers(d.Symbol), func(sharer int) bool {
		b := &j.Books[sharer]
		return slices.ContainsFunc(b.Orders, func(o order) bool {
			counts := sharer != d.Symbol || d.Limit > 0 || o.Stop == 0 && o.End > o.Begin+promptly
			return counts && o.Side == b.exit() && o.Begin <= by && o.End >= d.At
		})
	})
}

// checkTakeProfits requires a flat position while the price is beyond the take-profit of every bracket.
// If a restriction prevents that exit, it must page.
func (j *judge) checkTakeProfits(symbol int) {
	b := &j.Books[symbol]
	owed := func(at time.Duration) bool {
		return b.holds(at) && j.unhindered(symbol, at) && !j.exitAwaitsOperator(symbol, at) && j.owesProfit(symbol, at)
	}
	at, failed := j.exitOverdue(symbol, owed)
	if !failed {
		at, failed = j.lasting(exitWaits+pageWithin, func(at time.Duration) bool { return owed(at) && !j.exitPages(symbol, at) })
	}
	if failed {
		j.fail("take-profit lost", at, symbol, "the price is %s, and the venue holds %s", j.mark(symbol, at), b.holding(at))
	}
}

// owesProfit reports whether the price at a time is beyond the take-profit of every bracket that may be open.
func (j *judge) owesProfit(symbol int, at time.Duration) bool {
	b := &j.Books[symbol]
	if lost := j.bracketsLostInTakeover(symbol, at); lost > 0 && b.position(at)-lost < b.Dust {
		return false
	}
	var furthest market.Price
	for _, d := range j.requests[symbol][:latest(j.requests[symbol], at)+1] {
		if d.Blocked && j.orphaned(symbol, at) || j.isCancelled(d, at) {
			continue
		}
		if d.Profit == 0 || furthest > 0 && b.gain(furthest, d.Profit) <= 0 {
			continue
		}
		if slices.Min(b.positions(j.nextOpen(d.At)+promptly, at)) >= b.Dust || j.troubled(d.At, d.At) || d.Limit > 0 {
			furthest = d.Profit
		}
	}
	return b.profits(j.mark(symbol, at), furthest)
}
