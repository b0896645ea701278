package daemon_test

import (
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues"
	"github.com/failshut/failshut/venues/binance/binancetest"
)

const tenWithStop = "holds 10, gtc sell 10 stop 98"

// levelChanges move the stops of stopRequests.
var levelChanges = map[string]func(*strategy.Context, market.Instrument, market.Price){
	"bracket": func(c *strategy.Context, i market.Instrument, to market.Price) {
		c.SetExits(c.Brackets(i)[0].Entry, to, 0)
	},
	"protect": func(c *strategy.Context, i market.Instrument, to market.Price) {
		c.Target(i, 10*share, strategy.Protect(to))
	},
	"plain": func(c *strategy.Context, i market.Instrument, to market.Price) {
		c.Replace(c.Working(i)[0].Decision, strategy.Terms{StopPrice: to})
	},
}

// The mock's band ends at a fifth of the price.
func TestStopIsNotMovedOutOfTheBand(t *testing.T) {
	tier.Long(t)
	for how, move := range levelChanges {
		t.Run(how, func(t *testing.T) {
			withCoins(t, 1, func(r *trader) {
				i := coin(0)
				r.Binance.SetSymbol(i.Symbol(), binancetest.SymbolRules{BandBindsStops: true})
				r.start()
				stopRequests[how](r, i)
				r.expect(i, soon, tenWithStop)
				r.do(func(c *strategy.Context) { move(c, i, 15*dollar) })
				r.expectLogged("STOP_TOO_FAR")
				r.settles(i, tenWithStop)
				r.expectOrdersReceived(2)
				r.do(func(c *strategy.Context) { move(c, i, 40*dollar) })
				r.expect(i, soon, "holds 10, gtc sell 10 stop 40")
			})
		})
	}
}

func TestStopMovesOutsideABandThatDoesNotBindIt(t *testing.T) {
	tier.Long(t)
	for how, move := range levelChanges {
		t.Run(how, func(t *testing.T) {
			withCoins(t, 1, func(r *trader) {
				i := coin(0)
				r.start()
				stopRequests[how](r, i)
				r.settles(i, tenWithStop)
				r.do(func(c *strategy.Context) { move(c, i, 15*dollar) })
				r.expect(i, soon, "holds 10, gtc sell 10 stop 15")
			})
		})
	}
}

func TestPartialExitLeavesAStopThatTheVenueNoLongerOffers(t *testing.T) {
	tier.Long(t)
	for how, request := range stopRequests {
		for kind, x := range map[string]struct {
			exit func(*strategy.Context)
			page string
		}{
			"target": {func(c *strategy.Context) { c.Target(coin(0), 4*share) }, "FailshutExitWaiting"},
			"order":  {func(c *strategy.Context) { c.Sell(coin(0), 6*share, strategy.Beside()) }, "FailshutExitUnreached"},
		} {
			t.Run(how+"/"+kind, func(t *testing.T) {
				withOnCallAt(t, func(t *testing.T) *nodetest.Broker { return nodetest.NewBinance(t, 1) }, oneNode, func(c *onCall) {
					i := coin(0)
					c.start()
					request(c.trader, i)
					c.expect(i, soon, tenWithStop)
					c.Binance.SetSymbol(i.Symbol(), binancetest.SymbolRules{OrderTypes: []string{"LIMIT", "MARKET"}})
					c.Kill(n1)
					c.start()
					c.do(x.exit)
					c.Pass(7 * time.Minute)
					c.expect(i, 0, tenWithStop)
					c.expectOrdersReceived(2)
					c.expectPageNamed(x.page, "STOP_UNSUPPORTED")
					c.exit(i)
					c.settles(i, "holds 0")
				})
			})
		}
	}
}

func TestBracketKeepsALevelThatTheBandAllows(t *testing.T) {
	tier.Long(t)
	withCoins(t, 1, func(r *trader) {
		i := coin(0)
		r.Binance.SetSymbol(i.Symbol(), binancetest.SymbolRules{BandBindsStops: true})
		r.start()
		stopRequests["bracket"](r, i)
		r.expect(i, soon, tenWithStop)
		r.do(func(c *strategy.Context) { levelChanges["bracket"](c, i, 15*dollar) })
		r.do(func(c *strategy.Context) { c.Target(i, 4*share) })
		r.settles(i, "holds 4, gtc sell 4 stop 98")
	})
}

func TestRestingExitLeavesTheLastStopOfABracket(t *testing.T) {
	tier.Long(t)
	withCoins(t, 1, func(r *trader) {
		i := coin(0)
		r.start()
		stopRequests["bracket"](r, i)
		r.expect(i, soon, tenWithStop)
		r.Binance.SetSymbol(i.Symbol(), binancetest.SymbolRules{OrderTypes: []string{"LIMIT", "MARKET"}})
		r.Kill(n1)
		r.start()
		r.do(func(c *strategy.Context) { c.Sell(i, 6*share, strategy.Beside(), strategy.Limit(101*dollar)) })
		r.expectLogged("STOP_UNSUPPORTED")
		r.settles(i, tenWithStop)
	})
}

// withStopOutsideTheBand runs test after the price has risen to 103, so that a band of 4% has left the stop
// at 98 behind. Another strategy then buys 2 with a stop at 101, and a new process takes over.
func withStopOutsideTheBand(t *testing.T, how string, members []string, test func(*onCall, market.Instrument)) {
	band := venues.PriceBand{SellLow: market.One * 96 / 100, SellHigh: 2 * market.One, BuyLow: market.One / 2, BuyHigh: 2 * market.One}
	withOnCallAt(t, func(t *testing.T) *nodetest.Broker { return nodetest.NewBinanceWithBand(t, 1, band) }, members, func(c *onCall) {
		i, other := coin(0), nodetest.NewManual()
		ignore := func(*strategy.Context, strategy.Fill) {}
		c.addStrategy(strategy.Define("holder", func() *coinHolder { return &coinHolder{commands: other, onFill: &ignore} }), "name: other")
		c.Binance.SetSymbol(i.Symbol(), binancetest.SymbolRules{BandBindsStops: true})
		for _, id := range members {
			c.Start(id)
		}
		c.Pass(30 * time.Second)
		stopRequests[how](c.trader, i)
		c.expect(i, soon, tenWithStop)
		c.must(c.Move(i.Symbol(), 103*dollar))
		c.Pass(6 * time.Minute) // for the reference price
		other.Do(c.Cluster, func(ctx *strategy.Context) { ctx.Buy(i, 2*share, strategy.StopLoss(101*dollar)) })
		c.settles(i, bothStops)
		c.Kill(n1)
		if len(members) == 1 {
			c.Start(n1)
		}
		c.Pass(3 * time.Minute)
		c.Exchange.SetSlowFills(0, 4*share)
		test(c, i)
	})
}

const bothStops = "holds 12, gtc sell 10 stop 98, gtc sell 2 stop 101"

func TestPartialExitWaitsUntilTheBandAllowsTheNextStop(t *testing.T) {
	tier.Long(t)
	for how := range stopRequests {
		for after, members := range map[string][]string{"restart": oneNode, "failover": threeMembers} {
			t.Run(how+"/"+after, func(t *testing.T) {
				withStopOutsideTheBand(t, how, members, func(c *onCall, i market.Instrument) {
					c.do(func(ctx *strategy.Context) { ctx.Target(i, 4*share) })
					c.expectToStay(i, 7*time.Minute, bothStops)
					c.expectPageNamed("FailshutExitWaiting", "STOP_TOO_FAR")
					c.must(c.Move(i.Symbol(), 100*dollar))
					c.expect(i, 6*time.Minute, "holds 4, gtc sell 4 stop 98")
				})
			})
		}
	}
}

func TestWholeExitPassesAStopOutsideTheBand(t *testing.T) {
	tier.Long(t)
	for how := range stopRequests {
		t.Run(how, func(t *testing.T) {
			withStopOutsideTheBand(t, how, oneNode, func(c *onCall, i market.Instrument) {
				c.do(func(ctx *strategy.Context) { ctx.Sell(i, 6*share, strategy.Beside()) })
				c.expectToStay(i, time.Minute, bothStops)
				c.exit(i)
				c.settles(i, "holds 2, gtc sell 2 stop 101")
			})
		})
	}
}

func TestStopOutsideTheBandIsNotLiftedToGrow(t *testing.T) {
	tier.Long(t)
	withStopOutsideTheBand(t, "protect", oneNode, func(c *onCall, i market.Instrument) {
		c.do(func(ctx *strategy.Context) { ctx.Buy(i, share, strategy.Beside(), strategy.StopLoss(98*dollar)) })
		c.expectLogged("reason=STOP_TOO_FAR")
		c.settles(i, bothStops)
		c.do(func(ctx *strategy.Context) { ctx.Buy(i, share, strategy.Beside()) })
		c.Pass(2 * time.Minute)
		c.expect(i, 0, strings.Replace(bothStops, "12", "13", 1))
		if !c.pagesUnprotected() {
			t.Error("the addition has neither a stop nor a page")
		}
		c.must(c.Move(i.Symbol(), 100*dollar))
		c.expect(i, 6*time.Minute, "holds 11, gtc sell 11 stop 98")
	})
}

func TestInheritedStopDoesNotMakeWayForOneOutsideTheBand(t *testing.T) {
	tier.Long(t)
	withStopOutsideTheBand(t, "plain", oneNode, func(c *onCall, i market.Instrument) {
		c.do(func(ctx *strategy.Context) { ctx.Sell(i, 10*share, strategy.StopAt(90*dollar)) })
		c.expectLogged("STOP_TOO_FAR")
		c.expectToStay(i, time.Minute, bothStops)
		c.do(func(ctx *strategy.Context) { ctx.Sell(i, 10*share, strategy.StopAt(100*dollar)) })
		c.settles(i, "holds 12, gtc sell 2 stop 101, gtc sell 10 stop 100")
	})
}
