package backtest_test

import (
	"fmt"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/builtin"
	"github.com/failshut/failshut/internal/config/registry"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// Each order fills at the next bar's price, and a stop at that of the bar that passes it. A live
// node reverses with two orders in quick succession, so both parts get the same price.
func TestAlpacasRulesOnDailyBars(t *testing.T) {
	const dollar, share = market.Price(market.Unit), market.Unit
	type step = func(*strategy.Context, market.Instrument)
	target := func(n market.Qty) step {
		return func(c *strategy.Context, i market.Instrument) { c.Target(i, n*share) }
	}
	bracket := func(c *strategy.Context, i market.Instrument) {
		c.Buy(i, 2*share, strategy.StopLoss(98*dollar), strategy.TakeProfit(104*dollar))
	}
	for name, c := range map[string]struct {
		prices   []string
		steps    map[int]step
		minValue string
		fills    []string
		rejected uint64
		refused  map[string]uint64
	}{
		"stop-loss":   {prices: []string{"100", "101", "100", "97", "97"}, steps: map[int]step{0: bracket}, fills: []string{"buy 2 101", "sell 2 97"}},
		"take-profit": {prices: []string{"100", "101", "105", "105", "105"}, steps: map[int]step{0: bracket}, fills: []string{"buy 2 101", "sell 2 105"}},
		"the stop returns after an addition": {
			prices: []string{"100", "101", "100", "102", "101", "97", "97"}, steps: map[int]step{0: bracket, 2: target(5)},
			fills: []string{"buy 2 101", "buy 3 102", "sell 2 97"},
		},
		"reversal by a target": {
			prices: []string{"100", "101", "102", "103", "104", "105"}, steps: map[int]step{0: target(2), 2: target(-3)},
			fills: []string{"buy 2 101", "sell 5 103"},
		},
		"reversal by a plain order": {
			prices: []string{"100", "101", "102", "103", "104", "105"}, fills: []string{"buy 2 101", "sell 5 103"},
			steps: map[int]step{0: target(2), 2: func(c *strategy.Context, i market.Instrument) { c.Sell(i, 5*share) }},
		},
		"reversal of a bracket": {
			prices: []string{"100", "101", "102", "103", "97", "105"}, steps: map[int]step{0: bracket, 2: target(-3)},
			fills: []string{"buy 2 101", "sell 5 103"},
		},
		"a resting order cannot reverse": {
			prices: []string{"100", "101", "102", "103", "104"}, fills: []string{"buy 2 101"}, refused: map[string]uint64{"REVERSAL": 1},
			steps: map[int]step{0: target(2), 2: func(c *strategy.Context, i market.Instrument) {
				c.Sell(i, 5*share, strategy.Limit(102*dollar), strategy.TimeInForce(market.GTC))
			}},
		},
		"market order below min_value": {
			prices: []string{"100", "101", "102", "103"}, minValue: "150", fills: []string{"buy 2 102"}, rejected: 1,
			steps: map[int]step{0: func(c *strategy.Context, i market.Instrument) { c.Buy(i, share) }, 1: target(2)},
		},
	} {
		check := func(t *testing.T, moreOptions string) (refused map[string]uint64) {
			s := barSettings(t, func(ctx *strategy.Context, n int, b feeds.Bar) error {
				if do := c.steps[n]; do != nil {
					do(ctx, b.Instrument)
				}
				return nil
			})
			adapters, err := registry.New(builtin.Venues(), builtin.Feeds())
			if err != nil {
				t.Fatal(err)
			}
			set := []string{
				`venues[0]={name: SIM, kind: alpaca, accounts: [{account: A1, home: n1}], options: {key_id: "env:K", secret_key: "env:S"` +
					moreOptions + "}}",
				"venues[0].rate={orders: 50, cancels: 50, questions: 10, reserve_bps: 2000}", "risk.controls.phases.continuous=[limit, market, stop]",
				"strategies[0].params={}", "strategies[0].instruments=[ACME]",
			}
			if c.minValue != "" {
				set = append(set, "instruments[0].min_value="+c.minValue)
			}
			s.Strategy, s.Config = "", config.ReadWith("node.yaml", scenario.NodeFile(t, set...), s.Defs, adapters)
			if err := s.Config.Err(); err != nil {
				t.Fatal(err)
			}
			result, seen := run(t, weekdayBars(t, c.prices...), s)
			var fills []string
			for _, f := range seen.fills {
				fills = append(fills, fmt.Sprint(f.Side, f.Qty, f.Price))
			}
			scenario.Want(t, fills, c.fills...)
			if result.Rejected != c.rejected {
				t.Errorf("rejected %v, want %d", result.RejectedBy, c.rejected)
			}
			return result.Refused
		}
		t.Run(name, func(t *testing.T) { // a mock's address implies no calendar
			wantCounts(t, "refused", check(t, `, rest_url: "http://127.0.0.1:1"`), c.refused)
		})
		// The orders wait for the open, where a target can need a second attempt.
		t.Run(name+" with the default calendar", func(t *testing.T) { check(t, "") })
	}
}
