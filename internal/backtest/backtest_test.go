package backtest_test

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/testing/recordings"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// onBar is a strategy that calls a function with the number of each bar, from 0.
type onBar struct {
	do func(c *strategy.Context, n int, b feeds.Bar) error
	n  int
}

func (s *onBar) OnBar(c *strategy.Context, b feeds.Bar) error {
	s.n++
	return s.do(c, s.n-1, b)
}

func barSettings(t *testing.T, do func(c *strategy.Context, n int, b feeds.Bar) error) backtest.Settings {
	return settings(t, "script", "", strategy.Define("script", func() *onBar { return &onBar{do: do} }))
}

// targets sets the n-th target at the n-th bar, and nothing after the last.
func targets(t *testing.T, units ...market.Qty) backtest.Settings {
	return barSettings(t, func(c *strategy.Context, n int, b feeds.Bar) error {
		if n < len(units) {
			c.Target(b.Instrument, units[n]*market.Unit)
		}
		return nil
	})
}

// flatBars returns daily bars from start, each at one price.
func flatBars(t *testing.T, prices ...string) backtest.Source {
	lines := []string{barHeader}
	for n, p := range prices {
		lines = append(lines, fmt.Sprintf("%s,%[2]s,%[2]s,%[2]s,%[2]s,1000", start.AddDate(0, 0, n).Format(time.DateOnly), p))
	}
	return file(t, lines...)
}

// weekdayBars is flatBars on the sessions of New York from Tuesday 2024-01-02 on, for at most nine prices.
func weekdayBars(t *testing.T, prices ...string) backtest.Source {
	lines := []string{barHeader}
	for n, p := range prices {
		lines = append(lines, fmt.Sprintf("2024-01-%02d,%[2]s,%[2]s,%[2]s,%[2]s,1000", 2+n+min(n/4, 1)*2, p))
	}
	return file(t, lines...)
}

// withNodeFile adds the node file of package scenario, which runs "script" on ACME.
func withNodeFile(t *testing.T, s backtest.Settings, overrides ...string) backtest.Settings {
	t.Helper()
	overrides = append(overrides, "strategies[0].params={}", "strategies[0].instruments=[ACME]")
	s.Strategy, s.Config = "", config.Read("node.yaml", scenario.NodeFile(t, overrides...), s.Defs)
	if err := s.Config.Err(); err != nil {
		t.Fatal(err)
	}
	return s
}

func money(t *testing.T, text string) market.Notional {
	t.Helper()
	n, err := market.ParseNotional(text)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func wantCounts(t *testing.T, what string, got, want map[string]uint64) {
	t.Helper()
	if !maps.Equal(got, want) {
		t.Errorf("%s = %v, want %v", what, got, want)
	}
}

// The figures are backtrader's for the same file and rule.
func TestOracleBacktestAgreesWithBacktrader(t *testing.T) {
	s := settings(t, "sma", "{fast: 10, slow: 30, qty: 100}")
	rate, err := market.ParseRate("0.1%")
	if err != nil {
		t.Fatal(err)
	}
	s.MakerFee, s.TakerFee, s.Cash = &rate, &rate, money(t, "100000")
	var cash, held, fees, pnl, peak, drawdown float64
	p, booked := &tape{}, 0
	p.mark = func(_ market.Timestamp, price market.Price) {
		for ; booked < len(p.fills); booked++ {
			f := p.fills[booked]
			_, fee := f.Fee.Words()
			qty := float64(f.Side.Sign()) * float64(f.Qty) / 1e9
			cash, held, fees = cash-qty*float64(f.Price)/1e9, held+qty, fees+float64(fee)/1e9
		}
		pnl = cash - fees + held*float64(price)/1e9
		peak = max(peak, pnl)
		drawdown = max(drawdown, peak-pnl)
	}
	s.Observer = p
	src := backtest.Source{Files: []string{recordings.History(t, "yahoo_ORCL_1d.csv")}}
	src.Reader.Columns = "dividend=-" // the peer pays none
	result, _ := run(t, src, s)
	if result.Fills != 197 || len(p.fills) != 197 || result.Rows != 5036 || result.Positions["ORCL"] != 100*market.Unit {
		t.Fatalf("result = %+v, want 197 fills in 5036 bars and a position of 100", result)
	}
	texts := p.texts()
	scenario.Want(t, []string{texts[0], texts[196]}, "1995-02-14T00:00 buy 100 at 2.216049", "2014-11-04T00:00 buy 100 at 38.93")
	if got, want := fmt.Sprintf("%.5f %.5f %.4f", fees, pnl, drawdown), "344.18718 2313.60642 2487.1259"; got != want {
		t.Errorf("fees, PnL and drawdown = %s, want %s", got, want)
	}
}

func TestDefaultLimitsDoNotBind(t *testing.T) {
	for name, c := range map[string]struct {
		src   backtest.Source
		units market.Qty
		want  []string
	}{
		"gaps": {flatBars(t, "10", "5000", "0.02", "3"), 5, []string{"buy 5 at 5000", "sell 10 at 0.02", "buy 5 at 3"}},
		"cheap coin": {
			flatBars(t, "0.000000012", "0.000000013", "0.000000001", "0.00000002"), 2e9,
			[]string{"buy 2000000000 at 0.000000013", "sell 4000000000 at 0.000000001", "buy 2000000000 at 0.00000002"},
		},
		"large price": {
			flatBars(t, "1500000000", "1600000000", "1400000000", "1500000000"), 1000,
			[]string{"buy 1000 at 1600000000", "sell 2000 at 1400000000", "buy 1000 at 1500000000"},
		},
		"sparse, from before 1970": {
			file(t, barHeader, "1928-01-03,1,1,1,1,0", "1928-01-04,2,2,2,2,0", "1969-12-31,3,3,3,3,0", "2024-01-01,4,4,4,4,0"), 1,
			[]string{"buy 1 at 2", "sell 2 at 3", "buy 1 at 4"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := targets(t, c.units, -c.units, 0)
			s.IgnoreVolume = true
			result, p := run(t, c.src, s)
			var got []string
			for _, text := range p.texts() {
				_, fill, _ := strings.Cut(text, " ")
				got = append(got, fill)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("fills = %q, want %q; result %+v", got, c.want, result)
			}
		})
	}
}

func TestLatencyDoesNotCostTheOpen(t *testing.T) {
	for _, latency := range []time.Duration{0, 500 * time.Millisecond, backtest.MaxLatency} {
		s := targets(t, 1, 0, 1)
		var log strings.Builder
		s.Latency, s.Log = latency, slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
		result, p := run(t, flatBars(t, "10", "11", "12"), s)
		scenario.Want(t, p.texts(), "2024-01-02T00:00 buy 1 at 11", "2024-01-03T00:00 sell 1 at 12")
		if result.Steps() > 1000 || log.Len() > 0 {
			t.Errorf("latency %v: %d steps for three bars, and warnings %q", latency, result.Steps(), &log)
		}
		if result.Open != 1 || result.Unfilled != 0 {
			t.Errorf("latency %v: open = %d, unfilled = %d, want only the order of the last bar open", latency, result.Open, result.Unfilled)
		}
	}
}

func TestOrderForAnotherSymbolWaitsForItsNextBar(t *testing.T) {
	src := file(t, "Symbol,"+barHeader, "A,2024-01-01,1,1,1,1,1", "B,2024-01-01,10,10,10,10,1", "A,2024-01-02,2,2,2,2,1", "B,2024-01-02,20,20,20,20,1")
	s := barSettings(t, func(c *strategy.Context, n int, _ feeds.Bar) error {
		if n == 0 {
			c.Buy(c.Instruments()[1], market.Unit)
		}
		return nil
	})
	_, p := run(t, src, s)
	scenario.Want(t, p.texts(), "2024-01-02T00:00 buy 1 at 20")

	src.Symbols = []market.Symbol{"B"}
	if result, _ := run(t, src, targets(t, 1)); result.Rows != 2 || len(result.Positions) != 1 || result.Positions["B"] != market.Unit {
		t.Errorf("with only B selected: %+v", result)
	}
	src.Symbols = []market.Symbol{"C"}
	if _, err := backtest.Survey(t.Context(), src, nil); !errors.Is(err, backtest.ErrNoSymbols) || !strings.Contains(err.Error(), "A, B") {
		t.Errorf("err = %v, want ErrNoSymbols and the symbols of the file", err)
	}
}

func TestEarlierBarsWarmUp(t *testing.T) {
	src, s := flatBars(t, "1", "2", "3", "4", "5", "6", "1", "1"), settings(t, "sma", "{fast: 1, slow: 3}")
	s.From, s.Until = market.StampOf(start.AddDate(0, 0, 4)), market.StampOf(start.AddDate(0, 0, 7))
	result, p := run(t, src, s)
	scenario.Want(t, p.texts(), "2024-01-06T00:00 buy 1 at 6")
	if result.Rows != 3 || p.marks != 3 || result.Start != s.From || result.End != s.Until {
		t.Errorf("%d rows and %d marks from %s to %s, want the 3 bars of the window", result.Rows, p.marks, result.Start, result.End)
	}
	s.From, s.Until = market.StampOf(start.AddDate(1, 0, 0)), 0
	if _, err := backtest.Run(t.Context(), backtest.Config{Source: src, Settings: s}); !errors.Is(err, backtest.ErrWindow) {
		t.Errorf("err = %v, want ErrWindow", err)
	}
}

func TestCashLimitsPositions(t *testing.T) {
	s := targets(t, 11, 10, 11, 0, 10, -21, -20)
	s.Cash = money(t, "100")
	result, p := run(t, flatBars(t, "10", "10", "10", "10", "20", "10", "10", "10"), s)
	// The profit of 100 pays for 10 at 20, and those are filled at 10.
	scenario.Want(t, p.texts(),
		"2024-01-03T00:00 buy 10 at 10", "2024-01-05T00:00 sell 10 at 20", "2024-01-06T00:00 buy 10 at 10", "2024-01-08T00:00 sell 30 at 10")
	wantCounts(t, "rejects", result.RejectedBy, map[string]uint64{backtest.ReasonCash: 3})
}

func TestNodeFileLimitsApplyToBars(t *testing.T) {
	s := withNodeFile(t, barSettings(t, func(c *strategy.Context, n int, b feeds.Bar) error {
		if n == 0 {
			c.Buy(b.Instrument, 30*market.Unit)
			c.Buy(b.Instrument, market.Unit, strategy.Limit(b.Close/2))
			c.Target(b.Instrument, 5*market.Unit)
		}
		return nil
	}))
	result, p := run(t, flatBars(t, "100", "110"), s)
	scenario.Want(t, p.texts(), "2024-01-02T00:00 buy 5 at 110") // the gap is wider than the collar
	wantCounts(t, "refusals", result.Refused, map[string]uint64{string(risk.CodeOrderQty): 1, string(risk.CodeCollar): 1})
	if text := result.Details[string(risk.CodeOrderQty)]; !strings.Contains(text, "20") {
		t.Errorf("detail = %q, want the limit of 20", text)
	}
}

// The node file allows a loss of 500 a day. With 10 shares that is a fall of 50.
func TestDailyLossIsMeasuredPerDay(t *testing.T) {
	bars := func(last string) backtest.Source {
		return file(t, barHeader, "2024-01-03,240,240,240,240,99", "2024-01-04,240,240,200,200,99", "2024-01-05,200,200,160,160,99",
			"2024-01-08,160,160,120,120,99", "2024-01-09,120,120,"+last+","+last+",99", "2024-01-10,80,80,80,80,99")
	}
	s := func() backtest.Settings { return withNodeFile(t, targets(t, 10, 10, 10, 10, 11)) }
	if result, _ := run(t, bars("80"), s()); len(result.Trips) != 0 || result.Fills != 2 {
		t.Errorf("after four days that lost 400 each: %+v, want no trip and 2 fills", result)
	}
	result, _ := run(t, bars("60"), s())
	if len(result.Trips) == 0 || result.Trips[0].Mode != risk.ReduceOnly || result.Trips[0].Time != market.StampOf(start.AddDate(0, 0, 9)) {
		t.Errorf("trips = %+v, want REDUCE_ONLY at the close of 9 January", result.Trips)
	}
	wantCounts(t, "refusals", result.Refused, map[string]uint64{string(risk.CodeReduceOnly): 1})
}

// timed buys on a timer in the middle of each day.
type timed struct{ ticks *int }

func (s *timed) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.Every("tick", 12*time.Hour)
	return nil
}

func (s *timed) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	if *s.ticks++; *s.ticks == 3 {
		c.Buy(c.Instruments()[0], market.Unit)
	}
	return nil
}

func TestStrategyTimersFireBetweenBars(t *testing.T) {
	ticks := 0
	result, p := run(t, flatBars(t, "10", "11", "12"), settings(t, "timed", "", strategy.Define("timed", func() *timed { return &timed{&ticks} })))
	scenario.Want(t, p.texts(), "2024-01-03T00:00 buy 1 at 12") // placed at noon, so too late for the open at 11
	if ticks != 6 || !slices.Equal(result.Deaf, []string{"timed"}) {
		t.Errorf("ticks = %d, deaf = %v, want 6 and the strategy", ticks, result.Deaf)
	}
}

func TestStrategyRestartsAfterFailure(t *testing.T) {
	s := barSettings(t, func(c *strategy.Context, _ int, b feeds.Bar) error {
		if b.Close == market.Price(11*market.Unit) {
			return errors.New("bad bar")
		}
		c.Target(b.Instrument, market.Qty(b.Close))
		return nil
	})
	result, p := run(t, flatBars(t, "10", "11", "12", "13"), s)
	scenario.Want(t, p.texts(), "2024-01-02T00:00 buy 10 at 11", "2024-01-04T00:00 buy 2 at 13")
	if f := result.Failures; len(f) != 1 || f[0].Count != 1 || !strings.Contains(f[0].FirstError, "bad bar") {
		t.Errorf("failures = %+v, want one with its text", f)
	}
}

// Every example strategy trades on every kind of file, or is reported as having no handler for it.
func TestExampleStrategiesTradeOnEveryKindOfFile(t *testing.T) {
	for _, kind := range rowKinds {
		src := file(t, kind.lines(seeded(1), 400, 400, 1)...)
		for _, name := range []string{"sma", "cross", "quoter"} {
			var log strings.Builder
			s := settings(t, name, "")
			s.Log = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
			s.IgnoreVolume = name == "quoter" // a quote that a thin bar leaves beyond the market is in the way of the next
			result, _ := run(t, src, s)
			deaf := name == "cross" && strings.HasPrefix(kind.name, "quotes")
			if (result.Fills == 0) != deaf || (len(result.Deaf) > 0) != deaf || len(result.Refused) > 0 || result.Rejected > 0 || log.Len() > 0 {
				t.Errorf("%s on %s: %+v\n%.2000s", name, kind.name, result, &log)
			}
		}
	}
}

func TestRunsShareOneSurvey(t *testing.T) {
	tier.Long(t)
	for _, kind := range rowKinds {
		src := file(t, kind.lines(seeded(2), 200, 200, 1)...)
		var fills [4][]string
		var wg sync.WaitGroup
		for n := 0; n < len(fills); n += 2 {
			data, err := backtest.Survey(t.Context(), src, nil)
			if err != nil {
				t.Fatal(err)
			}
			if n > 0 {
				data.DropCache()
			}
			for k := n; k < n+2; k++ {
				wg.Go(func() {
					p, s := &tape{}, settings(t, "quoter", "")
					s.Observer = p
					if _, err := data.Run(t.Context(), s); err != nil {
						t.Error(err)
					}
					fills[k] = p.texts()
				})
			}
		}
		wg.Wait()
		for _, got := range fills[1:] {
			scenario.Want(t, got, fills[0]...)
		}
	}
}

func TestRecordingIsDetectedAndTradedOnItsTick(t *testing.T) {
	path := scenario.Recording(t, scenario.IEX, "0 book ACME 99.995 100 100.005 100; 0.5 trade ACME 100.0005 1; 1 trade ACME 99 5; 2 trade ACME 101 5; 3 end")
	result, p := run(t, backtest.Source{Files: []string{path}}, settings(t, "quoter", ""))
	if c := result.Contracts[0]; c.Tick.String() != "0.001" || c.Lot.String() != "1" || result.Format != scenario.IEX {
		t.Errorf("format %s, contract %+v, want a tick of 0.001 and a lot of 1", result.Format, c)
	}
	if len(p.fills) == 0 || p.marks == 0 {
		t.Errorf("%d fills and %d marks, want some of each; result %+v", len(p.fills), p.marks, result)
	}
}
