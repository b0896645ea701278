package strategytest_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/strategytest"
)

// openingBuyer buys, 2.5 seconds after the open, one share for each bar of ACME so far.
type openingBuyer struct{ steps int }

func (*openingBuyer) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.AtOpen("buy", 2500*time.Millisecond)
	return nil
}

func (s *openingBuyer) OnBars(*strategy.Context, []feeds.Bar) error {
	s.steps++
	return nil
}

func (*openingBuyer) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	i := c.Instruments()[0]
	c.Target(i, market.Qty(len(c.History(i, 9)))*market.Unit)
	return nil
}

func TestSetupCalendarDrivesSessionTimers(t *testing.T) {
	def := strategy.Define("opening", func() *openingBuyer { return &openingBuyer{} })
	w := strategytest.New(t, failshut.World(), def, strategytest.Setup{Calendar: "XNYS", Bars: time.Second})
	w.Feed(strategytest.Lines("bar ACME 10 10 10 10 1", "bar ACME 10 10 10 10 1", "bar ACME 10 10 10 10 1"))
	w.ExpectOrder(strategytest.Buy("ACME", "2"))
	w.ExpectNoMore()
}

func TestHandleCallsOnBarsIfASymbolHasNoBar(t *testing.T) {
	s := &openingBuyer{}
	h := strategytest.Handle(t, s, "ACME", "BOLT")
	h.Tell("bar ACME 10 10 10 10 1", "bar BOLT 10 10 10 10 1", "bar ACME 10 10 10 10 1")
	if s.steps != 2 {
		t.Errorf("OnBars was called %d times, want 2", s.steps)
	}
}
