package backtest_test

import (
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

func TestTargetWithdrawsOnlyAMarketableEntryOfItsHandlerCall(t *testing.T) {
	const dollar = market.Price(market.Unit)
	for name, c := range map[string]struct {
		options []strategy.PlaceOption
		fills   []string
	}{
		"market":           {nil, nil},
		"marketable limit": {[]strategy.PlaceOption{strategy.Limit(101 * dollar)}, nil},
		"resting limit":    {[]strategy.PlaceOption{strategy.Limit(99 * dollar)}, []string{"ACME buy 10 at 98"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := barSettings(t, func(ctx *strategy.Context, n int, b feeds.Bar) error {
				if n == 0 {
					ctx.Buy(b.Instrument, 10*market.Unit, c.options...)
					ctx.Target(b.Instrument, 0)
				}
				return nil
			})
			_, seen := run(t, flatBars(t, "100", "98", "98", "98"), s)
			scenario.Want(t, seen.trades(), c.fills...)
		})
	}
}
