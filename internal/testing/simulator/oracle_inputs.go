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

// checkPositionsSeen requires that a handler that reads the position sees one that can be traded. For a
// missed bar or entry fill, that is the position of its time. For a live bar, it is one that the venue
// held between the bar's end and the call. A bar that was handled before matters only to a program
// that counts bars.
func (j *judge) checkPositionsSeen(p Program, symbol int) {
	b := &j.Books[symbol]
	for i, c := range j.Calls {
		seen := c.Position.Qty
		if c.Symbol != symbol || c.Position.Unknown || j.inherits(c, symbol, cmp.Or(c.Filled, c.Event)) {
			continue
		}
		if seen > 0 && seen < b.Lot && p.traits().Has(PositionChecks|BarsHeld) {
			j.fail("position not tradable", c.At, symbol, "%s sees %s, which is not flat and less than a lot", p.Name, seen)
		}
		switch {
		case j.takenOver(cmp.Or(c.Filled, c.Event), c.At): // the earlier positions are lost, and a fill may have no strategy
		case c.Filled != 0:
			j.checkPositionAt(i, "entry fill", c.Filled, c.Filled-freshFor)
		case c.Trigger != OnBar:
		case j.isMissed(i):
			j.checkPositionAt(i, "bar", c.Event, c.Event-freshFor)
		case !c.Warmup:
			j.checkPositionAt(i, "bar", c.Began, j.lastCalm(c.Event-freshFor))
		case p.traits().Has(BarsHeld):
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
// shortly after at. It may see less if its catch-up has requested an exit, which has yet to be sent.
func (j *judge) checkPositionAt(i int, event string, at, from time.Duration) {
	c := j.Calls[i]
	b, seen := &j.Books[c.Symbol], c.Position.Qty
	near := func(held market.Qty) bool { return max(held-seen, seen-held) <= b.Lot+entryQty/1000 } // a fee comes second
	held := b.positions(from, at+freshFor)
	reduced := seen >= 0 && seen < slices.Max(held) && j.followsMissedExit(i, at)
	if !slices.ContainsFunc(held, near) && !reduced {
		j.fail("position of another time", c.At, c.Symbol, "%s sees %s on the %s of %s, when the venue held %s",
			c.Strategy, b.signed(seen), event, clock(at), b.holding(at))
	}
}

// followsMissedExit reports whether the run of the call with an index has already requested an exit in its
// symbol, for a bar or a timer that it had missed by the given time.
func (j *judge) followsMissedExit(i int, at time.Duration) bool {
	c := j.Calls[i]
	return slices.ContainsFunc(j.requests[c.Symbol], func(d decision) bool {
		missed := d.Missed && d.Event < at || at <= j.Starts[c.Run].At
		return missed && d.Rule.Do.exits() && d.Call < i && j.Calls[d.Call].Run == c.Run
	})
}
