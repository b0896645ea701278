package backtest_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// barScript calls a function with each bar and the number of its day, from 1.
type barScript struct {
	on func(c *strategy.Context, day int, b feeds.Bar)
}

func (s *barScript) OnBar(c *strategy.Context, b feeds.Bar) error {
	s.on(c, b.Start.Time().UTC().Day(), b)
	return nil
}

func scriptSettings(t testing.TB, on func(c *strategy.Context, day int, b feeds.Bar)) backtest.Settings {
	t.Helper()
	return settings(t, "barscript", "", strategy.Define("barscript", func() *barScript { return &barScript{on} }))
}

// dailyBars writes a file from lines such as "2 AAA 100 101", which give the day of January, the
// symbol, the open and the close.
func dailyBars(t testing.TB, lines ...string) backtest.Source {
	t.Helper()
	rows := []string{"Date,Symbol,Open,High,Low,Close,Volume"}
	for _, line := range lines {
		var day, open, last int
		var symbol string
		if _, err := fmt.Sscan(line, &day, &symbol, &open, &last); err != nil {
			t.Fatal(err)
		}
		rows = append(rows, fmt.Sprintf("2024-01-%02d,%s,%d,%d,%d,%d,1000", day, symbol, open, max(open, last), min(open, last), last))
	}
	return file(t, rows...)
}

func instrumentNamed(c *strategy.Context, symbol market.Symbol) market.Instrument {
	all := c.Instruments()
	return all[slices.IndexFunc(all, func(i market.Instrument) bool { return i.Symbol() == symbol })]
}

// funds returns the equity, the cash and the unrealised PnL in i.
func funds(t testing.TB, c *strategy.Context, i market.Instrument) string {
	t.Helper()
	equity, errEquity := c.Equity()
	cash, errCash := c.Cash()
	open, errOpen := c.Unrealised(i)
	if errEquity != nil || errCash != nil || errOpen != nil {
		t.Errorf("at %v: %v, %v, %v", c.Now(), errEquity, errCash, errOpen)
	}
	return fmt.Sprint(equity, " ", cash, " ", open)
}

func TestEquityIsAtTheClosesOfAllBarsThatEndTogether(t *testing.T) {
	src := dailyBars(t, "1 AAA 100 100", "1 BBB 50 50", "2 AAA 100 110", "2 BBB 50 45", "3 AAA 120 130", "4 AAA 130 130", "4 BBB 40 40")
	var got []string
	s := scriptSettings(t, func(c *strategy.Context, day int, b feeds.Bar) {
		got = append(got, funds(t, c, b.Instrument))
		switch {
		case day == 1 && b.Instrument.Symbol() == "AAA":
			c.Target(b.Instrument, 10*market.Unit)
		case day == 1:
			c.Target(b.Instrument, -20*market.Unit)
		case day == 2 && b.Instrument.Symbol() == "AAA":
			c.Target(b.Instrument, 0)
		}
	})
	s.Equity, s.TakerFee = money(t, "10000"), new(market.Percent)
	run(t, src, s)
	want := []string{
		"10000 10000 0", "10000 10000 0",
		"10180 9980 100", "10180 9980 100", // two fees of 10
		"10268 11168 0", // BBB has no bar, and keeps its price
		"10368 11168 0", "10368 11168 200",
	}
	if !slices.Equal(got, want) {
		t.Errorf("equity, cash and unrealised PnL:\n%q, want\n%q", got, want)
	}
}
