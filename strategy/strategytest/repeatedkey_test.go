package strategytest_test

import (
	"testing"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/strategytest"
)

// repeater requests its entry on every quote and message, and leaves it to the key to place it once.
type repeater struct{ side market.Side }

func (s *repeater) OnStart(c *strategy.Context, _ strategy.Start) error {
	strategy.Accept(c, "target", func(c *strategy.Context, qty market.Qty) error {
		c.Target(c.Instruments()[0], qty)
		return nil
	})
	strategy.Accept(c, "enter", func(c *strategy.Context, _ bool) error {
		s.enter(c)
		return nil
	})
	return nil
}

func (s *repeater) OnQuote(c *strategy.Context, _ feeds.Quote) error {
	s.enter(c)
	return nil
}

func (s *repeater) enter(c *strategy.Context) {
	place := c.Buy
	if s.side == market.Sell {
		place = c.Sell
	}
	place(c.Instruments()[0], 10*market.Unit, strategy.Once("entry"))
}

func TestTargetOutlastsARepeatedEntry(t *testing.T) {
	for _, side := range []market.Side{market.Buy, market.Sell} {
		t.Run(side.String(), func(t *testing.T) {
			def := failshut.Strategy("repeater", func() *repeater { return &repeater{side} })
			w := strategytest.New(t, failshut.World(), def, strategytest.Setup{})
			w.Feed(strategytest.Lines("quote ACME 9.99 900 10 900", "wait 1s", "halt ACME", "send target 0", "send enter true",
				"wait 1s", "resume ACME", "quote ACME 9.99 800 10 800", "wait 3s"))
			w.ExpectOrder(strategytest.Order{Side: side, Symbol: "ACME", Qty: "10"})
			if got := strategytest.Holdings(w.Outcome()); got != "flat" {
				t.Errorf("the venue holds %s, want flat", got)
			}
		})
	}
}
