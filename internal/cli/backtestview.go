package cli

import (
	"fmt"
	"math"
	"path/filepath"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/performance"
	"github.com/failshut/failshut/internal/report"
	"github.com/failshut/failshut/internal/safetext"
	"github.com/failshut/failshut/market"
)

// Rows shown of a long table. JSON output has all of them.
const (
	maxTextRows  = 20
	maxSweepRows = 50
	maxPageRows  = 200
)

// backtestText renders a result for the terminal.
func backtestText(job *backtestJob, r *backtestResult) string {
	var b strings.Builder
	writeHeading(&b, job, r.Params, r.Data)
	var rows [][]string
	for _, f := range headlineFigures(r) {
		rows = append(rows, []string{f.Label, f.Value, f.Note})
	}
	writeColumns(&b, rows)
	if r.Data.Symbols > 1 && len(r.Symbols) > 0 {
		writeTable(&b, symbolTable(r.Symbols, maxTextRows))
	}
	writeLines(&b, r.Warnings)
	return b.String()
}

func writeHeading(b *strings.Builder, job *backtestJob, params string, data backtestData) {
	fmt.Fprintf(b, "%s on %s\n%s\n", safetext.Line(job.strategy.describe(params)), safetext.Line(job.describeFiles()), job.describePeriod(data))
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

// headlineFigures returns the figures that both the terminal and the report show.
func headlineFigures(r *backtestResult) []report.Figure {
	currency, sharpe, held := "", "needs more than a week of varying, positive equity", "from the first price to the last"
	if r.Currency != nil {
		currency = " " + *r.Currency
	}
	if r.PeriodsPerYear != nil {
		sharpe = fmt.Sprintf("annualised, %.0f periods a year", *r.PeriodsPerYear)
	}
	if r.Data.Symbols > 1 {
		held = "equal amounts of each symbol"
	}
	return []report.Figure{
		{Label: "Net PnL", Value: signed(formatMoney(r.NetPnL)) + currency, Note: signed(formatMoney(r.GrossPnL)) + " before fees", Sign: r.NetPnL.Sign()},
		{Label: "Return", Value: signed(formatPercent(&r.Return)), Note: "on equity of " + formatMoney(r.Cash), Sign: r.NetPnL.Sign()},
		{Label: "Max drawdown", Value: formatMoney(r.MaxDrawdown), Note: formatPercent(&r.MaxDrawdownRatio) + " of peak equity"},
		{Label: "Sharpe ratio", Value: formatRatio(r.Sharpe), Note: sharpe},
		{Label: "Win rate", Value: formatPercent(r.WinRate), Note: formatCount(r.Wins) + " of " + plural(r.RoundTrips, "round trip")},
		{Label: "Fills", Value: formatCount(r.Fills), Note: "turnover of " + formatMoney(r.Turnover)},
		{Label: "Fees", Value: formatMoney(r.Fees), Note: r.Costs.describeFees()},
		{Label: "Buy and hold", Value: signed(formatPercent(r.BuyAndHold)), Note: held},
	}
}

func (c backtestCosts) describeFees() string {
	switch {
	case c.MakerFee != c.TakerFee:
		return fmt.Sprintf("%s maker, %s taker", c.MakerFee, c.TakerFee)
	case c.TakerFee == 0:
		return "none set; see --fee"
	}
	return c.TakerFee.String() + " of each fill"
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
		t.Rows = append(t.Rows, []string{
			s.Symbol, signed(formatMoney(s.NetPnL)), formatMoney(s.Fees), formatCount(s.Fills), formatPercent(s.WinRate),
			formatMoney(s.Turnover), s.Position.String(), signed(formatPercent(s.BuyAndHold)),
		})
	}
	return t
}

// describeFiles names the input without its directories, which a shared report should not reveal.
func (j *backtestJob) describeFiles() string {
	name := filepath.Base(j.source.Files[0])
	if more := len(j.source.Files) - 1; more > 0 {
		name += " and " + plural(more, "other file")
	}
	return name
}

// daily reports whether the data has no time of day.
func (j *backtestJob) daily() bool { return j.data.Interval >= 24*time.Hour }

func (j *backtestJob) describePeriod(d backtestData) string {
	text := describeRows(d.Rows, d.Kind)
	if d.Symbols > 1 {
		text += " of " + plural(d.Symbols, "symbol")
	}
	start, end := d.Start.Time(), d.End.Time()
	switch {
	case d.Rows == 0:
		return text
	case j.daily(): // noon has the bar's date in every time zone
		return text + ", " + start.Add(12*time.Hour).Format(time.DateOnly) + " to " + end.Add(-12*time.Hour).Format(time.DateOnly)
	case d.End >= 0 && d.End < market.Timestamp(24*time.Hour): // ITCH files have no date
		return text + ", " + start.Format(time.TimeOnly) + " to " + end.Format(time.TimeOnly)
	}
	return text + ", " + start.Format(time.DateTime) + " to " + end.Format(time.DateTime) + " UTC"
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

func plural[N int | int64 | uint64](n N, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return formatCount(n) + " " + noun
}

func formatCount[N int | int64 | uint64](n N) string { return groupDigits(fmt.Sprint(n)) }

// formatMoney keeps two decimal places, and three significant digits of an amount below 0.1.
func formatMoney(n market.Notional) string {
	v, _ := strconv.ParseFloat(n.String(), 64) // a Notional is always a valid number
	places := 2
	if v != 0 && math.Abs(v) < 0.1 {
		places = min(2-int(math.Floor(math.Log10(math.Abs(v)))), 9)
	}
	return groupDigits(strconv.FormatFloat(v, 'f', places, 64))
}

func formatPercent(ratio *float64) string {
	if ratio == nil {
		return absent
	}
	return groupDigits(round(100**ratio)) + "%"
}

func formatRatio(ratio *float64) string {
	if ratio == nil {
		return absent
	}
	return round(*ratio)
}

// signed puts a plus sign before a formatted number that is positive.
func signed(number string) string {
	if strings.HasPrefix(number, "-") || !strings.ContainsAny(number, "123456789") {
		return number
	}
	return "+" + number
}

// groupDigits separates the thousands of a decimal number with commas.
func groupDigits(number string) string {
	whole, _, _ := strings.Cut(number, ".")
	for at := len(whole) - 3; at > 0 && number[at-1] != '-'; at -= 3 {
		number = number[:at] + "," + number[at:]
	}
	return number
}
