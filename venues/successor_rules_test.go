package venues

import (
	"testing"

	"github.com/failshut/failshut/market"
)

func TestOnlyATighterSuccessorForTheSameQuantityKeepsItsPrice(t *testing.T) {
	stop := func(qty market.Qty, price market.Price) Order {
		return Order{Side: market.Sell, Qty: qty, StopPrice: price}
	}
	for name, c := range map[string]struct {
		successor Order
		want      market.Price
	}{
		"tighter":                   {stop(10, 98), 98},
		"looser":                    {stop(10, 94), 0},
		"tighter, for fewer shares": {stop(6, 98), 0},
		"tighter, for more shares":  {stop(20, 98), 0},
	} {
		if got := tightenedPrice([]Order{stop(10, 96), c.successor}); got != c.want {
			t.Errorf("%s: the price is %d, want %d", name, got, c.want)
		}
	}
}
