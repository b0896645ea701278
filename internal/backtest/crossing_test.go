package backtest_test

import (
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// The exit is decided at the third bar, and fills at the open of the fourth.
func TestTargetClosesBesideTheStrategysOwnLimit(t *testing.T) {
	const cent = market.Price(market.Unit / 100)
	long := []string{"ACME buy 10 at 100", "ACME sell 10 at 100.01"}
	short := []string{"ACME buy 10 at 100.01", "ACME sell 10 at 100"}
	for name, c := range map[string]struct {
		held  market.Qty
		side  market.Side
		limit market.Price
		fills []string
	}{
		"long, take-profit":  {10, market.Sell, 10_400 * cent, long},
		"short, take-profit": {-10, market.Buy, 9600 * cent, short},
		"long, addition":     {10, market.Buy, 9997 * cent, long},
		"short, addition":    {-10, market.Sell, 10_003 * cent, short},
	} {
		t.Run(name, func(t *testing.T) {
			s := barSettings(t, func(ctx *strategy.Context, n int, b feeds.Bar) error {
				switch n {
				case 0:
					ctx.Target(b.Instrument, c.held*market.Unit)
				case 1:
					ctx.Place(risk.Intent{
						Instrument: b.Instrument, Side: c.side, Type: market.Limit, TIF: market.GTC, Qty: 10 * market.Unit, Price: c.limit,
					})
				case 2:
					ctx.Target(b.Instrument, 0)
				}
				return nil
			})
			result, seen := run(t, flatBars(t, "100", "100", "100", "100.01", "105", "95"), s)
			scenario.Want(t, seen.trades(), c.fills...)
			wantCounts(t, "refused", result.Refused, nil)
		})
	}
}

// grid places its orders in OnGate, before the first bar.
type grid struct{}

func (*grid) OnGate(c *strategy.Context, g strategy.Gate) error {
	const dollar = market.Price(market.Unit)
	if i := c.Instruments()[0]; g.Mode == risk.Open && len(c.Working(i)) == 0 {
		c.Buy(i, market.Unit, strategy.Limit(99*dollar), strategy.TimeInForce(market.GTC))
		c.Sell(i, market.Unit, strategy.Limit(102*dollar), strategy.TimeInForce(market.GTC))
	}
	return nil
}

func (*grid) OnBar(*strategy.Context, feeds.Bar) error { return nil }

func TestOrdersFromOnGateRestFromTheFirstBar(t *testing.T) {
	s := settings(t, "grid", "", strategy.Define("grid", func() *grid { return &grid{} }))
	result, seen := run(t, flatBars(t, "100", "98", "100", "103"), s)
	scenario.Want(t, seen.trades(), "ACME buy 1 at 98", "ACME sell 1 at 103")
	wantCounts(t, "refused", result.Refused, nil)
}
