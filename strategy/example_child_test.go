package strategy_test

import (
	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

type breakout struct{ watcher strategy.Child[feeds.Trade] }

func (s *breakout) OnStart(c *strategy.Context, _ strategy.Start) error {
	highs := strategy.Inbox(c, "highs", func(c *strategy.Context, t feeds.Trade) error {
		c.Target(t.Instrument, market.Unit)
		return nil
	})
	s.watcher = strategy.Spawn(c, "watcher", func() actors.Actor[feeds.Trade] {
		var high market.Price // reset by each restart
		return actors.Func[feeds.Trade](func(c *actors.Context[feeds.Trade], t feeds.Trade) error {
			if t.Price <= high {
				return nil
			}
			high = t.Price
			return highs.TellTraced(c.Trace(), t)
		})
	})
	return nil
}

func (s *breakout) OnTrade(c *strategy.Context, t feeds.Trade) error {
	s.watcher.Tell(c, t)
	return nil
}

// A child watches the trades and reports each new high, on which the strategy buys.
func ExampleSpawn() {
	strategy.Define("breakout", func() *breakout { return &breakout{} })
}
