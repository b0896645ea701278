package recovery

import (
	"strconv"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

func TestCrashLoopHoldsNoTakeProfitBack(t *testing.T) {
	for _, backoff := range []string{"500ms", "2s"} {
		t.Run(backoff, func(t *testing.T) {
			strategies := "[{use: busy, supervision: {intensity: 1000, backoff: {base: " + backoff + ", cap: " + backoff + "}}}]"
			atDesk(t, strategies, func(d *desk, sign market.Qty) {
				d.enterBracket(sign)
				d.crashes.Store(true)
				d.Until("a crash loop", time.Minute, func() bool { return d.Log.Count("event=stand_in") > 0 })
				d.expect(10*time.Second, withStop(sign))
				d.move(away(sign, 5))
				d.expect(4*time.Second, "holds 0")
				d.crashes.Store(false)
				d.expect(10*time.Second, "holds 0")
				if got := d.Exchange.Received(); len(got) != 3 {
					d.t.Errorf("the venue got %+v, want an entry, a stop and an exit", got)
				}
			})
		})
	}
}

func TestProfitIsTakenAsSoonAsTheNodeGivesUp(t *testing.T) {
	atDesk(t, "[{use: busy}]", func(d *desk, sign market.Qty) {
		d.enterBracket(sign)
		d.crashes.Store(true)
		d.Until("the node to give up", 10*time.Minute, func() bool { return d.Log.Count("will not be restarted") > 0 })
		d.move(away(sign, 5))
		d.expect(3*time.Second, "holds 0")
	})
}

func TestSignalsOfANeighbourHoldNoTakeProfitBack(t *testing.T) {
	atDesk(t, "[{use: busy, instruments: [SAA]}, {use: manual, instruments: [SAB]}]", func(d *desk, sign market.Qty) {
		d.enterBracket(sign)
		d.neighbour.Do(d.Cluster, func(c *strategy.Context) {
			for range 500 {
				c.Publish("topic", "")
			}
		})
		d.move(away(sign, 5))
		d.expect(3*time.Second, "holds 0")
	})
}

func TestTimersThatAreAlwaysDueHoldNoTakeProfitBack(t *testing.T) {
	atDesk(t, "[{use: busy}]", func(d *desk, sign market.Qty) {
		d.enterBracket(sign)
		d.busy.Do(d.Cluster, func(c *strategy.Context) {
			for n := range 500 {
				c.After(strconv.Itoa(n), 0)
			}
		})
		d.move(away(sign, 5))
		d.expect(3*time.Second, "holds 0")
	})
}
