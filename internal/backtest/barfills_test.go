package backtest_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/strategy"
)

const tenUnits = 10 * market.Unit

func dollars(n market.Price) market.Price { return n * market.Price(market.Unit) }

// barsAfter100 returns bars from start, each given as "open,high,low,close". The first closes at 100.
func barsAfter100(t *testing.T, bars ...string) backtest.Source {
	lines := []string{barHeader}
	for n, bar := range append([]string{"100,101,99,100"}, bars...) {
		lines = append(lines, fmt.Sprintf("%s,%s,1000", start.AddDate(0, 0, n).Format(time.DateOnly), bar))
	}
	return file(t, lines...)
}

// byDay returns the fills as "2 buy 10 at 100", with the day of the month.
func (p *tape) byDay() string {
	var out []string
	for _, f := range p.fills {
		out = append(out, fmt.Sprintf("%d %s %s at %s", f.Time.Time().UTC().Day(), f.Side, f.Qty, f.Price))
	}
	return strings.Join(out, ", ")
}

func total(cases []backtest.BarCases) (n int) {
	for _, c := range cases {
		n += c.N
	}
	return n
}

func TestStrategySeesTheEndOfItsBarAsTheTimeOfAFill(t *testing.T) {
	var opened market.Timestamp
	var bar feeds.Bar
	s := barSettings(t, func(c *strategy.Context, n int, b feeds.Bar) error {
		c.Target(b.Instrument, tenUnits)
		if n == 1 {
			opened, bar = c.Position(b.Instrument).Opened, b
		}
		return nil
	})
	_, p := run(t, barsAfter100(t, "100,101,99,100", "100,101,99,100"), s)
	if len(p.fills) != 1 || p.fills[0].Time != bar.Start || opened != bar.End {
		t.Errorf("fills %+v and Opened %v, want one at %v and %v", p.fills, opened, bar.Start, bar.End)
	}
}

func TestBracketExitsInTheEntryBarComeBeforeOnBar(t *testing.T) {
	stop, profit := strategy.StopLoss(dollars(95)), strategy.TakeProfit(dollars(105))
	dip, breakout := strategy.Limit(dollars(98)), strategy.StopAt(dollars(102))
	type options = []strategy.PlaceOption
	for name, tt := range map[string]struct {
		options   options
		bar, want string
		assumed   int
	}{
		"stop":                           {options{stop}, "100,105,93,104", "2 buy 10 at 100, 2 sell 10 at 95", 0},
		"take-profit":                    {options{stop, profit}, "100,106,99.5,103", "2 buy 10 at 100, 2 sell 10 at 105", 0},
		"take-profit alone":              {options{profit}, "100,106,99.5,103", "2 buy 10 at 100, 2 sell 10 at 105", 0},
		"a touch is no take-profit":      {options{stop, profit}, "100,105,99,103", "2 buy 10 at 100", 0},
		"both":                           {options{stop, profit}, "100,106,94,103", "2 buy 10 at 100, 2 sell 10 at 95", 1},
		"open beyond the take-profit":    {options{stop, profit}, "107,108,90,103", "2 buy 10 at 107, 2 sell 10 at 107", 0},
		"open beyond the stop":           {options{stop, profit}, "92,108,90,103", "2 buy 10 at 92, 2 sell 10 at 92", 0},
		"limit, high may come first":     {options{dip, stop, profit}, "100,106,97,103", "2 buy 10 at 98", 0},
		"limit, close beyond the profit": {options{dip, stop, profit}, "100,107,97,106", "2 buy 10 at 98, 2 sell 10 at 105", 0},
		"limit, low comes later":         {options{dip, stop, profit}, "100,106,94,103", "2 buy 10 at 98, 2 sell 10 at 95", 0},
		"breakout, high comes later":     {options{breakout, stop, profit}, "100,106,99,101", "2 buy 10 at 102, 2 sell 10 at 105", 0},
		"breakout, low may come first":   {options{breakout, stop, profit}, "100,104,94,103", "2 buy 10 at 102, 2 sell 10 at 95", 1},
		"trailing":                       {options{strategy.Trail(dollars(5))}, "100,110,96,109", "2 buy 10 at 100", 0},
	} {
		t.Run(name, func(t *testing.T) {
			var held market.Qty
			s := barSettings(t, func(c *strategy.Context, n int, b feeds.Bar) error {
				if held = c.Position(b.Instrument).Qty; n == 0 {
					c.Buy(b.Instrument, tenUnits, tt.options...)
				}
				return nil
			})
			s.Latency = backtest.MaxLatency
			r, p := run(t, barsAfter100(t, tt.bar), s)
			if got := p.byDay(); got != tt.want || held != r.Positions["ACME"] || len(r.Refused) > 0 || total(r.Loose.Assumed) != tt.assumed {
				t.Errorf("fills %q, want %q; OnBar saw %s of %v; refused %v; assumed %v", got, tt.want, held, r.Positions, r.Refused, r.Loose.Assumed)
			}
		})
	}
}

func TestStrategyActsOnAStopInTheEntryBar(t *testing.T) {
	src := barsAfter100(t, "100,105,93,104", "104,111,103,110", "110,121,109,120")
	for want, do := range map[string]func(c *strategy.Context, n int, i market.Instrument){
		"2 buy 10 at 100, 2 sell 10 at 94": func(c *strategy.Context, n int, i market.Instrument) {
			if held := c.Position(i).Qty; n == 0 {
				c.Buy(i, tenUnits, strategy.StopLoss(dollars(94)))
			} else if held > 0 {
				c.CancelAll()
				c.Sell(i, held)
			}
		},
		"2 buy 10 at 100, 2 sell 10 at 94, 3 buy 10 at 104": func(c *strategy.Context, _ int, i market.Instrument) {
			if c.Position(i).Qty == 0 {
				c.Buy(i, tenUnits, strategy.StopLoss(dollars(94)))
			}
		},
	} {
		s := barSettings(t, func(c *strategy.Context, n int, b feeds.Bar) error { do(c, n, b.Instrument); return nil })
		p := &tape{}
		p.mark = func(_ market.Timestamp, price market.Price) {
			if price == dollars(104) && len(p.fills) != 2 {
				t.Errorf("the entry bar was marked after %d fills, want 2", len(p.fills))
			}
		}
		s.Observer = p
		if run(t, src, s); p.byDay() != want {
			t.Errorf("fills %q, want %q", p.byDay(), want)
		}
	}
}

// scheduled calls a function at each bar, and another at given times.
type scheduled struct {
	onBar
	times []time.Time
	timer func(c *strategy.Context, n int, i market.Instrument)
	fired int
}

func (s *scheduled) OnStart(c *strategy.Context, _ strategy.Start) error {
	for _, at := range s.times {
		c.At(at.String(), at)
	}
	return nil
}

func (s *scheduled) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	s.fired++
	s.timer(c, s.fired-1, c.Instruments()[0])
	return nil
}

// timedSettings has a timer at each of the hours after start. bar may be nil.
func timedSettings(t *testing.T, bar, timer func(c *strategy.Context, n int, i market.Instrument), hours ...float64) backtest.Settings {
	return settings(t, "script", "", strategy.Define("script", func() *scheduled {
		s := &scheduled{timer: timer}
		s.do = func(c *strategy.Context, n int, b feeds.Bar) error {
			if bar != nil {
				bar(c, n, b.Instrument)
			}
			return nil
		}
		for _, h := range hours {
			s.times = append(s.times, start.Add(time.Duration(h*float64(time.Hour))))
		}
		return s
	}))
}

func TestOrdersThatATimerChangesInsideABar(t *testing.T) {
	src := barsAfter100(t, "100,105,99,104", "104,110,103,109", "109,109,101,102", "102,103,90,91", "91,92,80,81")
	const bought = "2 buy 10 at 100"
	var order strategy.Decision
	for name, tt := range map[string]struct {
		first   strategy.PlaceOption
		change  func(c *strategy.Context, n int, i market.Instrument)
		want    string
		skipped int
	}{
		"a raised stop fills at its price at the open": {strategy.StopAt(dollars(95)), func(c *strategy.Context, n int, _ market.Instrument) {
			if n < 2 {
				c.Replace(order, strategy.Terms{StopPrice: dollars(97 + market.Price(n))})
			}
		}, bought + ", 5 sell 10 at 97", 0},
		"a new stop fills at a close beyond it": {strategy.StopAt(dollars(85)), func(c *strategy.Context, n int, i market.Instrument) {
			if c.CancelAll(); n < 2 {
				c.Sell(i, tenUnits, strategy.StopAt(dollars(97+market.Price(n))))
			}
		}, bought + ", 5 sell 10 at 91", 1},
		"a lowered limit fills at its price at the open": {strategy.Limit(dollars(120)), func(c *strategy.Context, n int, _ market.Instrument) {
			if n < 2 {
				c.Replace(order, strategy.Terms{Price: dollars(102 - market.Price(n))})
			}
		}, bought + ", 5 sell 10 at 102", 1},
	} {
		t.Run(name, func(t *testing.T) {
			r, p := run(t, src, timedSettings(t, func(c *strategy.Context, n int, i market.Instrument) {
				switch n {
				case 0:
					c.Buy(i, tenUnits)
				case 1:
					order = c.Sell(i, tenUnits, tt.first)
				}
			}, tt.change, 3*24+15, 4*24+15, 5*24+15))
			if got := p.byDay(); got != tt.want || total(r.Loose.Skipped) != tt.skipped {
				t.Errorf("fills %q, skipped %v; want %q and %d", got, r.Loose.Skipped, tt.want, tt.skipped)
			}
		})
	}
}

func newYorkCalendar(t *testing.T) *calendar.Calendar {
	c, err := calendar.Lookup("XNYS")
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestTimerOrdersOnDailyBars(t *testing.T) {
	for name, tt := range map[string]struct {
		calendar bool
		hour     float64 // UTC, on 3 January
		tif      market.TIF
		want     string
		skipped  int
	}{
		"before the open":             {true, 14, market.IOC, "3 buy 10 at 104", 0},
		"in the session":              {true, 15, market.IOC, "4 buy 10 at 108", 1},
		"after the close":             {true, 22, market.IOC, "4 buy 10 at 108", 0},
		"without a calendar":          {false, 14, market.IOC, "4 buy 10 at 108", 1},
		"at the close":                {true, 20.5, market.AtClose, "3 buy 10 at 109", 0},
		"at the close, too late":      {true, 21.5, market.AtClose, "4 buy 10 at 102", 0},
		"at the close of a plain bar": {false, 20.5, market.AtClose, "3 buy 10 at 109", 0},
	} {
		t.Run(name, func(t *testing.T) {
			src := file(t, barHeader, "2024-01-02,100,105,99,104,99", "2024-01-03,104,110,103,109,99", "2024-01-04,108,109,101,102,99")
			if tt.calendar {
				src.Calendar = newYorkCalendar(t)
			}
			r, p := run(t, src, timedSettings(t, nil, func(c *strategy.Context, _ int, i market.Instrument) {
				c.Buy(i, tenUnits, strategy.TimeInForce(tt.tif))
			}, 48+tt.hour))
			if got := p.byDay(); got != tt.want || total(r.Loose.Skipped) != tt.skipped {
				t.Errorf("fills %q, skipped %v; want %q and %d", got, r.Loose.Skipped, tt.want, tt.skipped)
			}
		})
	}
}

func TestOrderAtTheCloseOfASession(t *testing.T) {
	bars := []string{barHeader, "2024-01-02T20:30:00Z,1,1,1,1,99", "2024-01-02T20:40:00Z,2,3,2,3,99", "2024-01-02T20:50:00Z,4,5,4,5,99", "2024-01-02T21:00:00Z,6,7,6,7,99"}
	trades := []string{"time,price,size", "2024-01-02T20:30:00Z,1,1", "2024-01-02T20:59:59Z,5,1", "2024-01-02T21:00:01Z,6,1"}
	for _, lines := range [][]string{bars, trades} {
		s := barSettings(t, func(c *strategy.Context, n int, b feeds.Bar) error {
			if n == 0 {
				c.Buy(b.Instrument, tenUnits, strategy.TimeInForce(market.AtClose))
			}
			return nil
		})
		src := file(t, lines...)
		if r, _ := run(t, src, s); r.Fills != 0 || r.RejectedBy["no closing time"] != 1 {
			t.Errorf("without a calendar: %d fills, rejects %v", r.Fills, r.RejectedBy)
		}
		src.Calendar = newYorkCalendar(t)
		if _, p := run(t, src, s); p.byDay() != "2 buy 10 at 5" {
			t.Errorf("%s: fills %q, want one at 5", lines[0], p.byDay())
		}
	}
}

func TestDailyBarsOfSeveralZonesFollowTheirDates(t *testing.T) {
	for _, tt := range []struct {
		signal, traded string // UTC offsets
		want           market.Price
		skipped        int
	}{
		{"-05:00", "+00:00", 51, 0},
		{"-05:00", "+09:00", 51, 0},
		{"+00:00", "-05:00", 51, 1}, // London closes after New York has opened on the same date
	} {
		var src backtest.Source
		for _, f := range [][2]string{{"A.csv", tt.signal}, {"B.csv", tt.traded}} {
			text := barHeader + "\n"
			for n := range 4 {
				text += fmt.Sprintf("2024-01-%02d 00:00:00%s,%[3]d,%[3]d,%[3]d,%[3]d,1\n", 8+n, f[1], 49+n)
			}
			src.Files = append(src.Files, filepath.Join(t.TempDir(), f[0]))
			if err := os.WriteFile(src.Files[len(src.Files)-1], []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		r, p := run(t, src, barSettings(t, func(c *strategy.Context, _ int, b feeds.Bar) error {
			if b.Instrument.Symbol() == "A" && b.Close == dollars(50) {
				c.Target(c.Instruments()[1], tenUnits)
			}
			return nil
		}))
		if len(p.fills) != 1 || p.fills[0].Price != dollars(tt.want) || total(r.Loose.Skipped) != tt.skipped {
			t.Errorf("%+v: fills %q, skipped %v", tt, p.texts(), r.Loose.Skipped)
		}
	}
}

func TestNodeFileLeavesPricesCurrentOnBars(t *testing.T) {
	buy := func(c *strategy.Context, n int, i market.Instrument) {
		if n == 0 {
			c.Target(i, market.Unit)
		}
	}
	weekdays := file(t, barHeader, "2024-01-04,100,100,100,100,1", "2024-01-05,100,100,100,100,1", "2024-01-08,100,100,100,100,1", "2024-01-09,100,100,100,100,1")
	trades := file(t, "time,price,size", "2024-01-01T10:00:05Z,100,1", "2024-01-01T10:00:45Z,100,1", "2024-01-01T10:01:25Z,100,1")
	for name, tt := range map[string]struct {
		src  backtest.Source
		bars time.Duration
		s    backtest.Settings
	}{
		"merged bars":       {weekdays, 7 * 24 * time.Hour, timedSettings(t, buy, nil)},
		"built bars":        {trades, 0, timedSettings(t, buy, nil)},
		"a timer on Monday": {weekdays, 0, timedSettings(t, nil, buy, 7*24+14)},
	} {
		s := withNodeFile(t, tt.s)
		s.Bars = tt.bars
		if r, _ := run(t, tt.src, s); r.Fills != 1 || len(r.Refused)+len(r.LapsedBy) > 0 {
			t.Errorf("%s: %d fills, refused %v, lapsed %v", name, r.Fills, r.Refused, r.LapsedBy)
		}
	}
}

func TestTrailingStopFollowsTheCloses(t *testing.T) {
	src := barsAfter100(t, "100,112,96,104", "104,110,100,109", "109,109,105,106", "106,107,103,105")
	for _, length := range []time.Duration{0, 7 * 24 * time.Hour} {
		s := timedSettings(t, nil, func(c *strategy.Context, _ int, i market.Instrument) {
			c.Buy(i, tenUnits, strategy.Trail(dollars(5)))
		}, 24.0001)
		s.Bars = length
		r, p := run(t, src, s)
		scenario.Want(t, []string{p.byDay(), fmt.Sprint(r.Replaces, r.Refused)}, "2 buy 10 at 100, 5 sell 10 at 104", "2 map[]")
	}
}
