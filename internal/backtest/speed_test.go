package backtest_test

import (
	"flag"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/testing/recordings"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

var benchBars = flag.Int("bars", 500_000, "number of bars in BenchmarkBars")

const topsFile = "iex_tops16_20170710.pcapng.gz"

// counter is an Observer that keeps nothing.
type counter struct{ fills int }

func (*counter) Start([]market.Contract, risk.Currencies) {}
func (*counter) Mark(market.Timestamp, int, market.Price) {}
func (c *counter) Fill(backtest.Fill)                     { c.fills++ }

func benchmark(b *testing.B, src backtest.Source, s backtest.Settings) {
	s.Observer = &counter{}
	b.ReportAllocs()
	var result backtest.Result
	for b.Loop() {
		result, _ = run(b, src, s)
	}
	b.ReportMetric(float64(result.Rows)*float64(b.N)/b.Elapsed().Seconds(), "rows/s")
	b.ReportMetric(float64(result.Fills), "fills")
}

// BenchmarkBars reads a CSV file of minute bars, twice as a backtest does, and trades on it.
func BenchmarkBars(b *testing.B) {
	benchmark(b, randomWalk(b, *benchBars, time.Minute), settings(b, "sma", ""))
}

func BenchmarkTwentyYearsOfDailyBars(b *testing.B) {
	benchmark(b, randomWalk(b, 20*365, 24*time.Hour), settings(b, "sma", ""))
}

func BenchmarkManySymbols(b *testing.B) {
	benchmark(b, backtest.Source{Files: []string{recordings.Open(b, topsFile)}}, settings(b, "cross", ""))
}
