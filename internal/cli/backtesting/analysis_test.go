package backtesting

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/cli/report"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/strategy"
)

// holder holds Size from the first bar on, and plots under Plots names.
type holder struct {
	Size, Plots int
	Label       string
}

func (h *holder) OnBar(c *strategy.Context, b feeds.Bar) error {
	c.Target(b.Instrument, market.Qty(h.Size)*market.Unit)
	for n := range h.Plots {
		c.Plot(fmt.Sprint("<i>/", n), b.Close.Float()+float64(n))
		c.Plot("undefined", math.NaN())
	}
	return nil
}

// flatBars returns a bar for each day from 2024-01-01, whose prices are all equal.
func flatBars(prices ...int) string {
	text := "Date,Open,High,Low,Close,Volume\n"
	for n, p := range prices {
		text += fmt.Sprintf("%s,%d,%[2]d,%[2]d,%[2]d,1000\n", time.Date(2024, 1, 1+n, 0, 0, 0, 0, time.UTC).Format(time.DateOnly), p)
	}
	return text
}

func holderOptions(t *testing.T, params string, files ...string) Options {
	t.Helper()
	o := smaOptions(t, "", files...)
	defs, err := strategy.Collect(strategy.Define("holder", func() *holder { return &holder{} }))
	if err != nil {
		t.Fatal(err)
	}
	o.Settings.Defs, o.Settings.Params = defs, params
	o.Source.Reader.AcceptJumps = true
	return o
}

// runWithFiles runs o and returns its equity file and its report too.
func runWithFiles(t *testing.T, o Options) (out Outcome, equity, page string) {
	t.Helper()
	dir := t.TempDir()
	o.Analysis.EquityFile, o.Report = filepath.Join(dir, "equity.csv"), filepath.Join(dir, "report.html")
	out, err := Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	days, err1 := os.ReadFile(o.Analysis.EquityFile)
	html, err2 := os.ReadFile(o.Report)
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	return out, string(days), string(html)
}

func chartsOf(t *testing.T, page string) (c report.Charts) {
	t.Helper()
	data := regexp.MustCompile(`application/json">(.*?)</script>`).FindStringSubmatch(page)
	if err := json.Unmarshal([]byte(data[1]), &c); err != nil {
		t.Fatal(err)
	}
	return c
}

func wantText(t *testing.T, text string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
			t.Errorf("want %q in:\n%.3000s", want, text)
		}
	}
}

func TestEachDrawdownFigureHasItsOwnDates(t *testing.T) {
	out, _, _ := runWithFiles(t, holderOptions(t, "{size: 1}", "A.csv", flatBars(1000, 1000, 500, 4000, 3000, 3500, 3600, 3700)))
	wantText(t, out.Text, "Max drawdown 1,000.00 2024-01-04 to 2024-01-05", "Max drawdown % 50.00% 2024-01-02 to 2024-01-03",
		"Longest drawdown 4 days since 2024-01-04, not recovered")
}

func TestLossOfAllEquityIsDated(t *testing.T) {
	wantOutput(t, holderOptions(t, "{size: 20}", "A.csv", flatBars(100, 100, 50, 40, 100)), "Equity fell to zero or below on 2024-01-03.")
}

func TestEquityFileFollowsTheZoneOrTheCalendar(t *testing.T) {
	const bars = `time,open,high,low,close
2024-01-09 14:00,10,10,10,10
2024-01-09 15:00,10,11,10,11
2024-01-09 17:00,12,12,12,12
2024-01-09 23:00,13,13,13,13
2024-01-10 00:00,14,14,14,14
`
	o := holderOptions(t, "{size: 1}", "A.csv", bars)
	chicago, err := calendar.Lookup("CMES")
	if err != nil {
		t.Fatal(err)
	}
	o.Source.Reader.Timezone = chicago.Location()
	_, equity, _ := runWithFiles(t, o)
	wantText(t, equity, "date,equity 2024-01-09,1003 2024-01-10,1004")
	o.Source.Calendar = chicago // the next session opens at 17:00
	_, equity, _ = runWithFiles(t, o)
	wantText(t, equity, "date,equity 2024-01-09,1001 2024-01-10,1004")
}

func TestPeriodsPerYearAppliesToEveryFigure(t *testing.T) {
	o := holderOptions(t, "{size: 1}", "A.csv", flatBars(10, 10, 12, 11, 14, 13, 15, 18, 17))
	for flag, want := range map[string][2]float64{"": {365, 365}, "252": {252, 252}} {
		o.Analysis.PeriodsPerYear = flag
		out, _, _ := runWithFiles(t, o)
		r := out.JSON.(*result)
		if cagr := math.Pow(1.007, want[0]/9) - 1; [2]float64{*r.PeriodsPerYear, *r.SharpePeriods} != want || math.Abs(*r.CAGR-cagr) > 1e-8 {
			t.Errorf("with %q: CAGR %v with %v periods, Sharpe with %v; want %v and %v", flag, *r.CAGR, *r.PeriodsPerYear, *r.SharpePeriods, cagr, want)
		}
	}
}

func TestReportChartsBoundedPlotsAfterWarmup(t *testing.T) {
	o := holderOptions(t, "{size: 2, plots: 20}", "A.csv", fallingBars)
	o.Settings.From = market.StampOf(time.Date(2024, 1, 5, 0, 0, 0, 0, time.UTC))
	out, _, page := runWithFiles(t, o)
	wantText(t, out.Text, `Plots of strategy holder were dropped, first "<i>/16"`)
	c := chartsOf(t, page)
	if len(c.Plots) != 1 || len(c.Plots[0].Series) != strategy.MaxPlots || strings.Contains(page, "<i>") {
		t.Fatalf("got plots %+v, want one chart of %d series, and its title escaped", c.Plots, strategy.MaxPlots)
	}
	k := c.Prices[0].Candles
	if got := fmt.Sprint(c.Plots[0].Series[1].Y, k.Open, k.High, k.Low, k.Close, k.Long); got != "[9 10 11] [9 8 9] [9 9 10] [8 8 9] [8 9 10] [0 2 2]" {
		t.Errorf("the plot, candles and positions are %s", got)
	}
	wantText(t, regexp.MustCompile(`<[^>]*>`).ReplaceAllString(page, " "), "A long 2024-01-06 open 2 8.00 - &#43;4.00")
}

func TestBenchmarkNeedNotBeTraded(t *testing.T) {
	o := holderOptions(t, "{size: 1}", "A.csv", flatBars(10, 10, 11), "INDEX.csv", flatBars(20, 25, 30, 90))
	o.Source.Symbols, o.Analysis.Benchmark = []market.Symbol{"A"}, "INDEX"
	out, _, page := runWithFiles(t, o)
	wantText(t, out.Text, "Net PnL +1.00", "Benchmark +50.00% buy and hold of INDEX")
	if got := chartsOf(t, page).Benchmark; got.Name != "INDEX" || fmt.Sprint(got.Y) != "[1000 1250 1500]" {
		t.Errorf("the benchmark curve is %+v", got)
	}
	o.Analysis.Benchmark = "ABSENT"
	wantOutput(t, o, "--benchmark: ", "ABSENT")
}

func never(config.Raw) bool { return false }

func TestSweepRanges(t *testing.T) {
	for text, want := range map[string]string{
		"10..13": "10 11 12 13", "10:20:5": "10 15 20", "10..21:5": "10 15 20", "-1..1,5": "-1 0 1 5", "0.1:0.3:0.1": "0.1 0.2 0.3",
		"30s:90s:30s": "30s 60s 90s", "30s:2m:45s": "30s 1m15s 2m0s", "1m..2m": "1m 2m", "0.1%:0.2%:0.05%": "0.1% 0.15% 0.2%",
		"../a,1.5": "../a 1.5", "0.5..2": "FIRST:LAST:STEP", "5..1": "lowest value first", "1:5:0": "positive step", "1..3,2": "lists 2 twice",
		"1..999999999999999999": "more than 10,000", "0:1:0.000000001": "more than 10,000",
	} {
		grid, err := parseGrid([]string{"x=" + text}, never)
		if err == nil && strings.Join(grid[0].values, " ") != want || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s gives %v, %v; want %s", text, grid, err, want)
		}
	}
}

func TestSweepKeepsTextThatLooksLikeARange(t *testing.T) {
	o := holderOptions(t, "", "A.csv", flatBars(10, 10, 11))
	o.Sweep = []string{"label=09:30:10", "size=1:3:2"}
	out, _, _ := runWithFiles(t, o)
	wantText(t, out.Text, "1 09:30:10 3 +3.00", "2 09:30:10 1 +1.00")
}

func TestSweepRanksByTheChosenFigure(t *testing.T) {
	o := holderOptions(t, "", "A.csv", flatBars(10, 10, 8, 15))
	o.Sweep = []string{"size=-1..2"}
	for figure, want := range map[string]string{"": "2 1 0 -1", "max_drawdown_ratio": "1 2 -1 0", "profit_factor": "2 1 0 -1"} {
		o.Analysis.RankBy = figure
		out, _, _ := runWithFiles(t, o)
		var sizes []string
		for _, run := range out.JSON.(*sweepResult).Runs {
			sizes = append(sizes, run.Values["size"])
		}
		if got := strings.Join(sizes, " "); got != want || strings.Contains(out.Text, "net PnL decided") != (figure == "profit_factor") {
			t.Errorf("by %q the sizes are %s, want %s:\n%s", figure, got, want, out.Text)
		}
	}
}

func walkOptions(t *testing.T, prices ...int) Options {
	t.Helper()
	o := holderOptions(t, "", "A.csv", flatBars(prices...))
	o.Sweep, o.Analysis.WalkForward = []string{"size=-1,1"}, "3d,3d"
	return o
}

func choices(out Outcome) (sizes []string) {
	for _, f := range out.JSON.(*walkResult).Folds {
		sizes = append(sizes, f.Values["size"])
	}
	return sizes
}

func TestWalkForwardJoinsTestWindowsOnly(t *testing.T) {
	// The first window teaches it to buy, and it buys at 200 and sells at 190. It then sells at 100
	// and covers at 80. Each fill costs 1%.
	o := walkOptions(t, 10, 20, 30, 210, 200, 190, 120, 100, 80)
	fee, _ := market.ParseRate("1%")
	o.Settings.TakerFee, o.Settings.Cash, o.Trades = &fee, o.Equity, filepath.Join(t.TempDir(), "trades.csv")
	out, equity, page := runWithFiles(t, o)
	wantText(t, equity, "date,equity 2024-01-04,1000 2024-01-05,998 2024-01-06,986.1 2024-01-07,986.1 2024-01-08,985.1 2024-01-09,1004.3")
	wantText(t, out.Text, "6 bars, 2024-01-04 to 2024-01-09", "Net PnL +4.30", "1 of 2 round trips", "Profit factor 1.31",
		"1 2024-01-01 2024-01-04 1 -13.90 -1.39%", "2 2024-01-04 2024-01-07 -1 +18.20 +1.85%")
	trades, _ := os.ReadFile(o.Trades)
	if c := chartsOf(t, page); len(c.Folds) != 2 || len(c.Prices[0].Candles.Open) != 6 || strings.Count(string(trades), "fold-end") != 2 {
		t.Errorf("the charts are %+v, and the trades:\n%s", c, trades)
	}
	wantText(t, string(trades), "2024-01-06T00:00:00Z,A,sell,1,190,190,1.9,0,-13.9,")
	o.Analysis.Anchored = true // from 20 to 190, buying is best
	if out, _, _ = runWithFiles(t, o); fmt.Sprint(choices(out)) != "[1 1]" {
		t.Errorf("anchored windows choose %v", choices(out))
	}
}

func TestLaterDataCannotChangeTheChoiceOfAFold(t *testing.T) {
	prices := []int{50, 50, 51, 51, 51, 50, 50, 50, 51, 51, 51, 50}
	out, _, _ := runWithFiles(t, walkOptions(t, prices...))
	want := choices(out)
	if fmt.Sprint(want) != "[1 -1 1]" {
		t.Fatalf("the folds choose %v", want)
	}
	for folds := 1; folds <= len(want); folds++ {
		for _, later := range []int{1, 500} {
			changed := append(slices.Clone(prices[:3*folds]), slices.Repeat([]int{later}, len(prices)-3*folds)...)
			if out, _, _ = runWithFiles(t, walkOptions(t, changed...)); !slices.Equal(choices(out)[:folds], want[:folds]) {
				t.Errorf("with prices %v the folds choose %v, want them to begin with %v", changed, choices(out), want[:folds])
			}
		}
	}
}

func TestWindowsOfMonthsDoNotDrift(t *testing.T) {
	plan, _ := parseWalkPlan("1mo,1mo", false)
	windows, err := plan.windows(time.Date(2024, 1, 31, 0, 0, 0, 0, time.UTC), time.Date(2024, 5, 10, 0, 0, 0, 0, time.UTC))
	var got []string
	for _, w := range windows {
		got = append(got, w.TrainFrom.Time().Format("Jan2")+w.TestFrom.Time().Format("-Jan2")+w.TestUntil.Time().Format("-Jan2"))
	}
	if err != nil || fmt.Sprint(got) != "[Jan31-Feb29-Mar31 Feb29-Mar31-Apr30 Mar31-Apr30-May10]" {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestAnalysisFlagsAreChecked(t *testing.T) {
	for want, a := range map[string]Analysis{
		"--periods-per-year is": {PeriodsPerYear: "NaN"}, "want one of net_pnl": {RankBy: "luck"}, "such as 2y,6mo": {WalkForward: "2y"},
		"--anchored needs": {Anchored: true}, "add --report": {Benchmark: "A"}, "no data to test": {WalkForward: "1y,1d"},
		"more than 1,000 folds": {WalkForward: "1d,1m"},
	} {
		o := walkOptions(t, 1, 2, 3)
		o.Analysis = a
		_, err := Run(t.Context(), o)
		if _, usage := errors.AsType[UsageError](err); !usage || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want a usage error with %q", a, err, want)
		}
	}
}

func FuzzWalkPlan(f *testing.F) {
	f.Add("2y,6mo", false)
	f.Add("99999h, 99999y", true)
	f.Fuzz(func(t *testing.T, text string, anchored bool) {
		plan, err := parseWalkPlan(text, anchored)
		if err != nil {
			return
		}
		windows, _ := plan.windows(time.Date(2000, 1, 31, 9, 0, 0, 0, time.UTC), time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC))
		for n, w := range windows {
			if w.TrainFrom >= w.TestFrom || w.TestFrom >= w.TestUntil || n > 0 && w.TestFrom != windows[n-1].TestUntil {
				t.Fatalf("window %d is %+v", n, w)
			}
		}
	})
}
