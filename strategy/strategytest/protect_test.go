package strategytest_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/strategytest"
)

// protector holds a share for each dollar that the close is above 100, with a stop 5 below the close.
type protector struct{}

func (*protector) OnBar(c *strategy.Context, b feeds.Bar) error {
	const dollar = market.Price(market.Unit)
	c.Target(b.Instrument, market.Qty(b.Close-100*dollar), strategy.Protect(b.Close-5*dollar))
	return nil
}

func protectorWorld(t *testing.T, more ...string) *strategytest.W {
	def := strategy.Define("protector", func() *protector { return &protector{} })
	w := strategytest.New(t, backtest.TestRunner{}, def, strategytest.Setup{Bars: time.Second})
	w.Feed(strategytest.Lines(append([]string{
		"bar ACME 101 101 101 101 500", "bar ACME 101 101 101 101 500", "bar ACME 101 102 101 102 500", "bar ACME 102 102 102 102 500",
		"bar ACME 102 102 102 102 500", "bar ACME 102 102 102 102 500",
	}, more...)...))
	return w
}

func TestProtectLeavesOneStopForThePosition(t *testing.T) {
	if got, want := strategytest.Holdings(protectorWorld(t).Outcome()), "ACME 2, stop sell 2 ACME at 97"; got != want {
		t.Errorf("the venue holds [%s], want [%s]", got, want)
	}
}

func TestProtectSurvivesACrashAtEveryMessage(t *testing.T) {
	tier.Long(t)
	protectorWorld(t).CrashEach(strategytest.Crashes{Compare: true})
}

// A strategy that restarts while its stop is being moved must not wait for the end of the old order.
func TestExitFollowsACrashWhileAStopMoves(t *testing.T) {
	tier.Long(t)
	w := protectorWorld(t, "bar ACME 102 102 100 100 500", "bar ACME 100 100 100 100 500", "bar ACME 100 100 100 100 500")
	w.CrashEach(strategytest.Crashes{Compare: true})
}
