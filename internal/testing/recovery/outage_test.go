package recovery

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

const protected = "holds 10, gtc sell 10 stop 95"

func (r *rig) enter(c *strategy.Context) { c.Target(r.i, ten, strategy.Protect(95*dollar)) }
func (r *rig) buy(c *strategy.Context)   { c.Buy(r.i, ten) }
func (r *rig) sell(c *strategy.Context)  { c.Sell(r.i, ten) }
func (r *rig) exit(c *strategy.Context)  { c.Target(r.i, 0) }

// afterPurchase makes OnFill set a timer, which a replay of bars therefore does not.
func (r *rig) afterPurchase(d time.Duration) {
	r.fill = func(c *strategy.Context, f strategy.Fill) {
		if f.Side == market.Buy {
			c.After("timer", d)
		}
	}
}

// outage lasts from now to 4:02. The minutes 1 to 3 close at the given prices.
func (r *rig) outage(lost nodetest.Service, closes ...market.Price) {
	r.Disconnect(lost, time.Until(r.begins.Add(4*time.Minute+2*time.Second)))
	for n, price := range closes {
		r.print(1+n, 30, price)
	}
	r.at(4, 2)
}

func TestExitOfAMissedBarFollowsALossOfTheNetwork(t *testing.T) {
	run(t, allSingle, func(r *rig) {
		r.bars[2] = r.exit
		r.begin(r.enter, protected)
		r.outage(nodetest.OrderEntry|nodetest.MarketData, 101, 102, 103)
		r.expect(4, 55, "holds 0")
		r.print(4, 56, 104)
		r.at(5, 5)
		r.expectBars("1: 101 holding 10", "2: 102 holding 10", "3: 103 holding 0", "4: 104 holding 0")
		r.expectExactReplay()
	})
}

func TestMissedBarsCloseAShortAndOpenNothing(t *testing.T) {
	run(t, []setup{alpaca}, func(r *rig) {
		r.bars[1] = r.buy
		r.bars[2] = r.buy
		r.begin(func(c *strategy.Context) {
			c.Target(r.i, -ten, strategy.Protect(105*dollar))
		}, "holds -10, gtc buy 10 stop 107.62") // Alpaca adds a limit to the stop
		r.outage(nodetest.LiveData, 101, 102, 103)
		r.expect(4, 55, "holds 0")
	})
}

func TestLatestMissedBarEnters(t *testing.T) {
	run(t, bothVenues, func(r *rig) {
		r.bars[3] = r.enter
		r.begin(nil, "holds 0")
		r.outage(nodetest.LiveData, 101, 102, 103)
		r.expect(4, 55, protected)
	})
}

func TestMissedBarMovesAStop(t *testing.T) {
	run(t, bothVenues, func(r *rig) {
		r.bars[2] = func(c *strategy.Context) { c.Target(r.i, ten, strategy.Protect(98*dollar)) }
		r.begin(r.enter, protected)
		r.outage(nodetest.OrderEntry|nodetest.MarketData, 101, 102, 103)
		r.expect(4, 55, "holds 10, gtc sell 10 stop 98")
	})
}

func TestMissedBarsSeeThePositionBeforeAStopFilled(t *testing.T) {
	run(t, bothVenues, func(r *rig) {
		r.bars[2] = r.sell
		r.begin(r.enter, protected)
		r.outage(nodetest.LiveData, 101, 102, 94)
		r.expect(4, 55, "holds 0")
		r.expectBars("1: 101 holding 10", "2: 102 holding 10", "3: 94 holding 0")
	})
}

func TestExitsDoNotWaitForMissedBars(t *testing.T) {
	for name, begin := range map[string]func(*rig){
		"timer": func(r *rig) {
			r.afterPurchase(3*time.Minute + 45*time.Second)
			r.timer = r.sell
			r.begin(r.enter, protected)
		},
		"standing target": func(r *rig) {
			r.afterPurchase(time.Minute)
			r.timer = r.exit
			r.begin(r.enter, protected)
		},
		"take-profit": func(r *rig) {
			r.begin(func(c *strategy.Context) {
				c.Buy(r.i, ten, strategy.StopLoss(95*dollar), strategy.TakeProfit(104*dollar))
			}, protected)
		},
		"OnTrade and OnFill": func(r *rig) {
			r.trade = func(c *strategy.Context, t feeds.Trade) {
				if t.Price == 105*dollar {
					c.Sell(r.i, market.Unit, strategy.Once("first"))
				}
			}
			r.fill = func(c *strategy.Context, f strategy.Fill) {
				if f.Side == market.Sell {
					r.exit(c)
				}
			}
			r.begin(r.enter, protected)
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, bothVenues, func(r *rig) {
				begin(r)
				r.failBars.Store(true)
				r.outage(nodetest.LiveData, 101, 102, 103)
				r.print(4, 45, 105)
				r.expect(4, 48, "holds 0")
				r.expectBars()
			})
		})
	}
}

func TestMissedBarsThatFailPageAndBlockEntries(t *testing.T) {
	run(t, bothVenues, func(r *rig) {
		r.afterPurchase(4*time.Minute + 30*time.Second)
		r.timer = r.buy
		r.bars[4] = r.exit
		r.begin(r.enter, protected)
		r.failBars.Store(true)
		r.outage(nodetest.LiveData, 101, 102, 103)
		r.print(4, 50, 104)
		r.print(5, 50, 105)
		r.expect(6, 5, protected)
		if !r.alerts("past bars") {
			r.t.Error("no alert names the past bars")
		}
		r.failBars.Store(false)
		r.expect(6, 55, "holds 0")
		r.expectBars("1: 101 holding 10", "2: 102 holding 10", "3: 103 holding 10", "4: 104 holding 10", "5: 105 holding 0")
		r.expectExactReplay()
	})
}

func TestMissedBarWithdrawsNoLaterExit(t *testing.T) {
	for name, exit := range map[string]func(*rig, *strategy.Context){
		"target": (*rig).exit,
		"order":  (*rig).sell,
		"timer": func(r *rig, c *strategy.Context) {
			r.timer = r.sell
			c.After("timer", 100*time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, []setup{alpaca}, func(r *rig) {
				r.afterPurchase(2*time.Minute + 20*time.Second)
				r.timer = func(c *strategy.Context) { exit(r, c) }
				r.bars[1] = func(c *strategy.Context) {
					c.CancelAll()
					c.Stop("timer")
					c.Target(r.i, ten)
				}
				r.begin(r.buy, "holds 10")
				r.PauseQuotes(r.i.Symbol(), 4*time.Minute) // the exit waits for one
				r.outage(nodetest.LiveData, 101, 102, 103)
				r.expect(4, 45, "holds 10")
				r.expectBars("1: 101 holding 10", "2: 102 holding 10", "3: 103 holding 10")
				r.expect(6, 0, "holds 0")
			})
		})
	}
}

func TestCrashAmongMissedBarsLosesAndRepeatsNone(t *testing.T) {
	run(t, bothVenues, func(r *rig) {
		var crashed atomic.Bool
		r.bars[1] = func(c *strategy.Context) { c.Sell(r.i, 4*market.Unit) }
		r.bars[2] = func(*strategy.Context) {
			if !crashed.Swap(true) {
				panic("planted")
			}
		}
		r.begin(r.enter, protected)
		r.outage(nodetest.LiveData, 101, 102, 103)
		r.expect(4, 55, "holds 6, gtc sell 6 stop 95")
		r.expectBars("1: 101 holding 10", "2: 102 holding 6", "3: 103 holding 6")
	})
}

func TestNextRunLoadsTheBarsOfAnOutage(t *testing.T) {
	run(t, []setup{{"Binance", "plain", 1}, {"Alpaca", "saved", 3}}, func(r *rig) {
		r.bars[2] = r.exit
		r.begin(r.enter, protected)
		r.failBars.Store(true)
		r.outage(nodetest.LiveData, 101, 102, 103)
		r.print(4, 50, 104)
		r.at(5, 2)
		r.Kill("n1")
		r.failBars.Store(false)
		r.print(5, 58, 105)
		r.restart()
		r.expect(6, 40, "holds 0")
		r.expectBars("1: 101 holding 10", "2: 102 holding 10", "3: 103 holding 0", "4: 104 holding 0", "5: 105 holding 0")
	})
}

func TestFeedWithoutPastBarsWithholdsNone(t *testing.T) {
	run(t, bothVenues, func(r *rig) {
		r.NoPastBars = true
		r.bars[4] = r.exit
		r.begin(r.enter, protected)
		r.outage(nodetest.LiveData, 101, 102, 103)
		r.expectBars("1: 100 holding 10")
		r.print(4, 50, 104)
		r.expect(5, 3, "holds 0")
	})
}
