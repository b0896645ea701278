package daemon_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/venuetest"
)

const always = 1 << 20 // orders that a lasting fault hits

var shortSales = []string{"max_daily_loss: 100}", "max_daily_loss: 1000, short_sales: true}"}

// resendRig trades one stock at Alpaca in an account that may sell short, so that the gate hides no
// second sale.
type resendRig struct {
	*trader
	g    *lossyGateway
	side market.Side // of the entry
}

func withResends(t *testing.T, side market.Side, members []string, test func(*resendRig)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := nodetest.NewAlpaca(t, 1, len(members))
		r := &resendRig{&trader{Broker: b, t: t, manual: nodetest.NewManual()}, &lossyGateway{}, side}
		r.text = strings.NewReplacer(append(shortSales, "INSTRUMENTS", b.Instruments(""))...).Replace(traderKeys)
		r.Cluster = nodetest.New(t, nodetest.Setup{
			Members: members, Venues: []nodetest.Venue{b}, Alerts: true,
			File: func(id string) string { return b.Keys(id, members...) + r.text },
			Defs: func(*nodetest.Process) []strategy.Def { return r.strategies() },
		})
		t.Cleanup(r.logVenueOnFailure)
		b.Gateway.Intercept(r.g.judge)
		for _, id := range members {
			r.Start(id)
		}
		r.Pass(20 * time.Second)
		test(r)
		r.expectOneSide()
	})
}

func forEachSide(t *testing.T, test func(*resendRig)) {
	for _, side := range []market.Side{market.Buy, market.Sell} {
		t.Run(side.String(), func(t *testing.T) { withResends(t, side, oneNode, test) })
	}
}

// level returns the price that is the given number of dollars in the position's favour.
func (r *resendRig) level(dollars market.Price) market.Price {
	return (100 + dollars*market.Price(r.side.Sign())) * dollar
}

func (r *resendRig) position() market.Qty { return tenShares * market.Qty(r.side.Sign()) }

func (r *resendRig) held() string { return "holds " + r.position().String() }

// protected is the Holding with a stop that is the given number of dollars away.
func (r *resendRig) protected(dollars market.Price) string {
	shown := r.level(-dollars)
	if r.side == market.Sell { // Alpaca adds a limit 2.5% above a buy stop
		shown += shown / 40
		shown -= shown % (dollar / 100)
	}
	return fmt.Sprintf("%s, gtc %s 10 stop %s", r.held(), r.side.Opposite(), shown)
}

func (r *resendRig) order(side market.Side, options ...strategy.PlaceOption) (d strategy.Decision) {
	r.do(func(c *strategy.Context) {
		if side == market.Buy {
			d = c.Buy(stock(0), tenShares, options...)
		} else {
			d = c.Sell(stock(0), tenShares, options...)
		}
	})
	return d
}

func (r *resendRig) enter() {
	r.order(r.side)
	r.expect(stock(0), 5*time.Second, r.held())
	r.Pass(time.Second)
}

func (r *resendRig) enterBracket() {
	r.order(r.side, strategy.StopLoss(r.level(-2)), strategy.TakeProfit(r.level(2)))
}

func (r *resendRig) placeStop(dollars market.Price) strategy.Decision {
	return r.order(r.side.Opposite(), strategy.StopAt(r.level(-dollars)))
}

func (r *resendRig) moveBy(dollars market.Price) { r.must(r.Move(stock(0).Symbol(), r.level(dollars))) }

func (r *resendRig) awaitLoss() {
	r.t.Helper()
	r.Until("a lost request", 10*time.Second, func() bool { _, hit := r.g.orders(); return len(hit) > 0 })
}

func (r *resendRig) heal() { r.g.lose(0, 0) }

// expectOneSide requires that the venue has never held the side opposite to the entry.
func (r *resendRig) expectOneSide() {
	r.t.Helper()
	var position market.Qty
	for _, f := range r.Exchange.State().Fills {
		position += f.Qty * market.Qty(f.Order.Side.Sign())
		if position*market.Qty(r.side.Sign()) < 0 {
			r.t.Fatalf("the venue has held %s after an entry to %s", position, r.side)
		}
	}
}

func (r *resendRig) expectNoOperator() {
	r.t.Helper()
	owner := r.Owner("A1")
	s, latches := owner.OwnedAccounts()[0].Status(), owner.Risk.Latches()
	if s.Unknown+len(s.Unprotected)+len(s.Differing)+len(latches) > 0 {
		r.t.Fatalf("kill switches %+v, account %+v; want nothing to resolve", latches, s)
	}
}

// expectNoResend requires that no further order leaves while the venue works again.
func (r *resendRig) expectNoResend(want string) {
	r.t.Helper()
	r.Pass(time.Second)
	before, _ := r.g.orders()
	r.heal()
	r.expectToStay(stock(0), time.Minute, want)
	if after, _ := r.g.orders(); len(after) != len(before) || !r.firing("FailshutUnknownOrder") {
		r.t.Errorf("sent %v after %v, and account %+v; want no further order, and a page", after, before, r.account())
	}
}

// lostExits open a position, and make its exit the first request that start loses.
var lostExits = map[string]func(r *resendRig, start func()){
	"bracket stop": func(r *resendRig, start func()) {
		start()
		r.enterBracket()
		r.awaitLoss()
		r.moveBy(-3)
	},
	"plain stop": func(r *resendRig, start func()) {
		r.enter()
		start()
		r.placeStop(2)
		r.awaitLoss()
		r.moveBy(-3)
	},
	"take-profit": func(r *resendRig, start func()) {
		r.enterBracket()
		r.expect(stock(0), 5*time.Second, r.protected(2))
		start()
		r.moveBy(3)
		r.awaitLoss()
	},
	"target": func(r *resendRig, start func()) {
		r.enterBracket()
		r.expect(stock(0), 5*time.Second, r.protected(2))
		start()
		r.setTarget(stock(0), 0)
		r.awaitLoss()
		r.moveBy(-1) // past the limit of its order
	},
	"plain order": func(r *resendRig, start func()) {
		r.enter()
		start()
		r.order(r.side.Opposite())
		r.awaitLoss()
	},
}

func TestLostExitClosesItsPositionOnce(t *testing.T) {
	tier.Long(t)
	const outage = 90 * time.Second
	faults := map[string]nodetest.Treatment{
		"late":       {Delay: outage},
		"status 500": {Failure: nodetest.FailBefore},
	}
	events := map[string]func(*resendRig){
		"running": func(*resendRig) {},
		"kill": func(r *resendRig) {
			r.Kill(n1)
			r.Start(n1)
		},
		"failover": func(r *resendRig) {
			owner := r.Owner("A1").ID
			r.Kill(owner)
			r.Pass(30 * time.Second)
			r.must(r.Fence("A1", owner))
		},
		"election": func(r *resendRig) { r.Raft.Depose(10 * time.Second) },
	}
	for exit, lose := range lostExits {
		for fault, how := range faults {
			for event, happen := range events {
				for _, side := range []market.Side{market.Buy, market.Sell} {
					t.Run(strings.Join([]string{exit, fault, event, side.String()}, "/"), func(t *testing.T) {
						members := oneNode
						if event == "failover" {
							members = []string{n1, "n2", "n3"}
						}
						withResends(t, side, members, func(r *resendRig) {
							lose(r, func() { r.g.treat(always, side.Opposite(), how) })
							end := time.Now().Add(outage - 5*time.Second)
							happen(r)
							r.Pass(time.Until(end))
							r.heal()
							// If the resent limit misses, the stop returns for up to 30 seconds before the next exit.
							r.expect(stock(0), 45*time.Second, "holds 0")
							_, hit := r.g.orders()
							if len(hit) < 3 || len(slices.Compact(hit)) != 1 {
								r.t.Errorf("the fault hit %v, want one order several times", hit)
							}
							r.Pass(how.Delay + 5*time.Second) // the other requests arrive
							r.expect(stock(0), 0, "holds 0")
							r.expectNoOperator()
						})
					})
				}
			}
		}
	}
}

func TestLostStopPagesWhileItIsResentAndThenRests(t *testing.T) {
	forEachSide(t, func(r *resendRig) {
		r.g.lose(always, r.side.Opposite())
		r.enterBracket()
		r.Until("a page", time.Minute, r.pagesUnprotected)
		if why := r.account().Unprotected[0].Why; !strings.Contains(why, "being sent again") || !strings.Contains(why, "status 500") {
			r.t.Errorf("the page says %q, want the resends and their failure", why)
		}
		_, before := r.g.orders()
		r.Pass(time.Minute)
		if _, hit := r.g.orders(); len(hit)-len(before) < 8 || len(hit)-len(before) > 12 {
			r.t.Errorf("%d resends in a minute, want one in about five seconds", len(hit)-len(before))
		}
		r.heal()
		r.expect(stock(0), 10*time.Second, r.protected(2))
		r.Pass(2 * time.Second)
		r.expectHealthy()
	})
}

func TestRefusedResendLeavesTheOrderUnknown(t *testing.T) {
	forEachSide(t, func(r *resendRig) {
		r.enter()
		first := r.Alpaca.HoldOrder(venuetest.ErrInternal)
		r.setTarget(stock(0), 0)
		r.Until("an UNKNOWN order", 5*time.Second, func() bool { return r.account().Unknown == 1 })
		r.g.treat(always, r.side.Opposite(), nodetest.Treatment{Failure: nodetest.Reject})
		r.expectToStay(stock(0), time.Minute, r.held())
		if _, hit := r.g.orders(); len(hit) < 3 || len(slices.Compact(hit)) != 1 || r.account().Unknown != 1 {
			r.t.Fatalf("the venue refused %v, and account %+v; want resends of one UNKNOWN order", hit, r.account())
		}
		r.must(first())
		r.heal()
		r.expectToStay(stock(0), 20*time.Second, "holds 0")
		r.expectNoOperator()
	})
}

func TestMovedStopFollowsItsLostPredecessor(t *testing.T) {
	forEachSide(t, func(r *resendRig) {
		r.enter()
		r.g.lose(always, r.side.Opposite())
		old := r.placeStop(2)
		r.Pass(5 * time.Second)
		r.do(func(c *strategy.Context) { c.Cancel(old) })
		r.placeStop(4)
		r.moveBy(-3) // past the old level only
		r.heal()
		r.expectToStay(stock(0), 20*time.Second, r.held())
		r.moveBy(0)
		r.expect(stock(0), 15*time.Second, r.protected(4))
		r.Pass(2 * time.Second)
		r.expectNoOperator()
	})
}

func TestLostStopClosesOnceTheMarketPassesItsLooserSuccessor(t *testing.T) {
	forEachSide(t, func(r *resendRig) {
		r.enter()
		r.g.lose(always, r.side.Opposite())
		old := r.placeStop(2)
		r.Pass(5 * time.Second)
		r.do(func(c *strategy.Context) { c.Cancel(old) })
		r.placeStop(4)
		r.moveBy(-5)
		r.heal()
		r.expect(stock(0), 15*time.Second, "holds 0")
		r.expectToStay(stock(0), 20*time.Second, "holds 0")
		r.expectNoOperator()
	})
}

func TestLostOrderOfAFlattenIsResent(t *testing.T) {
	forEachSide(t, func(r *resendRig) {
		r.enterBracket()
		r.expect(stock(0), 5*time.Second, r.protected(2))
		r.g.lose(2, r.side.Opposite())
		r.flatten()
		r.expectToStay(stock(0), 20*time.Second, "holds 0")
		if _, hit := r.g.orders(); len(hit) != 2 || hit[0] != hit[1] {
			r.t.Errorf("the fault hit %v, want one order twice", hit)
		}
	})
}

func TestFlattenClosesAPositionWhoseExitIsLost(t *testing.T) {
	tier.Long(t)
	for name, lose := range lostExits {
		t.Run(name, func(t *testing.T) {
			forEachSide(t, func(r *resendRig) {
				lose(r, func() { r.g.lose(always, r.side.Opposite()) })
				r.Pass(5 * time.Second)
				time.AfterFunc(10*time.Second, r.heal)
				r.flatten()
				r.expectToStay(stock(0), 10*time.Second, "holds 0")
			})
		})
	}
}

func TestLostOrderOutlastsItsFlatten(t *testing.T) {
	forEachSide(t, func(r *resendRig) {
		r.enterBracket()
		r.expect(stock(0), 5*time.Second, r.protected(2))
		r.g.lose(always, r.side.Opposite())
		_, _, err := r.node().Admin.Flatten(r.t.Context(), control.FlattenRequest{
			Operation: control.Operation{Reason: "test", Who: "ann"}, Scope: "*/*/*", WaitMS: 10_000,
		})
		r.must(err)
		r.expectToStay(stock(0), 20*time.Second, r.held())
		r.heal()
		r.expect(stock(0), 10*time.Second, "holds 0")
		r.expectToStay(stock(0), 10*time.Second, "holds 0")
	})
}

func TestOperatorEndsTheResendsOfABracketsStopAndResolvesIt(t *testing.T) {
	withResends(t, market.Buy, oneNode, func(r *resendRig) {
		r.g.lose(always, market.Sell)
		r.enterBracket()
		r.Pass(20 * time.Second)
		_, hit := r.g.orders()
		resolve := func() error {
			_, err := r.node().Admin.Resolve(r.t.Context(), control.ResolveRequest{ID: hit[0], As: "rejected", Reason: "test", By: "ann", Who: "ann"})
			return err
		}
		if err := resolve(); err == nil || !strings.Contains(err.Error(), "failshut orders cancel "+hit[0]) {
			r.t.Fatalf("resolve returned %v between two resends, want a refusal that names the cancel", err)
		}
		r.must(r.node().Tell("A1", orders.CancelOrder{ID: market.ClOrdID(hit[0])}))
		r.expectNoResend(r.held())
		r.must(resolve())
		r.expect(stock(0), 40*time.Second, protectedTen)
	})
}

func TestRestingExitThatAnElectionSparedIsCancelledOnceItAppears(t *testing.T) {
	withResends(t, market.Buy, oneNode, func(r *resendRig) {
		r.enter()
		r.g.lose(always, market.Sell)
		r.order(market.Sell, strategy.Limit(101*dollar))
		r.awaitLoss()
		r.must(r.node().Tell("A1", orders.CancelAll{Why: "closed", KeepStops: true}))
		r.Pass(10 * time.Second)
		r.heal()
		r.Until("no UNKNOWN order", 10*time.Second, func() bool { return r.account().Unknown == 0 })
		r.expect(stock(0), 2*time.Second, r.held())
	})
}

func TestStopReturnsUnderNoShortingIfItsLostExitMustWaitForTheOpen(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		now := r.Exchange.Now()
		r.SetHours(now.Add(-time.Minute), now.Add(2*time.Minute), time.Hour)
		g := startLossy(r, true)
		protectedEntries["bracket"](r)
		r.Pass(now.Add(110 * time.Second).Sub(r.Exchange.Now()))
		g.lose(always, market.Sell)
		r.setTarget(stock(0), 0)
		r.Pass(10 * time.Second)
		g.lose(0, 0)
		r.expect(stock(0), time.Minute, protectedTen)
	})
}

func TestRefusedResendsDoNotDelayAbsentAfter(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		g := startLossy(r, false)
		r.target(stock(0), tenShares)
		g.lose(1, market.Sell)
		r.do(func(c *strategy.Context) { c.Sell(stock(0), tenShares) })
		r.Until("an UNKNOWN order", 5*time.Second, func() bool { return r.account().Unknown == 1 })
		g.treat(always, market.Sell, nodetest.Treatment{Failure: nodetest.Reject})
		r.Until("the end of the order", 2*time.Minute, func() bool { return r.account().Unknown == 0 })
	}, "rest_url:", "absent_after: 1m, rest_url:")
}

func TestCancelledOrderIsNotResent(t *testing.T) {
	tier.Long(t)
	cancels := map[string]func(r *resendRig, d strategy.Decision){
		"strategy": func(r *resendRig, d strategy.Decision) { r.do(func(c *strategy.Context) { c.Cancel(d) }) },
		"operator": func(r *resendRig, _ strategy.Decision) {
			_, hit := r.g.orders()
			r.must(r.node().Tell("A1", orders.CancelOrder{ID: market.ClOrdID(hit[0])}))
		},
	}
	for who, cancel := range cancels {
		for kind, options := range map[string][]strategy.PlaceOption{"stop": {strategy.StopAt(98 * dollar)}, "exit": nil} {
			t.Run(who+"/"+kind, func(t *testing.T) {
				withResends(t, market.Buy, oneNode, func(r *resendRig) {
					r.enter()
					r.g.lose(always, market.Sell)
					d := r.order(market.Sell, options...)
					r.Pass(10 * time.Second)
					cancel(r, d)
					r.expectNoResend(r.held())
					r.Kill(n1)
					r.start()
					r.expectNoResend(r.held())
				})
			})
		}
	}
}

func TestLostEntryCompletesAfterABriefFault(t *testing.T) {
	tier.Long(t)
	entries := map[string]func(*resendRig) (want string){
		"plain order": func(r *resendRig) string { r.order(r.side); return r.held() },
		"bracket":     func(r *resendRig) string { r.enterBracket(); return r.protected(2) },
		"target":      func(r *resendRig) string { r.setTarget(stock(0), r.position()); return r.held() },
	}
	faults := map[string]func(*resendRig){
		"status 500": func(r *resendRig) { r.g.lose(3, r.side) },
		"timeout":    func(r *resendRig) { r.g.delay(r.side) },
	}
	for entry, enter := range entries {
		for fault, start := range faults {
			t.Run(entry+"/"+fault, func(t *testing.T) {
				forEachSide(t, func(r *resendRig) {
					start(r)
					want := enter(r)
					r.expect(stock(0), 15*time.Second, want)
					r.expectToStay(stock(0), time.Minute, want)
					r.expectNoOperator()
				})
			})
		}
	}
}

func TestLostEntryIsNotResentBeyondItsBounds(t *testing.T) {
	tier.Long(t)
	for name, enter := range map[string]func(*resendRig){
		"age of a plain order": func(r *resendRig) {
			r.order(r.side)
			r.Pass(30 * time.Second)
		},
		"price of a market order": func(r *resendRig) {
			r.order(r.side)
			r.moveBy(1)
		},
		"deadline of Within": func(r *resendRig) {
			r.do(func(c *strategy.Context) { c.Target(stock(0), r.position(), strategy.Within(50, 8*time.Second)) })
			r.Pass(8 * time.Second)
		},
		"deadline of a target": func(r *resendRig) {
			r.setTarget(stock(0), r.position())
			r.Pass(5 * time.Minute)
		},
		"restart": func(r *resendRig) {
			r.order(r.side)
			r.awaitLoss()
			r.Kill(n1)
			r.start()
		},
	} {
		t.Run(name, func(t *testing.T) {
			forEachSide(t, func(r *resendRig) {
				r.g.lose(always, r.side)
				enter(r)
				r.expectNoResend("holds 0")
			})
		})
	}
}

func TestTargetOutlastsMinutesOfLostEntries(t *testing.T) {
	tier.Long(t)
	forEachSide(t, func(r *resendRig) {
		r.g.lose(always, r.side)
		r.setTarget(stock(0), r.position())
		r.Pass(3 * time.Minute)
		r.heal()
		r.expect(stock(0), 10*time.Second, r.held())
		r.Pass(2 * time.Second)
		r.expectHealthy()
	})
}

func (r *trader) tradeByHand(side market.Side, qty market.Qty) {
	_, err := r.Exchange.PlaceManual(venuetest.OrderRequest{
		ClientID: "by-hand", Symbol: stock(0).Symbol(), Side: side, Type: market.Market, TIF: market.Day, Qty: qty,
	})
	r.must(err)
	r.Pass(5 * time.Second)
}

func TestLostExitIsNotResentIfThePositionHasShrunk(t *testing.T) {
	withResends(t, market.Buy, oneNode, func(r *resendRig) {
		r.enter()
		r.g.lose(always, market.Sell)
		r.order(market.Sell)
		r.awaitLoss()
		r.tradeByHand(market.Sell, tenShares/2)
		r.acceptAndReset()
		r.expectNoResend("holds 5")
	})
}

func TestLostAdditionIsResentUnlessItKeepsTheStopAway(t *testing.T) {
	for name, c := range map[string]struct {
		lost int
		want string
	}{"brief fault": {1, "holds 20, gtc sell 10 stop 98"}, "lasting fault": {always, protectedTen}} {
		t.Run(name, func(t *testing.T) {
			withResends(t, market.Buy, oneNode, func(r *resendRig) {
				r.enterBracket()
				r.expect(stock(0), 5*time.Second, protectedTen)
				r.g.lose(c.lost, market.Buy)
				r.setTarget(stock(0), 2*tenShares)
				r.awaitLoss()
				r.expect(stock(0), 6*time.Second, c.want)
				r.heal()
				r.expectToStay(stock(0), 30*time.Second, c.want)
				r.setTarget(stock(0), 0)
				r.expect(stock(0), 5*time.Second, "holds 0")
			})
		})
	}
}

func TestLostStopsOfTwoStrategiesAreResent(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		other := nodetest.NewManual()
		r.defs = append(r.defs, other.Named("other"))
		g := startLossy(r, false)
		other.Do(r.Cluster, func(c *strategy.Context) { c.Buy(stock(0), tenShares) })
		r.do(func(c *strategy.Context) { c.Buy(stock(0), tenShares) })
		r.expect(stock(0), 5*time.Second, "holds 20")
		r.Pass(time.Second)
		g.lose(always, market.Sell)
		protect := func(c *strategy.Context) { c.Sell(stock(0), tenShares, strategy.StopAt(98*dollar)) }
		other.Do(r.Cluster, protect)
		r.do(protect)
		r.Pass(time.Minute)
		g.lose(0, 0)
		r.expect(stock(0), 15*time.Second, "holds 20, gtc sell 10 stop 98, gtc sell 10 stop 98")
		r.Pass(2 * time.Second)
		r.expectHealthy()
	}, "{use: manual}", "{use: manual}, {use: other}")
}

func TestLostSaleIsReplacedUnderNoShortingOnlyIfItsResendIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		resend  nodetest.Failure
		unknown int
	}{"status 500": {nodetest.FailBefore, 0}, "refused": {nodetest.Reject, 1}} {
		t.Run(name, func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				g := startLossy(r, true)
				g.lose(1, market.Sell)
				protectedEntries["bracket"](r)
				r.Until("an UNKNOWN order", 5*time.Second, func() bool { return r.account().Unknown == 1 })
				g.treat(1, market.Sell, nodetest.Treatment{Failure: c.resend})
				r.expect(stock(0), replacedWithin, protectedTen)
				r.expectToStay(stock(0), time.Minute, protectedTen)
				if got := r.account().Unknown; got != c.unknown {
					r.t.Errorf("%d UNKNOWN orders, want %d", got, c.unknown)
				}
			})
		})
	}
}

func TestAbsentAfterCountsFromTheLastResend(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		g := startLossy(r, false)
		g.lose(always, market.Buy)
		r.do(func(c *strategy.Context) { c.Buy(stock(0), tenShares) })
		r.Pass(80 * time.Second) // the last resend leaves after 25 to 30 seconds
		if r.account().Unknown != 1 {
			r.t.Fatalf("account %+v, want the order to be UNKNOWN still", r.account())
		}
		r.Until("the end of the order", 2*time.Minute, func() bool { return r.account().Unknown == 0 })
	}, "rest_url:", "absent_after: 1m, rest_url:")
}

func TestResentExitFillsSlowly(t *testing.T) {
	forEachSide(t, func(r *resendRig) {
		r.enter()
		r.Exchange.SetSlowFills(3*time.Second, 4*market.Unit)
		r.g.delay(r.side.Opposite())
		r.placeStop(2)
		r.awaitLoss()
		r.moveBy(-3)
		r.expect(stock(0), 30*time.Second, "holds 0")
		r.expectToStay(stock(0), time.Minute, "holds 0")
		r.expectNoOperator()
	})
}

func TestLostExitWaitsForTheOpen(t *testing.T) {
	tier.Long(t)
	forEachSide(t, func(r *resendRig) {
		now := r.Exchange.Now()
		r.SetHours(now.Add(-time.Minute), now.Add(2*time.Minute), 6*time.Minute)
		r.Pass(90 * time.Second)
		r.enter()
		r.g.lose(always, r.side.Opposite())
		r.setTarget(stock(0), 0)
		r.Pass(time.Minute)
		r.heal()
		r.expectToStay(stock(0), 2*time.Minute, r.held())
		r.expect(stock(0), 90*time.Second, "holds 0")
		r.Pass(2 * time.Second)
		r.expectNoOperator()
	})
}

func TestResolveIsRefusedDuringAResend(t *testing.T) {
	withResends(t, market.Buy, oneNode, func(r *resendRig) {
		r.enter()
		r.Alpaca.HoldOrder(venuetest.ErrInternal)
		resend := r.Alpaca.HoldOrder(venuetest.ErrNoAnswer)
		r.setTarget(stock(0), 0)
		r.Pass(5 * time.Second)
		sent, _ := r.g.orders()
		_, err := r.node().Admin.Resolve(r.t.Context(), control.ResolveRequest{ID: sent[1], As: "rejected", Reason: "test", By: "ann", Who: "ann"})
		if err == nil || !strings.Contains(err.Error(), "being sent again") {
			r.t.Fatalf("resolve returned %v, want a refusal that names the resend", err)
		}
		r.must(resend())
		r.expectToStay(stock(0), 20*time.Second, "holds 0")
		r.expectNoOperator()
	})
}

func TestSecondOrderUnderOneIDIsBookedAndTripsTheAccount(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newTrader(t, nodetest.NewAlpacaReusingIDs(t), shortSales)
		g := startLossy(r, false)
		r.target(stock(0), tenShares)
		first := r.Alpaca.HoldOrder(venuetest.ErrInternal)
		r.setTarget(stock(0), 0)
		r.expect(stock(0), replacedWithin, "holds 0")
		r.must(first())
		r.expect(stock(0), time.Second, "holds -10")
		r.Until("a page", time.Minute, func() bool { return r.firing("FailshutTripped") })

		for range 2 { // the second time from the journal
			latches := r.node().Risk.Latches()
			if len(latches) != 1 || !strings.Contains(latches[0].Reason, "twice") || r.mode() != risk.ReduceOnly {
				t.Fatalf("mode %s, kill switches %+v; want REDUCE_ONLY for the second order", r.mode(), latches)
			}
			var booked market.Qty
			for _, p := range r.node().OwnedAccounts()[0].Blotter().Positions {
				booked += p.Inventory.Qty()
			}
			if s := r.account(); booked != -tenShares || len(s.PositionCheck.Mismatches) > 0 {
				t.Fatalf("the node holds %s, and account %+v; want the venue's -10", booked, s)
			}
			r.Kill(n1)
			r.Start(n1)
			r.Pass(time.Minute)
		}

		r.tradeByHand(market.Buy, tenShares)
		r.acceptAndReset()
		r.target(stock(0), tenShares)
		g.lose(1, market.Sell)
		r.setTarget(stock(0), 0)
		r.expectToStay(stock(0), time.Minute, "holds 10")
		if u := r.account().Unprotected; len(u) != 1 || !strings.Contains(u[0].Why, "accepted a client order ID twice") {
			t.Errorf("unprotected %+v, want the reason why the exit is not sent again", u)
		}
	})
}
