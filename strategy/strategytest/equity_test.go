package strategytest_test

import (
	"testing"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/strategytest"
)

// tenth holds a tenth of its equity in whole shares.
type tenth struct{}

func (*tenth) OnBar(c *strategy.Context, b feeds.Bar) error {
	equity, err := c.Equity()
	c.Target(b.Instrument, market.Qty(equity.Float()/10/b.Close.Float())*market.Unit)
	return err
}

func TestSetupCashIsTheStartingEquity(t *testing.T) {
	w := strategytest.New(t, failshut.World(), failshut.Strategy("tenth", func() *tenth { return &tenth{} }), strategytest.Setup{Cash: "20000"})
	w.Feed(strategytest.Lines("bar ACME 100 100 100 100 500", "bar ACME 100 200 100 200 500", "bar ACME 200 200 200 200 500"))
	w.ExpectOrder(strategytest.Buy("ACME", "20"))
	w.ExpectOrder(strategytest.Sell("ACME", "9")) // a tenth of 22,000 is 11 shares
	w.ExpectNoMore()

	if placed := strategytest.Handle(t, &tenth{}).Tell("bar ACME 100 100 100 100 1").Placed; len(placed) != 1 || placed[0].Qty != 100*market.Unit {
		t.Errorf("without a node it placed %+v, want 100 shares", placed)
	}
}
