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

// The stop moves from 98 to 102 at a close of 104, and the next bar opens at 101. Neither venue has a
// replace, and the account may not sell short.
func TestMovedStopFillsOnTheNextBar(t *testing.T) {
	const dollar, ten = market.Price(market.Unit), 10 * market.Unit
	moves := map[string]func(*strategy.Context, market.Instrument, strategy.Decision){
		"cancel and place": func(c *strategy.Context, i market.Instrument, stop strategy.Decision) {
			c.Cancel(stop)
			c.Sell(i, ten, strategy.StopAt(102*dollar))
		},
		"replace": func(c *strategy.Context, _ market.Instrument, stop strategy.Decision) {
			c.Replace(stop, strategy.Terms{StopPrice: 102 * dollar})
		},
	}
	for kind, options := range map[string]string{
		"alpaca":       `{key_id: "env:K", secret_key: "env:S"}`,
		"binance-spot": `{api_key: "env:K", private_key: "env:S"}`,
	} {
		for name, move := range moves {
			t.Run(kind+"/"+name, func(t *testing.T) {
				var stop strategy.Decision
				s := barSettings(t, func(c *strategy.Context, n int, b feeds.Bar) error {
					switch n {
					case 0:
						c.Buy(b.Instrument, ten)
					case 1:
						stop = c.Sell(b.Instrument, ten, strategy.StopAt(98*dollar))
					case 3:
						move(c, b.Instrument, stop)
					}
					return nil
				})
				adapters, err := registry.New(builtin.Venues(), builtin.Feeds())
				if err != nil {
					t.Fatal(err)
				}
				file := scenario.NodeFile(t,
					"venues[0]={name: SIM, kind: "+kind+", accounts: [{account: A1, home: n1}], options: "+options+"}",
					"venues[0].rate={orders: 50, cancels: 50, questions: 10, reserve_bps: 2000}",
					"risk.controls.phases.continuous=[limit, market, stop]", "risk.controls.short_sale.locates=[]",
					"strategies[0].params={}", "strategies[0].instruments=[ACME]")
				s.Strategy, s.Config = "", config.ReadWith("node.yaml", file, s.Defs, adapters)
				if err := s.Config.Err(); err != nil {
					t.Fatal(err)
				}
				_, seen := run(t, flatBars(t, "100", "100", "101", "104", "101", "90", "90"), s)
				var fills []string
				for _, f := range seen.fills {
					fills = append(fills, fmt.Sprint(f.Side, f.Qty, f.Price))
				}
				scenario.Want(t, fills, "buy 10 100", "sell 10 101")
			})
		}
	}
}
