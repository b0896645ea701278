package backtesting

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/cross"
	"github.com/failshut/failshut/strategy/sma"
)

// fallingBars makes sma buy 10 at 13, lose 40 on the next day, and try to buy again later.
const fallingBars = `Date,Open,High,Low,Close,Volume
2024-01-01,10,10,10,10,1000
2024-01-02,10,12,10,12,1000
2024-01-03,13,14,13,14,1000
2024-01-04,14,14,10,10,1000
2024-01-05,9,9,8,8,1000
2024-01-06,8,9,8,9,1000
2024-01-07,9,10,9,10,1000
`

const twoSymbolNode = `node: {data: data}
venues: [{name: SIM, kind: sim}]
instruments:
  - {symbol: ACME, currency: USD, tick: 0.01, lot: 1, multiplier: 1}
  - {symbol: BOLT, currency: USD, tick: 0.01, lot: 1, multiplier: 1}
strategies: [{use: sma}]
risk:
  preset: {name: standard, max_order_value: 10000, max_position_value: 50000, max_daily_loss: 35}
`

// smaOptions returns the options of a quick sma on files given as pairs of name and content.
func smaOptions(t *testing.T, node string, files ...string) Options {
	t.Helper()
	defs, err := strategy.Collect([]strategy.Def{strategy.Define("sma", sma.New), strategy.Define("cross", cross.New)}...)
	if err != nil {
		t.Fatal(err)
	}
	o := Options{
		Settings: backtest.Settings{Defs: defs, Params: "{fast: 1, slow: 2, qty: 10}", Latency: time.Millisecond},
		Console:  Console{Now: time.Now, Printf: t.Logf},
	}
	if o.Equity, err = market.ParseNotional("1000"); err != nil {
		t.Fatal(err)
	}
	if node != "" {
		o.Settings.Config = config.Read("node.yaml", []byte(node), defs)
		if err := o.Settings.Config.Err(); err != nil {
			t.Fatal(err)
		}
	}
	for dir := t.TempDir(); len(files) > 0; files = files[2:] {
		path := filepath.Join(dir, files[0])
		if err := os.WriteFile(path, []byte(files[1]), 0o600); err != nil {
			t.Fatal(err)
		}
		o.Source.Files = append(o.Source.Files, path)
	}
	return o
}

// wantOutput runs o and checks its log, notices, text and error. A want that starts with "!" must
// be absent.
func wantOutput(t *testing.T, o Options, wants ...string) {
	t.Helper()
	var b strings.Builder
	o.Settings.Log = slog.New(slog.NewTextHandler(&b, &slog.HandlerOptions{Level: slog.LevelWarn}))
	out, err := Run(t.Context(), o)
	if err != nil {
		b.WriteString(err.Error())
	} else {
		b.WriteString(strings.Join(out.JSON.(*result).Notices, "\n") + "\n" + out.Text)
	}
	for _, want := range wants {
		if text, absent := strings.CutPrefix(want, "!"); strings.Contains(b.String(), text) == absent {
			t.Errorf("want %q in:\n%s", want, &b)
		}
	}
}

func TestQuotesBesideBarsGetAWarning(t *testing.T) {
	const quotes = "time,bid,ask\n2024-01-02T10:00:00Z,10,10.1\n2024-01-02T10:05:00Z,10,10.2\n"
	o := smaOptions(t, "", "ACME.csv", fallingBars, "BOLT.csv", quotes)
	wantOutput(t, o, "sma got no bars for BOLT", "separately")
	o.Source.Symbols = []market.Symbol{"BOLT"}
	wantOutput(t, o, "Net PnL", "!got no")
	o.Source.Symbols, o.Settings.Strategy, o.Settings.Params = nil, "cross", ""
	wantOutput(t, o, "cross got no prices for BOLT")
}

func TestNegativePricesAreExplained(t *testing.T) {
	bars := strings.Replace(fallingBars, "14,14,10,10", "14,14,-10,-10", 1)
	wantOutput(t, smaOptions(t, "", "ACME.csv", bars), "negative prices", "(ACME.csv, line 5)", "TICK (the price must be above zero")
}

func TestLossLimitIsNamed(t *testing.T) {
	o := stepOptions(t, twoSymbolNode, fallingBars, func(c *strategy.Context, n int, acme, _ market.Instrument) {
		c.Target(acme, market.Qty(10+min(n/3, 1))*market.Unit) // the fourth bar trips the limit
	})
	wantOutput(t, o,
		"REDUCE_ONLY (a loss limit had tripped, so only orders that reduce a position were allowed; trade less, or raise that limit",
		"Targets ended unreached during the run: ACME 1 time (TRIPPED), first at 2024-01-05",
		"The daily loss limit tripped at 2024-01-05 00:00:00 UTC (loss 40, limit 35). Account A1 could only reduce positions for the rest of that trading day.",
		"!not reached at the end",
		"!taking longer")
}

func TestConfiguredSymbolsWithoutData(t *testing.T) {
	wantOutput(t, smaOptions(t, twoSymbolNode, "ACME.csv", fallingBars), "7 bars, 2024", "no prices for BOLT", "!recording")
	wantOutput(t, smaOptions(t, twoSymbolNode, "ZINC.csv", fallingBars), "the data has ZINC", "--symbol", "instruments", "!recording")
}

func TestEmptyPeriodOfPriceFiles(t *testing.T) {
	o := smaOptions(t, "", "ACME.csv", fallingBars)
	o.Settings.From = market.StampOf(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC))
	wantOutput(t, o, "the data is from 2024-01-01")
}

func TestSlippageIsShownIfSet(t *testing.T) {
	o := smaOptions(t, "", "ACME.csv", fallingBars)
	wantOutput(t, o, "Net PnL", "!Slippage")
	var err error
	if o.Settings.Slippage, err = market.ParseRate("5bps"); err != nil {
		t.Fatal(err)
	}
	wantOutput(t, o, "Slippage          0.05%")
}

func TestBarsShorterThanTheDataAreABarLengthError(t *testing.T) {
	o := smaOptions(t, "", "ACME.csv", fallingBars)
	o.Settings.Bars = time.Hour
	_, err := Run(t.Context(), o)
	if _, ok := errors.AsType[nodeplan.BarLengthError](err); !ok {
		t.Errorf("err = %v, want a BarLengthError", err)
	}
}

func TestUnfilledOrdersOmitsZeroCounts(t *testing.T) {
	for want, run := range map[string]backtest.Result{
		"2 were still open when the data ended":                               {Open: 2},
		"2 were cancelled or expired":                                         {Unfilled: 2},
		"1 was cancelled or expired and 1 was still open when the data ended": {Unfilled: 1, Open: 1},
	} {
		run.Orders = 2
		if got := unfilledOrders(run); got != "the venue accepted 2 orders, but "+want {
			t.Errorf("got %q, want it to end in %q", got, want)
		}
	}
}
