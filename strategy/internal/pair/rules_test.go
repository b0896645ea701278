package pair

import (
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// The expected values follow the table of pairs in docs/reference/late-events.md.
func TestFirstVerdict(t *testing.T) {
	var (
		ready    = LegView{State: LegReady}
		buffered = LegView{State: LegReady, Buffered: true}
		blocked  = LegView{State: LegBlocked}
		away     = LegView{State: LegAway}
	)
	for _, c := range []struct {
		name          string
		one, other    []LegView // the two sides
		timely, plain bool
		phase         Phase
		end           string
	}{
		{name: "both sides are ready", one: []LegView{ready}, other: []LegView{ready}, phase: pairTrades},
		{
			name: "one leg on each side is enough",
			one:  []LegView{ready}, other: []LegView{blocked, ready}, phase: pairTrades,
		},
		{name: "a side has no session", one: []LegView{ready}, other: []LegView{away}, phase: pairTrades},
		{name: "neither side has a session", one: []LegView{away}, other: []LegView{away}, phase: Waits},
		{name: "a side is blocked", one: []LegView{buffered}, other: []LegView{blocked}, phase: Waits},
		{
			name: "a timely order leaves",
			one:  []LegView{buffered}, other: []LegView{blocked}, timely: true, phase: pairStarted,
		},
		{
			name: "a plain order cannot wait",
			one:  []LegView{buffered}, other: []LegView{blocked}, plain: true, end: "late",
		},
		{
			name: "a leg is late",
			one:  []LegView{buffered}, other: []LegView{ready, EndedLeg("late")}, timely: true, end: "late",
		},
		{
			name: "a leg opens beyond its stop",
			one:  []LegView{ready}, other: []LegView{ready, EndedLeg("gap")}, end: "pair",
		},
		{name: "a whole side has ended", one: []LegView{ready}, other: []LegView{EndedLeg("halted")}, end: "pair"},
		{
			name: "the strategy cancels a side",
			one:  []LegView{ready}, other: []LegView{EndedLeg("cancelled")}, phase: Unpaired,
		},
		{name: "a leg has been sent", one: []LegView{{State: LegSent}}, other: []LegView{blocked}, phase: pairStarted},
	} {
		for _, side := range []market.Side{market.Buy, market.Sell} {
			var order risk.Cause
			if c.plain {
				order[0] = 1
			}
			var sum pairView
			for _, v := range c.one {
				sum.add(&Leg{Side: side, Order: order}, v)
			}
			for _, v := range c.other {
				sum.add(&Leg{Side: side.Opposite(), Order: order}, v)
			}
			if phase, end := sum.firstVerdict(c.timely); phase != c.phase || end != c.end {
				t.Errorf("%s, %s: got phase %d and end %q, want %d and %q", c.name, side, phase, end, c.phase, c.end)
			}
		}
	}
}
