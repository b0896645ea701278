package backtest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

const twoHalves = `node: {data: ./data}
venues: [{name: SIM, kind: sim, accounts: [{account: A1}]}]
strategies: [{name: first, use: first, allocation: 0.5}, {name: second, use: second, allocation: 0.5}]
risk:
  first_open: auto
  preset:
    {name: standard, max_order_value: 100000, max_position_value: 1000000, max_daily_loss: 100000, short_sales: true}
instruments:
  - {symbol: S0000, venue: SIM, currency: USD, tick: 0.01, lot: 1, multiplier: 1}
  - {symbol: S0001, venue: SIM, currency: USD, tick: 0.01, lot: 1, multiplier: 1}
  - {symbol: S0002, venue: SIM, currency: USD, tick: 0.01, lot: 1, multiplier: 1}
`

// Each strategy has 50,000 of the account's 100,000, and all symbols close at 100 before each decision.
func TestPurchasesByWeightStayWithinTheirStrategysCash(t *testing.T) {
	const a, b, c = "S0000", "S0001", "S0002"
	type steps = map[int]weightsBySymbol
	for name, test := range map[string]struct {
		first, second steps
		plain         market.Qty // of c, which the first strategy buys beside its first weights
		alone         bool       // the second strategy is not configured
		margin        string     // of c
		a, b, c       []int
		want          []string
	}{
		"a gap shrinks them in proportion": { // 300 and 200 would cost 62,500
			first: steps{0: {a: 0.6, b: 0.4}}, second: steps{0: {c: 0.1}},
			a: []int{100, 125}, b: []int{100, 125}, c: []int{100, 125},
			want: []string{"first buy 240 S0000 at 125", "first buy 160 S0001 at 125", "second buy 50 S0002 at 125"},
		},
		"a single strategy has only its allocation": {
			first: steps{0: {a: 1}}, alone: true,
			a: []int{100, 125}, b: []int{100, 100}, c: []int{100, 100},
			want: []string{"first buy 400 S0000 at 125"},
		},
		"its own sale pays, at the open": { // 500 × 90 = 360 × 125
			first: steps{0: {a: 1}, 1: {b: 1}}, second: steps{0: {c: 0.2}, 1: {}},
			a: []int{100, 100, 90}, b: []int{100, 100, 125}, c: []int{100, 100, 100},
			want: []string{
				"first buy 500 S0000 at 100", "first sell 500 S0000 at 90", "first buy 360 S0001 at 125",
				"second buy 100 S0002 at 100", "second sell 100 S0002 at 100",
			},
		},
		"weights above 1 borrow the excess and 1%": { // 60,500 / 125
			first: steps{0: {a: 1.2}},
			a:     []int{100, 125}, b: []int{100, 100}, c: []int{100, 100},
			want: []string{"first buy 484 S0000 at 125"},
		},
		"equal orders have different budgets": { // the first has 50,000 - 100 × 100 left
			first: steps{0: {a: 0.7}}, second: steps{0: {a: 0.7}}, plain: 100,
			a: []int{100, 125}, b: []int{100, 100}, c: []int{100, 100},
			want: []string{"first buy 320 S0000 at 125", "first buy 100 S0002 at 100", "second buy 350 S0000 at 125"},
		},
		"the account's cash still binds": { // the second pays 600 × 100, which leaves 40,000
			first: steps{1: {a: 1}}, second: steps{0: {b: 1.2}},
			a: []int{100, 100, 125}, b: []int{100, 100, 100}, c: []int{100, 100, 100},
			want: []string{"first buy 320 S0000 at 125", "second buy 600 S0001 at 100"},
		},
		"a short position is covered first": { // 70,000 - 200 × 125 = 360 × 125
			first: steps{0: {a: -0.4}, 1: {a: 1}},
			a:     []int{100, 100, 125}, b: []int{100, 100, 100}, c: []int{100, 100, 100},
			want: []string{"first sell 200 S0000 at 100", "first buy 560 S0000 at 125"},
		},
		"a future takes its margin and its loss": { // 50,000 - 100 × 30 - 100 × 20 = 360 × 125
			first: steps{0: {c: 0.2}, 1: {a: 0.9, c: 0.2}}, margin: "30",
			a: []int{100, 100, 125}, b: []int{100, 100, 100}, c: []int{100, 100, 80},
			want: []string{"first buy 360 S0000 at 125", "first buy 100 S0002 at 100"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			define := func(name string, steps steps, plain market.Qty) strategy.Def {
				return strategy.Define(name, func() *onBars {
					return &onBars{do: func(ctx *strategy.Context, step int) {
						for _, i := range ctx.Instruments() {
							switch weight := steps[step][i.Symbol()]; {
							case step == 0 && plain != 0 && i.Symbol() == c:
								ctx.Buy(i, plain*market.Unit)
							case steps[step] != nil:
								ctx.TargetWeight(i, weight)
							}
						}
					}}
				})
			}
			s := settings(t, "", "", define("first", test.first, test.plain), define("second", test.second, 0))
			file := twoHalves
			if test.alone {
				file = strings.Replace(file, ", {name: second, use: second, allocation: 0.5}", "", 1)
			}
			s.Config = config.Read("node.yaml", []byte(file), s.Defs)
			if err := s.Config.Err(); err != nil {
				t.Fatal(err)
			}
			s.Cash = money(t, "100000")
			if test.margin != "" {
				s.Terms.Margin = map[market.Symbol]market.Notional{c: money(t, test.margin)}
			}
			files := []string{dailyFile(t, c, test.c...), dailyFile(t, b, test.b...), dailyFile(t, a, test.a...)}
			_, p := run(t, backtest.Source{Files: files}, s)
			slices.SortStableFunc(p.fills, func(x, y backtest.Fill) int {
				return slices.Compare([]string{x.Strategy, x.Instrument.String()}, []string{y.Strategy, y.Instrument.String()})
			})
			var got []string
			for _, f := range p.fills {
				got = append(got, fmt.Sprintf("%s %s %s %s at %s", f.Strategy, f.Side, f.Qty, f.Instrument.Symbol(), f.Price))
			}
			if !slices.Equal(got, test.want) {
				t.Errorf("fills %q, want %q", got, test.want)
			}
		})
	}
}
