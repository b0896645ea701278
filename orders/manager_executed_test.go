package orders_test

import (
	"fmt"
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

func TestOrderCountsAsExecutedOnceItAddsRisk(t *testing.T) {
	for name, c := range map[string]struct {
		held  market.Qty
		fills []market.Qty // of a purchase of ten
		want  int
	}{
		"entry":                       {0, []market.Qty{4, 6}, 1},
		"addition":                    {5, []market.Qty{4, 6}, 1},
		"exit":                        {-10, []market.Qty{4, 6}, 0},
		"partial exit":                {-15, []market.Qty{10}, 0},
		"reversal":                    {-5, []market.Qty{10}, 1},
		"reversal in parts":           {-5, []market.Qty{3, 3, 4}, 1},
		"reversal that rests at zero": {-5, []market.Qty{5, 2, 3}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			if c.held != 0 {
				b.adjustBy(c.held)
			}
			before := b.told.deeds[risk.Executed]
			n := b.workingOrder()
			var cum market.Qty
			for i, shares := range c.fills {
				cum += shares
				b.hear(fill(n, fmt.Sprint("x", i), cum*market.Unit, shares*market.Unit))
			}
			if !b.saw(orders.EventFill) || b.told.deeds[risk.Executed]-before != c.want {
				t.Errorf("the gate was told %v, want %d executions", b.told.deeds, c.want)
			}
		})
	}
}
