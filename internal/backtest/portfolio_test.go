package backtest_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/backtest"
)

// wideBars returns daily bars of the symbols S0000, S0001 and so on, each at one price a day.
func wideBars(t testing.TB, symbols int, prices ...int) backtest.Source {
	lines := []string{"Symbol," + barHeader}
	for day, p := range prices {
		for n := range symbols {
			lines = append(lines, fmt.Sprintf("S%04d,%s,%[3]d,%[3]d,%[3]d,%[3]d,1000", n, start.AddDate(0, 0, day).Format(time.DateOnly), p))
		}
	}
	return file(t, lines...)
}

// The time for each symbol must not grow with their number.
func BenchmarkOrdersInManySymbols(b *testing.B) {
	for _, symbols := range []int{1000, 4000, 8000} {
		b.Run(fmt.Sprint(symbols), func(b *testing.B) {
			src := wideBars(b, symbols, 100, 101, 99, 102, 98, 103, 97, 104)
			for b.Loop() {
				if result, _ := run(b, src, settings(b, "sma", "{fast: 1, slow: 2}")); result.Fills != uint64(6*symbols) {
					b.Fatalf("%d fills and the failures %v, want %d fills", result.Fills, result.Failures, 6*symbols)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*symbols), "µs/symbol")
		})
	}
}
