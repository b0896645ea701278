package daemon_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// protectAt returns a step that sets a target of so many shares, with a stop at so many dollars.
func protectAt(i market.Instrument, shares market.Qty, stop market.Price) func(*strategy.Context) {
	return func(c *strategy.Context) { c.Target(i, shares*share, strategy.Protect(stop*dollar)) }
}

// withStop is what Holding returns for a position whose stop covers it.
func withStop(shares market.Qty, stop market.Price) string {
	if shares < 0 { // Alpaca gives a buy stop a limit 2.5% above its price, which Holding shows
		return fmt.Sprintf("holds %d, gtc buy %d stop %s", int(shares), int(-shares), stop*1025/10*cent)
	}
	return fmt.Sprintf("holds %d, gtc sell %[1]d stop %d", int(shares), int(stop))
}

// holdProtected sets such a target, and checks the venue once the node has settled.
func (r *trader) holdProtected(i market.Instrument, shares market.Qty, stop market.Price) {
	r.t.Helper()
	r.do(protectAt(i, shares, stop))
	r.Pass(soon)
	r.expect(i, 0, withStop(shares, stop))
}

func (r *trader) expectAllProtected() {
	r.t.Helper()
	if lost := r.account().Unprotected; len(lost) > 0 {
		r.t.Errorf("unprotected positions: %+v, want none", lost)
	}
}

func TestProtectFollowsItsPosition(t *testing.T) {
	tier.Long(t)
	test := func(r *trader, i market.Instrument) {
		r.start()
		r.holdProtected(i, 10, 97)
		r.holdProtected(i, 10, 97)
		r.expectOrdersReceived(2)
		r.holdProtected(i, 15, 97)
		r.holdProtected(i, 15, 98)
		r.holdProtected(i, 6, 96)
		r.do(func(c *strategy.Context) { c.Target(i, 8*share) }) // the level stays
		r.settles(i, withStop(8, 96))
		r.do(func(c *strategy.Context) {
			if w := c.Working(i); len(w) != 1 || w[0].StopPrice != 96*dollar || w[0].Leaves != 8*share {
				r.t.Errorf("the strategy has the orders %+v, want the stop for 8 at 96", w)
			}
			c.Sell(i, 3*share)
		})
		r.settles(i, withStop(5, 96))
		r.do(protectAt(i, 0, 96))
		r.settles(i, "holds 0")
		r.target(i, 4*share) // a later position has no level
		r.holdProtected(i, 4, 95)
		r.must(r.Move(i.Symbol(), 94*dollar))
		r.settles(i, "holds 0")
		r.expectAllProtected()
		r.expectHealthy()
	}
	t.Run("alpaca", func(t *testing.T) { withStocks(t, 1, func(r *trader) { test(r, stock(0)) }) })
	t.Run("binance", func(t *testing.T) { withCoins(t, 1, func(r *trader) { test(r, coin(0)) }) })
}

func TestProtectReversesWithItsPosition(t *testing.T) {
	tier.Long(t)
	withStocks(t, 1, func(r *trader) {
		i := stock(0)
		r.start()
		r.holdProtected(i, 10, 97)
		r.holdProtected(i, -10, 103)
		r.holdProtected(i, -12, 102)
		r.holdProtected(i, 5, 98)
		r.do(protectAt(i, -5, 99)) // the market is above that buy stop, so only the exit goes ahead
		r.settles(i, "holds 0")
		r.expectAllProtected()
		r.expectHealthy()
	}, shortSales...)
}

func TestProtectCoversSlowFillsAndFeesInCoins(t *testing.T) {
	tier.Long(t)
	t.Run("slow fills", func(t *testing.T) {
		withStocks(t, 1, func(r *trader) {
			r.start()
			r.Exchange.SetSlowFills(time.Second, 4*share)
			r.do(protectAt(stock(0), 10, 97))
			r.settles(stock(0), withStop(10, 97))
			r.expectHealthy()
		})
	})
	t.Run("fees in coins", func(t *testing.T) {
		withCoins(t, 1, func(r *trader) {
			r.chargeFeesInCoins()
			r.start()
			r.do(func(c *strategy.Context) { c.Target(coin(0), 5*share, strategy.Protect(97*dollar)) })
			r.Pass(4 * soon)
			held, stop, _ := strings.Cut(r.Holding(coin(0)), ", ")
			if !strings.HasPrefix(held, "holds 4.99") || !strings.HasPrefix(stop, "gtc sell 4.99") || strings.Contains(stop, ",") {
				r.t.Errorf("the venue %s, want one stop for the purchase less its fee", r.Holding(coin(0)))
			}
			r.expectAllProtected()
			r.must(r.Move(coin(0).Symbol(), 96*dollar))
			r.Pass(4 * soon)
			if got := r.Holding(coin(0)); !strings.HasPrefix(got, "holds 0") || strings.Contains(got, ",") {
				r.t.Errorf("the venue %s, want at most dust", got)
			}
			r.expectAllProtected()
		})
	})
}

func TestRepeatedProtectTargetDoesNotBuyBackWhatItsStopHasSold(t *testing.T) {
	tier.Long(t)
	for name, tt := range map[string]struct {
		shares market.Qty
		stop   market.Price
		market market.Price
	}{"long": {10, 98, 97}, "short": {-10, 102, 103}} {
		t.Run(name, func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				i := stock(0)
				r.start()
				r.holdProtected(i, tt.shares, tt.stop)
				r.moveTo(tt.market * dollar)
				for range 5 {
					r.do(protectAt(i, tt.shares, tt.stop))
					r.Pass(time.Second)
				}
				r.wantTargets()
				r.expect(i, 0, "holds 0")
				r.expectOrdersReceived(2)
			}, shortSales...)
		})
	}
}

func TestProtectAtAPassedLevelClosesThePosition(t *testing.T) {
	tier.Long(t)
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.holdProtected(stock(0), 10, 97)
		r.refuses("manual", "BAD_INTENT:Protect", protectAt(stock(0), 10, 0))
		r.refuses("manual", "BAD_INTENT:Protect", func(c *strategy.Context) { c.Target(stock(0), 10*share, strategy.Protect(95)) })
		r.do(protectAt(stock(0), 10, 101))
		r.settles(stock(0), "holds 0")
		r.expectHealthy()
	})
}

func TestCancelEndsALevel(t *testing.T) {
	tier.Long(t)
	withStocks(t, 1, func(r *trader) {
		i := stock(0)
		r.start()
		for _, cancel := range []func(*strategy.Context){
			(*strategy.Context).CancelAll,
			func(c *strategy.Context) { c.Cancel(c.Working(i)[0].Decision) },
		} {
			r.holdProtected(i, 10, 97)
			r.do(func(c *strategy.Context) { cancel(c); protectAt(i, 10, 97)(c) })
			r.settles(i, withStop(10, 97))
			r.do(cancel)
			r.settles(i, "holds 10")
			r.expectAllProtected()
		}
		r.expectHealthy()
	})
}

func TestProtectLeavesOtherStopsTheirShare(t *testing.T) {
	tier.Long(t)
	withStocks(t, 1, func(r *trader) {
		i := stock(0)
		r.start()
		r.holdProtected(i, 10, 96)
		var plain strategy.Decision
		r.do(func(c *strategy.Context) { plain = c.Sell(i, 4*share, strategy.StopAt(98*dollar)) })
		r.Pass(4 * soon)
		if got := r.Holding(i); strings.Count(got, ",") != 2 || !strings.Contains(got, "4 stop 98") || !strings.Contains(got, "6 stop 96") {
			r.t.Fatalf("the venue %s, want 4 at 98 and 6 at 96", got)
		}
		r.do(func(c *strategy.Context) { c.Cancel(plain) })
		r.settles(i, withStop(10, 96))
		r.expectHealthy()
	})
}

func TestTwoStrategiesProtectOneSymbol(t *testing.T) {
	tier.Long(t)
	withCoins(t, 1, func(r *trader) {
		i := coin(0)
		r.start()
		r.as("manual", protectAt(i, 10, 96))
		r.Pass(soon)
		r.as("other", protectAt(i, 5, 97))
		r.Pass(soon)
		r.as("other", protectAt(i, 7, 98))
		r.settles(i, "holds 17, gtc sell 10 stop 96, gtc sell 7 stop 98")
		r.must(r.Move(i.Symbol(), 97*dollar))
		r.settles(i, withStop(10, 96))
		r.expectAllProtected()
		r.expectHealthy()
	}, "[{use: manual}]", "[{use: manual}, {name: other, use: manual}]")
}

func TestEntryThatFillsWhileTheNodeIsDownGetsItsStop(t *testing.T) {
	tier.Long(t)
	withStocks(t, 1, func(r *trader) {
		i := stock(0)
		r.start()
		r.do(func(c *strategy.Context) {
			c.Target(i, 10*share, strategy.At(99*dollar), strategy.Protect(96*dollar))
		})
		r.Pass(soon)
		r.do(func(c *strategy.Context) {
			c.Target(i, 10*share, strategy.At(99*dollar), strategy.Protect(97*dollar))
		})
		r.Pass(soon)
		r.Kill(n1)
		r.moveTo(9850 * cent)
		r.start()
		r.settles(i, withStop(10, 97))
		r.do(func(c *strategy.Context) { c.Target(i, 12*share) })
		r.settles(i, withStop(12, 97))
		r.expectHealthy()
	})
}

func TestLevelOutlastsAShutdownThatCancelsItsStop(t *testing.T) {
	tier.Long(t)
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.holdProtected(stock(0), 10, 97)
		r.Stop(n1)
		r.expect(stock(0), 0, "holds 10")
		r.start()
		r.settles(stock(0), withStop(10, 97))
		r.expectAllProtected()
	}, cancellingStops...)
}

func TestProtectedTargetWaitsForTheOpenThroughARestart(t *testing.T) {
	tier.Long(t)
	withNight(t, oneNode, func(r *overnight) {
		held, flat := stock(0), stock(1)
		r.lastBar = func(c *strategy.Context) {
			protectAt(held, 15, 98)(c)
			protectAt(flat, 5, 96)(c)
		}
		r.begin()
		r.holdProtected(held, 10, 97)
		r.Pass(time.Until(r.closes.Add(20 * time.Second)))
		r.Kill(n1)
		r.Start(n1)
		r.expectToStay(held, time.Minute, withStop(10, 97)) // no order could follow a cancel
		r.Pass(time.Until(r.opens))
		r.expect(held, time.Minute, withStop(15, 98))
		r.expect(flat, time.Minute, withStop(5, 96))
	})
}

func TestLevelSurvivesAFailover(t *testing.T) {
	tier.Long(t)
	withRollout(t, false, threeMembers, func(r *rollout) {
		r.manual.Do(r.Cluster, protectAt(r.b, 10, 97))
		r.expect(r.b, withStop(10, 97))
		r.Pass(soon)
		r.failOver()
		r.manual.Do(r.Cluster, func(c *strategy.Context) { c.Target(r.b, 14*share) })
		r.expect(r.b, withStop(14, 97))
		r.manual.Do(r.Cluster, protectAt(r.b, 14, 98))
		r.expect(r.b, withStop(14, 98))
		r.move(r.b, 97*dollar)
		r.expect(r.b, "holds 0")
	})
}

// adjust sends an operator's adjustment for the strategy manual.
func (r *trader) adjust(q control.AdjustRequest) error {
	q.Account, q.Strategy, q.Reason, q.Who = "A1", "manual", "test", "ann"
	_, err := r.node().Admin.AdjustPosition(r.t.Context(), q)
	return err
}

func (c *onCall) awaitUnprotected(text string) {
	c.t.Helper()
	c.Until("the page", 2*time.Minute, c.pagesUnprotected)
	warnings := strings.Join(c.node().Admin.Status().Warnings, "\n")
	if lost := c.account().Unprotected; len(lost) != 1 || !strings.Contains(warnings, text) {
		c.t.Errorf("unprotected positions: %+v with the warnings %s, want one that says %q", lost, warnings, text)
	}
}

// The steps are those of docs/operations/ticker-change.md. SAA becomes SAB.
func TestChangeOfTickerPagesUntilThePositionHasAStop(t *testing.T) {
	tier.Long(t)
	withOnCall(t, 2, oneNode, func(c *onCall) {
		old, renamed := stock(0), stock(1)
		both := c.Instruments("")
		first, second, _ := strings.Cut(both, ",\n")
		c.text = strings.Replace(c.text, both, first, 1)
		c.start()
		c.buyBracket(old, 20*share)
		c.Kill(n1)
		c.cancelAtVenue()
		c.credit("-20")
		twenty, _ := market.ParseNotional("20")
		c.Exchange.Deposit("SAB", twenty)
		c.PauseQuotes(old.Symbol(), time.Hour)
		c.restartWith(first, second)
		c.Pass(time.Minute)

		c.must(c.adjust(control.AdjustRequest{ID: "1", Symbol: "SAA", Qty: "-20", Price: "100", Mark: "100"}))
		c.must(c.adjust(control.AdjustRequest{ID: "2", Symbol: "SAB", Qty: "20", Price: "100", Mark: "100"}))
		c.Until("an open account", 3*time.Minute, c.isOpen)
		const command = "failshut positions adjust --account A1 --strategy manual --symbol SAB --stop PRICE"
		c.awaitUnprotected(command)
		c.Pass(time.Minute)
		if c.firing("FailshutFeedStale") || c.firing(removedAlert) {
			c.t.Error("the old symbol still pages")
		}
		c.Kill(n1)
		c.start()
		c.awaitUnprotected(command)

		for stop, want := range map[string]string{"101": "already reached", "97.005": "multiple of the tick", "x": "above 0"} {
			if err := c.adjust(control.AdjustRequest{ID: "3", Symbol: "SAB", Stop: stop}); err == nil || !strings.Contains(err.Error(), want) {
				c.t.Errorf("a stop at %s: %v, want %q", stop, err, want)
			}
		}
		for range 2 { // a retry places no second stop
			c.must(c.adjust(control.AdjustRequest{ID: "3", Symbol: "SAB", Stop: "98"}))
			c.settles(renamed, withStop(20, 98))
		}
		if err := c.adjust(control.AdjustRequest{ID: "4", Symbol: "SAB", Stop: "97"}); err == nil {
			c.t.Error("a second stop for the same shares was accepted")
		}
		c.Until("the end of the page", time.Minute, func() bool { return !c.pagesUnprotected() })
		c.holdProtected(renamed, 20, 99) // the strategy takes the operator's stop over
		c.must(c.Move(renamed.Symbol(), 9850*cent))
		c.settles(renamed, "holds 0")
	})
}

func TestAdjustmentBringsItsStop(t *testing.T) {
	tier.Long(t)
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.credit("5")
		r.must(r.adjust(control.AdjustRequest{ID: "1", Symbol: "SAA", Qty: "5", Price: "100"}))
		r.Pass(soon)
		r.expectAllProtected() // the strategy has never used a stop
		r.credit("5")
		r.must(r.adjust(control.AdjustRequest{ID: "2", Symbol: "SAA", Qty: "5", Price: "100", Stop: "97"}))
		r.settles(stock(0), withStop(10, 97))
		r.expectAllProtected()
	})
}

func TestNewTermsLeaveARestingStopAndPageForWhatLacksOne(t *testing.T) {
	tier.Long(t)
	enter := map[string]func(*trader){
		"bracket":    func(r *trader) { r.buyBracket(stock(0), 15*share) },
		"plain stop": func(r *trader) { r.buyWithPlainStop(stock(0), 15*share) },
		"level": func(r *trader) {
			r.do(func(c *strategy.Context) { c.Target(stock(0), 15*share, strategy.Protect(9703*cent)) })
			r.Pass(soon)
		},
	}
	for _, tt := range []struct{ terms, afterCancel string }{
		{"lot: 0.1, min_qty: 20", "holds 15"},
		{"lot: 10", "holds 15, gtc sell 10 stop 97.03"},
	} {
		for name, enter := range enter {
			t.Run(name+"/"+tt.terms, func(t *testing.T) {
				withOnCall(t, 1, oneNode, func(c *onCall) {
					c.start()
					enter(c.trader)
					c.restartWith("lot: 0.1", tt.terms)
					c.expectToStay(stock(0), time.Minute, "holds 15, gtc sell 15 stop 97.03")
					c.expectOrdersReceived(2)
					c.expectAllProtected()

					c.cancelAtVenue()
					c.awaitUnprotected("lot or minimum order size")
					c.expect(stock(0), 0, tt.afterCancel)
					c.restartWith("", "")
					c.awaitUnprotected("lot or minimum order size")
				})
			})
		}
	}
}

func TestTrailingStopDoesNotShrinkToANewLot(t *testing.T) {
	tier.Long(t)
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.do(func(c *strategy.Context) {
			c.Buy(stock(0), 15*share, strategy.StopLoss(95*dollar), strategy.Trail(5*dollar))
		})
		r.Pass(soon)
		r.restartWith("lot: 0.1", "lot: 10")
		r.moveTo(103 * dollar)
		r.settles(stock(0), withStop(15, 95))
	})
}

func TestRaisedMinimumAtTheVenueLeavesAStopThroughARestart(t *testing.T) {
	tier.Long(t)
	open := func(t *testing.T) *nodetest.Broker { return nodetest.NewBinance(t, 1) }
	withOnCallAt(t, open, oneNode, func(c *onCall) {
		c.start()
		c.buyBracket(coin(0), 5*share)
		c.Exchange.SetTerms(coin(0).Symbol(), cent, 10*share)
		c.restartWith("lot: 0.001", "lot: 10") // as a node reads them at its start
		c.expectToStay(coin(0), time.Minute, "holds 5, gtc sell 5 stop 97.03")
		c.expectAllProtected()
		c.cancelAtVenue()
		c.awaitUnprotected("lot or minimum order size")
	})
}

func TestProtectAppliesToAnEntryThatIsAlreadyOpen(t *testing.T) {
	tier.Long(t)
	withStocks(t, 1, func(r *trader) {
		i := stock(0)
		r.start()
		r.do(func(c *strategy.Context) { c.Target(i, 10*share, strategy.At(99*dollar)) })
		r.Pass(soon)
		r.do(func(c *strategy.Context) { c.Target(i, 10*share, strategy.At(99*dollar), strategy.Protect(95*dollar)) })
		r.must(r.Move(i.Symbol(), 98*dollar))
		r.settles(i, withStop(10, 95))
	})
}

func TestStopOfAnEndedLevelSparesALaterPosition(t *testing.T) {
	tier.Long(t)
	withCoins(t, 1, func(r *trader) {
		i := coin(0)
		r.start()
		r.holdProtected(i, 10, 97)
		r.do(func(c *strategy.Context) { c.Buy(i, 5*share, strategy.Limit(95*dollar)) })
		r.do(func(c *strategy.Context) { c.Target(i, 0) })
		r.settles(i, "holds 0, gtc buy 5 limit 95")
		r.must(r.Move(i.Symbol(), 94*dollar))
		r.expect(i, soon, "holds 5")
		r.expectToStay(i, 10*time.Second, "holds 5")
	})
}

func TestOnlyProtectMovesItsStop(t *testing.T) {
	tier.Long(t)
	withStocks(t, 1, func(r *trader) {
		i := stock(0)
		r.start()
		r.holdProtected(i, 10, 97)
		r.do(func(c *strategy.Context) { c.Replace(c.Working(i)[0].Decision, strategy.Terms{StopPrice: 99 * dollar}) })
		r.expectToStay(i, soon, withStop(10, 97))
		if r.Log.Count("reason=MIXED") == 0 {
			r.t.Error("the strategy was not told that its replace is refused")
		}
	})
}

func TestCancelEndsALevelThatHasJustBeenMoved(t *testing.T) {
	tier.Long(t)
	withStocks(t, 1, func(r *trader) {
		i := stock(0)
		r.start()
		r.holdProtected(i, 10, 97)
		r.do(protectAt(i, 10, 98))
		r.do(func(c *strategy.Context) {
			c.CancelAll()
			protectAt(i, 12, 96)(c)
		})
		r.settles(i, withStop(12, 96))
		r.do(func(c *strategy.Context) {
			protectAt(i, 12, 95)(c)
			c.CancelAll()
		})
		r.settles(i, "holds 12")
	})
}
