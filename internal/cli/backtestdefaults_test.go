package cli

import (
	"bytes"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/testing/recordings"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// firstBarBuyer sets a target of Qty in each instrument at its first bar.
type firstBarBuyer struct{ Qty market.Qty }

func (s *firstBarBuyer) OnBar(c *strategy.Context, b feeds.Bar) error {
	if len(c.History(b.Instrument, 2)) == 1 {
		c.Target(b.Instrument, s.Qty)
	}
	return nil
}

// equalWeights divides the equity among the instruments that have a bar.
type equalWeights struct{}

func (*equalWeights) OnBars(c *strategy.Context, bars []feeds.Bar) error {
	weights := map[market.Instrument]float64{}
	for _, b := range bars {
		weights[b.Instrument] = 1 / float64(len(bars))
	}
	c.Rebalance(weights)
	return nil
}

// newsReader subscribes to a signal, and never trades.
type newsReader struct{}

func (*newsReader) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.SubscribeSignals("regime")
	return nil
}

func (*newsReader) OnSignal(*strategy.Context, strategy.Signal) error { return nil }

func (*newsReader) OnBar(*strategy.Context, feeds.Bar) error { return nil }

// runWithDefaults runs a backtest in a directory with the given files. A ~ in line stands for a space.
func runWithDefaults(t *testing.T, line string, files map[string]string) string {
	t.Helper()
	args, dir := strings.Fields("backtest "+line), t.TempDir()
	for n, arg := range args {
		if args[n] = strings.ReplaceAll(arg, "~", " "); files[arg] != "" {
			args[n] = filepath.Join(dir, arg)
			if err := os.WriteFile(args[n], []byte(files[arg]), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	var out bytes.Buffer
	status := Run(args, &out, &out, command.Assets{}, Extensions{Strategies: []strategy.Def{
		strategy.Define("hold", func() *firstBarBuyer { return &firstBarBuyer{} }),
		strategy.Define("equal", func() *equalWeights { return &equalWeights{} }),
		strategy.Define("reader", func() *newsReader { return &newsReader{} }),
	}})
	return fmt.Sprint(strings.Join(strings.Fields(out.String()), " "), " exit ", status)
}

func TestBacktestDefaults(t *testing.T) {
	files := map[string]string{
		"ADJ.csv":   closesInApril(",Adj Close", "400,100", "400,100", "100,100"),
		"DIV.csv":   closesInApril(",Adj Close", "100,95", "100,95", "95,95"),
		"FALLS.csv": closesInApril(",Adj Close", "100,100", "100,100", "100,95.5"),
		"SPLIT.csv": closesInApril("", "400", "400", "100"),
		"CRASH.csv": closesInApril(",dividend", "400,0", "400,0", "396,4", "99,0"),
		"PENCE.csv": closesInApril("", "4.2", "4.2", "420"),
		"THIN.csv":  closesInApril(",volume", "2,100", "2,0", "2.1,100", "2.2,100"),
		"RISE.csv":  closesInApril("", "100", "100", "110"),
		"GONE.csv":  closesInApril("", "50", "50"),
		"STAY.csv":  closesInApril("", "100", "100", "100", "100", "120"),
		"ES.csv":    closesInApril(",multiplier", "1000,50", "1000,50", "1002,50"),
		"WEEK.csv":  "date,close,Adj Close\n2024-01-01,100,90\n2024-01-08,100,90\n2024-01-15,90,90\n2024-01-22,90,90\n",
		"COIN.csv":  closesInApril("", "9", "9", "9", "9", "9", "9", "9"),
		"warm.csv":  "date,symbol,close\n2024-03-01,RISE,400\n2024-03-02,RISE,400\n2024-03-03,RISE,100\n",
		"s.csv":     "ex_date,symbol,split\n2024-04-03,SPLIT,4:1\n2024-04-03,PENCE,1:100\n",
	}
	hold := func(qty int) string { return fmt.Sprintf(" --strategy hold --params {qty:~%d}", qty) }
	for line, wants := range map[string][]string{
		"ADJ.csv" + hold(200):                           {"Net PnL 0.00", "Still held 800", "exit 0"},
		"ADJ.csv" + hold(-200):                          {"Net PnL 0.00", "Still held -800", "exit 0"},
		"DIV.csv" + hold(900):                           {"Net PnL 0.00", "+4,500.00 of dividends", "Buy and hold 0.00%"},
		"DIV.csv" + hold(-900):                          {"Net PnL 0.00", "-4,500.00 of dividends"},
		"DIV.csv --columns adjusted=-" + hold(900):      {"Net PnL -4,500.00"},
		"WEEK.csv" + hold(100):                          {"Net PnL 0.00", "Buy and hold 0.00%", "Max drawdown 0.00"},
		"THIN.csv" + hold(50):                           {"Net PnL +5.00", "limited to the volume of their bar: THIN 1 time"},
		"STAY.csv COIN.csv" + hold(1):                   {"Fills 2 "}, // STAY ends on Friday, and COIN on Sunday
		"FALLS.csv" + hold(1):                           {"FALLS.csv: line 4: the adjusted close of FALLS falls", "--bad-rows skip", "exit 1"},
		"FALLS.csv --bad-rows skip" + hold(1):           {"Net PnL 0.00", "flawed steps", "exit 0"},
		"SPLIT.csv" + hold(200):                         {"SPLIT.csv: line 4", "--actions", "2024-04-03,SPLIT,4:1", "--accept-jumps", "exit 2"},
		"SPLIT.csv --actions s.csv" + hold(200):         {"Net PnL 0.00", "exit 0"},
		"SPLIT.csv --accept-jumps" + hold(200):          {"Net PnL -60,000.00", "exit 0"},
		"SPLIT.csv --price-basis adjusted" + hold(200):  {"Net PnL -60,000.00", "exit 0"},
		"SPLIT.csv --until 2024-04-03" + hold(200):      {"Net PnL 0.00", "exit 0"},
		"CRASH.csv --accept-jumps" + hold(100):          {"Net PnL -29,700.00", "+400.00 of dividends"},
		"RISE.csv --warmup warm.csv" + hold(1):          {"warm.csv, line 4", "--accept-jumps", "exit 2"},
		"PENCE.csv" + hold(1000):                        {"PENCE.csv: line 4", "unit changed by a factor of 100", "exit 2"},
		"PENCE.csv --actions s.csv" + hold(1000):        {"Net PnL 0.00", "Still held 10 ", "exit 0"},
		"THIN.csv" + hold(40000):                        {"Net PnL +10.00", "Still held 100 ", "--ignore-volume"},
		"THIN.csv --ignore-volume" + hold(40000):        {"Net PnL +8,000.00"},
		"RISE.csv" + hold(50000):                        {"2024-04-03 No trades: the cash of 100,000.00 could not pay for any order", "--borrow. Net PnL 0.00"},
		"RISE.csv --borrow" + hold(50000):               {"Net PnL +500,000.00"},
		"GONE.csv STAY.csv --strategy equal":            {"Net PnL +20,000.00", "GONE on 2024-04-02, position 1000"},
		"ES.csv" + hold(1):                              {"Net PnL +100.00", "multipliers were read from the files"},
		"ES.csv --multiplier 5" + hold(1):               {"Net PnL +10.00"},
		"RISE.csv --strategy reader":                    {"no strategy of the run published a signal on regime"},
		"SPLIT.csv --sweep qty=1,2 --strategy hold":     {"--accept-jumps", "exit 2"},
		"RISE.csv --sweep qty=1,5000 --strategy hold":   {"1 1 +10.00", "exit 0"},
		"ES.csv --benchmark ES --margin 9000" + hold(9): {"Net PnL +900.00", "exit 0"},
	} {
		got := runWithDefaults(t, line, files)
		for _, want := range wants {
			if !strings.Contains(got, want) {
				t.Errorf("%s: want %q in\n%s", line, want, got)
			}
		}
	}
}

// The second bar of ESU4 opens at 5,527.50, and its last closes at 5,528.50.
func TestFuturesNeedAMultiplier(t *testing.T) {
	line := recordings.History(t, "databento_ESU4_NQU4_ohlcv-1m.dbn.zst") + " --strategy hold --params {qty:~1}"
	for flags, want := range map[string]string{
		"":                      "futures or options: ESU4, NQU4; set the value of one price point with --multiplier ESU4=VALUE",
		" --multiplier ESU4=50": "futures or options: NQU4;",
		" --multiplier ESU4=50 --symbols ESU4 --borrow": "Net PnL +50.00",
	} {
		if got := runWithDefaults(t, line+flags, nil); !strings.Contains(got, want) {
			t.Errorf("%s: want %q in\n%s", flags, want, got)
		}
	}
}

// An adjusted close reinvests the dividends, so its change is the return of buy and hold.
func TestBuyAndHoldOfYahooFilesFollowsTheAdjustedClose(t *testing.T) {
	for _, path := range []string{
		recordings.History(t, "yahoo_ORCL_1d.csv"), recordings.History(t, "yfinance_CALM_1d.csv"), recordings.Reference(t, "authoring/data/YHOO.csv.gz"),
	} {
		rows := rowsOf(t, path)
		first, last := rows[0], rows[len(rows)-1]
		want := numberOf(t, last["Adj Close"])/numberOf(t, first["Adj Close"]) - 1
		_, rest, _ := strings.Cut(runWithDefaults(t, path+" --strategy hold --output json", nil), `"buy_and_hold_return":`)
		figure, _, _ := strings.Cut(rest, ",")
		if got := numberOf(t, strings.TrimSpace(figure)); math.Abs((1+got)/(1+want)-1) > 1e-5 {
			t.Errorf("%s: buy and hold returns %f, want %f", filepath.Base(path), got, want)
		}
	}
}
