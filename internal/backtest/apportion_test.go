package backtest_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

type (
	weightsBySymbol = map[market.Symbol]float64
	sharesBySymbol  = map[market.Symbol]int
)

// dailyFile returns the path of daily bars that are each at one price. A day with 0 has no bar.
func dailyFile(t *testing.T, symbol market.Symbol, prices ...int) string {
	lines := []string{"Symbol," + barHeader}
	for day, p := range prices {
		if p != 0 {
			lines = append(lines, fmt.Sprintf("%s,%s,%[3]d,%[3]d,%[3]d,%[3]d,10000", symbol, start.AddDate(0, 0, day).Format(time.DateOnly), p))
		}
	}
	return file(t, lines...).Files[0]
}

// rebalancing returns the settings of a strategy that sets weights at the given time steps.
func rebalancing(t *testing.T, cash string, steps map[int]weightsBySymbol) backtest.Settings {
	s := stepSettings(t, func(c *strategy.Context, step int) {
		if steps[step] == nil {
			return
		}
		weights := map[market.Instrument]float64{}
		for _, i := range c.Instruments() {
			weights[i] = steps[step][i.Symbol()]
		}
		c.Rebalance(weights)
	})
	s.Cash = money(t, cash)
	return s
}

func wantShares(t *testing.T, p *tape, want sharesBySymbol) {
	t.Helper()
	got := sharesBySymbol{}
	for _, f := range p.fills {
		got[f.Instrument.Symbol()] += int(f.Qty/market.Unit) * int(f.Side.Sign())
	}
	if !maps.Equal(got, want) {
		t.Errorf("positions %v, want %v; fills %q", got, want, p.texts())
	}
}

func TestGapReducesPurchasesInProportion(t *testing.T) {
	for _, c := range []struct {
		cash    string
		open    int
		weights weightsBySymbol
		want    sharesBySymbol
	}{
		// 600, 380 and 20 shares, divided by the gap.
		{"100000", 102, weightsBySymbol{"A": 0.6, "B": 0.38, "C": 0.02}, sharesBySymbol{"A": 588, "B": 372, "C": 20}},
		{"100000", 125, weightsBySymbol{"A": 0.6, "B": 0.38, "C": 0.02}, sharesBySymbol{"A": 480, "B": 304, "C": 16}},
		{"300", 102, weightsBySymbol{"A": 1.0 / 3, "B": 1.0 / 3, "C": 1.0 / 3}, sharesBySymbol{"A": 1, "B": 1}},
	} {
		for _, order := range [][]market.Symbol{{"A", "B", "C"}, {"C", "B", "A"}, {"B", "C", "A"}} {
			var src backtest.Source
			for _, symbol := range order {
				src.Files = append(src.Files, dailyFile(t, symbol, 100, c.open, c.open, 50, 50))
			}
			src.Reader.AcceptJumps = true
			_, p := run(t, src, rebalancing(t, c.cash, map[int]weightsBySymbol{0: c.weights}))
			wantShares(t, p, c.want)
		}
	}
}

func TestLongAndShortWeightsAboveOneNameBorrow(t *testing.T) {
	for borrow, want := range map[bool]sharesBySymbol{false: {"A": 1300, "B": -300}, true: {"A": 2080, "B": -480}} {
		s := rebalancing(t, "160000", map[int]weightsBySymbol{0: {"A": 1.3, "B": -0.3}})
		if borrow {
			s.Equity, s.Cash = s.Cash, market.Notional{}
		}
		result, p := run(t, backtest.Source{Files: []string{dailyFile(t, "A", 100, 100, 100), dailyFile(t, "B", 100, 100, 100)}}, s)
		wantShares(t, p, want)
		if named := slices.ContainsFunc(result.Notices, func(n string) bool { return strings.Contains(n, "--borrow") }); named == borrow {
			t.Errorf("with borrow %t, the notices are %q", borrow, result.Notices)
		}
	}
}
