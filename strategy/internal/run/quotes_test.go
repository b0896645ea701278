package run

import (
	"math/rand/v2"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

func TestTradableAgreesWithQuote(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	price := func() market.Price { return market.Price(r.IntN(4)) }
	for range 2000 {
		q := feeds.Quote{
			State: []feeds.State{feeds.Live, feeds.Stale}[r.IntN(2)],
			Bid:   feeds.Level{Price: price(), Qty: market.Qty(r.IntN(3))},
			Ask:   feeds.Level{Price: price(), Qty: market.Qty(r.IntN(3))},
			Range: feeds.PriceRange{Low: price(), High: price()},
		}
		if got, err := Tradable(&q), q.Tradable(); got != (err == nil) {
			t.Fatalf("%+v: tradable = %v, but Tradable = %v", q, got, err)
		}
	}
}
