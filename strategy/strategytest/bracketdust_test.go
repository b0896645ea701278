package strategytest_test

import (
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/strategytest"
)

// dustHolder enters one bracket, and records its position and number of brackets at each quote.
type dustHolder struct {
	held     *market.Qty
	brackets *int
}

func (s *dustHolder) OnQuote(c *strategy.Context, q feeds.Quote) error {
	const dollar = market.Price(market.Unit)
	if q.Ask.Price == 101*dollar {
		c.Buy(q.Instrument, 10*market.Unit, strategy.Limit(100*dollar), strategy.TakeProfit(105*dollar), strategy.Once("entry"))
	}
	*s.held, *s.brackets = c.Position(q.Instrument).Qty, len(c.Brackets(q.Instrument))
	return nil
}

// A fee in the base asset leaves such a remainder. A bracket that waited for it would later apply
// its old exits to a new position.
func TestBracketEndsWhenLessThanALotRemains(t *testing.T) {
	var held market.Qty
	var brackets int
	def := strategy.Define("dust", func() *dustHolder { return &dustHolder{&held, &brackets} })
	w := strategytest.New(t, backtest.TestRunner{}, def, strategytest.Setup{})
	w.Feed(strategytest.Lines(
		"quote ACME 100 9 101 9", "wait 500ms", "trade ACME 99.9 2.5", "wait 500ms",
		"quote ACME 105 50 105.02 50", "wait 2s", "quote ACME 105 50 105.03 50", "wait 1s",
	))
	w.Outcome()
	if held != market.Unit/2 || brackets != 0 {
		t.Errorf("position = %s with %d brackets, want 0.5 and none", held, brackets)
	}
}
