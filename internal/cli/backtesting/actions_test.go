package backtesting

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/testing/recordings"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/sma"
	"github.com/failshut/failshut/venues/sim"
)

type shareStep = func(*strategy.Context, market.Instrument)

// shareholder takes a step on some of its bars, counted from 1, and logs its state on each.
type shareholder struct {
	step func(bar int) shareStep
	logf func(format string, args ...any)
	bars int
}

func (h *shareholder) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.KeepHistory(10)
	return nil
}

func (h *shareholder) OnBar(c *strategy.Context, b feeds.Bar) error {
	if h.bars++; h.step(h.bars) != nil {
		h.step(h.bars)(c, b.Instrument)
	}
	equity, err := c.Equity()
	var closes []market.Price
	for _, past := range c.History(b.Instrument, 3) {
		closes = append(closes, past.Close)
	}
	h.logf("holds %s, equity %s, closes %v", c.Position(b.Instrument).Qty, equity, closes)
	return err
}

func (h *shareholder) OnFill(_ *strategy.Context, f strategy.Fill) error {
	h.logf("%s %s at %s", f.Side, f.Qty, f.Price)
	return nil
}

func (h *shareholder) OnCorporateAction(c *strategy.Context, a market.CorporateAction) error {
	h.logf("action %d:%d %s leaves %s", a.NewShares, a.OldShares, a.Dividend, c.Position(a.Instrument).Qty)
	return nil
}

func holdShares(n market.Qty) map[int]shareStep {
	return map[int]shareStep{1: func(c *strategy.Context, i market.Instrument) { c.Target(i, n*market.Unit) }}
}

func saveText(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// actionBars writes flat daily bars from the given day of January 2024. A row is "price", or
// "price,dividend,split".
func actionBars(t *testing.T, first int, rows ...string) []string {
	t.Helper()
	text := "date,open,high,low,close,dividend,split,volume\n"
	for n, row := range rows {
		price, _, stated := strings.Cut(row, ",")
		if !stated {
			row += ",0,1"
		}
		text += fmt.Sprintf("2024-01-%02d%s,%s,1000\n", first+n, strings.Repeat(","+price, 3), row)
	}
	return []string{saveText(t, "ACME.csv", text)}
}

// runShareholder runs a shareholder, unless o names another strategy, with a cash of 100,000.
func runShareholder(t *testing.T, o Options, steps map[int]shareStep) (r *result, log []string) {
	t.Helper()
	step := func(bar int) shareStep { return steps[bar] }
	logf := func(format string, args ...any) { log = append(log, fmt.Sprintf(format, args...)) }
	defs, err := strategy.Collect(strategy.Define("shareholder", func() *shareholder { return &shareholder{step: step, logf: logf} }), strategy.Define("sma", sma.New))
	if err != nil {
		t.Fatal(err)
	}
	o.Equity, _ = market.ParseNotional("100000")
	o.Console = Console{Now: time.Now, Printf: func(string, ...any) {}}
	if o.Settings.Defs, o.Settings.Latency = defs, sim.PaperLatency; o.Settings.Strategy == "" {
		o.Settings.Strategy = "shareholder"
	}
	o.Settings.Cash = o.Equity
	out, err := Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	return out.JSON.(*result), log
}

func TestActionsChangePositionsOrdersAndHistory(t *testing.T) {
	const dollar, share = market.Price(1e9), market.Unit
	place := func(options ...strategy.PlaceOption) map[int]shareStep {
		return map[int]shareStep{1: func(c *strategy.Context, i market.Instrument) { c.Buy(i, 101*share, options...) }}
	}
	for name, tc := range map[string]struct {
		rows  []string
		steps map[int]shareStep
		pnl   string
		want  []string
	}{
		"long": {
			[]string{"100", "100", "51,0,2", "50,1,1"},
			holdShares(100), "200",
			[]string{"action 2:1 0 leaves 200", "holds 200, equity 100200, closes [50 50 51]", "holds 200, equity 100200, closes [49.019607843 50 50]"},
		},
		"short": {[]string{"100", "100", "51,0,2", "50,1,1"}, holdShares(-100), "-200", []string{"action 0:0 1 leaves -200"}},
		"dividend and split together": {
			[]string{"100", "100", "49,2,2"}, holdShares(100), "0", []string{"holds 200, equity 100000, closes [49 49 49]"},
		},
		"fraction":              {[]string{"9", "9", "28,0,1:3"}, holdShares(100), "33", []string{"sell 0.333333333 at 27", "action 1:3 0 leaves 33"}},
		"short fraction":        {[]string{"90", "90", "60,0,3:2"}, holdShares(-101), "0", []string{"buy 0.5 at 60", "action 3:2 0 leaves -151"}},
		"bought on the ex-date": {[]string{"100", "99,1,1", "99"}, holdShares(100), "0", []string{"action 0:0 1 leaves 0"}},
		"pending target":        {[]string{"100", "50,0,2", "51"}, holdShares(100), "200", []string{"buy 200 at 50"}},
		"order under a lot":     {[]string{"1", "20,0,1:20", "21"}, holdShares(19), "0", []string{"holds 0, equity 100000, closes [20 20 21]"}},
		"limit order": {
			[]string{"100", "100", "50,0,2", "46", "44"}, place(strategy.Limit(90 * dollar)), "0", []string{"buy 202 at 44"},
		},
		"stop-loss": {
			[]string{"90", "90", "60,0,3:2", "55", "53"}, place(strategy.StopLoss(81 * dollar)), "-1057", []string{"sell 151 at 53"},
		},
		"take-profit": {
			[]string{"10", "10", "100,0,1:10", "109", "111"},
			place(strategy.StopLoss(5*dollar), strategy.TakeProfit(11*dollar)), "110",
			[]string{"sell 10 at 111"},
		},
		"stop-loss under a dividend": {
			[]string{"100", "100", "90,10,1", "86", "84"}, place(strategy.StopLoss(95 * dollar)), "-606", []string{"sell 101 at 84"},
		},
		"trailing stop": {
			[]string{"100", "100", "50,0,2", "60", "56", "54"}, place(strategy.Trail(10 * dollar)), "808", []string{"sell 202 at 54"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			r, log := runShareholder(t, Options{Source: backtest.Source{Files: actionBars(t, 1, tc.rows...)}}, tc.steps)
			pnl := strings.TrimSuffix(strings.ReplaceAll(formatMoney(r.NetPnL), ",", ""), ".00")
			if r.NetPnL.Float()*r.NetPnL.Float() < 1e-12 {
				pnl = "0"
			}
			missing := slices.ContainsFunc(tc.want, func(line string) bool { return !slices.Contains(log, line) })
			if pnl != tc.pnl || missing || len(r.Refused)+len(r.Rejected)+len(r.Failures) > 0 {
				t.Errorf("got a PnL of %s, warnings %q and\n%s\nwant %s and %q", r.NetPnL, r.Warnings, strings.Join(log, "\n"), tc.pnl, tc.want)
			}
		})
	}
}

func TestWarmUpIsAdjustedOnlyForEarlierActions(t *testing.T) {
	o := Options{Source: backtest.Source{Files: actionBars(t, 3, "25,0,2", "5,0,5")}}
	o.Settings.Warmup = actionBars(t, 1, "100", "50,0,2", "25,0,2", "5,0,5")
	for _, warmup := range [][]string{o.Settings.Warmup, actionBars(t, 1, "100", "50,0,2")} {
		o.Settings.Warmup = warmup
		_, log := runShareholder(t, o, nil)
		want := []string{"holds 0, equity 100000, closes [25 25 25]", "action 5:1 0 leaves 0", "holds 0, equity 100000, closes [5 5 5]"}
		if len(log) < 3 || !slices.Equal(log[len(log)-3:], want) {
			t.Errorf("got %q, want it to end in %q", log, want)
		}
	}
}

func TestSplitInsideMergedBar(t *testing.T) {
	o := Options{Source: backtest.Source{Files: actionBars(t, 1, "100", "100", "50,0,2", "50", "50", "50", "50")}}
	o.Settings.Bars = 7 * 24 * time.Hour
	var high market.Price
	runShareholder(t, o, map[int]shareStep{1: func(c *strategy.Context, i market.Instrument) { high = c.History(i, 1)[0].High }})
	if high != 50e9 {
		t.Errorf("the week's high is %s, want 50", high)
	}
}

func TestSMADoesNotTradeOnSplit(t *testing.T) {
	o := Options{Source: backtest.Source{Files: actionBars(t, 1, "96", "98", "100", "102", "52,0,2", "53", "54")}}
	o.Settings.Strategy, o.Settings.Params = "sma", "{fast: 2, slow: 3, qty: 100}"
	if r, _ := runShareholder(t, o, nil); r.Fills != 1 || r.NetPnL.String() != "600" {
		t.Errorf("got %d fills and a PnL of %s, want 1 and 600", r.Fills, r.NetPnL)
	}
}

func TestActionsTripNoLossLimit(t *testing.T) {
	const text = `node: {data: ./data}
venues: [{name: SIM, kind: sim}]
instruments: [{symbol: ACME, currency: USD, tick: 0.01, lot: 1, multiplier: 1}]
strategies: [{use: shareholder}]
risk: {first_open: auto, preset: {name: standard, max_order_value: 25000, max_position_value: 50000, max_daily_loss: 100}}
`
	o := Options{Source: backtest.Source{Files: actionBars(t, 1, "100", "100", "50,0,2", "45,5,1", "450,0,1:10", "450", "450")}}
	o.Settings.Config = config.Read("node.yaml", []byte(text), nil)
	if err := o.Settings.Config.Err(); err != nil {
		t.Fatal(err)
	}
	steps := holdShares(100)
	steps[5] = func(c *strategy.Context, i market.Instrument) { c.Buy(i, market.Unit, strategy.Limit(451e9)) }
	if r, log := runShareholder(t, o, steps); r.Fills != 2 || !r.NetPnL.IsZero() || len(r.Warnings) > 0 {
		t.Errorf("got %d fills, a PnL of %s, warnings %q and %q; want 2 fills, 0 and none", r.Fills, r.NetPnL, r.Warnings, log)
	}
}

func TestResultSaysWhatBecameOfActions(t *testing.T) {
	const yahoo = "Date,Open,High,Low,Close,Adj Close,Volume\n2024-01-01,50,50,50,50,45,900\n2024-01-02,50,55,45,50,45,900\n2024-01-03,50,50,50,50,50,900\n"
	prices := []string{saveText(t, "ACME.csv", yahoo)}
	adjusted := backtest.Source{Files: prices}
	adjusted.Reader.Adjusted = true
	listed := func(prices, actions string) backtest.Source {
		return backtest.Source{Files: []string{saveText(t, "ACME.csv", prices)}, Actions: []string{saveText(t, "actions.csv", actions)}}
	}
	const (
		plain    = "date,close\n2024-01-01,50\n2024-01-02,50\n2024-01-03,50\n"
		equal    = "date,close,adj_close\n2024-01-01,50,50\n2024-01-02,50,50\n2024-01-03,50,50\n"
		dividend = "date,dividend\n2024-01-03,1\n"
	)
	for _, tc := range []struct {
		source    backtest.Source
		pnl, want string
	}{
		{backtest.Source{Files: prices}, "500", "derived from the adjusted close (the dividend of 5 for ACME on 2024-01-03)"},
		{adjusted, "500", "scaled by the adjusted close"},
		{
			backtest.Source{Files: prices, Actions: []string{saveText(t, "splits.csv", "Date,Stock Splits\n2024-01-03,2:1\n")}},
			"500",
			"did not apply 1 split: the prices are already adjusted for splits (the 2:1 split of ACME on 2024-01-03)",
		},
		{listed(plain, "date,symbol,dividend\n2024-01-03,OTHER,1\n"), "0", "only symbols without prices"},
		{listed(plain, dividend), "100", "paid the dividend of 1 for ACME on 2024-01-03 (actions.csv, line 2), and the result may be wrong"},
		{listed(equal, dividend), "100", "paid the dividend of 1 for ACME on 2024-01-03 (actions.csv, line 2), and the result may be wrong"},
		{backtest.Source{Files: actionBars(t, 1, "50", "50", "50,1,1")}, "100", "if they are already adjusted, the dividends count twice"},
		{listed(plain, "date,dividend,split\n2024-01-02,0,1\n2024-01-03,NaN,1\n"), "0", "NaN amount were read as no action (actions.csv, line 3)"},
		{backtest.Source{Files: actionBars(t, 1, "50", "50", "50,NaN,1")}, "0", "cells were read as no action (ACME.csv, line 4)"},
		{backtest.Source{Files: actionBars(t, 1, "50", "50", "50,0,")}, "0", "cells were read as no action (ACME.csv, line 4)"},
		{backtest.Source{Files: actionBars(t, 1, "50", "50", ",1,1", "49")}, "-100", "without prices were not applied; give them with --actions (ACME.csv, line 4)"},
	} {
		r, _ := runShareholder(t, Options{Source: tc.source}, holdShares(100))
		if said := strings.Join(slices.Concat(r.Notices, r.Warnings), "\n"); r.NetPnL.String() != tc.pnl || !strings.Contains(said, tc.want) {
			t.Errorf("got a PnL of %s and %q, want %s and %q", r.NetPnL, said, tc.pnl, tc.want)
		}
	}
}

func TestSplitInAlphaVantageFile(t *testing.T) {
	source := backtest.Source{Files: []string{recordings.Reference(t, "field/real/daily_adjusted_MSFT.csv")}}
	if r, _ := runShareholder(t, Options{Source: source}, holdShares(100)); r.NetPnL.String() != "-501" || r.Dividends.String() != "16" {
		t.Errorf("got a PnL of %s with dividends of %s, want -501 and 16", r.NetPnL, r.Dividends)
	}
	source.Reader.Columns = "dividend=-"
	if r, _ := runShareholder(t, Options{Source: source}, holdShares(100)); r.NetPnL.String() != "-517" || formatPercent(r.BuyAndHold) != "-9.87%" {
		t.Errorf("got a PnL of %s, and %s for buy and hold; want -517 and -9.87%%", r.NetPnL, formatPercent(r.BuyAndHold))
	}
}

func TestReverseSplitFromFileOfActions(t *testing.T) {
	o := Options{Source: backtest.Source{
		Files: []string{recordings.Reference(t, "authoring/data/stocks_raw.csv.gz")}, Symbols: []market.Symbol{"AIG"},
		Actions: []string{recordings.Reference(t, "authoring/data/stocks_actions.csv")},
	}}
	o.Settings.From, o.Settings.Until = market.StampOf(time.Date(2009, 6, 1, 0, 0, 0, 0, time.UTC)), market.StampOf(time.Date(2009, 8, 1, 0, 0, 0, 0, time.UTC))
	steps, bought := map[int]shareStep{}, false
	for n := range 400 {
		steps[n] = func(c *strategy.Context, i market.Instrument) {
			if !bought && !c.WarmingUp() {
				c.Target(i, 100*market.Unit)
				bought = true
			}
		}
	}
	if r, _ := runShareholder(t, o, steps); r.NetPnL.String() != "-98.3" || len(r.Warnings) != 1 || !strings.Contains(r.Warnings[0], "the high is") {
		t.Errorf("got a PnL of %s and %q, want -98.3 and only a warning of the file's wrong high", r.NetPnL, r.Warnings)
	}
}

func TestDividendsInYfinanceFile(t *testing.T) {
	source := backtest.Source{Files: []string{recordings.History(t, "yfinance_CALM_1d.csv")}}
	if r, _ := runShareholder(t, Options{Source: source}, holdShares(100)); r.Dividends.String() != "792.1" {
		t.Errorf("got dividends of %s, want 792.1", r.Dividends)
	}
}
