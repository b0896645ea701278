package backtesting

import (
	"fmt"
	"path/filepath"

	"github.com/failshut/failshut/internal/backtest/performance"
	"github.com/failshut/failshut/internal/cli/report"
)

// newPage returns the content of the HTML report.
func newPage(j *job, r *result) *report.BacktestPage {
	p := &report.BacktestPage{
		Title: j.strategy.name + " on " + j.describeFiles(), Subtitle: j.describePeriod(r.Data),
		Warnings: r.Warnings, Figures: headlineFigures(j, r), Settings: pageSettings(j, r),
		Charts: report.Charts{Equity: chartLine(r.curves.Equity, 1), Drawdown: chartLine(r.curves.Drawdown, -100), Daily: j.daily()},
	}
	if len(r.Params) > len("{}") {
		p.Subtitle = r.Params + " · " + p.Subtitle
	}
	var marked, fills uint64
	for _, c := range r.curves.Prices {
		var closes []performance.Point
		for _, k := range c.Candles {
			closes = append(closes, performance.Point{Time: k.End, Value: k.Close.Float()})
		}
		p.Charts.Prices = append(p.Charts.Prices, report.PriceChart{
			Symbol: c.Symbol, Line: chartLine(closes, 1), Buys: chartLine(c.Buys, 1), Sells: chartLine(c.Sells, 1),
		})
		marked, fills = marked+uint64(len(c.Buys)+len(c.Sells)), fills+c.Fills
	}
	if len(r.Symbols) > len(r.curves.Prices) {
		p.ChartNote = fmt.Sprintf("Prices are shown for the %d symbols with the highest turnover. ", len(r.curves.Prices))
	}
	if marked < fills {
		p.ChartNote += fmt.Sprintf("Markers show %s of %s; --trades lists all.", formatCount(marked), plural(fills, "fill"))
	}
	if len(r.Symbols) > 0 {
		p.Tables = []report.Table{symbolTable(r.Symbols, maxPageRows)}
	}
	return p
}

func chartLine(points []performance.Point, scale float64) (line report.Line) {
	for _, p := range points {
		line.X, line.Y = append(line.X, float64(p.Time)/1e9), append(line.Y, scale*p.Value)
	}
	return line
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
		out = append(out, report.Figure{
			Label: "Sweep", Value: fmt.Sprintf("the highest net PnL of %s, chosen in hindsight", plural(gridSize(j.grid), "combination")),
		})
	}
	for _, notice := range r.Notices {
		out = append(out, report.Figure{Label: "Notice", Value: notice})
	}
	return out
}
