package strategy_test

import (
	"fmt"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/strategytest"
)

// NewHigh buys when a trade exceeds the highest price that it has seen.
type NewHigh struct {
	strategy.Saved[struct{ High market.Price }]
	trades int // an unsaved field
}

func (s *NewHigh) OnTrade(c *strategy.Context, t feeds.Trade) error {
	s.trades++
	if s.State.High != 0 && t.Price > s.State.High {
		c.Target(t.Instrument, 10*market.Unit)
	}
	s.State.High = max(s.State.High, t.Price)
	return nil
}

// State survives a restart, and unsaved fields do not.
func ExampleSaved() {
	t := new(exampleT) // in a test, use its *testing.T
	defer t.finish()
	before := &NewHigh{}
	strategytest.Handle(t, before).Tell("trade ACME 105 1", "trade ACME 100 1")

	// A node makes these calls itself: Snapshot when it commits, and Restore after a restart.
	saved, err := before.Snapshot()
	if err != nil {
		panic(err)
	}
	after := &NewHigh{}
	if err := after.Restore(saved); err != nil {
		panic(err)
	}
	fmt.Println("before: high", before.State.High, "trades", before.trades)
	fmt.Println("after:  high", after.State.High, "trades", after.trades)

	h := strategytest.Handle(t, after)
	fmt.Println("orders at 104:", len(h.Tell("trade ACME 104 1").Placed))
	fmt.Println("orders at 106:", len(h.Tell("trade ACME 106 1").Placed))
	// Output:
	// before: high 105 trades 2
	// after:  high 105 trades 0
	// orders at 104: 0
	// orders at 106: 1
}
