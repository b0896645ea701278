package backtest_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// thinBars writes bars from rows such as "100 101 99 100 30", which give the open, high, low, close
// and volume. With a negative sign the prices are mirrored around 100.
func thinBars(t *testing.T, length time.Duration, sign int, rows ...string) backtest.Source {
	t.Helper()
	lines := []string{barHeader}
	for n, row := range rows {
		var p [4]int
		var volume int
		if _, err := fmt.Sscan(row, &p[0], &p[1], &p[2], &p[3], &volume); err != nil {
			t.Fatal(err)
		}
		for k := range p {
			p[k] = 100 + sign*(p[k]-100)
		}
		at := start.Add(time.Duration(n) * length).Format(time.RFC3339)
		lines = append(lines, fmt.Sprintf("%s,%d,%d,%d,%d,%d", at, p[0], max(p[1], p[2]), min(p[1], p[2]), p[3], volume))
	}
	return file(t, lines...)
}

// mirror trades long, or with a negative sign short at prices that are mirrored around 100.
type mirror struct {
	*strategy.Context
	i    market.Instrument
	sign int
}

func (m mirror) price(p int) market.Price { return market.Price(100+m.sign*(p-100)) * 1e9 }

func (m mirror) target(qty int, options ...strategy.TargetOption) {
	m.Target(m.i, market.Qty(m.sign*qty)*market.Unit, options...)
}

func (m mirror) enter(qty int, options ...strategy.PlaceOption) {
	if m.sign > 0 {
		m.Buy(m.i, market.Qty(qty)*market.Unit, options...)
	} else {
		m.Sell(m.i, market.Qty(qty)*market.Unit, options...)
	}
}

// Each fill is written as the number of its bar, the signed quantity of a long trade, and its price.
func TestFillsTakeAtMostTheVolumeOfTheirBar(t *testing.T) {
	type steps = map[int]func(mirror)
	const day, deep = 24 * time.Hour, "100 100 100 100 1000"
	flat := func(volume int) string { return fmt.Sprint("100 100 100 100 ", volume) }
	gtc := strategy.TimeInForce(market.GTC)
	for name, tc := range map[string]struct {
		length time.Duration
		bars   []string
		steps  steps
		want   string
	}{
		"the rest of a market order is cancelled": {
			day, []string{deep, flat(30), deep}, steps{0: func(m mirror) { m.enter(100) }}, "1 30 100",
		},
		"an order waits for a bar with volume": {
			day, []string{deep, flat(0), "101 101 101 101 500"}, steps{0: func(m mirror) { m.target(100) }}, "2 100 101",
		},
		"two orders share a bar": {
			day, []string{deep, flat(30), deep}, steps{0: func(m mirror) { m.enter(20); m.enter(21) }}, "1 20 100, 1 10 100",
		},
		"fill or kill": {
			day,
			[]string{deep, flat(30), deep},
			steps{0: func(m mirror) { m.enter(31, strategy.Limit(m.price(101)), strategy.TimeInForce(market.FOK)) }},
			"",
		},
		"a limit order rests": {
			day,
			[]string{deep, "100 100 97 99 30", "99 100 97 99 50", "99 100 97 99 50"},
			steps{0: func(m mirror) { m.enter(100, strategy.Limit(m.price(98)), gtc) }},
			"1 30 98, 2 50 98, 3 20 98",
		},
		"an entry ends at its deadline": {
			day, []string{deep, flat(30), deep}, steps{0: func(m mirror) { m.target(100) }}, "1 30 100",
		},
		"an entry continues within its deadline": {
			time.Minute,
			[]string{deep, flat(30), flat(30), deep, deep},
			steps{0: func(m mirror) { m.target(100) }},
			"1 30 100, 2 30 100, 3 40 100",
		},
		"an entry by weight continues too": {
			time.Minute,
			[]string{deep, flat(30), flat(30), deep, deep},
			steps{0: func(m mirror) { m.TargetWeight(m.i, 0.1*float64(m.sign)) }},
			"1 30 100, 2 30 100, 3 40 100",
		},
		"an exit continues": {
			day,
			[]string{deep, deep, flat(30), flat(0), "90 90 90 90 50", "80 80 80 80 50", deep},
			steps{0: func(m mirror) { m.target(100) }, 1: func(m mirror) { m.target(0) }},
			"1 100 100, 2 -30 100, 4 -50 90, 5 -20 80",
		},
		"a stop continues": {
			day,
			[]string{deep, deep, "100 100 90 92 30", "91 99 91 99 50", "99 99 99 99 50", deep},
			steps{0: func(m mirror) { m.target(100, strategy.Protect(m.price(95))) }},
			"1 100 100, 2 -30 95, 3 -50 91, 4 -20 99",
		},
		"a stop covers the part that filled": {
			day,
			[]string{deep, flat(30), "100 100 90 92 1000", deep},
			steps{0: func(m mirror) { m.target(100, strategy.Protect(m.price(95))) }},
			"1 30 100, 2 -30 95",
		},
		"a stop returns for the rest of an exit": {
			day,
			[]string{deep, deep, flat(30), flat(10), "100 100 90 92 1000", deep},
			steps{0: func(m mirror) { m.target(100, strategy.Protect(m.price(95))) }, 1: func(m mirror) { m.target(50, strategy.Protect(m.price(95))) }},
			"1 100 100, 2 -30 100, 3 -10 100, 4 -10 100, 4 -50 95",
		},
		"a bracket's stop in the entry bar": {
			day,
			[]string{deep, "100 100 90 92 40", "91 91 91 91 1000", deep},
			steps{0: func(m mirror) { m.enter(30, strategy.StopLoss(m.price(95)), strategy.TakeProfit(m.price(110))) }},
			"1 30 100, 1 -10 95, 2 -20 91",
		},
		"a bracket's take-profit, and its stop for the rest": {
			day,
			[]string{deep, deep, "100 112 100 105 30", "105 105 90 92 1000", deep},
			steps{0: func(m mirror) { m.enter(100, strategy.StopLoss(m.price(95)), strategy.TakeProfit(m.price(110))) }},
			"1 100 100, 2 -30 110, 3 -70 95",
		},
		"a bracket whose entry fills in parts": {
			day,
			[]string{deep, "100 100 97 99 30", "99 100 97 99 1000", "99 99 90 92 1000", deep},
			steps{0: func(m mirror) { m.enter(100, strategy.Limit(m.price(98)), gtc, strategy.StopLoss(m.price(95))) }},
			"1 30 98, 2 70 98, 3 -100 95",
		},
	} {
		for _, sign := range []int{1, -1} {
			t.Run(fmt.Sprint(name, sign), func(t *testing.T) {
				s := barSettings(t, func(c *strategy.Context, n int, b feeds.Bar) error {
					if step := tc.steps[n]; step != nil {
						step(mirror{c, b.Instrument, sign})
					}
					return nil
				})
				s.Cash = money(t, "100000")
				result, p := run(t, thinBars(t, tc.length, sign, tc.bars...), s)
				var fills []string
				for _, f := range p.fills {
					fills = append(fills, fmt.Sprint(int(f.Time.Time().Sub(start)/tc.length), int(f.Qty/market.Unit)*int(f.Side.Sign())*sign,
						100+sign*(int(f.Price/1e9)-100)))
				}
				if got := strings.Join(fills, ", "); got != tc.want || result.Open > 0 || result.Rejected > 0 {
					t.Errorf("fills %q, %d open orders, rejects %v; want %q and none", got, result.Open, result.RejectedBy, tc.want)
				}
			})
		}
	}
}

func TestIgnoreVolumeFillsWhole(t *testing.T) {
	s := targets(t, 100)
	s.IgnoreVolume = true
	result, p := run(t, thinBars(t, time.Hour, 1, "100 100 100 100 5", "101 101 101 101 0"), s)
	if scenario.Want(t, p.texts(), "2024-01-01T01:00 buy 100 at 101"); len(result.Loose.Limited) > 0 {
		t.Errorf("limited = %v, want none", result.Loose.Limited)
	}
}

// A sale of which the bar takes 10 shares pays for 1,000, not for the 9,500 of the purchase.
func TestThinSaleDoesNotPayForAPurchase(t *testing.T) {
	s := scriptSettings(t, func(c *strategy.Context, day int, b feeds.Bar) {
		switch aaa := instrumentNamed(c, "AAA"); {
		case b.Instrument != aaa:
		case day == 1:
			c.Target(aaa, 95*market.Unit)
		case day == 2:
			c.Sell(aaa, 95*market.Unit)
			c.Buy(instrumentNamed(c, "BBB"), 95*market.Unit)
		}
	})
	s.Cash = money(t, "10000")
	result, p := run(t, file(t, "Date,Symbol,Close,Volume", "2024-01-01,AAA,100,500", "2024-01-01,BBB,100,500", "2024-01-02,AAA,100,500",
		"2024-01-02,BBB,100,500", "2024-01-03,AAA,100,10", "2024-01-03,BBB,100,500"), s)
	scenario.Want(t, p.trades(), "AAA buy 95 at 100", "AAA sell 10 at 100")
	wantCounts(t, "rejects", result.RejectedBy, map[string]uint64{backtest.ReasonCash: 1})
}
