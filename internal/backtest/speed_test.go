package backtest_test

import (
	"flag"
	"fmt"
	"reflect"
	"runtime"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/testing/recordings"
	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/protosma"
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

// BenchmarkBars reads a CSV file of minute bars and trades on it.
func BenchmarkBars(b *testing.B) {
	benchmark(b, randomWalk(b, *benchBars, time.Minute), settings(b, "sma", ""))
}

// BenchmarkBarsProtoactor is BenchmarkBars with the strategy as a protoactor-go actor.
func BenchmarkBarsProtoactor(b *testing.B) {
	benchmark(b, randomWalk(b, *benchBars, time.Minute), settings(b, "actor", "", protosma.Define("actor")))
}

func TestProtoactorStrategyBacktestsLikeTheNativeOne(t *testing.T) {
	src := randomWalk(t, 3000, time.Minute)
	_, want := run(t, src, settings(t, "sma", ""))
	s := settings(t, "sma", "")
	s.Defs["sma"] = protosma.Define("sma")
	if _, got := run(t, src, s); len(want.fills) < 50 || !reflect.DeepEqual(got.fills, want.fills) {
		t.Errorf("the actor's %d fills differ from the native %d", len(got.fills), len(want.fills))
	}
}

func BenchmarkTwentyYearsOfDailyBars(b *testing.B) {
	benchmark(b, randomWalk(b, 20*365, 24*time.Hour), settings(b, "sma", ""))
}

func BenchmarkManySymbols(b *testing.B) {
	benchmark(b, backtest.Source{Files: []string{recordings.Open(b, topsFile)}}, settings(b, "cross", ""))
}

func TestWorkFollowsEventsNotCalendarTime(t *testing.T) {
	const bars = 500
	for _, interval := range []time.Duration{time.Second, 7 * 24 * time.Hour} {
		src := randomWalk(t, bars, interval)
		result, _ := run(t, src, settings(t, "sma", ""))
		if most := 3*bars + 30*int(result.Orders); result.Orders == 0 || result.Steps() > most {
			t.Errorf("%v bars: %d steps for %d orders, want at most %d", interval, result.Steps(), result.Orders, most)
		}
		// Loss limits add a check per bar and two per day.
		if result, _ = run(t, src, withNodeFile(t, targets(t, 1))); result.Steps() > 25*bars {
			t.Errorf("%v bars with a node file: %d steps, want at most %d", interval, result.Steps(), 25*bars)
		}
	}
}

func TestWorkIsLinearInSymbols(t *testing.T) {
	allocated := func(symbols int) uint64 {
		lines := []string{"time,symbol,price,size"}
		for n := range symbols {
			lines = append(lines, fmt.Sprintf("2024-01-01T00:00:00Z,S%d,10,1", n))
		}
		src := file(t, lines...)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		run(t, src, settings(t, "cross", ""))
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	none := allocated(1)
	if few, many := allocated(500)-none, allocated(2000)-none; many > 6*few {
		t.Errorf("500 symbols allocate %d bytes and 2000 allocate %d, want about four times as much", few, many)
	}
}

func TestMemoryDoesNotGrowWithOrders(t *testing.T) {
	tier.Long(t)
	bars := soak.N(16_384, 1_000_000)
	var heap []int64
	s := barSettings(t, func(c *strategy.Context, n int, b feeds.Bar) error {
		c.Target(b.Instrument, market.Qty(n%2)*market.Unit)
		if n == bars/2 || n == bars-1 {
			var m runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&m)
			heap = append(heap, int64(m.HeapAlloc))
		}
		return nil
	})
	s.Observer = &counter{}
	result, _ := run(t, randomWalk(t, bars, time.Hour), s)
	// An order takes several kilobytes until it is retired.
	if perOrder := (heap[1] - heap[0]) / int64(bars/2); int(result.Fills) != bars-2 || perOrder > 250 {
		t.Errorf("%d fills, and the heap grew by %d bytes an order, want %d and at most 250", result.Fills, perOrder, bars-2)
	}
}
