package simulator

import (
	"cmp"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
)

// checkBars requires that a handler that may trade has seen the bars before its own, in the same run.
func (j *judge) checkBars(p Program, symbol int) {
	seen := map[time.Duration]int{} // the last run that handled each bar
	for _, c := range j.Calls {
		if c.Symbol != symbol || c.Trigger != OnBar {
			continue
		}
		seen[c.Event] = c.Run
		end := c.Event
		for n := 1; n < averageBars && !c.Warmup; n++ {
			end = j.previousBar(end, j.BarLength)
			if j.isEmptyBar(end) {
				continue
			}
			if run, ok := seen[end]; !ok || run != c.Run {
				j.fail("bars missing", c.At, symbol, "%s may trade on the bar of %s without that of %s", p.Name, clock(c.Event), clock(end))
			}
		}
	}
}

// checkPositionsSeen requires that a handler that reads the position sees one that can be traded, and for a
// bar or a missed entry fill the one of its time. A bar that was handled before matters only to a
// program that counts bars.
func (j *judge) checkPositionsSeen(p Program, symbol int) {
	b := &j.Books[symbol]
	var reads Traits
	for _, r := range p.Rules {
		if r.On == OnBar {
			reads |= r.traits()
		}
	}
	for i, c := range j.Calls {
		seen := c.Position.Qty
		if c.Symbol != symbol || c.Position.Unknown || j.inherits(c, symbol, cmp.Or(c.Filled, c.Event)) {
			continue
		}
		if seen > 0 && seen < b.Lot && p.traits().Has(PositionChecks|BarsHeld) {
			j.fail("position not tradable", c.At, symbol, "%s sees %s, which is not flat and less than a lot", p.Name, seen)
		}
		switch {
		case c.Filled != 0:
			j.checkPositionAt(i, "entry fill", c.Filled, c.Filled-freshFor)
		case c.Trigger != OnBar:
		case j.isMissed(i):
			j.checkPositionAt(i, "bar", c.Event, c.Event-freshFor)
		case !c.Warmup && c.Began-c.Event > freshFor: // in a running strategy, fills overtake the bars that wait
			j.checkPositionAt(i, "late bar", c.Began, j.lastCalm(c.Event-freshFor))
		case reads.Has(BarsHeld), reads.Has(PositionChecks) && !c.Warmup:
			j.checkPositionAt(i, "bar", c.Event, j.lastCalm(c.Event-freshFor))
		}
	}
}

// lastCalm returns a time without trouble, at or before at. A running node may lack the fills since then.
func (j *judge) lastCalm(at time.Duration) time.Duration {
	for at > 0 && j.troubled(at, at) {
		at -= freshFor
	}
	return at
}

// checkPositionAt requires that the call with an index sees a position that the venue held between from and
// shortly after the time of its event.
func (j *judge) checkPositionAt(i int, event string, at, from time.Duration) {
	c := j.Calls[i]
	b, seen := &j.Books[c.Symbol], c.Position.Qty
	near := func(held market.Qty) bool { return max(held-seen, seen-held) <= b.Lot+entryQty/1000 } // a fee comes second
	if !slices.ContainsFunc(b.positions(from, at+freshFor), near) && !j.ownExitExplains(i, at, near) {
		j.fail("position of another time", c.At, c.Symbol, "%s sees %s on the %s of %s, when the venue held %s",
			c.Strategy, b.signed(seen), event, clock(at), b.holding(at))
	}
}

// ownExitExplains reports whether an earlier call of the same catch-up has asked for an exit, which would have
// completed by the given time. The call with an index then sees only what was entered since.
func (j *judge) ownExitExplains(i int, at time.Duration, isSeen func(market.Qty) bool) bool {
	c := j.Calls[i]
	b, began := &j.Books[c.Symbol], j.Starts[c.Run].At
	exits := func(r request) bool {
		return r.Symbol == c.Symbol && r.Rule.Do.exits() && r.Rule.Do != ExitAtLimit
	}
	trimmed := func(r request) bool {
		return r.Rule.Do == TrimTarget && isSeen(trimQty) || r.Rule.Do == TrimOrder && isSeen(b.position(at)-trimQty)
	}
	for n, x := range j.Calls[:i] {
		if x.Run != c.Run || !slices.ContainsFunc(x.Requests, exits) {
			continue
		}
		missedBar := x.Event < at && j.isMissed(n)
		missedTimer := x.Trigger != OnBar && x.Trigger != OnTrade && at <= began
		closed := c.Position.Qty == 0 || isSeen(b.position(at)-x.Position.Qty)
		if (missedBar || missedTimer) && (closed || slices.ContainsFunc(x.Requests, trimmed)) {
			return true
		}
	}
	return false
}
