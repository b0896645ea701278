package daemon_test

import (
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// smallOrders allows orders of about 18 shares, and a position of three of them.
var smallOrders = []string{
	"max_order_value: 5000", "max_order_value: 2000", "max_position_value: 5000", "max_position_value: 8000",
	"max_daily_loss: 100}", "max_daily_loss: 1000}",
}

// atBothBrokers runs test with one instrument, on a node that has started.
func atBothBrokers(t *testing.T, test func(*trader, market.Instrument), edits ...string) {
	tier.Long(t)
	t.Parallel()
	t.Run("alpaca", func(t *testing.T) {
		withStocks(t, 1, func(r *trader) { r.start(); test(r, stock(0)) }, edits...)
	})
	t.Run("binance", func(t *testing.T) {
		withCoins(t, 1, func(r *trader) { r.start(); test(r, coin(0)) }, edits...)
	})
}

// replaceStop replaces the strategy's only order in i.
func (r *trader) replaceStop(i market.Instrument, to strategy.Terms) {
	r.t.Helper()
	r.do(func(c *strategy.Context) { c.Replace(c.Working(i)[0].Decision, to) })
}

// delayCancels makes each cancel take d to reach the venue.
func (r *trader) delayCancels(d time.Duration) {
	r.Gateway.Intercept(func(q nodetest.Request) (t nodetest.Treatment) {
		if q.Kind == nodetest.CancelOrder {
			t.Delay = d
		}
		return t
	})
}

func (r *trader) expectWorkingStops(i market.Instrument, want ...market.Price) {
	r.t.Helper()
	var got []market.Price
	r.do(func(c *strategy.Context) {
		for _, w := range c.Working(i) {
			got = append(got, w.StopPrice)
		}
	})
	if !slices.Equal(got, want) {
		r.t.Errorf("the strategy has orders with the stop prices %v, want %v", got, want)
	}
}

func TestStopThatTheMarketPassedBeforeOnFillClosesThePosition(t *testing.T) {
	tier.Long(t)
	withScript(t, func(r *scriptTrader) {
		r.with(func(p *scriptSteps) {
			p.onFill = func(c *strategy.Context) {
				if held := c.Position(r.in).Qty; held > 0 {
					c.Sell(r.in, held, strategy.StopAt(101*dollar))
				}
			}
		})
		r.onBar(func(c *strategy.Context) { c.Target(r.in, 10*share) })
		r.settles(r.in, "holds 0")
		r.expectOrdersReceived(2)
		r.expectHealthy()
	})
}

func TestMistypedStopClosesThePositionAndNotifies(t *testing.T) {
	tier.Long(t)
	for side, held := range map[string]market.Qty{"long": 10 * share, "short": -10 * share} {
		t.Run(side, func(t *testing.T) {
			withOnCall(t, 1, oneNode, func(c *onCall) {
				i := stock(0)
				c.restartWith(shortSales[0], shortSales[1])
				c.Pass(soon)
				c.target(i, held)
				place := func(qty market.Qty) {
					c.do(func(ctx *strategy.Context) {
						if held > 0 {
							ctx.Sell(i, qty, strategy.StopAt(980*dollar))
						} else {
							ctx.Buy(i, qty, strategy.StopAt(10*dollar))
						}
					})
				}
				place(11 * share) // it exceeds the position
				c.settles(i, "holds "+held.String())
				place(10 * share)
				c.expect(i, soon, "holds 0")
				const ticket = "ticket: The market had passed a stop in SAA@ALPACA of strategy manual for account A1 on n1"
				c.says(c.expectPages(time.Minute, "firing "+ticket)[0], "closes its quantity at the market")
				c.expectPages(6*time.Minute, "resolved "+ticket)
				c.expectWorkingStops(i)
			})
		})
	}
}

func TestStopMovedPastTheMarketClosesThePosition(t *testing.T) {
	for name, move := range map[string]func(*strategy.Context, market.Instrument){
		"cancel and place": func(c *strategy.Context, i market.Instrument) {
			c.Cancel(c.Working(i)[0].Decision)
			c.Sell(i, 5*share, strategy.StopAt(102*dollar))
		},
		"replace": func(c *strategy.Context, i market.Instrument) {
			c.Replace(c.Working(i)[0].Decision, strategy.Terms{StopPrice: 102 * dollar})
		},
	} {
		t.Run(name, func(t *testing.T) {
			atBothBrokers(t, func(r *trader, i market.Instrument) {
				r.buyWithPlainStop(i, 5*share)
				r.do(func(c *strategy.Context) { move(c, i) })
				r.settles(i, "holds 0")
				r.expectWorkingStops(i)
				r.expectHealthy()
			})
		})
	}
}

func TestPassedStopOfAStaleEventLeavesANewerPosition(t *testing.T) {
	tier.Long(t)
	withLaggard(t, 1, func(r *laggard) {
		r.command(buyTen(strategy.Limit(98 * dollar)))
		r.onTrade = stopAt(99)
		r.lateDip(9_790*cent, nil)
		r.settles(stock(0), "holds 10")
	})
}

func TestPassedStopFromLostStateLeavesThePosition(t *testing.T) {
	tier.Long(t)
	withScript(t, func(r *scriptTrader) {
		r.onBar(func(c *strategy.Context) { c.Buy(r.in, 10*share) })
		r.restartWith("edition: 1", "edition: 2")
		r.onBar(stopAt(105))
		r.settles(r.in, "holds 10")
		r.onBar(stopAt(95))
		r.onBar(func(c *strategy.Context) {
			c.Replace(c.Working(r.in)[0].Decision, strategy.Terms{StopPrice: 105 * dollar})
		})
		r.settles(r.in, "holds 10, gtc sell 10 stop 95")
	})
}

func TestBracketKeepsAStopAboveTheSizeLimit(t *testing.T) {
	atBothBrokers(t, func(r *trader, i market.Instrument) {
		r.do(func(c *strategy.Context) { c.Buy(i, 19*share, strategy.Limit(10_020*cent), strategy.Trail(3*dollar)) })
		r.Until("a stop", soon, func() bool { return r.account().Live == 1 && r.Holding(i) != "holds 19" })
		r.must(r.Move(i.Symbol(), 112*dollar))
		r.Pass(time.Minute)
		open, err := r.Exchange.OpenOrders(i.Symbol())
		r.must(err)
		if len(open) != 1 || open[0].Qty != 19*share || open[0].StopPrice < 108*dollar {
			r.t.Fatalf("the venue %s, want a stop for 19 near 109", r.Holding(i))
		}
		r.must(r.Move(i.Symbol(), 108*dollar))
		r.settles(i, "holds 0")
	}, smallOrders...)
}

func TestBracketExitsAreSplitWithinTheSizeLimit(t *testing.T) {
	tier.Long(t)
	for name, options := range map[string][]strategy.PlaceOption{"with a stop": {strategy.StopLoss(98 * dollar)}, "alone": nil} {
		t.Run(name, func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				i := stock(0)
				r.start()
				r.do(func(c *strategy.Context) {
					c.Buy(i, 19*share, append(options, strategy.Limit(10_020*cent), strategy.TakeProfit(108*dollar))...)
				})
				r.Pass(soon)
				if open, _ := r.Exchange.OpenOrders(i.Symbol()); len(open) != 1 {
					r.t.Fatalf("the venue %s, want a resting exit", r.Holding(i))
				}
				r.moveTo(99 * dollar)
				r.expectOrdersReceived(2)
				r.moveTo(109 * dollar)
				r.settles(i, "holds 0")
			}, smallOrders...)
		})
	}
}

func TestPyramidKeepsOneStopAboveTheSizeLimit(t *testing.T) {
	atBothBrokers(t, func(r *trader, i market.Instrument) {
		r.buyWithPlainStop(i, 8*share)
		r.do(func(c *strategy.Context) {
			c.Buy(i, 8*share)
			c.Replace(c.Working(i)[0].Decision, strategy.Terms{Qty: 16 * share, StopPrice: 98 * dollar})
		})
		r.settles(i, "holds 16, gtc sell 16 stop 98")
		r.do(func(c *strategy.Context) { c.Buy(i, 8*share) })
		r.settles(i, "holds 24, gtc sell 16 stop 98")
		r.do(func(c *strategy.Context) {
			c.Cancel(c.Working(i)[0].Decision)
			c.Sell(i, 24*share, strategy.StopAt(99*dollar))
		})
		r.settles(i, "holds 24, gtc sell 24 stop 99")
		r.expectWorkingStops(i, 99*dollar)

		r.do(func(c *strategy.Context) { c.Sell(i, 240*share, strategy.StopAt(95*dollar)) })
		r.settles(i, "holds 24, gtc sell 24 stop 99")

		sent := len(r.Exchange.Received())
		r.replaceStop(i, strategy.Terms{StopPrice: 101 * dollar})
		r.settles(i, "holds 0")
		r.expectOrdersReceived(sent + 2)
		r.expectWorkingStops(i)
		r.expectHealthy()
	}, smallOrders...)
}

func TestReplaceMovesAStopAtAVenueWithoutReplace(t *testing.T) {
	atBothBrokers(t, func(r *trader, i market.Instrument) {
		r.buyWithPlainStop(i, 10*share)
		for range 2 { // a repeat sends nothing
			r.replaceStop(i, strategy.Terms{StopPrice: 99 * dollar})
			r.settles(i, "holds 10, gtc sell 10 stop 99")
			r.expectOrdersReceived(3)
		}
		r.replaceStop(i, strategy.Terms{StopPrice: 99*dollar + cent/2}) // refused, because of the tick
		r.settles(i, "holds 10, gtc sell 10 stop 99")
		r.expectWorkingStops(i, 99*dollar)

		r.replaceStop(i, strategy.Terms{Qty: 4 * share, StopPrice: 96 * dollar})
		r.settles(i, "holds 10, gtc sell 4 stop 96")
		r.expectHealthy()

		r.delayCancels(time.Second)
		r.replaceStop(i, strategy.Terms{Qty: 10 * share, StopPrice: 97 * dollar})
		r.Kill(n1)
		r.start()
		r.settles(i, "holds 10, gtc sell 10 stop 97")
		r.expectWorkingStops(i, 97*dollar)
		r.do(func(c *strategy.Context) { c.Target(i, 0) })
		r.settles(i, "holds 0")
	})
}

func TestReplaceAtAClosedMarketMovesTheStopAtTheOpen(t *testing.T) {
	tier.Long(t)
	withStocks(t, 1, func(r *trader) {
		i, now := stock(0), time.Now()
		r.SetHours(now.Add(-time.Minute), now.Add(time.Minute), 5*time.Minute)
		r.start()
		r.buyWithPlainStop(i, 10*share)
		r.Pass(time.Until(now.Add(2 * time.Minute)))
		r.replaceStop(i, strategy.Terms{StopPrice: 99 * dollar})
		r.expectToStay(i, time.Minute, "holds 10, gtc sell 10 stop 97.03")
		r.expect(i, 90*time.Second, "holds 10, gtc sell 10 stop 99")
	})
}

func TestKillSwitchDuringAMoveLetsTheSuccessorPass(t *testing.T) {
	atBothBrokers(t, func(r *trader, i market.Instrument) {
		r.buyWithPlainStop(i, 10*share)
		r.delayCancels(2 * time.Second)
		r.replaceStop(i, strategy.Terms{StopPrice: 99 * dollar})
		_, err := r.node().Admin.Trip(control.TripRequest{Scope: "A1/*/*", Mode: "CLOSED", KeepStops: new(true), Reason: "test", Who: "ann"})
		r.must(err)
		r.expect(i, 0, "holds 10, gtc sell 10 stop 97.03")
		r.settles(i, "holds 10, gtc sell 10 stop 99")
		r.replaceStop(i, strategy.Terms{StopPrice: 96 * dollar})
		r.settles(i, "holds 10, gtc sell 10 stop 99")
	})
}

func TestStopThatFillsDuringAMoveHasNoSuccessor(t *testing.T) {
	atBothBrokers(t, func(r *trader, i market.Instrument) {
		r.do(func(c *strategy.Context) { c.Buy(i, 5*share) })
		r.buyWithPlainStop(i, 5*share)
		r.delayCancels(2 * time.Second)
		r.replaceStop(i, strategy.Terms{StopPrice: 99 * dollar})
		r.must(r.Move(i.Symbol(), 97*dollar))
		r.settles(i, "holds 5")
		r.expectOrdersReceived(3)
		r.expectWorkingStops(i)
	})
}

func TestOutageThatRejectsEveryStopClosesNothing(t *testing.T) {
	tier.Long(t)
	withOnCall(t, 1, oneNode, func(c *onCall) {
		i := stock(0)
		c.start()
		c.buyWithPlainStop(i, 10*share)
		c.fails(nodetest.Treatment{Failure: nodetest.Reject, Text: "try later"}, func(q nodetest.Request) bool { return q.Stop })
		c.replaceStop(i, strategy.Terms{StopPrice: 99 * dollar})
		c.says(c.expectPages(2*time.Minute, "firing "+lostStop("SAA"))[0], "try later")
		c.expect(i, 0, "holds 10")
		c.heal()
		c.expect(i, time.Minute, "holds 10, gtc sell 10 stop 99")
		c.expectPages(20*time.Second, "resolved "+lostStop("SAA"))
	})
}

func TestStopsThatASlowVenueRejectsPage(t *testing.T) {
	tier.Long(t)
	withOnCall(t, 1, oneNode, func(c *onCall) {
		i := stock(0)
		c.start()
		c.buyWithPlainStop(i, 10*share)
		c.fails(nodetest.Treatment{Failure: nodetest.Reject, Delay: 1500 * time.Millisecond}, newOrders)
		c.cancelAtVenue()
		c.Until("the listing", 5*time.Second, func() bool { return len(c.account().Unprotected) == 1 })
		for range 100 {
			if lost := c.account().Unprotected; len(lost) != 1 || lost[0].Why == "" {
				c.t.Fatalf("unprotected positions: %+v, want one with its cause during each attempt", lost)
			}
			c.Pass(200 * time.Millisecond)
		}
		if !c.pagesUnprotected() {
			c.t.Error("no page")
		}
		c.heal()
		c.expect(i, time.Minute, "holds 10, gtc sell 10 stop 97.03")
		c.Pass(time.Second)
		c.expectAllProtected()
	})
}

// Binance rejects a stop-limit whose stop price the market has passed; see "Trigger order price rules"
// in its REST API.
func TestPassedStopLimitAtBinancePagesUntilItCanBePlaced(t *testing.T) {
	tier.Long(t)
	open := func(t *testing.T) *nodetest.Broker { return nodetest.NewBinance(t, 1) }
	withOnCallAt(t, open, oneNode, func(c *onCall) {
		i := coin(0)
		c.start()
		c.holdTen(i)
		c.do(func(x *strategy.Context) { x.Sell(i, 10*share, strategy.StopAt(101*dollar), strategy.Limit(99*dollar)) })
		c.Until("the page", time.Minute, c.pagesUnprotected)
		c.expect(i, 0, "holds 10")
		c.must(c.Move(i.Symbol(), 102*dollar))
		c.Until("the stop", time.Minute, func() bool { return len(c.account().Unprotected) == 0 })
		c.must(c.Move(i.Symbol(), 100*dollar))
		c.expect(i, soon, "holds 0")
	})
}

func TestStopWithALastingRefusalPagesUntilItIsCancelled(t *testing.T) {
	tier.Long(t)
	withOnCall(t, 1, oneNode, func(c *onCall) {
		i := stock(0)
		c.start()
		c.holdTen(i)
		var stop strategy.Decision
		c.do(func(ctx *strategy.Context) { stop = ctx.Sell(i, 10*share, strategy.StopAt(98*dollar+cent/2)) })
		c.says(c.expectPages(2*time.Minute, "firing "+lostStop("SAA"))[0], "TICK")
		if n := c.Log.Count("kind=refused instrument=" + i.String() + " reason=TICK"); n != 1 {
			c.t.Errorf("the strategy got %d refusals, want 1", n)
		}
		c.do(func(ctx *strategy.Context) { ctx.Cancel(stop) })
		c.expectPages(time.Minute, "resolved "+lostStop("SAA"))
		c.expect(i, 0, "holds 10")
	})
}

func TestExitBehindAStopPagesWithTheObstacle(t *testing.T) {
	tier.Long(t)
	for name, enter := range map[string]func(*trader, market.Instrument, market.Qty){
		"plain stop": (*trader).buyWithPlainStop, "bracket": (*trader).buyBracket,
	} {
		t.Run(name, func(t *testing.T) {
			withOnCall(t, 1, oneNode, func(c *onCall) {
				i := stock(0)
				c.start()
				enter(c.trader, i, 10*share)
				c.Kill(n1)
				c.Alpaca.SetTradable(i.Symbol(), false)
				c.start()
				c.exit(i)
				const page = "page: An exit in SAA@ALPACA of strategy manual for account A1 on n1 has waited for five minutes"
				c.says(c.expectPages(6*time.Minute, "firing "+page)[0], "its stop order stays", "the venue has halted it")
				c.expect(i, 0, "holds 10, gtc sell 10 stop 97.03")
				c.Alpaca.SetTradable(i.Symbol(), true)
				c.expect(i, 2*time.Minute, "holds 0")
			})
		})
	}
}

func TestStopMoveSurvivesAFailover(t *testing.T) {
	tier.Long(t)
	for _, side := range []market.Side{market.Buy, market.Sell} {
		t.Run(side.String(), func(t *testing.T) {
			withResends(t, side, []string{n1, "n2", "n3"}, func(r *resendRig) {
				i := stock(0)
				r.enter()
				r.placeStop(3)
				r.settles(i, r.protected(3))
				r.replaceStop(i, strategy.Terms{StopPrice: r.level(-2)})
				r.settles(i, r.protected(2))

				r.delayCancels(time.Second)
				r.replaceStop(i, strategy.Terms{StopPrice: r.level(-1)})
				r.Pass(200 * time.Millisecond)
				owner := r.Owner("A1").ID
				r.Kill(owner)
				r.Pass(time.Minute)
				r.must(r.Fence("A1", owner))
				r.expect(i, time.Minute, r.protected(1))
				r.expectToStay(i, 20*time.Second, r.protected(1))
			})
		})
	}
}

func TestWaitingTargetDoesNotBuyBackWhatAPassedStopHasClosed(t *testing.T) {
	tier.Long(t)
	for name, protect := range map[string]func(*resendRig, *strategy.Context){
		"plain stop": func(r *resendRig, c *strategy.Context) { r.exitShares(c, 10, strategy.StopAt(r.level(-2))) },
		"level": func(r *resendRig, c *strategy.Context) {
			c.Target(stock(0), r.position(), strategy.Protect(r.level(-2)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			forEachSide(t, func(r *resendRig) {
				r.enter()
				r.do(func(c *strategy.Context) { protect(r, c) })
				r.settles(stock(0), r.protected(2))
				r.Network(n1).SetOffline(true)
				r.Pass(time.Second)
				r.cancelAtVenue()
				r.do(func(c *strategy.Context) { c.Target(stock(0), r.position()*4/10) })
				r.moveBy(-3)
				r.Network(n1).SetOffline(false)
				r.expect(stock(0), time.Minute, "holds 0")
				r.expectToStay(stock(0), 40*time.Second, "holds 0")
			})
		})
	}
}

func TestStopThatTheOpenHasPassedClosesItsEntry(t *testing.T) {
	tier.Long(t)
	withNight(t, alone, func(r *overnight) {
		r.onOrder = func(c *strategy.Context, e strategy.OrderEvent) {
			if e.Kind == "fill" && e.Side == market.Buy {
				sellStop(c, 10, 99)
			}
		}
		r.begin()
		r.dusk(func(c *strategy.Context) { c.Target(stock(0), 10*share) })
		r.dawn(98*dollar, "holds 0")
		r.expectSent(2)
	})
}
