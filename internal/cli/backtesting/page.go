package backtesting

import (
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/failshut/failshut/internal/backtest/performance"
	"github.com/failshut/failshut/internal/cli/report"
	"github.com/failshut/failshut/market/calendar"
)

// newPage returns the content of the HTML report.
func newPage(j *job, r *result) *report.BacktestPage {
	p := &report.BacktestPage{
		Title: j.strategy.name + " on " + j.describeFiles(), Subtitle: j.describePeriod(r.Data),
		Warnings: r.Warnings, Figures: headlineFigures(j, r), Settings: pageSettings(j, r),
		Charts: newCharts(j, r), ChartNote: chartNote(j, r), Notices: r.Notices,
	}
	if len(r.Params) > len("{}") {
		p.Subtitle = r.Params + " · " + p.Subtitle
	}
	if r.folds != nil {
		p.Subtitle += " · " + describeFolds(r.folds)
		p.Tables = append(p.Tables, foldTable(j, r.folds, maxPageRows))
	}
	p.Tables = append(p.Tables, withRows(resultTables(j, r))...)
	return p
}

// resultTables returns the tables that every report has.
func resultTables(j *job, r *result) []report.Table {
	tables := []report.Table{comparisonTable(r), drawdownTable(r.WorstDrawdowns), returnsTable(r.Breakdown, maxPageRows)}
	if len(r.Strategies) > 1 {
		tables = append(tables, strategyTable(r.Strategies))
	}
	return append(tables, symbolTable(r.Symbols, maxPageRows), tripTable(j, r))
}

func withRows(tables []report.Table) []report.Table {
	return slices.DeleteFunc(tables, func(t report.Table) bool { return len(t.Rows) == 0 })
}

// comparisonTable shows the figures of the daily returns beside those of the benchmark.
func comparisonTable(r *result) report.Table {
	t := report.Table{
		Title:   "Strategy and benchmark",
		Columns: []string{"Portfolio", "Return", "CAGR", "Volatility", "Sharpe", "Sortino", "Calmar", "Max drawdown", "Beta", "Time in market"},
		Note:    "From the equity at the end of each day (" + describeBasis(r.PeriodsPerYear, "positive equity") + "). Time in market is the share of days with a position.",
	}
	row := func(name string, total *float64, s performance.Summary, beta, inMarket *float64) []string {
		return []string{
			name, signed(formatPercent(total)), signed(formatPercent(s.CAGR)), formatPercent(s.Volatility), formatRatio(s.Sharpe),
			formatRatio(s.Sortino), formatRatio(s.Calmar), formatPercent(s.DailyDrawdown), formatRatio(beta), formatPercent(inMarket),
		}
	}
	name, total := r.benchmark()
	t.Rows = [][]string{row("Strategy", &r.Return, r.equity.Summary(), r.Beta, r.TimeInMarket), row(name, total, r.OfBenchmark, nil, nil)}
	return t
}

func drawdownTable(drawdowns []performance.Drawdown) report.Table {
	t := report.Table{Title: "Worst drawdowns", TextColumns: 3, Columns: []string{"Peak", "Trough", "Recovered", "Days", "Depth"}}
	for _, d := range drawdowns {
		end := "no"
		if d.Recovered {
			end = d.End.String()
		}
		t.Rows = append(t.Rows, []string{d.Peak.String(), d.Trough.String(), end, formatCount(int64(d.End - d.Peak)), formatPercent(&d.Depth)})
	}
	return t
}

// tripTable lists round trips. It names their strategies only if there are several.
func tripTable(j *job, r *result) report.Table {
	t := report.Table{
		Title: "Round trips", TextColumns: 4, Columns: []string{"Symbol", "Side", "Opened", "Closed", "Quantity", "Entry", "Exit", "Net PnL"},
	}
	several, clock := len(r.Strategies) > 1, chartClock{j}
	if several {
		t.Columns, t.TextColumns = slices.Insert(t.Columns, 1, "Strategy"), 5
	}
	for _, trip := range r.curves.Trips {
		side, closed, exit := "long", "open", absent
		if trip.Qty < 0 {
			side = "short"
		}
		opened := clock.describeFill(trip.Opened)
		if trip.Opened == 0 && j.firmDays != nil {
			opened = "earlier"
		}
		if !trip.Open {
			closed, exit = clock.describeFill(trip.Closed), formatPrice(trip.Exit)
		}
		row := []string{
			trip.Symbol, side, opened, closed, groupDigits(strconv.FormatFloat(math.Abs(trip.Qty), 'f', -1, 64)),
			formatPrice(trip.Entry), exit, signed(formatMoney(trip.PnL)),
		}
		if several {
			row = slices.Insert(row, 1, trip.Strategy)
		}
		t.Rows = append(t.Rows, row)
	}
	if all := r.curves.AllTrips; uint64(len(t.Rows)) < all {
		t.Note = fmt.Sprintf("The first %s of %s and %s; --trades lists every fill.",
			formatCount(len(t.Rows)), plural(r.RoundTrips, "round trip"), plural(all-r.RoundTrips, "open position"))
	}
	return t
}

// formatPrice shows an average price with two decimal places, or up to seven significant digits.
func formatPrice(v float64) string {
	places := int(min(max(6-math.Floor(math.Log10(math.Abs(v))), 2), 9))
	text := strconv.FormatFloat(v, 'f', places, 64)
	optional := len(text) - (places - 2)
	return groupDigits(text[:optional] + strings.TrimRight(text[optional:], "0"))
}

func pageSettings(j *job, r *result) []report.Figure {
	cash, limits := formatMoney(r.Cash), "none"
	if j.settings.Cash.IsZero() {
		cash += ", with unlimited borrowing"
	}
	if j.settings.Config != nil {
		limits = "from " + filepath.Base(j.settings.Config.Name)
	}
	out := []report.Figure{
		{Label: "Strategy", Value: j.strategy.describe(r.Params)},
		{Label: "Data", Value: fmt.Sprintf("%s (%s)", j.describeFiles(), r.Data.Format)},
		{Label: "Cash", Value: cash},
		{Label: "Risk limits", Value: limits},
		{Label: "Fees", Value: r.Costs.describeFees()},
		{Label: "Slippage", Value: r.Costs.Slippage.String()},
		{Label: "Latency", Value: r.Costs.Latency.String()},
	}
	if len(r.contracts) == 1 {
		k := r.contracts[0]
		out = append(out, report.Figure{Label: "Instrument", Value: fmt.Sprintf("tick %s, lot %s, multiplier %s", k.Tick, k.Lot, k.Multiplier)})
	}
	if j.grid != nil {
		choice := j.rankBy.describe() + " of " + plural(gridSize(j.grid), "combination")
		if r.folds == nil {
			choice += ", chosen in hindsight"
		} else {
			choice += " in each training window"
		}
		out = append(out, report.Figure{Label: "Sweep", Value: choice})
	}
	if j.sessions != nil {
		name := j.sessions.String()
		if !calendar.IsName(name) {
			name = filepath.Base(name)
		}
		out = append(out, report.Figure{Label: "Calendar", Value: name})
	}
	return out
}
