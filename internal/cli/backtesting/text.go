package backtesting

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/cli/report"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/util/safetext"
	"github.com/failshut/failshut/market"
)

// Rows shown of a long table. JSON output has all of them.
const (
	maxTextRows  = 20
	maxSweepRows = 50
	maxPageRows  = 1000
)

// resultText renders a result for the terminal.
func resultText(j *job, r *result) string {
	var b strings.Builder
	writeHeading(&b, j, r.Params, r.Data)
	if r.folds != nil {
		b.WriteString(describeFolds(r.folds) + "\n")
	}
	if len(r.Failures) > 0 {
		b.WriteString("Failed run: " + safetext.Line(r.Failures[0].Subject()) + " failed, which affects every figure; see below.\n")
	}
	warnings := r.Warnings
	if r.lacksCash { // the first warning says so
		b.WriteString(safetext.Line(warnings[0]) + "\n")
		warnings = warnings[1:]
	}
	var rows [][]string
	for _, f := range headlineFigures(j, r) {
		rows = append(rows, []string{f.Label, f.Value, f.Note})
	}
	if r.Replaces+r.Cancels > 0 {
		rows = append(rows, []string{"Orders", formatCount(r.Orders), plural(r.Replaces, "replace") + " and " + plural(r.Cancels, "cancel")})
	}
	if r.Costs.Slippage != 0 {
		rows = append(rows, []string{"Slippage", r.Costs.Slippage.String(), "included in the prices of fills that took liquidity"})
	}
	rows = append(rows, callRows(r.Calls)...)
	if r.Data.Symbols == 1 && len(r.Symbols) == 1 && r.Symbols[0].Position != 0 {
		s := r.Symbols[0]
		rows = append(rows, []string{"Still held", groupDigits(s.Position.String()), "valued at " + s.LastPrice.String()})
	}
	writeColumns(&b, rows)
	if r.Fills > 0 && len(r.MonthlyReturns) > 1 {
		writeTable(&b, returnsTable(r.Breakdown, maxTextRows))
	}
	if len(r.Strategies) > 1 {
		writeTable(&b, strategyTable(r.Strategies))
	}
	if r.Data.Symbols > 1 && len(r.Symbols) > 0 {
		writeTable(&b, symbolTable(r.Symbols, maxTextRows))
	}
	writeLines(&b, warnings)
	return b.String()
}

func writeHeading(b *strings.Builder, j *job, params string, data dataSummary) {
	fmt.Fprintf(b, "%s on %s\n%s\n", safetext.Line(j.strategy.describe(params)), safetext.Line(j.describeFiles()), j.describePeriod(data))
}

// writeColumns writes an empty line followed by aligned rows.
func writeColumns(b *strings.Builder, rows [][]string) {
	var aligned strings.Builder
	w := tabwriter.NewWriter(&aligned, 0, 4, 2, ' ', 0)
	for _, row := range rows {
		for _, text := range row {
			_, _ = fmt.Fprintf(w, "%s\t", safetext.Line(text))
		}
		_, _ = fmt.Fprintln(w)
	}
	_ = w.Flush() // a Builder does not fail
	b.WriteByte('\n')
	for line := range strings.Lines(aligned.String()) {
		b.WriteString(strings.TrimRight(line, " \n") + "\n")
	}
}

func writeTable(b *strings.Builder, t report.Table) {
	var head []string
	for _, name := range t.Columns {
		head = append(head, strings.ToUpper(name))
	}
	writeColumns(b, append([][]string{head}, t.Rows...))
	if t.Note != "" {
		b.WriteString(t.Note + "\n")
	}
}

// writeLines writes lines as a paragraph, if there are any.
func writeLines(b *strings.Builder, lines []string) {
	for n, line := range lines {
		if n == 0 {
			b.WriteByte('\n')
		}
		b.WriteString(safetext.Line(line) + "\n")
	}
}

func (c costs) describeFees() string {
	if !slices.ContainsFunc(c.Venues, func(v venueFees) bool { return v.fees != c.fees }) {
		return c.describe()
	}
	var all []string
	for _, v := range c.Venues {
		all = append(all, fmt.Sprintf("%s: %s maker, %s taker", v.Venue, v.MakerFee, v.TakerFee)+v.describeAmounts(", "))
	}
	return strings.Join(all, "; ")
}

func (c fees) describe() string {
	switch {
	case c.MakerFee != c.TakerFee:
		return fmt.Sprintf("%s maker, %s taker", c.MakerFee, c.TakerFee) + c.describeAmounts(", ")
	case c.TakerFee == 0:
		return cmp.Or(c.describeAmounts(""), "none set; see --fee")
	}
	return c.TakerFee.String() + " of each fill" + c.describeAmounts(", ")
}

// describeFiles names the input without its directories, which a shared report should not reveal.
func (j *job) describeFiles() string {
	if j.feed != "" {
		return j.feed
	}
	name := filepath.Base(j.source.Files[0])
	if more := len(j.source.Files) - 1; more > 0 {
		name += " and " + plural(more, "other file")
	}
	return name
}

// daily reports whether the data has no time of day.
func (j *job) daily() bool { return j.data.Interval >= 24*time.Hour }

func (j *job) describePeriod(d dataSummary) string {
	text := describeRows(d.Rows, d.Kind)
	if d.Symbols > 1 {
		text += " of " + plural(d.Symbols, "symbol")
	}
	start, end := d.Start.Time().In(j.zone()), d.End.Time().In(j.zone())
	switch {
	case d.Rows == 0:
		return text
	case j.daily():
		return text + ", " + j.describeDates(start, end)
	case d.End >= 0 && d.End < market.Timestamp(24*time.Hour): // ITCH files have no date
		return text + ", " + start.Format(time.TimeOnly) + " to " + end.Format(time.TimeOnly)
	}
	from := start.Format(time.DateTime)
	if start.Format("MST") != end.Format("MST") {
		from = j.formatTime(d.Start)
	}
	return text + ", " + from + " to " + j.formatTime(d.End)
}

func describeRows(rows int64, kind string) string {
	switch kind {
	case "bars", "trades", "quotes":
		return plural(rows, strings.TrimSuffix(kind, "s"))
	case string(backtest.Books):
		return plural(rows, "packet")
	}
	return plural(rows, "row")
}

// sweepText renders a sweep for the terminal.
func sweepText(j *job, r *sweepResult) string {
	var b strings.Builder
	writeHeading(&b, j, j.strategy.params, r.Data)
	t := report.Table{Columns: []string{"Rank"}}
	for _, axis := range j.grid {
		t.Columns = append(t.Columns, axis.name)
	}
	t.Columns = append(t.Columns, "Net PnL", "Return", "Max drawdown", "Sharpe", "Win rate", "Fills", "Fees")
	if j.rankBy.format != nil {
		t.Columns = append(t.Columns, j.rankBy.label)
	}
	var warnings []string
	for _, run := range r.Runs[:min(len(r.Runs), maxSweepRows)] {
		row := []string{fmt.Sprint(run.Rank)}
		for _, axis := range j.grid {
			row = append(row, run.Values[axis.name])
		}
		row = append(row,
			signed(formatMoney(run.NetPnL)), signed(formatPercent(&run.Return)), formatMoney(run.MaxDrawdown),
			formatRatio(run.Sharpe), formatPercent(run.WinRate), formatCount(run.Fills), formatMoney(run.Fees),
		)
		if j.rankBy.format != nil {
			row = append(row, j.rankBy.format(j.rankBy.value(&run.Figures)))
		}
		if len(run.Failures) > 0 {
			row[0] += " (failed)"
		}
		t.Rows = append(t.Rows, row)
	}
	if len(r.Runs) > maxSweepRows {
		t.Note = fmt.Sprintf("The best %d of %s; --output json lists all.", maxSweepRows, plural(len(r.Runs), "run"))
	}
	writeTable(&b, t)
	if best := r.Runs[0].Strategies; len(best) > 1 {
		shares := strategyTable(best)
		shares.Note = "The strategies of rank 1; --output json has those of every run."
		writeTable(&b, shares)
	}
	for _, run := range r.Runs {
		for _, warning := range run.Warnings {
			warnings = append(warnings, fmt.Sprintf("Rank %d: %s", run.Rank, warning))
		}
	}
	writeLines(&b, firstLines(warnings))
	writeLines(&b, skippedLines(r.Invalid))
	return b.String()
}

func skippedLines(all []sweepInvalid) (lines []string) {
	for _, invalid := range all {
		lines = append(lines, fmt.Sprintf("Skipped %s: %s", invalid.Params, invalid.Error))
	}
	return firstLines(lines)
}

func firstLines(lines []string) []string {
	if more := len(lines) - maxTextRows; more > 0 {
		return append(lines[:maxTextRows], formatCount(more)+" more; --output json lists all.")
	}
	return lines
}

// callRows returns a row of the text summary for each name of background calls.
func callRows(all []backtest.CallSummary) (rows [][]string) {
	for _, c := range all[:min(len(all), maxTextRows)] {
		note := c.Strategy + "/" + c.Name + ": " + formatCount(c.Failed) + " failed"
		if c.Unfinished > 0 {
			note += ", " + formatCount(c.Unfinished) + " unfinished"
		}
		if c.Delay != nil && *c.Delay > 0 {
			note += ", delay " + c.Delay.String()
		}
		rows = append(rows, []string{"Calls", formatCount(c.Calls), note})
	}
	return rows
}

// hasFeesBySymbol reports whether some symbol has its own fee per unit or minimum fee.
func hasFeesBySymbol(s *backtest.Settings) bool {
	for _, values := range []backtest.BySymbol[market.Notional]{s.Terms.FeePerUnit, s.Terms.MinFee} {
		if _, forAll := values[""]; len(values) > 1 || len(values) == 1 && !forAll {
			return true
		}
	}
	return s.Config != nil && slices.ContainsFunc(s.Config.Node.Instruments, func(l config.Listing) bool {
		return !l.FeePerUnit.IsZero() && len(s.Terms.FeePerUnit) == 0 || !l.MinFee.IsZero() && len(s.Terms.MinFee) == 0
	})
}

// describeAmounts returns prefix and the fees that are not rates, or "" if there are none.
func (c fees) describeAmounts(prefix string) string {
	var parts []string
	if !c.FeePerUnit.IsZero() {
		parts = append(parts, c.FeePerUnit.String()+" a unit")
	}
	if !c.MinFee.IsZero() {
		parts = append(parts, "at least "+c.MinFee.String()+" an order")
	}
	if c.BySymbol {
		parts = append(parts, "amounts set by symbol")
	}
	if c.InCoins && (len(parts) > 0 || c.MakerFee != 0 || c.TakerFee != 0) {
		parts = append(parts, "in coins on purchases")
	}
	if len(parts) == 0 {
		return ""
	}
	return prefix + strings.Join(parts, ", ")
}
