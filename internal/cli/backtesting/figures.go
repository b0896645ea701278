package backtesting

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/backtest/performance"
	"github.com/failshut/failshut/internal/cli/report"
	"github.com/failshut/failshut/market"
)

// headlineFigures returns the figures that both the terminal and the report show.
func headlineFigures(j *job, r *result) []report.Figure {
	currency, gross, held := "", signed(formatMoney(r.GrossPnL))+" before fees", "from the first price to the last"
	if r.Currency != nil {
		currency = " " + *r.Currency
	}
	if !r.Dividends.IsZero() {
		gross += ", with " + signed(formatMoney(r.Dividends)) + " of dividends"
	}
	if r.Data.Symbols > 1 {
		held = "equal amounts of each symbol"
	}
	benchmark := report.Figure{Label: "Buy and hold", Value: signed(formatPercent(r.BuyAndHold)), Note: held}
	if b := r.Benchmark; b != nil {
		benchmark = report.Figure{Label: "Benchmark", Value: signed(formatPercent(b.Return)), Note: "buy and hold of " + string(b.Symbol)}
	}
	average := absent
	if r.AverageTrade != nil {
		average = signed(formatMoney(*r.AverageTrade))
	}
	return slices.Concat([]report.Figure{
		{Label: "Net PnL", Value: signed(formatMoney(r.NetPnL)) + currency, Note: gross, Sign: r.NetPnL.Sign()},
		{Label: "Return", Value: signed(formatPercent(&r.Return)), Note: "on equity of " + formatMoney(r.Cash), Sign: r.NetPnL.Sign()},
		{Label: "CAGR", Value: signed(formatPercent(r.CAGR)), Note: describeBasis(r.PeriodsPerYear, "positive equity")},
		benchmark,
	}, drawdownFigures(j, r), []report.Figure{
		{Label: "Volatility", Value: formatPercent(r.Volatility), Note: "annualised, of daily returns"},
		{Label: "Sharpe ratio", Value: formatRatio(r.Sharpe), Note: describeBasis(r.SharpePeriods, "varying, positive equity")},
		{Label: "Sortino ratio", Value: formatRatio(r.Sortino), Note: "counts only losses as risk"},
		{Label: "Calmar ratio", Value: formatRatio(r.Calmar), Note: "CAGR over the daily drawdown"},
		{Label: "Profit factor", Value: formatRatio(r.ProfitFactor), Note: "profits over losses"},
		{Label: "Win rate", Value: formatPercent(r.WinRate), Note: formatCount(r.Wins) + " of " + plural(r.RoundTrips, "round trip")},
		{Label: "Average trade", Value: average, Note: "for a round trip, after fees"},
		{Label: "Fills", Value: formatCount(r.Fills), Note: "turnover of " + formatMoney(r.Turnover)},
		{Label: "Fees", Value: formatMoney(r.Fees), Note: r.Costs.describeFees()},
	})
}

func describeBasis(periods *float64, needs string) string {
	if periods == nil {
		return "needs more than a week of " + needs
	}
	return fmt.Sprintf("annualised, %.0f periods a year", *periods)
}

// drawdownFigures gives each figure its own dates, because each may belong to a different fall.
func drawdownFigures(j *job, r *result) []report.Figure {
	out := []report.Figure{
		{Label: "Max drawdown", Value: formatMoney(r.MaxDrawdown)},
		{Label: "Max drawdown %", Value: formatPercent(&r.MaxDrawdownRatio)},
		{Label: "Longest drawdown", Value: absent},
	}
	longest := r.LongestDrawdown
	if longest == nil {
		return out
	}
	period := func(from, to market.Timestamp) string {
		return j.describeMark(from, r.Data) + " to " + j.describeMark(to, r.Data)
	}
	out[0].Note, out[1].Note = period(r.LargestFall.Peak, r.LargestFall.Trough), period(r.DeepestFall.Peak, r.DeepestFall.Trough)
	out[2].Value, out[2].Note = formatDuration(longest.Duration), period(longest.Peak, longest.End)
	if !longest.Recovered {
		out[2].Note = "since " + j.describeMark(longest.Peak, r.Data) + ", not recovered"
	}
	return out
}

func formatDuration(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d >= 2*day || d == day:
		return plural(int64(d.Round(day)/day), "day")
	case d >= time.Second:
		d = d.Round(time.Second)
	}
	return d.String()
}

func symbolTable(symbols []performance.Symbol, limit int) report.Table {
	t := report.Table{
		Title:   "Symbols",
		Columns: []string{"Symbol", "Net PnL", "Fees", "Fills", "Win rate", "Turnover", "Final position", "Buy and hold"},
	}
	if len(symbols) > limit {
		t.Note = fmt.Sprintf("The %d of %s with the highest turnover; --output json lists all.", limit, plural(len(symbols), "traded symbol"))
	}
	for _, s := range symbols[:min(len(symbols), limit)] {
		t.Rows = append(t.Rows, append(tradingRow(s.Symbol, s.Trading), s.Position.String(), signed(formatPercent(s.BuyAndHold))))
	}
	return t
}

func strategyTable(strategies []performance.Strategy) report.Table {
	t := report.Table{Title: "Strategies", Columns: []string{"Strategy", "Net PnL", "Fees", "Fills", "Win rate", "Turnover", "Profit factor"}}
	for _, s := range strategies {
		t.Rows = append(t.Rows, append(tradingRow(s.Strategy, s.Trading), formatRatio(s.ProfitFactor)))
	}
	return t
}

func tradingRow(name string, t performance.Trading) []string {
	return []string{name, signed(formatMoney(t.NetPnL)), formatMoney(t.Fees), formatCount(t.Fills), formatPercent(t.WinRate), formatMoney(t.Turnover)}
}

// returnsTable has a row for each of the last limit years, with its months and its total in percent.
func returnsTable(b performance.Breakdown, limit int) report.Table {
	t := report.Table{Title: "Monthly returns", Columns: []string{"Return %"}, Heat: true}
	for month := time.January; month <= time.December; month++ {
		t.Columns = append(t.Columns, month.String()[:3])
	}
	t.Columns = append(t.Columns, "Year")
	years := slices.Sorted(maps.Keys(b.YearlyReturns))
	if len(years) > limit {
		t.Note = fmt.Sprintf("The last %d of %d years; --output json lists all.", limit, len(years))
	}
	for _, year := range years[max(0, len(years)-limit):] {
		row := []string{year}
		for month := 1; month <= 12; month++ {
			row = append(row, returnCell(b.MonthlyReturns, fmt.Sprintf("%s-%02d", year, month)))
		}
		t.Rows = append(t.Rows, append(row, returnCell(b.YearlyReturns, year)))
	}
	return t
}

func returnCell(returns map[string]*float64, period string) string {
	switch r, found := returns[period]; {
	case !found:
		return ""
	case r == nil:
		return absent
	default:
		return signed(strings.Replace(fmt.Sprintf("%.2f", 100**r), "-0.00", "0.00", 1))
	}
}
