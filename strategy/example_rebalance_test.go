package strategy_test

import (
	"fmt"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/strategytest"
)

// Risers divides half of its equity equally among the instruments whose last bar rose.
type Risers struct{}

func (*Risers) OnBars(c *strategy.Context, bars []feeds.Bar) error {
	weights := map[market.Instrument]float64{}
	for _, b := range bars {
		if b.Close > b.Open {
			weights[b.Instrument] = 0.5
		}
	}
	for i := range weights {
		weights[i] /= float64(len(weights))
	}
	c.Rebalance(weights) // an instrument without a weight gets a target of zero
	return nil
}

// With an equity of 100,000, each of two rising stocks gets 25,000.
func ExampleContext_Rebalance() {
	t := new(exampleT) // in a test, use its *testing.T
	defer t.finish()
	h := strategytest.Handle(t, &Risers{}, "ACME", "BOLT", "CRUX")

	effects := h.Tell(
		"bar ACME 99 100 99 100 5000",
		"bar BOLT 49 50 49 50 5000",
		"bar CRUX 21 21 20 20 5000",
	)
	for _, order := range effects.Placed {
		fmt.Println(order.Side, order.Qty, order.Instrument)
	}
	// Output:
	// buy 250 ACME@SIM
	// buy 500 BOLT@SIM
}
