package strategy_test

import (
	"fmt"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/strategytest"
)

// News holds Qty while the latest score is above one half.
type News struct{ Qty market.Qty }

func (s *News) OnStart(c *strategy.Context, _ strategy.Start) error {
	strategy.Answer(c, "score", func(c *strategy.Context, score float64) (market.Qty, error) {
		var want market.Qty
		if score > 0.5 {
			want = s.Qty
		}
		c.Target(c.Instruments()[0], want)
		return want, nil
	})
	return nil
}

func ExampleAnswer() {
	t := new(exampleT) // in a test, use its *testing.T
	defer t.finish()
	h := strategytest.Handle(t, &News{Qty: 10 * market.Unit})

	e := h.Tell("quote ACME 99.99 50 100 50", "send score 0.8", "send score true")
	fmt.Println("orders:", len(e.Placed))
	fmt.Println("reply:", e.Messages[0].Reply)
	fmt.Println(e.Messages[1].Err)
	// Output:
	// orders: 1
	// reply: "10"
	// invalid data for topic score: found true, want a number
}
