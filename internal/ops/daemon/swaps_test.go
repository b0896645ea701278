package daemon_test

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// swapVenues open a broker with one instrument for three members.
var swapVenues = map[string]func(*testing.T) *nodetest.Broker{
	"alpaca":  func(t *testing.T) *nodetest.Broker { return nodetest.NewAlpaca(t, 1, len(threeMembers)) },
	"binance": func(t *testing.T) *nodetest.Broker { return nodetest.NewBinance(t, 1) },
}

// traded returns the first instrument of the venue.
func (c *onCall) traded() market.Instrument { return c.Exchange.Listings()[0].Contract.Instrument }

// withStopInCluster is withStopAt for Alpaca.
func withStopInCluster(t *testing.T, test func(c *onCall, request func(), want string)) {
	withStopAt(t, swapVenues["alpaca"], test)
}

// withStopAt runs test for each kind of stop, and for each order that needs its cancel. request makes that
// stop give way, and want is what the venue has afterwards.
func withStopAt(t *testing.T, open func(*testing.T) *nodetest.Broker, test func(c *onCall, request func(), want string)) {
	for how, protect := range stopRequests {
		enlarged := "holds 15, gtc sell 10 stop 98"
		if how == "protect" {
			enlarged = "holds 15, gtc sell 15 stop 98"
		}
		for name, swap := range map[string]struct {
			request func(*strategy.Context, market.Instrument)
			want    string
		}{
			"move":     {func(c *strategy.Context, i market.Instrument) { levelChanges[how](c, i, 99*dollar) }, "holds 10, gtc sell 10 stop 99"},
			"target":   {func(c *strategy.Context, i market.Instrument) { c.Target(i, 0) }, "holds 0"},
			"sale":     {func(c *strategy.Context, i market.Instrument) { c.Sell(i, 10*share, strategy.Beside()) }, "holds 0"},
			"part":     {func(c *strategy.Context, i market.Instrument) { c.Target(i, 6*share) }, "holds 6, gtc sell 6 stop 98"},
			"addition": {func(c *strategy.Context, i market.Instrument) { c.Target(i, 15*share) }, enlarged},
		} {
			t.Run(how+"/"+name, func(t *testing.T) {
				withOnCallAt(t, open, threeMembers, func(c *onCall) {
					if c.Alpaca == nil && swap.want == "holds 15, gtc sell 10 stop 98" {
						return // only Alpaca forbids a purchase beside a stop
					}
					c.startMembers()
					protect(c.trader, c.traded())
					c.settles(c.traded(), tenWithStop)
					test(c, func() { c.doPromptly(func(ctx *strategy.Context) { swap.request(ctx, c.traded()) }) }, swap.want)
				})
			})
		}
	}
}

func (c *onCall) startMembers() {
	for _, id := range threeMembers {
		c.Start(id)
	}
	c.Pass(30 * time.Second)
}

// doPromptly is like do, but returns within a millisecond of the handler.
func (c *onCall) doPromptly(f func(*strategy.Context)) {
	defer func(poll time.Duration) { c.Poll = poll }(c.Poll)
	c.Poll = time.Millisecond
	c.do(f)
}

func TestStopStaysIfTheQuorumIsLostJustBeforeItWouldMakeWay(t *testing.T) {
	tier.Long(t)
	withStopInCluster(t, func(c *onCall, request func(), want string) {
		c.loseQuorum()
		request()
		c.expectToStay(stock(0), 20*time.Second, tenWithStop)
		if !c.firing("FailshutQuorumLost") || c.pagesUnprotected() {
			c.t.Error("want a page for the quorum, and none for the position")
		}
		c.restoreQuorum()
		c.expect(stock(0), 2*time.Minute, want)
	})
}

// during calls request, and returns while the first request of the given kind is on its way to the venue.
func (c *onCall) during(kind nodetest.RequestKind, request func()) {
	var sent atomic.Bool
	c.Gateway.Intercept(func(q nodetest.Request) (t nodetest.Treatment) {
		if q.Kind == kind && !sent.Swap(true) {
			t.Delay = 200 * time.Millisecond
		}
		return t
	})
	request()
	for deadline := time.Now().Add(5 * time.Second); !sent.Load(); c.Pass(time.Millisecond) {
		if time.Now().After(deadline) {
			c.t.Fatal("the node has sent no such request")
		}
	}
}

// duringCancel makes a stop give way, and injects a fault while the cancel is on its way to the venue.
func (c *onCall) duringCancel(request, fault func()) {
	c.during(nodetest.CancelOrder, request)
	if got := c.Holding(c.traded()); !strings.Contains(got, "stop") {
		c.t.Fatalf("the venue %s before the fault, want a stop", got)
	}
	fault()
}

func (c *onCall) loseQuorum() {
	c.Kill(threeMembers[1])
	c.Kill(threeMembers[2])
}

func (c *onCall) restoreQuorum() {
	c.Start(threeMembers[1])
	c.Start(threeMembers[2])
}

// expectReturn waits until the cancel of duringCancel has arrived, and then for a holding.
func (c *onCall) expectReturn(want string) {
	c.t.Helper()
	c.Pass(700 * time.Millisecond)
	if got := c.Holding(c.traded()); got != want {
		c.t.Fatalf("the venue %s after the lease has ended, want that it %s", got, want)
	}
}

func TestStopReturnsIfTheQuorumIsLostDuringItsCancel(t *testing.T) {
	tier.Long(t)
	withStopInCluster(t, func(c *onCall, request func(), want string) {
		c.duringCancel(request, c.loseQuorum)
		c.expectReturn(tenWithStop)
		c.expectToStay(stock(0), 20*time.Second, tenWithStop)
		if c.pagesUnprotected() {
			c.t.Error("the position pages as unprotected")
		}
		c.restoreQuorum()
		c.expect(stock(0), 2*time.Minute, want)
		c.expectToStay(stock(0), time.Minute, want)
		c.expectHealthy()
	})
}

func TestStopReturnsIfTheQuorumIsLostDuringAPartialExit(t *testing.T) {
	tier.Long(t)
	const want = "holds 6, gtc sell 6 stop 98"
	for how, protect := range stopRequests {
		t.Run(how, func(t *testing.T) {
			withOnCall(t, 1, threeMembers, func(c *onCall) {
				c.startMembers()
				protect(c.trader, stock(0))
				c.settles(stock(0), tenWithStop)
				c.during(nodetest.NewOrder, func() { c.doPromptly(func(ctx *strategy.Context) { ctx.Target(stock(0), 6*share) }) })
				c.loseQuorum()
				c.Pass(time.Second)
				if got := c.Holding(stock(0)); got != want {
					t.Fatalf("the venue %s, want that it %s", got, want)
				}
				c.restoreQuorum()
				c.expectToStay(stock(0), time.Minute, want)
				c.expectHealthy()
			})
		})
	}
}

func TestStopsReturnIfTheQuorumIsLostDuringAFlatten(t *testing.T) {
	tier.Long(t)
	for how, protect := range stopRequests {
		t.Run(how, func(t *testing.T) {
			withOnCall(t, 1, threeMembers, func(c *onCall) {
				c.startMembers()
				protect(c.trader, stock(0))
				c.settles(stock(0), tenWithStop)
				var flatten sync.WaitGroup
				c.duringCancel(func() {
					flatten.Go(func() { // it cannot close the position
						_, _, _ = c.node().Admin.Flatten(c.t.Context(), control.FlattenRequest{
							Reason: "test", Who: "ann", Scope: "*/*/*", WaitMS: 5000,
						})
					})
				}, c.loseQuorum)
				c.expectReturn(tenWithStop)
				c.expectToStay(stock(0), 20*time.Second, tenWithStop)
				flatten.Wait()
				c.restoreQuorum()
				c.expectToStay(stock(0), 30*time.Second, tenWithStop)
				c.flatten()
				c.expect(stock(0), time.Second, "holds 0")
			})
		})
	}
}

func TestSeveralStopsReturnIfTheQuorumIsLostDuringTheirCancels(t *testing.T) {
	tier.Long(t)
	const both = "holds 10, gtc sell 5 stop 98, gtc sell 5 stop 98"
	withOnCall(t, 1, threeMembers, func(c *onCall) {
		c.startMembers()
		c.holdTen(stock(0))
		for range 2 {
			c.do(func(ctx *strategy.Context) {
				ctx.Sell(stock(0), 5*share, strategy.StopAt(98*dollar), strategy.Beside())
			})
		}
		c.settles(stock(0), both)
		c.duringCancel(func() { c.doPromptly(func(ctx *strategy.Context) { ctx.Target(stock(0), 0) }) }, c.loseQuorum)
		c.expectReturn(both)
		c.restoreQuorum()
		c.expect(stock(0), 2*time.Minute, "holds 0")
		c.expectHealthy()
	})
}

func TestStopReturnsIfTheQuorumIsLostDuringATakeProfit(t *testing.T) {
	tier.Long(t)
	for _, side := range []market.Side{market.Buy, market.Sell} {
		t.Run(side.String(), func(t *testing.T) {
			withOnCall(t, 1, threeMembers, func(c *onCall) {
				c.text = strings.Replace(c.text, "name: standard,", "name: standard, short_sales: true,", 1)
				c.startMembers()
				up := market.Price(side.Sign()) * dollar
				c.do(func(ctx *strategy.Context) {
					enter := ctx.Buy
					if side == market.Sell {
						enter = ctx.Sell
					}
					enter(stock(0), 10*share, strategy.StopLoss(100*dollar-2*up), strategy.TakeProfit(100*dollar+up))
				})
				c.Pass(5 * time.Second)
				before := c.Holding(stock(0))
				c.duringCancel(func() { c.must(c.Move(stock(0).Symbol(), 100*dollar+2*up)) }, c.loseQuorum)
				c.expectReturn(before)
				c.expectToStay(stock(0), 20*time.Second, before)
				c.restoreQuorum()
				c.expect(stock(0), 2*time.Minute, "holds 0")
				c.expectHealthy()
			})
		})
	}
}

// The fallback of an owner without peers is at the venue, and that of a dead one is not. The copy has
// only the record that preceded the cancel.
func TestNewOwnerCompletesASwapOnce(t *testing.T) {
	tier.Long(t)
	faults := map[string]func(c *onCall){
		"killed": func(c *onCall) { c.Kill(n1) },
		"without peers": func(c *onCall) {
			c.IsolateFromPeers(n1, true)
			c.Pass(700 * time.Millisecond)
			if got := c.Holding(c.traded()); !strings.HasSuffix(got, "sell 10 stop 98") {
				c.t.Fatalf("the venue %s, want the stop", got)
			}
			c.Kill(n1)
		},
	}
	for venue, open := range swapVenues {
		for name, fail := range faults {
			t.Run(venue+"/"+name, func(t *testing.T) {
				withStopAt(t, open, func(c *onCall, request func(), want string) {
					c.duringCancel(request, func() { fail(c) })
					c.Pass(10 * time.Second)
					if c.Alpaca != nil { // Binance has the deadline fence
						c.must(c.Fence("A1", n1))
					}
					c.expect(c.traded(), time.Minute, want)
					c.expectToStay(c.traded(), time.Minute, want)
					c.do(func(ctx *strategy.Context) { ctx.Target(c.traded(), 0) })
					c.expect(c.traded(), 10*time.Second, "holds 0")
					owner := c.Owner("A1")
					s, latches := owner.AccountOf("A1").Status(), owner.Risk.Latches()
					if s.Unknown+len(s.Differing)+len(s.PositionCheck.Mismatches)+len(latches) > 0 {
						c.t.Errorf("the account is %+v with the kill switches %+v, want nothing to resolve", s, latches)
					}
				})
			})
		}
	}
}

// handOver moves the account to the second member, and returns before that has opened it.
func (c *onCall) handOver() {
	move := node.BeginHandover(c.Process(n1).Node, "A1", threeMembers[1])
	defer move.End()
	for owner := n1; owner == n1; owner, _ = c.Process(n1).Risk.Owner("A1") {
		if !move.Poll() {
			c.t.Fatalf("the account has not moved: %s", move.Why)
		}
		c.Pass(node.HandoverPoll)
	}
}

func TestMoveOfTheAccountWaitsForASwap(t *testing.T) {
	tier.Long(t)
	withStopInCluster(t, func(c *onCall, request func(), want string) {
		c.duringCancel(request, c.handOver)
		if got := c.Holding(stock(0)); got != want && got != tenWithStop {
			c.t.Errorf("the venue %s when the account moves, want that it %s", got, want)
		}
		c.expect(stock(0), 30*time.Second, want)
	})
}

func TestStopMakesWayAfterOneStandbyIsLost(t *testing.T) {
	tier.Long(t)
	withStopInCluster(t, func(c *onCall, request func(), want string) {
		c.Kill(threeMembers[2])
		request()
		c.expect(stock(0), 10*time.Second, want)
	})
}

func TestNoStopMakesWayForAnExitThatTheRateLimitRefuses(t *testing.T) {
	tier.Long(t)
	const stocks = 40
	entries := map[string]func(*strategy.Context, market.Instrument){
		"protect": func(c *strategy.Context, i market.Instrument) { c.Target(i, share, strategy.Protect(98*dollar)) },
		"bracket": func(c *strategy.Context, i market.Instrument) { c.Buy(i, share, strategy.StopLoss(98*dollar)) },
	}
	exits := map[string]func(*strategy.Context, market.Instrument){
		"target": func(c *strategy.Context, i market.Instrument) { c.Target(i, 0) },
		"sale":   func(c *strategy.Context, i market.Instrument) { c.Sell(i, share, strategy.Beside()) },
	}
	for how, enter := range entries {
		for kind, exit := range exits {
			t.Run(how+"/"+kind, func(t *testing.T) {
				withStocks(t, stocks, func(r *trader) {
					r.start()
					for n := range stocks {
						r.do(func(c *strategy.Context) { enter(c, stock(n)) })
						r.Pass(2 * time.Second)
					}
					r.Pass(time.Minute)
					r.do(func(c *strategy.Context) {
						for n := range stocks {
							exit(c, stock(n))
						}
					})
					r.Until("no position", 5*time.Minute, func() bool {
						for n := range stocks {
							if !strings.HasPrefix(r.Holding(stock(n)), "holds 0") {
								return false
							}
						}
						return true
					})
					r.expectOrdersReceived(3 * stocks) // a stop that made way in vain would have been placed again
				})
			})
		}
	}
}
