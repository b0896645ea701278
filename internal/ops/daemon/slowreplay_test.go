package daemon_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// slowReplay is a strategy whose exit waits for the end of a halt, and whose past bars have just loaded.
// Its handlers need at least 30 seconds for them.
type slowReplay struct {
	*outageTrader
	replayed atomic.Int32
}

// withSlowReplay runs test for a long and a short position and for both kinds of exit. Interrupt makes
// the strategy need past bars.
func withSlowReplay(t *testing.T, interrupt func(*outageTrader), test func(r *slowReplay, held string)) {
	tier.Long(t)
	i := stock(0)
	exits := map[string]func(*strategy.Context){
		"target": func(c *strategy.Context) { c.Target(i, 0) },
		"order": func(c *strategy.Context) {
			if qty := c.Position(i).Qty; qty > 0 {
				c.Sell(i, qty)
			} else {
				c.Buy(i, -qty)
			}
		},
	}
	for name, exit := range exits {
		for _, shares := range []market.Qty{10, -10} {
			t.Run(fmt.Sprint(name, "/", int(shares)), func(t *testing.T) {
				withBarsOutage(t, 1, func(base *outageTrader) {
					r := &slowReplay{outageTrader: base}
					r.text = strings.Replace(r.text, "name: standard,", "name: standard, short_sales: true,", 1)
					r.trader.start()
					r.command(func(c *strategy.Context) { c.Target(i, shares*share) })
					r.trade(1, time.Minute)
					r.servesBars.Store(0)
					interrupt(base)
					r.SendStatus(i.Symbol(), "H")
					r.Pass(time.Second)
					r.command(exit)
					r.loadBars()
					test(r, fmt.Sprint(int(shares)))
				})
			})
		}
	}
}

// loadBars lets ten bars pass, and returns when the venue has supplied them.
func (r *slowReplay) loadBars() {
	for range 10 {
		r.AddPastTrade(stock(0).Symbol(), time.Now(), 100*dollar, 100)
		r.trade(1, time.Minute)
	}
	r.bars = func(*strategy.Context) {
		r.replayed.Add(1)
		<-time.After(3 * time.Second)
	}
	r.servesBars.Store(1000)
	r.Until("a request for past bars", time.Minute, func() bool { return r.servesBars.Load() < 1000 })
}

var barInterruptions = map[string]func(*outageTrader){
	"restart": func(r *outageTrader) {
		r.restartWithoutBars(func() {})
		r.Pass(time.Minute)
	},
	"feed outage": func(r *outageTrader) {
		r.Disconnect(nodetest.LiveData, 2*time.Minute)
		r.Pass(3 * time.Minute)
	},
}

func TestWaitingExitPrecedesASlowReplay(t *testing.T) {
	for name, interrupt := range barInterruptions {
		t.Run(name, func(t *testing.T) {
			withSlowReplay(t, interrupt, func(r *slowReplay, held string) {
				r.Pass(3 * time.Second)
				r.expectHoldings(0, held)
				r.SendStatus(stock(0).Symbol(), "T")
				r.must(r.Move(stock(0).Symbol(), 100*dollar))
				r.expectHoldings(2*time.Second, "0")
				r.Until("the replay", 2*time.Minute, func() bool { return r.replayed.Load() >= 10 })
				r.expectToStay(stock(0), 2*time.Minute, "holds 0")
			})
		})
	}
}

func TestBlockedExitDoesNotWithholdPastBars(t *testing.T) {
	for name, interrupt := range barInterruptions {
		t.Run(name, func(t *testing.T) {
			withSlowReplay(t, interrupt, func(r *slowReplay, held string) {
				r.Until("the replay", 12*time.Second, func() bool { return r.replayed.Load() > 0 })
				r.trade(1, 2*time.Minute)
				r.expectHoldings(0, held)
				r.SendStatus(stock(0).Symbol(), "T")
				r.must(r.Move(stock(0).Symbol(), 100*dollar))
				r.expectHoldings(5*time.Second, "0")
			})
		})
	}
}

func TestStoredExitPagesWhileItWaitsForASlowReplay(t *testing.T) {
	tier.Long(t)
	i := stock(0)
	for _, shares := range []market.Qty{10, -10} {
		t.Run(fmt.Sprint(int(shares)), func(t *testing.T) {
			withBarsOutage(t, 1, func(r *outageTrader) {
				r.text = strings.Replace(r.text, "name: standard,", "name: standard, short_sales: true,", 1)
				r.text += "supervision: {watchdogs: {strategy: 1m}}\n" // the handlers are slow, but not hung
				r.Alerts = true
				r.trader.start()
				r.command(func(c *strategy.Context) { c.Target(i, shares*share) })
				r.trade(1, time.Minute)
				r.SendStatus(i.Symbol(), "H")
				r.Pass(time.Second)
				r.command(func(c *strategy.Context) { c.Target(i, 0) })
				r.Kill(n1)
				r.SendStatus(i.Symbol(), "T")
				r.bars = func(*strategy.Context) { <-time.After(4 * time.Second) }
				r.trader.start()
				r.trade(1, time.Minute)
				r.Pass(12 * time.Second)
				r.expectHoldings(0, fmt.Sprint(int(shares)))
				if !r.firing("FailshutStrategyOverloaded") {
					t.Errorf("nothing pages, and the load is %+v", r.node().StrategyLoad("sma"))
				}
				r.trade(1, time.Minute)
				r.expectToStay(i, time.Minute, "holds 0")
			})
		})
	}
}
