package backtesting

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/cli/report"
	"github.com/failshut/failshut/internal/ops/tradereport"
	"github.com/failshut/failshut/internal/util/reasons"
	"github.com/failshut/failshut/internal/util/safetext"
	"github.com/failshut/failshut/market"
)

const unknown = "unknown"

func (l *live) title() string {
	switch {
	case l.Strategy != "" && l.Account != "":
		return "Strategy " + l.Strategy + " in account " + l.Account
	case l.Strategy != "":
		return "Strategy " + l.Strategy
	case l.Account != "":
		return "Account " + l.Account
	}
	return "All accounts"
}

func (l *live) period() string { return l.job.formatTime(l.From) + " to " + l.job.formatTime(l.Until) }

func (l *live) clock(at market.Timestamp) string {
	return at.Time().In(l.job.zone()).Format(time.DateTime)
}

// figures returns the backtest's figures, and then those that only a live period has.
func (l *live) figures() []report.Figure {
	all := headlineFigures(l.job, l.shared)
	for n := range all {
		switch f := &all[n]; f.Label {
		case "Fees":
			f.Note = "as booked with the fills"
			if l.EstimatedFees > 0 {
				f.Note = "estimated for " + plural(l.EstimatedFees, "fill")
			}
		case "Return":
			f.Note += map[string]string{cashFromAccounts: ", estimated", cashByDefault: ", assumed"}[l.CashSource]
		case "Max drawdown", "Max drawdown %":
			if l.isSampled() {
				f.Note = strings.TrimPrefix(f.Note+", sampled", ", ")
			}
		}
	}
	slippage := report.Figure{Label: "Slippage", Value: absent}
	if l.Fills > 0 {
		slippage.Value, slippage.Note = unknown, "no fill has the quote of its decision"
	}
	if s := l.Slippage; s.Amount != nil {
		slippage.Value = formatMoney(*s.Amount)
		slippage.Note = fmt.Sprintf("%s, of %s of %s; positive is a cost", formatBps(s), formatCount(s.Fills), plural(l.Fills, "fill"))
	}
	var lapsed uint64
	for _, n := range l.Lapsed {
		lapsed += n
	}
	all = append(all,
		report.Figure{
			Label: "Realised PnL", Value: signed(formatMoney(l.Realised)),
			Note: "before fees; " + signed(formatMoney(l.Unrealised)) + " unrealised at the end",
		},
		slippage,
		report.Figure{Label: "Lapsed entries", Value: formatCount(lapsed), Note: "requested and not traded"},
		report.Figure{Label: "Not trading", Value: formatOutage(l.NotTrading), Note: "of market hours, in any account"},
	)
	if !l.Complete {
		for n := range all {
			if f := &all[n]; slices.Contains(summed, f.Label) {
				f.Value += " (incomplete)"
			}
		}
	}
	return all
}

// summed lists the figures to which the events of a gap would add.
var summed = []string{"Net PnL", "Fills", "Fees", "Realised PnL", "Lapsed entries", "Not trading"}

func formatBps(s tradereport.Slippage) string { return formatFloat(1e4**s.Ratio) + " bps" }

func formatOutage(d time.Duration) string { return formatDuration(d.Round(time.Millisecond)) }

// activityTables returns the tables of causes, lapses and outages, each with at most limit rows.
func (l *live) activityTables(limit int) []report.Table {
	causes := report.Table{Title: "Fills by cause", Columns: []string{"Cause", "Fills", "Turnover", "With a quote", "Slippage", "Rate"}}
	for _, c := range l.Causes {
		amount, rate := unknown, unknown
		if c.Slippage.Amount != nil {
			amount, rate = formatMoney(*c.Slippage.Amount), formatBps(c.Slippage)
		}
		causes.Rows = append(causes.Rows, []string{
			c.Cause, formatCount(c.Fills), formatMoney(c.Turnover), formatCount(c.Slippage.Fills), amount, rate,
		})
	}
	lapses := report.Table{
		Title: "Lapsed entries", TextColumns: 6, Columns: []string{"Strategy", "Symbol", "Lapsed", "Reason", "Last", "Meaning"},
	}
	for _, x := range l.Lapses {
		lapses.Rows = append(lapses.Rows, []string{
			x.Strategy, string(x.Instrument.Symbol()), formatCount(x.Count), x.Reason, l.clock(x.Last),
			reasons.Of(reasons.Target, x.Reason).Meaning,
		})
	}
	outages := report.Table{
		Title: "Time without trading", TextColumns: 7,
		Columns: []string{"Account", "Not trading", "Times", "Gate", "Reason", "Last", "Meaning"},
	}
	for _, x := range l.Outages {
		outages.Rows = append(outages.Rows, []string{
			string(x.Account), formatOutage(x.Duration), formatCount(x.Count), x.Mode, x.Reason, l.clock(x.Last),
			reasons.Of(reasons.Gate, x.Reason).Meaning,
		})
	}
	return []report.Table{firstRows(causes, limit), firstRows(lapses, limit), firstRows(outages, limit)}
}

func firstRows(t report.Table, limit int) report.Table {
	if len(t.Rows) > limit {
		t.Note = fmt.Sprintf("The first %d of %s; --output json lists all.", limit, plural(len(t.Rows), "row"))
		t.Rows = t.Rows[:limit]
	}
	return t
}

// dayTable lists the closing PnL of the books, latest first.
func (l *live) dayTable() report.Table {
	t := report.Table{
		Title: "Daily PnL", TextColumns: 4,
		Columns: []string{"Date", "Account", "Strategy", "Currency", "Realised", "Fees", "Unrealised", "Net PnL"},
	}
	for _, d := range slices.Backward(l.Days) {
		pnl := signed(formatMoney(d.PnL))
		if d.Estimated {
			pnl = "estimated " + pnl
		}
		fees := formatMoney(d.Fees)
		if d.FeesEstimated {
			fees = "estimated " + fees
		}
		t.Rows = append(t.Rows, []string{
			d.Date.String(), string(d.Account), cmp.Or(d.Strategy, tradereport.NoStrategy), d.Currency,
			signed(formatMoney(d.Realised)), fees, signed(formatMoney(d.Unrealised)), pnl,
		})
	}
	return firstRows(t, maxPageRows)
}

func (l *live) text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s, live\n%s\n", safetext.Line(l.title()), l.period())
	var rows [][]string
	for _, f := range l.figures() {
		rows = append(rows, []string{f.Label, f.Value, f.Note})
	}
	writeColumns(&b, rows)
	var tables []report.Table
	if len(l.MonthlyReturns) > 1 {
		tables = append(tables, returnsTable(l.Breakdown, maxTextRows))
	}
	if len(l.Strategies) > 1 {
		tables = append(tables, strategyTable(l.Strategies))
	}
	tables = append(tables, symbolTable(l.Symbols, maxTextRows))
	for _, t := range append(tables, l.activityTables(maxTextRows)...) {
		if n := slices.Index(t.Columns, "Meaning"); n >= 0 { // too wide for a terminal
			t.Columns = slices.Delete(t.Columns, n, n+1)
			for i := range t.Rows {
				t.Rows[i] = slices.Delete(t.Rows[i], n, n+1)
			}
		}
		if len(t.Rows) > 0 {
			writeTable(&b, t)
		}
	}
	writeLines(&b, slices.Concat(l.Warnings, l.Notices))
	return b.String()
}

func (l *live) page() *report.BacktestPage {
	j, r := l.job, l.shared
	source := map[string]string{
		cashFromFlag: "from --cash", cashFromAccounts: "the current equity less the PnL since the start",
		cashByDefault: "assumed; set it with --cash",
	}
	note := chartNote(j, r) + " " + l.priceNote()
	if l.CashSource == cashByDefault {
		note += " Equity starts at an assumed " + formatMoney(j.cash) + "; set the real amount with --cash."
	}
	return &report.BacktestPage{
		Kind: "live report", Title: l.title(), Subtitle: l.period(), Warnings: l.Warnings, Notices: l.Notices,
		Figures: l.figures(), Charts: newCharts(j, r),
		ChartNote: note,
		Tables:    withRows(slices.Concat(l.activityTables(maxPageRows), resultTables(j, r), []report.Table{l.dayTable()})),
		Settings: []report.Figure{
			{Label: "Node", Value: l.Node},
			{Label: "Starting equity", Value: formatMoney(j.cash) + " (" + source[l.CashSource] + ")"},
			{Label: "Time zone", Value: l.Zone},
		},
	}
}

// priceNote says where the candles come from.
func (l *live) priceNote() string {
	const sampled = "those of the fills, and a sample every 15 minutes."
	if len(l.history.Candles) == 0 {
		return "Prices are " + sampled
	}
	return "Candles are the market's, as far back as the node has them. Other prices are " + sampled
}
