package daemon_test

import (
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/alpaca/alpacatest"
	"github.com/failshut/failshut/venues/binance/binancetest"
)

// expectLogged waits until the node's log names a reason.
func (r *trader) expectLogged(reason string) {
	r.t.Helper()
	r.Until("the reason "+reason, time.Minute, func() bool { return r.Log.Count(reason) > 0 })
}

// stopRequests place a position of ten with a stop at 98.
var stopRequests = map[string]func(*trader, market.Instrument){
	"bracket": func(r *trader, i market.Instrument) {
		r.do(func(c *strategy.Context) { c.Buy(i, 10*share, strategy.StopLoss(98*dollar)) })
	},
	"protect": func(r *trader, i market.Instrument) {
		r.do(func(c *strategy.Context) { c.Target(i, 10*share, strategy.Protect(98*dollar)) })
	},
	"plain": func(r *trader, i market.Instrument) {
		r.do(func(c *strategy.Context) { c.Target(i, 10*share) })
		r.Pass(2 * time.Second)
		r.do(func(c *strategy.Context) { c.Sell(i, 10*share, strategy.StopAt(98*dollar)) })
	},
}

func TestHardToBorrowStockGetsADayStopEachSession(t *testing.T) {
	tier.Long(t)
	const want = "holds 10, day sell 10 stop 98"
	for how, request := range stopRequests {
		for listed, asEasy := range map[string]bool{"listed": false, "listed as easy": true} {
			t.Run(how+"/"+listed, func(t *testing.T) {
				withStocks(t, 1, func(r *trader) {
					i, now := stock(0), time.Now()
					r.SetHours(now.Add(-time.Minute), now.Add(5*time.Minute), 15*time.Minute)
					r.Alpaca.SetAssetRules(i.Symbol(), alpacatest.AssetRules{HardToBorrow: true, ListedAsEasy: asEasy})
					r.start()
					request(r, i)
					r.expect(i, soon, want)
					r.Pass(7 * time.Minute) // the stop has expired, and has been placed again
					r.expect(i, 0, want)
					r.Kill(n1)
					r.Pass(8 * time.Minute)
					r.moveTo(60 * dollar)
					r.expect(i, soon, "holds 0")
				})
			})
		}
	}
}

func TestEntryIsRefusedIfTheVenueLacksItsStop(t *testing.T) {
	tier.Long(t)
	for _, how := range []string{"bracket", "protect"} {
		t.Run(how, func(t *testing.T) {
			withCoins(t, 1, func(r *trader) {
				i := coin(0)
				r.Binance.SetSymbol(i.Symbol(), binancetest.SymbolRules{OrderTypes: []string{"LIMIT", "MARKET", "STOP_LOSS_LIMIT"}})
				r.start()
				stopRequests[how](r, i)
				r.expectLogged("STOP_UNSUPPORTED")
				r.settles(i, "holds 0")
				r.expectOrdersReceived(0)
			})
		})
	}
}

func TestStopStaysIfTheVenueNoLongerOffersItsSuccessor(t *testing.T) {
	tier.Long(t)
	withCoins(t, 1, func(r *trader) {
		i := coin(0)
		r.start()
		r.do(func(c *strategy.Context) { c.Buy(i, 10*share, strategy.Trail(3*dollar)) })
		r.Pass(time.Minute)
		before := r.Holding(i)
		r.Binance.SetSymbol(i.Symbol(), binancetest.SymbolRules{OrderTypes: []string{"LIMIT", "MARKET"}})
		r.restartWith("", "")
		r.must(r.Move(i.Symbol(), 105*dollar))
		r.Pass(time.Minute)
		if r.expect(i, 0, before); !strings.Contains(before, "stop") {
			r.t.Fatalf("the venue %s, want a stop", before)
		}
		r.must(r.Move(i.Symbol(), 101*dollar)) // past the level, but not the order
		r.Until("an exit at the level", time.Minute, func() bool { return !strings.Contains(r.Holding(i), "holds 10") })
	})
}

func TestPositionWhoseStopIsRejectedDoesNotGrow(t *testing.T) {
	tier.Long(t)
	for how, request := range stopRequests {
		for _, end := range []string{"accepted", "reached"} {
			t.Run(how+"/"+end, func(t *testing.T) {
				withOnCall(t, 1, oneNode, func(c *onCall) {
					i := stock(0)
					c.start()
					c.fails(nodetest.Treatment{Failure: nodetest.Reject, Text: "an unknown rule"}, func(r nodetest.Request) bool { return r.Stop })
					request(c.trader, i)
					c.Pass(30 * time.Second)
					lost := c.account().Unprotected
					if len(lost) != 1 || !strings.Contains(lost[0].Why, "an unknown rule") {
						c.t.Fatalf("unprotected positions %+v, want one with the venue's text", lost)
					}
					add := func(ctx *strategy.Context) { ctx.Buy(i, share, strategy.Beside(), strategy.Limit(101*dollar)) }
					c.do(add)
					c.expectLogged("STOP_REJECTED")
					c.settles(i, "holds 10")
					if end == "reached" {
						c.moveTo(97 * dollar)
						c.expect(i, time.Minute, "holds 0")
						return
					}
					c.heal()
					c.expect(i, time.Minute, "holds 10, gtc sell 10 stop 98")
					c.do(add)
					c.Until("the addition", time.Minute, func() bool { return strings.HasPrefix(c.Holding(i), "holds 11") })
				})
			})
		}
	}
}

func TestStopOutsideTheBandBlocksEntriesAndClosesAtItsLevel(t *testing.T) {
	tier.Long(t)
	withCoins(t, 1, func(r *trader) {
		i := coin(0)
		r.start()
		r.Binance.SetSymbol(i.Symbol(), binancetest.SymbolRules{BandBindsStops: true})
		enter := func(c *strategy.Context) { c.Buy(i, share, strategy.StopLoss(15*dollar)) } // the band ends at a fifth
		r.do(enter)
		r.Pass(30 * time.Second)
		r.do(enter)
		r.expectLogged("STOP_REJECTED")
		r.settles(i, "holds 1")
		r.must(r.Move(i.Symbol(), 14*dollar))
		r.expect(i, 10*time.Minute, "holds 0")
	})
}

func longShort(c *strategy.Context) {
	c.Rebalance(map[market.Instrument]float64{stock(0): 0.205, stock(1): -0.205})
}

func TestRebalanceThatNeedsAForbiddenShortOnlyReduces(t *testing.T) {
	tier.Long(t)
	for name, forbid := range map[string]func(*alpacatest.Mock){
		"no_shorting":       func(m *alpacatest.Mock) { m.SetNoShorting(true) },
		"shorting disabled": func(m *alpacatest.Mock) { m.SetAccountRules(alpacatest.AccountRules{ShortingDisabled: true}) },
		"not shortable": func(m *alpacatest.Mock) {
			m.SetAssetRules(stock(1).Symbol(), alpacatest.AssetRules{NotShortable: true})
		},
	} {
		t.Run(name, func(t *testing.T) {
			withStocks(t, 3, func(r *trader) {
				r.deposit("USD", 5000)
				forbid(r.Alpaca)
				r.start()
				r.target(stock(1), 3*share)
				r.target(stock(2), 5*share)
				r.do(longShort)
				r.expectLogged("NO_SHORT")
				r.do(func(c *strategy.Context) { c.Sell(stock(1), 4*share, strategy.Beside(), strategy.Limit(101*dollar)) })
				for n := range 3 {
					r.settles(stock(n), "holds 0")
				}
				r.expectOrdersReceived(4)
				r.expectHealthy()
			}, shortSales...)
		})
	}
}

func TestRebalanceThatIsSizedBeforeTheTermsAreKnownOpensNoLongSideAlone(t *testing.T) {
	tier.Long(t)
	withStocks(t, 2, func(r *trader) {
		r.deposit("USD", 5000)
		r.start()
		r.Pass(time.Minute)
		r.Disconnect(nodetest.OrderEntry, 10*time.Second)
		r.Pass(time.Second)
		r.Alpaca.SetNoShorting(true)
		r.do(longShort)
		r.Pass(time.Minute)
		r.expectLogged("NO_SHORT")
		r.expectOrdersReceived(0)
	}, shortSales...)
}

func TestRebalanceWithoutContinuityOpensNoLongSideAlone(t *testing.T) {
	tier.Long(t)
	withStocks(t, 3, func(r *trader) {
		r.deposit("USD", 5000)
		r.Alpaca.SetNoShorting(true)
		r.start()
		r.target(stock(2), 5*share)
		r.do(longShort)
		r.expectLogged("NO_SHORT")
		for n := range 3 {
			r.settles(stock(n), "holds 0")
		}
	}, shortSales[0], shortSales[1], "{use: manual}", "{use: manual, continuity: false}")
}

func TestLegThatIsRejectedLaterPages(t *testing.T) {
	tier.Long(t)
	withOnCall(t, 2, oneNode, func(c *onCall) {
		c.deposit("USD", 5000)
		c.Alpaca.SetAssetRules(stock(1).Symbol(), alpacatest.AssetRules{HardToBorrow: true, ListedAsEasy: true})
		c.restartWith(shortSales[0], shortSales[1])
		c.Pass(time.Minute)
		c.do(longShort)
		c.Pass(time.Minute)
		c.expect(stock(0), 0, "holds 10.2")
		c.expect(stock(1), 0, "holds 0")
		c.expectPageNamed("FailshutHedgeUnreached", "NO_SHORT")
	})
}

func TestShortTargetsAreWholeShares(t *testing.T) {
	tier.Long(t)
	withStocks(t, 2, func(r *trader) {
		r.deposit("USD", 5000)
		r.start()
		r.do(longShort)
		r.settles(stock(0), "holds 10.2")
		r.expect(stock(1), 0, "holds -10")
		r.do(func(c *strategy.Context) {
			c.Target(stock(0), -25*share/10)
			c.Target(stock(1), -25*share/10)
		})
		r.settles(stock(0), "holds -2")
		r.expect(stock(1), 0, "holds -2")
		r.expectHealthy()
	}, shortSales...)
}

func TestExitAboveTheMaximumValueIsSplit(t *testing.T) {
	tier.Long(t)
	withCoins(t, 1, func(r *trader) {
		i := coin(0)
		most, _ := market.NotionalOf(1100, 0)
		r.Binance.SetSymbol(i.Symbol(), binancetest.SymbolRules{MaxNotional: most})
		r.start()
		r.do(func(c *strategy.Context) { c.Target(i, 20*share) })
		r.expectLogged("reason=LOT")
		r.target(i, 10*share)
		r.target(i, 20*share)
		r.target(i, 0)
		r.expectOrdersReceived(4)
	})
}

func TestTakeProfitBesideItsEntryIsNoShortSale(t *testing.T) {
	tier.Long(t)
	withStocks(t, 1, func(r *trader) {
		i := stock(0)
		r.Alpaca.SetNoShorting(true)
		r.start()
		r.do(func(c *strategy.Context) {
			c.Buy(i, 25*share/10)
			c.Sell(i, 25*share/10, strategy.Limit(101*dollar))
		})
		r.settles(i, "holds 2.5, day sell 2.5 limit 101")
	})
}

func TestGTCExitThatExpiresAsADayOrderPages(t *testing.T) {
	tier.Long(t)
	for name, offline := range map[string]bool{"connected": false, "offline at the close": true} {
		t.Run(name, func(t *testing.T) {
			withOnCall(t, 1, oneNode, func(c *onCall) {
				i, now := stock(0), time.Now()
				c.SetHours(now.Add(-time.Minute), now.Add(5*time.Minute), time.Hour)
				c.Alpaca.SetAssetRules(i.Symbol(), alpacatest.AssetRules{HardToBorrow: true})
				c.start()
				c.holdTen(i)
				c.do(func(ctx *strategy.Context) {
					ctx.Sell(i, 10*share, strategy.Limit(101*dollar), strategy.TimeInForce(market.GTC))
				})
				c.expect(i, soon, "holds 10, day sell 10 limit 101")
				c.Network(n1).SetOffline(offline)
				c.Pass(6 * time.Minute)
				c.Network(n1).SetOffline(false)
				c.Pass(3 * time.Minute)
				c.expectPageNamed("FailshutExitUnreached", "withdrawn")
			})
		})
	}
}

// expectPageNamed requires that a page for the alert has arrived, and that it contains text.
func (c *onCall) expectPageNamed(alert, text string) {
	c.t.Helper()
	c.inboxMu.Lock()
	defer c.inboxMu.Unlock()
	for _, m := range c.inbox {
		if m.Severity == "page" && len(m.Alerts) > 0 && m.Alerts[0].Name == alert {
			c.says(m, text)
			return
		}
	}
	c.t.Errorf("received %+v, want a page for %s", c.inbox, alert)
}

func TestWeightsBuyWholeSharesInAnAccountWithoutFractions(t *testing.T) {
	tier.Long(t)
	withStocks(t, 2, func(r *trader) {
		r.deposit("USD", 5000)
		r.Alpaca.SetAccountRules(alpacatest.AccountRules{NoFractions: true})
		r.start()
		r.do(longShort)
		r.settles(stock(0), "holds 10")
		r.expect(stock(1), 0, "holds -10")
		r.expectHealthy()
	}, shortSales...)
}

// The mock's last trade is at the bid, so it rejects a stop there, while the midpoint has not reached it.
func TestStopThatTheVenueRejectsAsPassedClosesThePosition(t *testing.T) {
	tier.Long(t)
	withStocks(t, 1, func(r *trader) {
		i := stock(0)
		r.start()
		r.target(i, 10*share)
		r.moveTo(99 * dollar)
		r.do(func(c *strategy.Context) { c.Sell(i, 10*share, strategy.StopAt(99*dollar)) })
		r.settles(i, "holds 0")
	})
}

func TestStopRejectedOvernightIsPlacedDespiteAWideFirstQuote(t *testing.T) {
	tier.Long(t)
	withStocks(t, 1, func(r *trader) {
		i, now := stock(0), time.Now()
		r.SetHours(now.Add(-time.Minute), now.Add(5*time.Minute), 15*time.Minute)
		r.start()
		r.target(i, 10*share)
		r.Pass(7 * time.Minute)
		r.do(func(c *strategy.Context) { c.Sell(i, 10*share, strategy.StopAt(101*dollar)) }) // above the last close
		r.moveTo(104 * dollar)
		r.ShowQuote(i.Symbol(), 100*dollar, 108*dollar)
		r.Pass(9 * time.Minute)
		r.expect(i, 0, "holds 10, gtc sell 10 stop 101")
	})
}

// Alpaca lists the stock as easy to borrow, so the node learns the rule from its first GTC order.
func TestPlainOrderThatRevealsADayOnlyRule(t *testing.T) {
	tier.Long(t)
	const shorts = "first_open: auto\n  controls: {short_sale: {marking: true, locates: [{account: A1, symbol: SAA, qty: 10}]}}"
	hidden := alpacatest.AssetRules{HardToBorrow: true, ListedAsEasy: true}
	for _, tc := range []struct {
		name string
		held market.Qty
		exit func(*strategy.Context, market.Instrument)
		want string
	}{
		{"exit of a long", 10 * share, func(c *strategy.Context, i market.Instrument) {
			c.Sell(i, 10*share, strategy.Limit(105*dollar), strategy.TimeInForce(market.GTC))
		}, "holds 10, day sell 10 limit 105"},
		{"exit of a short", -10 * share, func(c *strategy.Context, i market.Instrument) {
			c.Buy(i, 10*share, strategy.Limit(95*dollar), strategy.TimeInForce(market.GTC))
		}, "holds -10, day buy 10 limit 95"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				i := stock(0)
				r.start()
				r.do(func(c *strategy.Context) { c.Target(i, tc.held) })
				r.Pass(5 * time.Second)
				r.Alpaca.SetAssetRules(i.Symbol(), hidden)
				r.do(func(c *strategy.Context) { tc.exit(c, i) })
				r.expectLogged("only day orders")
				r.expect(i, soon, tc.want)
			}, "first_open: auto", shorts)
		})
	}
	t.Run("entry", func(t *testing.T) {
		withStocks(t, 1, func(r *trader) {
			i := stock(0)
			r.Alpaca.SetAssetRules(i.Symbol(), hidden)
			r.start()
			r.do(func(c *strategy.Context) {
				c.Buy(i, 10*share, strategy.Limit(99*dollar), strategy.StopLoss(95*dollar))
				c.Buy(i, 10*share, strategy.Limit(99*dollar)) // the same terms, because either may arrive first
			})
			r.expectLogged("only day orders")
			r.settles(i, "holds 0, day buy 10 limit 99, day buy 10 limit 99")
			r.moveTo(96 * dollar)
			r.settles(i, "holds 20, day sell 10 stop 95")
			r.Kill(n1)
			r.start()
			r.settles(i, "holds 20, day sell 10 stop 95")
		})
	})
	t.Run("short entry", func(t *testing.T) {
		withStocks(t, 1, func(r *trader) {
			i := stock(0)
			r.Alpaca.SetAssetRules(i.Symbol(), hidden)
			r.start()
			r.do(func(c *strategy.Context) { c.Sell(i, 10*share, strategy.Limit(105*dollar)) })
			r.expectLogged("cannot be sold short")
			r.settles(i, "holds 0")
		}, "first_open: auto", shorts)
	})
}
