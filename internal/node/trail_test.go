package node_test

import (
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// A buy at 100.01 starts its stop at 95.01.
func TestTrailingStopOnPaper(t *testing.T) {
	const first = "D sell 10 stop 95.01"
	enter := buyTen(strategy.Trail(5_00 * oneCent))
	noReplace := []string{"venues[0].dialect.no_replace=true"}
	runOrders(t, map[string]orderRun{
		"follows the best bid and never falls": {
			steps: steps(enter), market: moveTo(3, 104_01) + moveTo(5, 101_00) + moveTo(7, 98_00),
			sent: []string{marketBuy, first, "G sell 10 stop 99"}, fills: []string{boughtTen, "sell ACME 10 at 97.99"},
		},
		"short": {
			steps: steps(sellTen(strategy.Trail(5_00 * oneCent))), market: moveTo(3, 95_99) + moveTo(5, 102_00),
			sent:  []string{"D sell 10 limit 98", "D buy 10 stop 104.99", "G buy 10 stop 101"},
			fills: []string{"sell ACME 10 at 99.99", "buy ACME 10 at 102.01"},
		},
		"moves at most once a second": {
			steps: steps(enter), market: moveTo(3, 101_01) + moveTo(3.2, 102_01) + moveTo(3.4, 103_01) + moveTo(3.6, 104_01) + moveTo(5, 98_00),
			sent: []string{marketBuy, first, "G sell 10 stop 96", "G sell 10 stop 99"}, fills: []string{boughtTen, "sell ACME 10 at 97.99"},
		},
		"closes at the level while the order lags": {
			steps: steps(enter), market: moveTo(3, 100_31) + moveTo(5, 95_20),
			sent: []string{marketBuy, first, "F", "D sell 10 limit 95.15"}, fills: []string{boughtTen, "sell ACME 10 at 95.19"},
		},
		"without replace, after five seconds": {
			steps: steps(enter), set: noReplace, market: moveTo(2, 102_01) + moveTo(4, 104_01) + moveTo(8, 98_00),
			sent: []string{marketBuy, first, "F", "D sell 10 stop 99"}, fills: []string{boughtTen, "sell ACME 10 at 97.99"},
		},
		"keeps its level and distance through a crash": {
			steps: steps(enter, func(*strategy.Context, market.Instrument) {}, nil), market: moveTo(1.5, 100_31) + moveTo(2.7, 99_00) + moveTo(6, 104_01) + moveTo(8, 98_00),
			sent:  []string{marketBuy, first, "G sell 10 stop 95.3", "G sell 10 stop 99"},
			fills: []string{boughtTen, "sell ACME 10 at 97.99"},
		},
		"a resting entry starts from its limit": {
			steps: steps(buyTen(strategy.Limit(99_00*oneCent), strategy.Trail(5_00*oneCent))), market: moveTo(2, 101_00) + moveTo(3, 98_90),
			sent: []string{"D buy 10 limit 99", "D sell 10 stop 94"}, fills: []string{"buy ACME 10 at 99"},
		},
		"invalid distances": {
			steps: steps(buyTen(strategy.Trail(0)), buyTen(strategy.Trail(1)), buyTen(strategy.Trail(200_00*oneCent))), refused: []string{"BAD_INTENT:Trail"},
		},
	})
}

func TestRestPostOnly(t *testing.T) {
	post := func(cents market.Price) func(*strategy.Context, market.Instrument) {
		return func(c *strategy.Context, i market.Instrument) {
			c.RestPostOnly(i, market.Buy, cents*oneCent, tenShares)
		}
	}
	orderRun{
		steps: steps(restBid(99_00), post(99_00), post(99_50)),
		sent:  []string{"D buy 10 limit 99", "F", "D buy 10 limit 99 post_only", "G buy 10 limit 99.5"},
	}.check(t)
}
