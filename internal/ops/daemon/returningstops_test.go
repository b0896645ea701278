package daemon_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// reverse cancels all orders, and requests the opposite position with a bracket.
func (r *resendRig) reverse(c *strategy.Context) {
	c.CancelAll()
	r.exitShares(c, 20, strategy.StopLoss(r.level(3)))
}

func TestStopReturnsIfTheExitThatItWasCancelledForFails(t *testing.T) {
	tier.Long(t)
	entries := map[string]func(*resendRig){
		"bracket": (*resendRig).enterBracket,
		"plain stop": func(r *resendRig) {
			r.enter()
			r.placeStop(2)
		},
	}
	for name, enter := range entries {
		t.Run(name, func(t *testing.T) {
			forEachSide(t, func(r *resendRig) {
				enter(r)
				r.settles(stock(0), r.protected(2))
				r.rejectFor(2 * time.Second)
				r.do(r.reverse)
				r.Pass(3 * time.Second)
				r.expect(stock(0), 15*time.Second, r.protected(2))
				r.Pass(time.Second) // the position is listed as unprotected until the tick after the acceptance
				r.expectNoOperator()

				r.do(func(c *strategy.Context) { r.exitShares(c, 10) }) // the strategy does not know of the stop
				r.settles(stock(0), "holds 0")
			})
		})
	}
}

func TestReturnedStopClosesAPositionThatHasPassedIt(t *testing.T) {
	atBothBrokers(t, func(r *trader, i market.Instrument) {
		r.buyWithPlainStop(i, 10*share)
		r.rejectFor(5 * time.Second)
		r.do(func(c *strategy.Context) {
			c.Sell(i, 10*share) // the order of the two calls does not matter
			c.Cancel(c.Working(i)[0].Decision)
		})
		r.Pass(2 * time.Second)
		r.must(r.Move(i.Symbol(), 96*dollar))
		r.expect(i, 30*time.Second, "holds 0")
		r.target(i, 4*share) // a later position has no stop
		r.expectToStay(i, soon, "holds 4")
	})
}

func TestStopReturnsIfAnExitThatHasWaitedFails(t *testing.T) {
	tier.Long(t)
	withNight(t, alone, func(r *overnight) {
		r.begin()
		r.hold(true)
		r.dusk(func(c *strategy.Context) {
			c.CancelAll()
			sellTen(c)
		})
		r.rejectOrders(func(q nodetest.Request, _ time.Duration) bool { return !q.Stop })
		r.dawn(100*dollar, protected(10*share))
	})
}

func TestStopThatTheStrategyHasRemovedStaysAway(t *testing.T) {
	tier.Long(t)
	for name, exit := range map[string]func(*resendRig, *strategy.Context){
		"no exit":      func(*resendRig, *strategy.Context) {},
		"a part":       func(r *resendRig, c *strategy.Context) { r.exitShares(c, 4) },
		"a limit exit": func(r *resendRig, c *strategy.Context) { r.exitShares(c, 10, strategy.Limit(r.level(1))) },
	} {
		t.Run(name, func(t *testing.T) {
			forEachSide(t, func(r *resendRig) {
				r.enterBracket()
				r.settles(stock(0), r.protected(2))
				r.rejectFor(2 * time.Second)
				r.do(func(c *strategy.Context) {
					c.CancelAll()
					exit(r, c)
				})
				r.Pass(2 * time.Second)
				r.expectToStay(stock(0), 20*time.Second, r.held())
			})
		})
	}
}

func TestFailedExitBringsBackNoOutdatedStop(t *testing.T) {
	tier.Long(t)
	for name, c := range map[string]struct {
		meanwhile func(*trader, market.Instrument)
		want      string
	}{
		"of an earlier position": {func(r *trader, i market.Instrument) {
			r.target(i, 0)
			r.target(i, 10*share)
		}, "holds 10"},
		"of a bracket that has taken its profit": {func(r *trader, i market.Instrument) {
			r.target(i, 0)
			r.target(i, 10*share)
			r.do(func(c *strategy.Context) {
				c.Buy(i, 5*share, strategy.StopLoss(98*dollar), strategy.TakeProfit(101*dollar))
			})
			r.Pass(soon)
			r.moveTo(102 * dollar)
			r.settles(i, "holds 10")
		}, "holds 10"},
		"before a new level": {func(r *trader, i market.Instrument) { r.holdProtected(i, 10, 99) }, withStop(10, 99)},
	} {
		t.Run(name, func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				i := stock(0)
				r.start()
				r.buyWithPlainStop(i, 10*share)
				r.do((*strategy.Context).CancelAll)
				r.settles(i, "holds 10")
				c.meanwhile(r, i)
				r.rejectOrders(func(q nodetest.Request, _ time.Duration) bool { return !q.Stop })
				r.do(sellTen)
				r.Pass(soon)
				r.expectToStay(i, soon, c.want)
			})
		})
	}
}

func TestProtectKeepsItsStopIfTheNewPriceIsRefused(t *testing.T) {
	tier.Long(t)
	expectOneRefusal := func(r *trader, i market.Instrument, reason string) {
		if n := r.Log.Count("kind=refused instrument=" + i.String() + " reason=" + reason); n != 1 {
			r.t.Errorf("the strategy got %d refusals with %s, want 1", n, reason)
		}
	}
	t.Run("by the gate", func(t *testing.T) {
		withStocks(t, 1, func(r *trader) {
			i := stock(0)
			r.start()
			r.holdProtected(i, -10, 103)
			r.do(protectAt(i, -10, 1_000_000))
			r.expectToStay(i, 20*time.Second, withStop(-10, 103))
			r.expectOrdersReceived(2)
			r.do(func(c *strategy.Context) { c.Target(i, -12*share) })
			r.settles(i, withStop(-12, 103))
			expectOneRefusal(r, i, "LIVE_VALUE")
			r.holdProtected(i, -12, 102)
		}, shortSales...)
	})
	t.Run("while the stop makes way", func(t *testing.T) {
		withStocks(t, 1, func(r *trader) {
			i := stock(0)
			r.start()
			r.holdProtected(i, -10, 103)
			r.do(protectAt(i, -5, 1_000_000))
			r.settles(i, withStop(-5, 103))
			expectOneRefusal(r, i, "LIVE_VALUE")
		}, shortSales...)
	})
	t.Run("by the venue's minimum", func(t *testing.T) {
		withCoins(t, 1, func(r *trader) {
			i := coin(0)
			r.start()
			r.holdProtected(i, 10, 97)
			r.do(func(c *strategy.Context) { c.Target(i, 10*share, strategy.Protect(10*cent)) })
			r.expectToStay(i, 20*time.Second, withStop(10, 97))
			r.do(func(c *strategy.Context) { c.Target(i, 12*share) })
			r.settles(i, withStop(12, 97))
			expectOneRefusal(r, i, "STOP_TOO_SMALL")
			r.holdProtected(i, 12, 98)
		})
	})
}

func TestReturnedStopEndsWithTheStrategysOwn(t *testing.T) {
	atBothBrokers(t, func(r *trader, i market.Instrument) {
		r.buyWithPlainStop(i, 10*share)
		r.rejectFor(time.Second)
		r.do(func(c *strategy.Context) {
			c.CancelAll()
			c.Sell(i, 10*share)
		})
		r.Pass(2 * time.Second)
		r.settles(i, "holds 10, gtc sell 10 stop 97.03")
		var own strategy.Decision
		r.do(func(c *strategy.Context) { own = c.Sell(i, 10*share, strategy.StopAt(95*dollar)) })
		r.settles(i, withStop(10, 95))
		r.do(func(c *strategy.Context) { c.Cancel(own) })
		r.settles(i, "holds 10")
		r.expectAllProtected()
	})
}

func TestReturnedStopSparesALaterPosition(t *testing.T) {
	tier.Long(t)
	withCoins(t, 1, func(r *trader) {
		i := coin(0)
		r.start()
		r.buyWithPlainStop(i, 10*share)
		r.rejectFor(time.Second)
		r.do(func(c *strategy.Context) {
			c.CancelAll()
			c.Sell(i, 10*share)
		})
		r.Pass(2 * time.Second)
		r.settles(i, "holds 10, gtc sell 10 stop 97.03")
		r.do(func(c *strategy.Context) { c.Buy(i, 5*share, strategy.Limit(95*dollar)) })
		r.do(func(c *strategy.Context) { c.Sell(i, 10*share) })
		r.settles(i, "holds 0, gtc buy 5 limit 95")
		r.must(r.Move(i.Symbol(), 94*dollar))
		r.expect(i, soon, "holds 5")
		r.expectToStay(i, 10*time.Second, "holds 5")
	})
}

func TestStopStaysIfItsExitFailsBeforeTheOpen(t *testing.T) {
	tier.Long(t)
	withNight(t, alone, func(r *overnight) {
		r.begin()
		r.hold(true)
		r.dusk(func(c *strategy.Context) {
			c.CancelAll()
			c.Target(stock(0), 0, strategy.Within(-1, time.Minute))
		})
		r.dawn(100*dollar, protected(10*share))
	})
}
