package node_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/sim"
)

// barScript runs one step at each bar, and records the fills.
type barScript struct {
	steps []func(*strategy.Context, market.Instrument)
	fills []string
}

func (s *barScript) OnBar(c *strategy.Context, b feeds.Bar) error {
	if len(s.steps) > 0 {
		s.steps[0](c, b.Instrument)
		s.steps = s.steps[1:]
	}
	return nil
}

func (*barScript) Start([]market.Contract, risk.Currencies) {}

func (*barScript) Mark(market.Timestamp, int, market.Price) {}

func (s *barScript) Fill(f backtest.Fill) {
	s.fills = append(s.fills, fmt.Sprint("day ", f.Time.Time().UTC().Day(), " ", f.Side, " ", f.Qty, " at ", f.Price))
}

// Day 1 closes at 100. The bars of the later days are open, high, low and close.
func TestOrdersOnBars(t *testing.T) {
	const calm, bought = "100,101,99,100", "day 2 buy 10 at 100"
	enter := buyTen(stopAt95, profitAt105)
	target := func(shares market.Qty) func(*strategy.Context, market.Instrument) {
		return func(c *strategy.Context, i market.Instrument) { c.Target(i, shares*market.Unit) }
	}
	for name, tt := range map[string]struct {
		steps      []func(*strategy.Context, market.Instrument)
		bars, want []string
	}{
		"Target across gaps": {
			steps(target(10), target(-10)), []string{"300,301,299,300", "20,21,19,20"}, []string{"day 2 buy 10 at 300", "day 3 sell 20 at 20"},
		},
		"gapped stop":        {steps(buyTen(strategy.StopAt(110_00 * oneCent))), []string{calm, "120,121,119,120"}, []string{"day 3 buy 10 at 120"}},
		"stop-loss":          {steps(enter), []string{calm, "100,101,94,100", "100,110,90,100"}, []string{bought, "day 3 sell 10 at 95"}},
		"gapped stop-loss":   {steps(enter), []string{calm, "80,110,79,100"}, []string{bought, "day 3 sell 10 at 80"}},
		"take-profit":        {steps(enter), []string{calm, "100,106,99,100", "100,110,90,100"}, []string{bought, "day 3 sell 10 at 105"}},
		"gapped take-profit": {steps(enter), []string{calm, "110,111,90,100"}, []string{bought, "day 3 sell 10 at 110"}},
		"both in one bar":    {steps(enter), []string{calm, "100,110,90,100", "100,110,90,100"}, []string{bought, "day 3 sell 10 at 95"}},
		"in the entry bar":   {steps(enter), []string{"100,110,90,91", "100,110,90,100"}, []string{bought, "day 2 sell 10 at 95"}},
		"Target reverses a bracket": {
			steps(enter, target(-10)), []string{calm, "102,110,90,100", calm}, []string{bought, "day 3 sell 20 at 102"},
		},
		"moved levels": {
			steps(enter, func(c *strategy.Context, i market.Instrument) {
				c.SetExits(c.Brackets(i)[0].Entry, 95_00*oneCent, 102_00*oneCent)
			}),
			[]string{calm, "100,103,99,100"},
			[]string{bought, "day 3 sell 10 at 102"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			text := "Date,Open,High,Low,Close,Volume\n"
			for n, bar := range append([]string{"100,100.01,99,100"}, tt.bars...) {
				text += fmt.Sprintf("2024-07-%02d,%s,1000\n", n+1, bar)
			}
			file := filepath.Join(t.TempDir(), "ACME.csv")
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			var seen barScript
			defs, err := strategy.Collect(strategy.Define("script", func() *barScript { return &barScript{steps: tt.steps} }))
			if err != nil {
				t.Fatal(err)
			}
			r, err := backtest.Run(t.Context(), backtest.Config{
				Files: []string{file}, Reader: history.Options{AcceptJumps: true},
				Defs: defs, Strategy: "script", Latency: sim.PaperLatency, Observer: &seen,
			})
			if err != nil || len(r.Refused) > 0 || r.Rejected > 0 || r.Open > 0 {
				t.Errorf("error %v, refused %v, rejected %v, %d open orders", err, r.Refused, r.RejectedBy, r.Open)
			}
			scenario.Want(t, seen.fills, tt.want...)
		})
	}
}
