package backtest

import (
	"errors"
	"io"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/market"
)

func TestRowCacheReturnsRowsUnchanged(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for name, value := range map[string]func() int64{
		"constant": func() int64 { return 7 },
		"cents":    func() int64 { return (r.Int64N(1000) - 500) * 1e7 },
		"any":      func() int64 { return int64(r.Uint64()) >> r.IntN(64) },
		"extreme":  func() int64 { return []int64{math.MinInt64, 0, math.MaxInt64}[r.IntN(3)] },
	} {
		price, qty := func() market.Price { return market.Price(value()) }, func() market.Qty { return market.Qty(value()) }
		for _, n := range []int{0, 1, chunkRows, 3*chunkRows + 5} {
			var cache rowCache
			rows := make([]history.Row, n)
			for i := range rows {
				rows[i] = []history.Row{
					{Kind: history.Bars, Start: market.Timestamp(value()), Open: price(), High: price(), Low: price(), Close: price(), Qty: qty()},
					{Kind: history.Trades, Price: price(), Qty: qty(), Aggressor: market.Sell},
					{Kind: history.Quotes, Bid: price(), BidQty: qty(), Ask: price(), AskQty: qty()},
				}[r.IntN(3)]
				rows[i].Time, rows[i].Series = market.Timestamp(value()), r.IntN(1<<18)
				cache.add(&rows[i])
			}
			reader := cache.reader()
			for i, want := range rows {
				if got, err := reader.Next(); err != nil || *got != want {
					t.Fatalf("%s: row %d of %d is %+v, %v, want %+v", name, i, n, got, err, want)
				}
			}
			if _, err := reader.Next(); !errors.Is(err, io.EOF) {
				t.Errorf("%s: got %v after %d rows, want EOF", name, err, n)
			}
		}
	}
}

func TestRowCacheDropsAllRowsWhenFull(t *testing.T) {
	cache := rowCache{size: maxCacheBytes}
	for range chunkRows + 1 {
		cache.add(&history.Row{Kind: history.Bars})
	}
	if !cache.overflowed || len(cache.chunks)+cache.lastRows > 0 {
		t.Errorf("overflowed is %v with %d chunks and %d rows, want true and none", cache.overflowed, len(cache.chunks), cache.lastRows)
	}
}
