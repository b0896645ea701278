package backtest_test

import (
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// BenchmarkOpenOrders reports the cost of an order while every symbol has one open. The time of a
// run without orders is subtracted.
func BenchmarkOpenOrders(b *testing.B) {
	sizes := [2]int{1000, 4000}
	var data [2]*backtest.Data
	for n, symbols := range sizes {
		var err error
		if data[n], err = backtest.Survey(b.Context(), wideBars(b, symbols, 100, 101, 99, 102, 98, 103, 97, 104), nil); err != nil {
			b.Fatal(err)
		}
	}
	timed := func(d *backtest.Data, params string, fills int) time.Duration {
		s := settings(b, "sma", params)
		runtime.GC()
		began := time.Now()
		if result, err := d.Run(b.Context(), s); err != nil || int(result.Fills) != fills {
			b.Fatalf("%d fills and the error %v, want %d fills", result.Fills, err, fills)
		}
		return time.Since(began)
	}
	var perOrder [2]float64
	for b.Loop() {
		for n, symbols := range sizes {
			took := timed(data[n], "{fast: 1, slow: 2}", 6*symbols) - timed(data[n], "{fast: 1, slow: 9}", 0)
			perOrder[n] += float64(took) / float64(6*symbols)
		}
	}
	for n, symbols := range sizes {
		b.ReportMetric(perOrder[n]/float64(b.N), fmt.Sprintf("ns/order-of-%d", symbols))
	}
	b.ReportMetric(perOrder[1]/perOrder[0], "ratio")
}

// A portfolio's order manager gets a tick only every few days, and must still count each day.
func TestPortfolioKeepsOnceKeyForAWeek(t *testing.T) {
	const symbols, traded, days = 400, 70, 12
	var placed []int // the days on which the order was accepted
	result, _ := run(t, wideBars(t, symbols, slices.Repeat([]int{100}, days)...), barSettings(t, func(c *strategy.Context, n int, b feeds.Bar) error {
		switch day, symbol := n/symbols, n%symbols; {
		case symbol < traded:
			c.Target(b.Instrument, market.Qty(1-day%2)*market.Unit)
		case symbol == traded:
			if int(c.Position(b.Instrument).Qty/market.Unit) > len(placed) {
				placed = append(placed, day-1)
			}
			c.Buy(b.Instrument, market.Unit, strategy.Once("key"))
		}
		return nil
	}))
	if len(placed) != 2 || placed[0] != 0 || placed[1] < 8 {
		t.Errorf("the order was placed on days %v with %d repeats, want day 0 and again a week after its fill", placed, result.Repeated)
	}
}
