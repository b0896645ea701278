package backtesting

import (
	"cmp"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/backtest/performance"
)

// criterion is a figure by which runs can be ranked.
type criterion struct {
	name   string // as in the JSON output
	label  string
	lowest bool // less is better
	value  func(*performance.Figures) *float64
	format func(*float64) string // nil if the table of a sweep always has the figure
}

// criteria starts with the default.
var criteria = []criterion{
	{"net_pnl", "net PnL", false, func(f *performance.Figures) *float64 { return new(f.NetPnL.Float()) }, nil},
	{"return", "return", false, func(f *performance.Figures) *float64 { return &f.Return }, nil},
	{"cagr", "CAGR", false, func(f *performance.Figures) *float64 { return f.CAGR }, formatPercent},
	{"sharpe", "Sharpe ratio", false, func(f *performance.Figures) *float64 { return f.Sharpe }, nil},
	{"sortino", "Sortino ratio", false, func(f *performance.Figures) *float64 { return f.Sortino }, formatRatio},
	{"calmar", "Calmar ratio", false, func(f *performance.Figures) *float64 { return f.Calmar }, formatRatio},
	{"profit_factor", "profit factor", false, func(f *performance.Figures) *float64 { return f.ProfitFactor }, formatRatio},
	{"win_rate", "win rate", false, func(f *performance.Figures) *float64 { return f.WinRate }, nil},
	{"average_trade", "average trade", false, averageTrade, formatRatio},
	{"max_drawdown", "max drawdown", true, func(f *performance.Figures) *float64 { return new(f.MaxDrawdown.Float()) }, nil},
	{"max_drawdown_ratio", "max drawdown %", true, func(f *performance.Figures) *float64 { return &f.MaxDrawdownRatio }, formatPercent},
	{"annual_volatility", "volatility", true, func(f *performance.Figures) *float64 { return f.Volatility }, formatPercent},
}

func averageTrade(f *performance.Figures) *float64 {
	if f.AverageTrade == nil {
		return nil
	}
	return new(f.AverageTrade.Float())
}

// RankFigures lists the values of Analysis.RankBy.
func RankFigures() string {
	var names []string
	for _, c := range criteria {
		names = append(names, c.name)
	}
	return strings.Join(names, ", ")
}

func findCriterion(name string) (criterion, error) {
	n := slices.IndexFunc(criteria, func(c criterion) bool { return name == "" || c.name == strings.ReplaceAll(name, "-", "_") })
	if n < 0 {
		return criterion{}, usagef("--rank-by is %q, want one of %s", name, RankFigures())
	}
	return criteria[n], nil
}

// describe returns a phrase such as "the highest net PnL".
func (c criterion) describe() string {
	if c.lowest {
		return "the lowest " + c.label
	}
	return "the highest " + c.label
}

// score returns a value that is higher for a better run. A run without fills has no risk, and so
// has no score by a measure of risk.
func (c criterion) score(run *sweepRun) (score float64, defined bool) {
	switch v := c.value(&run.Figures); {
	case v == nil || c.lowest && run.Fills == 0:
		return 0, false
	case c.lowest:
		return -*v, true
	default:
		return *v, true
	}
}

// rank sorts the runs, the best first. Runs without a score follow the others, and failed runs come
// last. Net PnL and then the order of the grid break ties.
func (c criterion) rank(runs []*sweepRun) {
	class := func(run *sweepRun) (class int, score float64) {
		score, defined := c.score(run)
		if !defined {
			class = 1
		}
		return class + 2*min(len(run.Failures), 1), score
	}
	slices.SortStableFunc(runs, func(a, b *sweepRun) int {
		classA, scoreA := class(a)
		classB, scoreB := class(b)
		return cmp.Or(classA-classB, cmp.Compare(scoreB, scoreA), b.NetPnL.Cmp(a.NetPnL))
	})
	for n, run := range runs {
		run.Rank = n + 1
	}
}

// warnUnscored adds a warning to the best run if it was not chosen by the criterion.
func (c criterion) warnUnscored(best *sweepRun, warnings *[]string) {
	if _, defined := c.score(best); !defined {
		*warnings = append(*warnings, "No run of the sweep has a "+c.label+" to rank by, so net PnL decided.")
	}
}
