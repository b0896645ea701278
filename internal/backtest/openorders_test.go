package backtest_test

import (
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/util/meter"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// BenchmarkOpenOrders reports the CPU time of an order while each of 100, 1,000 and 4,000 symbols
// has one open. The time of a run without orders is subtracted.
func BenchmarkOpenOrders(b *testing.B) {
	const dollar, rounds = market.Price(market.Unit), 6
	sizes := [...]int{100, 1000, 4000}
	var data [len(sizes)]*backtest.Data
	for n, symbols := range sizes {
		var err error
		if data[n], err = backtest.Survey(b.Context(), wideBars(b, symbols, slices.Repeat([]int{100, 110}, rounds)...), nil); err != nil {
			b.Fatal(err)
		}
	}
	type placer func(c *strategy.Context, i market.Instrument, low bool)
	run := func(b *testing.B, d *backtest.Data, place placer) (cpu time.Duration, orders uint64) {
		s := settings(b, "script", "", strategy.Define("script", func() *onBar {
			return &onBar{do: func(c *strategy.Context, _ int, bar feeds.Bar) error {
				place(c, bar.Instrument, bar.Close == 100*dollar)
				return nil
			}}
		}))
		runtime.GC()
		m := meter.Start()
		result, err := d.Run(b.Context(), s)
		if err != nil || len(result.Refused) > 0 {
			b.Fatalf("error %v, refused %v", err, result.Refused)
		}
		return m.Stop().CPU, result.Orders
	}
	for _, kind := range []struct {
		name  string
		place placer
	}{
		{"market", func(c *strategy.Context, i market.Instrument, _ bool) {
			c.Target(i, market.Unit-c.Position(i).Qty)
		}},
		{"resting", func(c *strategy.Context, i market.Instrument, low bool) {
			if low {
				c.Buy(i, market.Unit, strategy.Limit(90*dollar), strategy.TimeInForce(market.GTC))
			} else {
				c.Cancel(c.Working(i)[0].Decision)
			}
		}},
		{"bracket", func(c *strategy.Context, i market.Instrument, low bool) {
			if low {
				c.Buy(i, market.Unit, strategy.StopLoss(105*dollar), strategy.Limit(120*dollar))
			}
		}},
		{"protect", func(c *strategy.Context, i market.Instrument, low bool) {
			c.Target(i, c.Position(i).Qty+market.Unit, strategy.Protect(50*dollar))
		}},
		{"protect-moving", func(c *strategy.Context, i market.Instrument, low bool) {
			level := 50 * dollar
			if low {
				level = 60 * dollar
			}
			c.Target(i, market.Unit, strategy.Protect(level))
		}},
	} {
		b.Run(kind.name, func(b *testing.B) {
			var perOrder [len(sizes)]float64
			for b.Loop() {
				for n := range sizes {
					idle, _ := run(b, data[n], func(*strategy.Context, market.Instrument, bool) {})
					busy, orders := run(b, data[n], kind.place)
					if int(orders) < rounds*sizes[n] {
						b.Fatalf("%d orders, want at least %d", orders, rounds*sizes[n])
					}
					perOrder[n] += float64(busy-idle) / float64(orders)
				}
			}
			for n, symbols := range sizes {
				b.ReportMetric(perOrder[n]/float64(b.N), fmt.Sprintf("ns/order-of-%d", symbols))
			}
			b.ReportMetric(perOrder[1]/perOrder[0], "1000/100")
			b.ReportMetric(perOrder[2]/perOrder[1], "4000/1000")
		})
	}
}

// BenchmarkProtectAgainstBrackets buys and sells each of 500 symbols twice in 11 bars, and reports the CPU
// time with Protect relative to that with brackets.
func BenchmarkProtectAgainstBrackets(b *testing.B) {
	const symbols, level = 500, 50 * market.Price(market.Unit)
	data, err := backtest.Survey(b.Context(), wideBars(b, symbols, slices.Repeat([]int{100}, 11)...), nil)
	if err != nil {
		b.Fatal(err)
	}
	run := func(enter func(*strategy.Context, market.Instrument)) float64 {
		s := settings(b, "script", "", strategy.Define("script", func() *onBar {
			return &onBar{do: func(c *strategy.Context, n int, bar feeds.Bar) error {
				switch n / symbols {
				case 0, 5:
					enter(c, bar.Instrument)
				case 3, 8:
					c.Target(bar.Instrument, 0)
				}
				return nil
			}}
		}))
		runtime.GC()
		m := meter.Start()
		if result, err := data.Run(b.Context(), s); err != nil || result.Fills != 4*symbols {
			b.Fatalf("error %v, %d fills; want %d", err, result.Fills, 4*symbols)
		}
		return float64(m.Stop().CPU)
	}
	var brackets, protect float64
	for b.Loop() {
		brackets += run(func(c *strategy.Context, i market.Instrument) { c.Buy(i, market.Unit, strategy.StopLoss(level)) })
		protect += run(func(c *strategy.Context, i market.Instrument) { c.Target(i, market.Unit, strategy.Protect(level)) })
	}
	b.ReportMetric(protect/float64(b.N), "ns/protect")
	b.ReportMetric(protect/brackets, "ratio")
}

// A live node starts a day at each midnight. The bar of day 12 repeats the key for the last time,
// on day 13. The order is retired seven days after day 14 starts, which is when the bar of day 20
// ends.
func TestOnceKeyExpiresOnlyUnusedAsOnLiveNodeWhateverElseTrades(t *testing.T) {
	const days = 32
	for _, size := range []struct{ symbols, traded int }{{1, 0}, {2, 1}, {100, 10}, {100, 70}} {
		var placed []int // the days on which the order was accepted
		run(t, wideBars(t, size.symbols, slices.Repeat([]int{100}, days)...), barSettings(t, func(c *strategy.Context, n int, b feeds.Bar) error {
			switch day, symbol := n/size.symbols, n%size.symbols; {
			case symbol < size.traded:
				c.Target(b.Instrument, market.Qty(1-day%2)*market.Unit)
			case symbol == size.traded:
				if int(c.Position(b.Instrument).Qty/market.Unit) > len(placed) {
					placed = append(placed, day-1)
				}
				if day <= 12 || day >= 20 {
					c.Buy(b.Instrument, market.Unit, strategy.Once("key"))
				}
			}
			return nil
		}))
		if want := []int{0, 20}; !slices.Equal(placed, want) {
			t.Errorf("%+v: the order was placed on days %v, want %v", size, placed, want)
		}
	}
}

// All entries fill at one instant, so the order manager gets all stops before it can handle any.
func TestEveryBracketOfLargePortfolioGetsItsStopAtOnce(t *testing.T) {
	const symbols = 2200
	result, _ := run(t, wideBars(t, symbols, 100, 100, 90), barSettings(t, func(c *strategy.Context, n int, b feeds.Bar) error {
		if n < symbols {
			c.Buy(b.Instrument, market.Unit, strategy.StopLoss(95*market.Price(market.Unit)))
		}
		return nil
	}))
	if result.Fills != 2*symbols || len(result.Refused) > 0 {
		t.Errorf("%d fills, refused %v; want %d fills and no refusal", result.Fills, result.Refused, 2*symbols)
	}
}
