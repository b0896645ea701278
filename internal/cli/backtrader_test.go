package cli

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/testing/recordings"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/indicator"
	"github.com/failshut/failshut/strategy/openingrange"
	"github.com/failshut/failshut/strategy/rotation"
	"github.com/failshut/failshut/strategy/twoframes"
)

// pairs trades the z-score of the log ratio of two instruments, with 10,000 in each leg.
type pairs struct{}

func (*pairs) OnBars(c *strategy.Context, bars []feeds.Bar) error {
	const length = 60
	if len(bars) < 2 {
		return nil
	}
	a, b := c.Instruments()[0], c.Instruments()[1]
	as, bs := c.History(a, length), c.History(b, length)
	if len(as) < length || len(bs) < length {
		return nil
	}
	var x, sum, squares float64
	for n := range length {
		x = math.Log(as[n].Close.Float() / bs[n].Close.Float())
		sum, squares = sum+x, squares+x*x
	}
	mean := sum / length
	z, held := (x-mean)/math.Sqrt(squares/length-mean*mean), c.Position(a).Qty
	hold := func(sign market.Qty) {
		c.Target(a, sign*market.Qty(10_000/as[length-1].Close.Float())*market.Unit)
		c.Target(b, -sign*market.Qty(10_000/bs[length-1].Close.Float())*market.Unit)
	}
	switch {
	case held == 0 && z > 2:
		hold(-1)
	case held == 0 && z < -2:
		hold(1)
	case held < 0 && z < 0.5, held > 0 && z > -0.5:
		hold(0)
	}
	return nil
}

// alwaysIn is long or short three contracts. With Legs, a reversal is two orders.
type alwaysIn struct {
	Legs       bool
	fast, slow indicator.SMA
}

func (s *alwaysIn) OnBar(c *strategy.Context, b feeds.Bar) error {
	s.fast.Add(b.Close, 10)
	s.slow.Add(b.Close, 30)
	want, held := market.Qty(s.fast.Compare(&s.slow))*3*market.Unit, c.Position(b.Instrument).Qty
	trade := c.Buy
	if want < 0 {
		trade = c.Sell
	}
	switch {
	case want == 0 || want == held:
	case b.Start.Time().YearDay() == 363: // the last bar: backtrader would never check this order
	case !s.Legs:
		c.Target(b.Instrument, want)
	default:
		if held != 0 {
			trade(b.Instrument, 3*market.Unit)
		}
		trade(b.Instrument, 3*market.Unit)
	}
	return nil
}

// peerResult holds backtrader's totals and empyrical's statistics for one case.
type peerResult struct {
	Fills       float64        `json:"fills"`
	Fees        float64        `json:"fees"`
	FinalEquity float64        `json:"final_equity"`
	MaxDrawdown float64        `json:"max_drawdown"`
	Dividends   float64        `json:"dividends"`
	Rejected    float64        `json:"rejected"`
	RoundTrips  *float64       `json:"round_trips"`
	Wins        *float64       `json:"wins"`
	Statistics  map[string]any `json:"statistics"`
}

func TestBacktestsAgreeWithBacktraderAndEmpyrical(t *testing.T) {
	data := func(name string) string { return recordings.Reference(t, "authoring/data/"+name) }
	expected := func(name string) string { return recordings.Reference(t, "authoring/expected/"+name) }
	var peers map[string]peerResult
	if err := json.Unmarshal(contentOf(t, expected("results.json")), &peers); err != nil {
		t.Fatal(err)
	}
	const (
		stocks  = "--strategy rotation --cash 100000 --fee 0.1%"
		spy     = "--strategy openingrange --symbol SPY --timezone America/New_York --calendar XNYS --cash 100000"
		futures = "--strategy futures --multiplier 10 --margin 2000 --fee-per-unit 2"
	)
	orcl := filepath.Join(t.TempDir(), "ORCL.csv")
	if err := os.WriteFile(orcl, since(contentOf(t, recordings.History(t, "yahoo_ORCL_1d.csv")), "1996-04-12"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, flags string
		args        []string
	}{
		{"1a", stocks, []string{data("stocks_adjusted.csv.gz")}},
		{"1b", stocks, []string{data("stocks_raw.csv.gz"), "--actions", data("stocks_actions.csv")}},
		{"2", "--strategy pairs --cash 100000 --fee 0.1% --columns dividend=-", []string{orcl, data("YHOO.csv.gz")}}, // the peer pays none
		{"3", spy + " --fee 0.001%", []string{data("SPY_5m.csv.gz")}},
		{"3b", spy + " --fee-per-unit 0.005", []string{data("SPY_5m.csv.gz")}},
		{"4", "--strategy twoframes --cash 200000 --fee 0.05%", []string{data("BTCUSDT-1h.csv.gz")}},
		{"5a", futures + " --cash 50000", []string{data("FESX.csv")}},
		{"5b", futures + " --cash 10000", []string{data("FESX.csv"), "--params", "{legs: true}"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			peer, dir := peers[c.name], t.TempDir()
			trades, equity := filepath.Join(dir, "trades.csv"), filepath.Join(dir, "equity.csv")
			args := append(strings.Fields("backtest --output json "+c.flags), "--trades", trades, "--equity", equity,
				"--periods-per-year", fmt.Sprint(peer.Statistics["periods_per_year"]))
			var stdout, stderr bytes.Buffer
			status := Run(append(args, c.args...), &stdout, &stderr, command.Assets{}, Extensions{Strategies: []strategy.Def{
				strategy.Define("rotation", rotation.New), strategy.Define("openingrange", openingrange.New),
				strategy.Define("twoframes", twoframes.New), strategy.Define("pairs", func() *pairs { return &pairs{} }),
				strategy.Define("futures", func() *alwaysIn { return &alwaysIn{} }),
			}})
			var result map[string]any
			if err := json.Unmarshal(stdout.Bytes(), &result); status != command.ExitOK || err != nil {
				t.Fatalf("exit status %d, %v: %s", status, err, &stderr)
			}
			compareFills(t, rowsOf(t, trades), rowsOf(t, expected(c.name+"_fills.csv")))
			compareEquity(t, rowsOf(t, equity), rowsOf(t, expected(c.name+"_equity.csv.gz")))
			compareFigures(t, result, peer)
		})
	}
}

// peerPrecision allows for the six decimals of the reference files.
const peerPrecision = 1.5e-6

// compareFills checks each fill. Both files date it by the start of its bar, in the data's zone.
// Fills of different symbols at one open are simultaneous, so their order is ignored.
func compareFills(t *testing.T, got, want []map[string]string) {
	t.Helper()
	for _, rows := range [][]map[string]string{got, want} {
		slices.SortStableFunc(rows, func(a, b map[string]string) int {
			return cmp.Compare(a["time"]+a["bar_start"]+a["symbol"], b["time"]+b["bar_start"]+b["symbol"])
		})
	}
	for n, w := range want[:min(len(got), len(want))] {
		g := got[n]
		qty := numberOf(t, g["qty"])
		if g["side"] == "sell" {
			qty = -qty
		}
		if !strings.HasPrefix(strings.Replace(g["time"], "T", " ", 1), w["bar_start"]) || g["symbol"] != w["symbol"] ||
			qty != numberOf(t, w["qty"]) || !closeTo(t, g["price"], w["price"]) || !closeTo(t, g["fee"], w["fee"]) {
			t.Fatalf("fill %d = %v, want %v", n+1, g, w)
		}
	}
	if len(got) != len(want) {
		t.Errorf("%d fills, want %d", len(got), len(want))
	}
}

func compareEquity(t *testing.T, got, want []map[string]string) {
	t.Helper()
	for n, w := range want[:min(len(got), len(want))] {
		if g := got[n]; g["date"] != w["date"] || !closeTo(t, g["equity"], w["equity"]) {
			t.Fatalf("equity on day %d = %v, want %v", n+1, g, w)
		}
	}
	if len(got) != len(want) {
		t.Errorf("equity of %d days, want %d", len(got), len(want))
	}
}

func compareFigures(t *testing.T, result map[string]any, peer peerResult) {
	t.Helper()
	want := map[string]any{"fills": peer.Fills, "fees": peer.Fees, "max_drawdown": peer.MaxDrawdown, "dividends": peer.Dividends}
	if peer.RoundTrips != nil {
		want["round_trips"], want["wins"] = *peer.RoundTrips, *peer.Wins
	}
	for _, name := range []string{"cagr", "annual_volatility", "sharpe", "sortino", "calmar", "max_drawdown_daily"} {
		want[name] = peer.Statistics[name]
	}
	for name, w := range want {
		if !closeTo(t, result[name], w) {
			t.Errorf("%s = %v, want %v", name, result[name], w)
		}
	}
	years, _ := result["yearly_returns"].(map[string]any)
	for year, w := range peer.Statistics["yearly_returns"].(map[string]any) {
		if !closeTo(t, years[year], w) {
			t.Errorf("return in %s = %v, want %v", year, years[year], w)
		}
	}
	var rejected float64
	for _, n := range result["rejected"].(map[string]any) {
		rejected += numberOf(t, n)
	}
	if refused := result["refused"].(map[string]any); rejected != peer.Rejected || len(refused) > 0 {
		t.Errorf("rejected %v and refused %v, want %v rejected", result["rejected"], refused, peer.Rejected)
	}
}

func closeTo(t *testing.T, got, want any) bool {
	t.Helper()
	return math.Abs(numberOf(t, got)-numberOf(t, want)) <= peerPrecision
}

func numberOf(t *testing.T, v any) float64 {
	t.Helper()
	x, err := strconv.ParseFloat(fmt.Sprint(v), 64)
	if err != nil {
		t.Fatal(err)
	}
	return x
}

// since returns the header of a price file and its rows from the given date on.
func since(file []byte, date string) []byte {
	header, rows, _ := strings.Cut(string(file), "\n")
	return []byte(header + "\n" + rows[strings.Index(rows, date):])
}

func contentOf(t *testing.T, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	if err == nil && filepath.Ext(path) == ".gz" {
		var r io.Reader
		if r, err = gzip.NewReader(bytes.NewReader(content)); err == nil {
			content, err = io.ReadAll(r)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return content
}

// rowsOf reads a CSV file, and returns each row by column name.
func rowsOf(t *testing.T, path string) (rows []map[string]string) {
	t.Helper()
	records, err := csv.NewReader(bytes.NewReader(contentOf(t, path))).ReadAll()
	if err != nil || len(records) < 2 {
		t.Fatalf("%s has %d lines: %v", path, len(records), err)
	}
	for _, record := range records[1:] {
		row := map[string]string{}
		for n, name := range records[0] {
			row[name] = record[n]
		}
		rows = append(rows, row)
	}
	return rows
}
