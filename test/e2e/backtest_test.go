package e2e_test

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/testing/recordings"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/cross"
	"github.com/failshut/failshut/strategy/sma"
)

const sampleBars = "examples/backtest/ACME.csv"

// fewBars makes sma with the parameters fewParams buy at 13 and sell at 9.
const (
	fewBars = `Date,Open,High,Low,Close,Volume
2024-01-01,10,10,10,10,1000
2024-01-02,10,12,10,12,1000
2024-01-03,13,14,13,14,1000
2024-01-04,14,14,10,10,1000
2024-01-05,9,9,8,8,1000
`
	fewParams = "{fast: 1, slow: 2, qty: 10}"
)

// bidder places one limit order on the first bar, or returns Fail on every bar.
type bidder struct {
	Price  market.Price
	Fail   string
	placed bool
}

func (b *bidder) OnBar(c *strategy.Context, bar feeds.Bar) error {
	if b.Fail != "" && b.Fail != "never" {
		return errors.New(b.Fail)
	}
	if !b.placed {
		b.placed = true
		c.Place(risk.Intent{Instrument: bar.Instrument, Side: market.Buy, Type: market.Limit, TIF: market.GTC, Qty: market.Unit, Price: b.Price})
	}
	return nil
}

func runBacktest(args ...string) ran {
	var out, err bytes.Buffer
	code := failshut.Run(append([]string{"backtest"}, args...), &out, &err,
		failshut.Strategy("sma", sma.New), failshut.Strategy("cross", cross.New), failshut.Strategy("bidder", func() *bidder { return &bidder{} }))
	return ran{code, out.String(), err.String()}
}

// backtestJSON runs a backtest that must succeed, and checks the given top-level fields.
func backtestJSON(t *testing.T, want map[string]any, args ...string) map[string]any {
	t.Helper()
	r := runBacktest(append(args, "--output", "json")...)
	if r.code != 0 {
		t.Fatalf("%v: %v", args, r)
	}
	v := object(t, r.stdout, "failshut.backtest/1")
	for key, value := range want {
		if v[key] != value {
			t.Errorf("%v: %s is %#v, want %#v; warnings: %v", args, key, v[key], value, v["warnings"])
		}
	}
	return v
}

func requireText(t *testing.T, text string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(text, want) {
			t.Errorf("output lacks %q:\n%.3000s", want, text)
		}
	}
}

// The expected values are those of backtrader 1.9.78.123.
func TestBacktestAgreesWithBacktrader(t *testing.T) {
	tier.Long(t)
	backtestJSON(t,
		map[string]any{"fills": 197.0, "fees": "344.1871845", "net_pnl": "2313.6064155", "max_drawdown": "2487.125925"},
		recordings.History(t, "yahoo_ORCL_1d.csv"), "--columns", "dividend=-", // the peer pays none
		"--strategy", "sma", "--params", "{fast: 10, slow: 30, qty: 100}", "--cash", "100000", "--fee", "0.1%")
}

// The expected values come from a separate calculation with Python's decimal module.
func TestBacktestOfTheSample(t *testing.T) {
	dir := t.TempDir()
	page, trades := filepath.Join(dir, "report.html"), filepath.Join(dir, "trades.csv")
	v := backtestJSON(t, map[string]any{
		"fills": 35.0, "net_pnl": "1909.047", "gross_pnl": "2095", "fees": "185.953", "turnover": "185953", "max_drawdown": "1355.855",
		"max_drawdown_ratio": 0.013420126, "round_trips": 17.0, "wins": 7.0, "buy_and_hold_return": 0.243243243, "no_trades": nil,
	}, sampleBars, "--params", "{qty: 100}", "--fee", "10bps", "--report", page, "--trades", trades)
	sharpe, _ := v["sharpe"].(float64)
	periods, _ := v["sharpe_periods_per_year"].(float64)
	if periods != 252 || math.Abs(sharpe-0.5457123) > 1e-6 {
		t.Errorf("Sharpe is %v with %v periods a year", sharpe, periods)
	}
	requireText(t, readText(t, page), "sma on ACME.csv", "1,909.05", "2021-01-04 to 2024-12-31", `"symbol":"ACME"`, "default-src 'none'")
	rows, err := csv.NewReader(strings.NewReader(readText(t, trades))).ReadAll()
	if err != nil || len(rows) != 36 || rows[2][slices.Index(rows[0], "round_trip_pnl")] != "-331.296" {
		t.Errorf("got %d rows and error %v: %.300s", len(rows), err, readText(t, trades))
	}
	if left, _ := os.ReadDir(dir); len(left) != 2 {
		t.Errorf("the directory holds %v, want only the two outputs", left)
	}
}

func TestBacktestingGuideShowsRealOutput(t *testing.T) {
	requireText(t, readText(t, "docs/guides/backtesting.md"),
		"text\n"+runBacktest(sampleBars, "--params", "{fast: 10, slow: 30, qty: 100}", "--fee", "0.1%").stdout+"```",
		"text\n"+runBacktest(sampleBars, "--params", "{qty: 100}", "--fee", "0.1%", "--sweep", "fast=10,40", "--sweep", "slow=30,50").stdout+"```")
}

func TestBacktestFlagsReachTheRun(t *testing.T) {
	bars, other := write(t, "ACME.csv", fewBars), write(t, "BOLT.csv", fewBars)
	earlier := write(t, "ACME.csv", "Date,Open,High,Low,Close\n2023-12-30,5,5,5,5\n2023-12-31,5,5,5,5\n")
	for name, tt := range map[string]struct {
		args []string
		want map[string]any
	}{
		"no costs":  {nil, map[string]any{"fills": 2.0, "net_pnl": "-40", "fees": "0", "max_drawdown": "50", "sharpe": nil}},
		"taker fee": {[]string{"--fee", "5%", "--taker-fee", "1%"}, map[string]any{"fees": "2.2", "net_pnl": "-42.2"}},
		"slippage":  {[]string{"--slippage", "1%"}, map[string]any{"net_pnl": "-42.2"}},
		"cash":      {[]string{"--cash", "200"}, map[string]any{"return": -0.2}},
		"too poor":  {[]string{"--cash", "100"}, map[string]any{"fills": 0.0}},
		"borrow":    {[]string{"--cash", "100", "--borrow"}, map[string]any{"return": -0.4}},
		"from":      {[]string{"--from", "2024-01-03"}, map[string]any{"net_pnl": "-50"}},
		"until":     {[]string{"--until", "2024-01-04"}, map[string]any{"fills": 1.0, "net_pnl": "10"}},
		"zone":      {[]string{"--until", "2024-01-04", "--timezone", "+09:00"}, map[string]any{"net_pnl": "10"}},
		"bars":      {[]string{"--bars", "1w"}, map[string]any{"fills": 0.0}},
		"warm-up":   {[]string{"--warmup", earlier}, map[string]any{"net_pnl": "-10"}},
		"two files": {[]string{other}, map[string]any{"fills": 4.0, "max_drawdown": "100"}},
		"symbols":   {[]string{other, "--symbols", "BOLT"}, map[string]any{"fills": 2.0}},
		"lot":       {[]string{"--lot", "4"}, map[string]any{"net_pnl": "-32"}},
	} {
		t.Run(name, func(t *testing.T) { backtestJSON(t, tt.want, append(tt.args, bars, "--params", fewParams)...) })
	}
	recorded := []string{"examples/backtest/synthetic.jsonl", "--strategy", "cross", "--params", "{fast: 2, slow: 5}"}
	fast, slow := backtestJSON(t, nil, recorded...), backtestJSON(t, nil, append(recorded, "--latency", "1s")...)
	if fast["turnover"] == slow["turnover"] {
		t.Errorf("a latency of 1s leaves the turnover at %v", fast["turnover"])
	}
	backtestJSON(t, map[string]any{"fills": 1.0, "fees": "-0.085"},
		bars, "--strategy", "bidder", "--params", "{price: 8.5}", "--fee", "5%", "--maker-fee", "-1%")
}

const backtestNode = `node: {data: data}
venues: [{name: SIM, kind: sim, fees: {maker: 0.5%, taker: 1%}}]
instruments: [{symbol: ACME, currency: EUR, tick: 0.01, lot: 1, multiplier: 50}]
strategies: [{use: sma, params: {fast: 1, slow: 2, qty: 10}}]
risk:
  preset: {name: standard, max_order_value: 10000, max_position_value: 50000, max_daily_loss: 20000}
`

func TestBacktestAppliesAConfigFile(t *testing.T) {
	bars, node := write(t, "ACME.csv", fewBars), write(t, "node.yaml", backtestNode)
	backtestJSON(t, map[string]any{"gross_pnl": "-2000", "fees": "110", "currency": "EUR"}, bars, "--config", node)
	backtestJSON(t, map[string]any{"gross_pnl": "-200", "fees": "11"}, bars, "--config", node, "--params", "{qty: 1}", "--maker-fee", "0")
	r := runBacktest(bars, "--config", node, "--strategy", "bidder", "--params", "{price: 1}")
	requireText(t, r.stdout, "No trades: no order passed", "1 order refused: COLLAR")
}

func TestBacktestReplacesAStrategyThatTheBinaryLacks(t *testing.T) {
	bars := write(t, "ACME.csv", fewBars)
	node := write(t, "node.yaml", strings.Replace(backtestNode, "use: sma", "use: absent", 1))
	backtestJSON(t, map[string]any{"strategy": "sma", "fills": 2.0}, bars, "--config", node, "--strategy", "sma", "--params", fewParams)
	for _, extra := range [][]string{nil, {"--strategy", "absent"}} {
		if r := runBacktest(append(extra, bars, "--config", node)...); r.code != 3 || !strings.Contains(r.stderr, `unknown strategy "absent"`) {
			t.Errorf("%v: %v, want status 3 for the unknown strategy", extra, r)
		}
	}
}

func TestBacktestFailsIfTheStrategyDoes(t *testing.T) {
	tier.Long(t)
	r := runBacktest(sampleBars, "--strategy", "bidder", "--params", "{fail: broken}")
	requireText(t, r.stdout, "Strategy bidder failed 1,036 times")
	if r.code != 70 || strings.Count(r.stderr, "\n") > 20 {
		t.Errorf("status %d and %d lines on stderr, want 70 and at most 20", r.code, strings.Count(r.stderr, "\n"))
	}
	// The failing run ties on PnL and comes first in the grid.
	r = runBacktest(write(t, "ACME.csv", fewBars), "--strategy", "bidder", "--params", "{price: 1}", "--sweep", "fail=broken,never")
	if requireText(t, r.stdout, "Rank 2: Strategy bidder failed"); r.code != 70 {
		t.Errorf("sweep: %v, want status 70", r)
	}
}

// onceBuyer requests the same order on every bar.
type onceBuyer struct{}

func (*onceBuyer) OnBar(c *strategy.Context, b feeds.Bar) error {
	c.Buy(b.Instrument, market.Unit, strategy.Once("only"))
	return nil
}

func TestBacktestCountsRepeatedOrders(t *testing.T) {
	var out, log bytes.Buffer
	code := failshut.Run([]string{"backtest", write(t, "ACME.csv", fewBars), "--output", "json"}, &out, &log,
		failshut.Strategy("once", func() *onceBuyer { return &onceBuyer{} }))
	if v := object(t, out.String(), "failshut.backtest/1"); code != 0 || v["repeated"] != 4.0 || v["fills"] != 1.0 {
		t.Errorf("status %d, result %v; want one fill and four repeats", code, v)
	}
	requireText(t, log.String(), "4 orders not sent")
}

func TestBacktestExplainsWhyNothingTraded(t *testing.T) {
	bars := write(t, "ACME.csv", fewBars)
	for want, args := range map[string][]string{
		"requested no orders in 5 bars":         nil,
		"1 was still open when the data ended":  {"--strategy", "bidder", "--params", "{price: 1}"},
		"1 order refused: TICK":                 {"--strategy", "bidder", "--params", "{price: 9.25}", "--tick", "0.5"},
		"rejected by the venue: insufficient":   {"--params", fewParams, "--cash", "100"},
		"smaller than one lot":                  {"--params", fewParams, "--lot", "100"},
		"the strategy failed before it placed ": {"--strategy", "bidder", "--params", "{fail: broken}"},
	} {
		r := runBacktest(append(args, bars, "--quiet")...)
		requireText(t, r.stdout, "No trades: ", want)
	}
	quotes := write(t, "ACME.csv", "time,bid,ask\n2024-01-01T10:00:00Z,10,10.1\n2024-01-01T10:00:01Z,10,10.2\n")
	requireText(t, runBacktest(quotes, "--strategy", "cross").stdout, "strategy cross has no handler for the quotes")
}

func TestBacktestOutputsKeepTextAsText(t *testing.T) {
	const symbol = "=1+1;-<i>"
	dir := t.TempDir()
	page, trades := filepath.Join(dir, "report.html"), filepath.Join(dir, "trades.csv")
	backtestJSON(t, nil, write(t, "<b>.csv", fewBars), "--symbol", symbol, "--params", fewParams, "--report", page, "--trades", trades)
	requireText(t, readText(t, trades), "2024-01-05T00:00:00Z,'=1+1;'-<i>,sell,10,9,90,0,0,-40,sma,")
	html := readText(t, page)
	requireText(t, html, "&lt;b&gt;.csv", "-&lt;i&gt;", `-\u003ci\u003e`)
	if strings.Contains(html, "<i>") || strings.Contains(html, dir) {
		t.Error("the report contains unescaped text or a directory name")
	}
}

func TestSweepRanksValidCombinations(t *testing.T) {
	trades := filepath.Join(t.TempDir(), "trades.csv")
	r := runBacktest(sampleBars, "--params", "{fast: 99, qty: 100}", "--fee", "0.1%",
		"--sweep", "fast=5,40", "--sweep", "slow=30,50", "--trades", trades, "--output", "json")
	object(t, r.stdout, "failshut.backtest.sweep/1")
	var result struct {
		Runs, Invalid []struct {
			Values map[string]string
			NetPnL string `json:"net_pnl"`
		}
	}
	if err := json.Unmarshal([]byte(r.stdout), &result); err != nil || r.code != 0 {
		t.Fatalf("%v: %v", err, r)
	}
	const want = "{[{map[fast:40 slow:50] 3086.896} {map[fast:5 slow:50] 2795.398} {map[fast:5 slow:30] 2265.79}] [{map[fast:40 slow:30] }]}"
	if got := fmt.Sprint(result); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if lines := strings.Count(readText(t, trades), "\n"); lines != 20 {
		t.Errorf("the trades file has %d lines, want a header and the 19 fills of the best run", lines)
	}
	text := runBacktest(write(t, "ACME.csv", fewBars), "--params", fewParams, "--sweep", "slow=1,2,9,8").stdout
	requireText(t, strings.Join(strings.Fields(text), " "),
		"RANK SLOW NET PNL", "1 9 0.00", "2 8 0.00", "3 2 -40.00", "Rank 1: No trades", "Skipped {fast: 1, qty: 10, slow: 1}: fast = 1")
}

func TestBacktestRejectsBadInputAndKeepsFiles(t *testing.T) {
	bars, old := write(t, "ACME.csv", fewBars), write(t, "old.html", "old")
	dir := filepath.Dir(old)
	link, fresh := filepath.Join(t.TempDir(), "link.csv"), filepath.Join(dir, "new")
	if err := os.Link(bars, link); err != nil {
		t.Fatal(err)
	}
	var many []string
	for n := range 101 {
		many = append(many, fmt.Sprint(n))
	}
	list := strings.Join(many, ",")
	for _, e := range []ends{
		{"fee without a unit", []string{"--fee", "0.1"}, 2, `--fee is "0.1"`},
		{"negative slippage", []string{"--slippage", "-1%"}, 2, "--slippage"},
		{"no cash", []string{"--cash", "0"}, 2, "--cash"},
		{"date with two readings", []string{"--from", "03/04/2024"}, 2, "want a date"},
		{"reversed period", []string{"--from", "2024-02-01", "--until", "2024-01-01"}, 2, "must be before"},
		{"empty period", []string{"--from", "2025-01-01"}, 2, "2024-01-01"},
		{"bars shorter than the data's", []string{"--bars", "1h"}, 2, "choose a multiple of 1d"},
		{"unknown symbol", []string{"--symbols", "BOLT"}, 3, "ACME"},
		{"unknown strategy", []string{"--strategy", "nope"}, 2, "bidder, cross, sma"},
		{"unknown parameter", []string{"--params", "{fsat: 1}"}, 2, `did you mean "fast"`},
		{"unclosed parameters", []string{"--params", "{fast: 1", "--sweep", "slow=5"}, 2, "--params"},
		{"sweep without values", []string{"--sweep", "fast"}, 2, "such as fast=5,10,20"},
		{"sweep of an unknown parameter", []string{"--sweep", "fsat=1,2"}, 2, `did you mean "fast"`},
		{"repeated sweep", []string{"--sweep", "fast=1", "--sweep", "Fast=2"}, 2, "twice"},
		{"huge sweep", []string{"--sweep", "fast=" + list, "--sweep", "slow=" + list}, 2, "more than 10,000"},
		{"missing input", []string{fresh}, 1, "open market data"},
		{"output is an input", []string{"--trades", link}, 2, "would overwrite the input"},
		{"outputs are one file", []string{"--trades", dir + "/./old.html"}, 2, "name the same file"},
		{"output in a missing directory", []string{"--trades", filepath.Join(fresh, "t.csv")}, 1, "create --trades"},
		{"output is a directory", []string{"--trades", dir}, 1, "create --trades"},
	} {
		if r := runBacktest(append(e.args, bars, "--report", old)...); r.code != e.code || !strings.Contains(r.stderr, e.says) {
			t.Errorf("%s: want exit %d and %q, got %v", e.name, e.code, e.says, r)
		}
	}
	if left, _ := os.ReadDir(dir); len(left) != 1 || readText(t, old) != "old" || readText(t, bars) != fewBars {
		t.Errorf("a failed command changed files; the directory holds %v", left)
	}
}

func TestBacktestOfARecordingMatchesReplay(t *testing.T) {
	args := []string{"examples/backtest/synthetic.jsonl", "--strategy", "cross", "--params", "{fast: 2, slow: 5}"}
	replayed := object(t, run(append([]string{"replay", "--format", "binance-spot", "--output", "json"}, args...)...).stdout, "failshut.replay/1")
	backtestJSON(t, map[string]any{"fills": replayed["fills"], "no_trades": nil}, args...)
}

func TestReplayChecksSymbolsAndOutputs(t *testing.T) {
	recording := write(t, "day.jsonl", readText(t, "examples/backtest/synthetic.jsonl"))
	args := []string{"replay", "--format", "binance-spot", "--strategy", "cross", recording}
	for _, e := range []ends{
		{"unknown symbol", append(slices.Clip(args), "--symbols", "NOPE"), 3, "NOPE"},
		{"ledger is the input", append(slices.Clip(args), "--ledger", recording), 2, "would overwrite the input"},
	} {
		t.Run(e.name, e.check)
	}
}
