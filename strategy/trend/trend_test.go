package trend_test

import (
	"testing"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/strategytest"
	"github.com/failshut/failshut/strategy/trend"
)

func TestTrendIsPublishedOnEveryTrade(t *testing.T) {
	w := strategytest.New(t, failshut.World(), strategy.Define("trend", trend.New), strategytest.Setup{Params: "{fast: 1, slow: 2}"})
	w.Feed(strategytest.Lines("trade ACME 100 1", "trade ACME 101 1", "trade ACME 102 1", "trade ACME 100 1"))
	w.ExpectSignals("trend.ACME", "up", "up", "down")
	w.ExpectNoMore()
}

func TestFollowerClosesItsPositionWhenSignalsStop(t *testing.T) {
	w := strategytest.New(t, failshut.World(), strategy.Define("follower", trend.NewFollower), strategytest.Setup{Params: "{qty: 2, max_age: 1s}"})
	w.Feed(strategytest.Lines(`
		quote ACME 99.99 10 100.01 10
		signal trend.ACME up
		lost trend.ACME
		wait 900ms
		signal trend.ACME up # already long
		wait 1100ms
		quote ACME 99.99 10 100.01 10`))
	w.ExpectOrder(strategytest.Buy("ACME", "2"))
	w.ExpectOrder(strategytest.Sell("ACME", "2"))
	w.ExpectNoMore()
	w.Twice()
	w.CrashEach(strategytest.Crashes{})
}
