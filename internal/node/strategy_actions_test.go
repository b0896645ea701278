package node_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy"
)

func (w *positionWatcher) OnCorporateAction(c *strategy.Context, a market.CorporateAction) error {
	c.Log().Warn(fmt.Sprintf("split of %d for %d leaves %s", a.NewShares, a.OldShares, c.Position(a.Instrument).Qty))
	return nil
}

func TestLiveSplitReachesStrategyOnce(t *testing.T) {
	r := newVenueRig(t)
	r.run(2)
	r.buy("ACME", 10)
	r.fill()
	r.run(1)
	r.holds["ACME"], r.mid = 20*market.Unit, 50*rigDollar
	r.adjust(orders.Adjustment{Key: "first", NewShares: 2, OldShares: 1})
	r.run(5)
	r.holds["ACME"], r.mid = 100*market.Unit, 10*rigDollar
	r.adjust(orders.Adjustment{Key: "second", NewShares: 5, OldShares: 1})
	r.run(5)
	if !r.logged("split of 2 for 1 leaves 20") || !r.logged("split of 5 for 1 leaves 100") || r.logged("split of 2 for 1 leaves 100") {
		t.Error("want each split to be reported once, with the position that it leaves")
	}
}

func TestSplitThatAStrategyMissedSurvivesAKill(t *testing.T) {
	r := newVenueRig(t)
	r.run(2)
	r.buy("ACME", 10)
	r.fill()
	r.run(1)
	restart := func(def strategy.Def) {
		r.start(def)
		r.run(15)
	}
	restart(strategy.Define("script", func() *puppet {
		return &puppet{Steps: []string{""}, of: func(string) *puppetState { return &puppetState{failsToStart: true} }}
	}))
	r.holds["ACME"], r.mid = 20*market.Unit, 50*rigDollar
	r.adjust(orders.Adjustment{Key: "first", NewShares: 2, OldShares: 1})
	r.run(1)
	for range 2 {
		restart(strategy.Define("script", func() *positionWatcher { return &positionWatcher{seen: &r.seen} }))
	}
	if n := strings.Count(r.log.String(), "split of 2 for 1 leaves 20"); n != 1 {
		t.Errorf("the split was reported %d times, want once", n)
	}
}
