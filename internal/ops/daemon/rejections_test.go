package daemon_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// orderCount counts the new orders that reach a venue.
type orderCount struct {
	mu      sync.Mutex
	orders  int
	cancels int
}

func (c *orderCount) read() (orders, cancels int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.orders, c.cancels
}

// rejectOrders makes the venue reject the new orders for which rejects returns true. It is called with
// the time since the latest cancel, or since now.
func (r *trader) rejectOrders(rejects func(q nodetest.Request, sinceCancel time.Duration) bool) *orderCount {
	c, cancelled := &orderCount{}, time.Now()
	r.Gateway.Intercept(func(q nodetest.Request) nodetest.Treatment {
		c.mu.Lock()
		defer c.mu.Unlock()
		if q.Kind == nodetest.CancelOrder {
			c.cancels++
			cancelled = time.Now()
		}
		if q.Kind != nodetest.NewOrder {
			return nodetest.Treatment{}
		}
		c.orders++
		if rejects(q, time.Since(cancelled)) {
			return nodetest.Treatment{Failure: nodetest.Reject}
		}
		return nodetest.Treatment{}
	})
	return c
}

// rejectFor makes the venue reject every new order for d.
func (r *trader) rejectFor(d time.Duration) *orderCount {
	until := time.Now().Add(d)
	return r.rejectOrders(func(nodetest.Request, time.Duration) bool { return time.Now().Before(until) })
}

func (r *trader) expectNoKillSwitch() {
	r.t.Helper()
	if latches := r.node().Risk.Latches(); len(latches) > 0 {
		r.t.Fatalf("kill switches %+v, want none", latches)
	}
}

// stopKinds are the ways to hold two shares of a stock.
var stopKinds = map[string]func(r *trader, i market.Instrument){
	"no stop": func(r *trader, i market.Instrument) { r.target(i, 2*share) },
	"bracket": func(r *trader, i market.Instrument) { r.protect(i, 2*share) },
	"plain stop": func(r *trader, i market.Instrument) {
		r.target(i, 2*share)
		r.do(func(c *strategy.Context) { c.Sell(i, 2*share, strategy.StopAt(98*dollar)) })
		r.expect(i, soon, protected(2*share))
	},
}

func TestExitOutlastsRejections(t *testing.T) {
	tier.Long(t)
	for name, hold := range stopKinds {
		for _, lasts := range []time.Duration{3 * time.Second, 7 * time.Minute} {
			t.Run(fmt.Sprint(name, " ", lasts), func(t *testing.T) {
				withStocks(t, 1, func(r *trader) {
					r.start()
					hold(r, stock(0))
					count := r.rejectFor(lasts)
					r.do(func(c *strategy.Context) { c.Target(stock(0), 0) })
					r.Pass(lasts)
					r.expect(stock(0), min(2*lasts, 35*time.Second), "holds 0")
					r.expectNoKillSwitch()
					// An exit and a stop every five seconds, after the quicker first attempts.
					if orders, _ := count.read(); orders > 10+2*int(lasts/(5*time.Second)) {
						r.t.Errorf("%d orders in %v", orders, lasts)
					}
				})
			})
		}
	}
}

func TestExitAtBinanceOutlastsRejectionsBesideAnotherStrategy(t *testing.T) {
	for _, lasts := range []time.Duration{3 * time.Second, time.Minute} {
		t.Run(lasts.String(), func(t *testing.T) {
			withCoinFees(t, func(p *coinPayer) {
				p.do(func(c *strategy.Context) { c.Buy(coin(0), 1000*milli, strategy.StopLoss(96*dollar)) })
				p.buy(500*milli, strategy.StopLoss(97*dollar))
				p.rejectFor(lasts)
				p.holder.Do(p.Cluster, func(c *strategy.Context) { c.Target(coin(0), 0) })
				p.expect(coin(0), lasts+10*time.Second, "holds 0.9995, gtc sell 0.999 stop 96")
				p.expectNoKillSwitch()
			})
		})
	}
}

func TestExitOutlastsRejectionsAndRestart(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.protect(stock(0), 2*share)
		r.rejectFor(time.Minute)
		r.do(func(c *strategy.Context) { c.Target(stock(0), 0) })
		r.Pass(20 * time.Second)
		r.Kill(n1)
		r.start()
		r.expect(stock(0), 75*time.Second, "holds 0")
		r.expectNoKillSwitch()
	})
}

func TestExitsOfManyPositionsTripNoKillSwitch(t *testing.T) {
	withStocks(t, 8, func(r *trader) {
		r.start()
		for n := range 8 {
			r.target(stock(n), share)
		}
		r.rejectFor(time.Minute)
		r.do(func(c *strategy.Context) {
			for n := range 8 {
				c.Target(stock(n), 0)
			}
		})
		r.Pass(time.Minute)
		for n := range 8 {
			r.expect(stock(n), 35*time.Second, "holds 0")
		}
		r.expectNoKillSwitch()
	})
}

func TestExitGoesFirstWhileCancelledStopHoldsItsShares(t *testing.T) {
	for _, name := range []string{"bracket", "plain stop"} {
		for _, held := range []time.Duration{1100 * time.Millisecond, 5 * time.Second, 7100 * time.Millisecond} {
			t.Run(fmt.Sprint(name, " ", held), func(t *testing.T) {
				withStocks(t, 1, func(r *trader) {
					r.start()
					stopKinds[name](r, stock(0))
					count := r.rejectOrders(func(_ nodetest.Request, sinceCancel time.Duration) bool { return sinceCancel < held })
					r.do(func(c *strategy.Context) { c.Target(stock(0), 0) })
					r.expect(stock(0), held+6*time.Second, "holds 0")
					if _, cancels := count.read(); cancels != 1 {
						r.t.Errorf("%d cancels, want the stop to be lifted once", cancels)
					}
				})
			})
		}
	}
}

func TestExitFollowsAStopThatWasAwayForLong(t *testing.T) {
	for _, name := range []string{"bracket", "plain stop"} {
		t.Run(name, func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				r.start()
				stopKinds[name](r, stock(0))
				r.rejectFor(time.Hour)
				r.do(func(c *strategy.Context) { c.Target(stock(0), 0) })
				r.Pass(time.Minute)
				r.rejectOrders(func(q nodetest.Request, _ time.Duration) bool { return !q.Stop })
				r.expect(stock(0), 7*time.Second, protected(2*share))
				r.rejectFor(0)
				r.Pass(25 * time.Second)
				r.expect(stock(0), 0, protected(2*share))
				r.expect(stock(0), 7*time.Second, "holds 0")
			})
		})
	}
}

func TestTakeProfitGoesFirstWhileCancelledStopHoldsItsShares(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.do(func(c *strategy.Context) {
			c.Buy(stock(0), 2*share, strategy.Limit(10_020*cent), strategy.StopLoss(98*dollar), strategy.TakeProfit(101*dollar))
		})
		r.expect(stock(0), soon, protected(2*share))
		count := r.rejectOrders(func(_ nodetest.Request, sinceCancel time.Duration) bool { return sinceCancel < 5*time.Second })
		r.must(r.Move(stock(0).Symbol(), 102*dollar))
		r.expect(stock(0), 12*time.Second, "holds 0")
		if _, cancels := count.read(); cancels != 1 {
			r.t.Errorf("%d cancels, want the stop to be lifted once", cancels)
		}
	})
}

func TestRepeatedCallsDoNotKeepLiftingTheStop(t *testing.T) {
	for _, name := range []string{"bracket", "plain stop"} {
		t.Run(name, func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				r.start()
				stopKinds[name](r, stock(0))
				count := r.rejectOrders(func(q nodetest.Request, _ time.Duration) bool { return !q.Stop })
				calls, away := 0, 0
				for start := time.Now(); time.Since(start) < 2*time.Minute; calls++ {
					r.do(func(c *strategy.Context) { c.Target(stock(0), market.Qty(calls%2)*share) })
					if !strings.Contains(r.Holding(stock(0)), "stop 98") {
						away++
					}
				}
				// The lifts come after 0, 1, 3, 7, 15, 31, 61 and 91 seconds.
				if _, cancels := count.read(); cancels > 8 || away > calls/5 {
					r.t.Errorf("%d cancels, and no stop after %d of %d calls; want at most 8 and a fifth", cancels, away, calls)
				}
				r.rejectFor(0)
				r.do(func(c *strategy.Context) { c.Target(stock(0), 0) })
				r.expect(stock(0), 35*time.Second, "holds 0")
				r.expectNoKillSwitch()
			})
		})
	}
}

func TestRebalanceOutlastsRejectionsWithinTheRejectLimit(t *testing.T) {
	withStocks(t, 12, func(r *trader) {
		r.start()
		r.rejectFor(time.Minute)
		r.do(func(c *strategy.Context) {
			for n := range 12 {
				c.Target(stock(n), share)
			}
		})
		r.Pass(time.Minute)
		for n := range 12 {
			r.expect(stock(n), 45*time.Second, "holds 1")
		}
		r.expectNoKillSwitch()
	})
}

func TestChangingEntriesThatAreRejectedTripNoKillSwitch(t *testing.T) {
	withStocks(t, 8, func(r *trader) {
		r.start()
		r.rejectFor(30 * time.Second)
		for call := range 100 {
			r.do(func(c *strategy.Context) {
				for n := range 8 {
					c.Target(stock(n), market.Qty(1+call%2)*share)
				}
			})
		}
		for n := range 8 {
			r.expect(stock(n), 45*time.Second, "holds 2")
		}
		r.expectNoKillSwitch()
	})
}

func TestRejectedEntryEndsAtItsDeadline(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.start()
		count := r.rejectFor(6 * time.Minute)
		r.do(func(c *strategy.Context) { c.Target(stock(0), share) })
		r.Pass(8 * time.Minute)
		// The delays are 0.25 to 16 s, which is 31.75 s in all, and then 30 s until minute five.
		if orders, _ := count.read(); r.Holding(stock(0)) != "holds 0" || orders != 16 {
			r.t.Errorf("%s after %d orders, want nothing after 16", r.Holding(stock(0)), orders)
		}
	})
}

// fallback buys two shares, places a stop, and calls onRejected when that is reported as rejected.
type fallback struct {
	onRejected func(*strategy.Context)
	events     *[]string
	stop       strategy.Decision
}

func (f *fallback) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.After("buy", 5*time.Second)
	return nil
}

func (f *fallback) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	c.Target(stock(0), 2*share)
	return nil
}

func (f *fallback) OnFill(c *strategy.Context, fill strategy.Fill) error {
	if fill.Side == market.Buy {
		f.stop = c.Sell(stock(0), fill.Qty, strategy.StopAt(98*dollar))
	}
	return nil
}

func (f *fallback) OnOrder(c *strategy.Context, e strategy.OrderEvent) error {
	if f.stop.Zero() || e.Decision != f.stop {
		return nil
	}
	*f.events = append(*f.events, fmt.Sprint(e.Kind, " ", len(c.Working(stock(0)))))
	if e.Kind == "rejected" {
		f.onRejected(c)
	}
	return nil
}

func TestRejectedStopIsReportedAndStillPlaced(t *testing.T) {
	for name, c := range map[string]struct {
		onRejected func(*strategy.Context)
		holding    string
		events     string // with the number of working orders
	}{
		"no fallback": {func(*strategy.Context) {}, protected(2 * share), "rejected 1, closed 0, reopened 1, accepted 1"},
		"sale":        {func(c *strategy.Context) { c.Sell(stock(0), 2*share) }, "holds 0", "rejected 1, closed 1"},
		"target":      {func(c *strategy.Context) { c.Target(stock(0), 0) }, "holds 0", "rejected 1, closed 1"},
		"other stop": {
			func(c *strategy.Context) { c.Sell(stock(0), 2*share, strategy.StopAt(97*dollar)) },
			"holds 2, gtc sell 2 stop 97", "rejected 1, closed 1",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var events []string
			withStocks(t, 1, func(r *trader) {
				r.defs = []strategy.Def{strategy.Define("fallback", func() *fallback { return &fallback{onRejected: c.onRejected, events: &events} })}
				until := time.Now().Add(time.Minute)
				r.rejectOrders(func(q nodetest.Request, _ time.Duration) bool { return q.Stop && time.Now().Before(until) })
				r.start()
				r.Pass(time.Until(until) + 7*time.Second)
				if got := r.Holding(stock(0)); got != c.holding {
					r.t.Errorf("the venue %s, want it to be: %s", got, c.holding)
				}
				r.expectNoKillSwitch()
				r.Stop(n1)
				if got := strings.Join(events, ", "); !strings.HasPrefix(got, c.events) {
					r.t.Errorf("events of the stop: %s, want %s", got, c.events)
				}
			}, "{use: manual}", "{use: fallback}")
		})
	}
}
