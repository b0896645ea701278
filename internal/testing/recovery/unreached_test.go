package recovery

import (
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

func (d *desk) target(of nodetest.Manual, qty market.Qty) {
	d.t.Helper()
	of.Do(d.Cluster, func(c *strategy.Context) { c.Target(nodetest.Stock(0), qty) })
}

// loseExit requests an exit under a kill switch, and resets that.
func (d *desk) loseExit() {
	d.t.Helper()
	admin := d.Owner("A1").Admin
	if _, err := admin.Trip(control.TripRequest{Scope: "A1/*/*", Mode: "CANCEL_ONLY", Reason: "test", Who: "ann"}); err != nil {
		d.t.Fatal(err)
	}
	d.target(d.busy, 0)
	d.Pass(2 * time.Second)
	if _, err := admin.Reset(d.t.Context(), control.ResetRequest{Scope: "A1/*/*", Reason: "test", Who: "ann", Person: "ann"}); err != nil {
		d.t.Fatal(err)
	}
}

func TestPageOfAnUnreachedExitEndsWhenItsQuantityHasTraded(t *testing.T) {
	atDesk(t, "[{use: busy}]", func(d *desk, sign market.Qty) {
		expectPage := func(when string, want bool) {
			d.t.Helper()
			d.Pass(3 * time.Second)
			if got := len(d.Owner("A1").Targets.Problems()) > 0; got != want {
				d.t.Fatalf("%s, the exit pages: %t, want %t", when, got, want)
			}
		}
		for range 2 { // the second loss follows within a minute, and is no repeat
			d.target(d.busy, sign*ten)
			expectPage("after the entry", false)
			d.loseExit()
			expectPage("after the reset", true)
			d.target(d.busy, sign*ten/2)
			expectPage("after half of it has traded", true)
			d.target(d.busy, 0)
			expectPage("after all of it has traded", false)
		}
		d.expect(time.Minute, "holds 0")
		if d.fires("FailshutExitUnreached") {
			d.t.Error("the alert still fires")
		}
	})
}

func TestRefusedEntryOfAHandedOverSymbolNeverTrades(t *testing.T) {
	atDesk(t, "[{use: busy, instruments: [SAA, SAB]}]", func(d *desk, sign market.Qty) {
		d.enterBracket(sign)
		d.Stop("n1")
		d.strategies = "[{use: busy, instruments: [SAB]}, {use: manual, instruments: [SAA]}]"
		d.Start("n1")
		d.Pass(10 * time.Second)
		d.target(d.neighbour, sign*ten)
		d.expect(5*time.Second, withStop(sign))
		if l := d.Owner("A1").Targets.List("A1"); len(l.Waiting) > 0 || len(l.Unreached) != 1 || l.Unreached[0].Reason != "REMOVED" {
			d.t.Errorf("the targets are %+v, want one that has ended with REMOVED", l)
		}
		d.move(away(sign, -4))
		d.expect(2*time.Second, "holds 0")
		d.move(away(sign, 0))
		d.expect(time.Minute, "holds 0")
		d.target(d.neighbour, sign*ten)
		d.expect(2*time.Second, "holds "+(sign*ten).String())
	})
}
