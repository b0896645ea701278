package rotation_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/rotation"
	"github.com/failshut/failshut/strategy/strategytest"
)

func TestRotatesIntoTheLeader(t *testing.T) {
	w := strategytest.New(t, failshut.World(), strategy.Define("rotation", rotation.New), strategytest.Setup{
		Params: "{lookback: 1, top: 1, every: 1, weight: 0.5}", Symbols: []string{"ACME", "BOLT"}, Bars: time.Second, Cash: "1000",
	})
	w.Feed(strategytest.Lines(`
		bar ACME 10 10 10 10 500
		bar BOLT 20 20 20 20 500
		bar ACME 10 10 10 10 500
		bar BOLT 20 25 20 25 500 # leads: 500 buys 20
		bar ACME 10 12 10 12 500 # leads: the equity is 1,040, and 520 buys 43
		bar BOLT 25 27 25 27 500
		bar ACME 12 12 12 12 500
		bar BOLT 27 27 27 27 500`))
	w.ExpectOrder(strategytest.Buy("BOLT", "20"))
	w.ExpectOrder(strategytest.Sell("BOLT", "20"))
	w.ExpectOrder(strategytest.Buy("ACME", "43"))
	w.ExpectNoMore()
	w.CrashEach(strategytest.Crashes{Stride: soak.N(2, 1)})
}

// crashing panics at a bar that closes at 11.
type crashing struct{ rotation.Rotation }

func (s *crashing) OnBars(c *strategy.Context, bars []feeds.Bar) error {
	if bars[0].Close.String() == "11" {
		panic("planted")
	}
	return s.Rotation.OnBars(c, bars)
}

func TestRestartKeepsThePeriod(t *testing.T) {
	def := strategy.Define("crashing", func() *crashing { return &crashing{rotation.Rotation{Top: 1, Every: 100, Weight: 0.5}} })
	w := strategytest.New(t, failshut.World(), def, strategytest.Setup{Bars: time.Second, Cash: "1000"})
	w.Feed(strategytest.Lines(`
		bar ACME 10 10 10 10 500 # 500 buys 50
		bar ACME 10 10 10 10 500
		bar ACME 10 11 10 11 500
		bar ACME 20 20 20 20 500 # a rebalance would sell 13
		bar ACME 20 40 20 40 500
		bar ACME 40 40 40 40 500`))
	w.ExpectOrder(strategytest.Buy("ACME", "50"))
	w.ExpectNoMore()
}
