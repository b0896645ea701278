package daemon_test

import (
	"cmp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// barScript is what a test wants of a strategy that takes bars. Each field may be nil.
type barScript struct {
	start func(*strategy.Context)
	bars  func(*strategy.Context)
	timer func(*strategy.Context, strategy.Timer)
	fill  func(*strategy.Context, strategy.Fill)

	commands chan func(*strategy.Context) // run by a timer
}

type scriptedBars struct{ script *barScript }

func (s *scriptedBars) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.KeepHistory(10)
	c.Every("commands", 100*time.Millisecond)
	if s.script.start != nil {
		s.script.start(c)
	}
	return nil
}

func (s *scriptedBars) OnBars(c *strategy.Context, _ []feeds.Bar) error {
	if s.script.bars != nil {
		s.script.bars(c)
	}
	return nil
}

func (s *scriptedBars) OnTimer(c *strategy.Context, t strategy.Timer) error {
	switch {
	case t.Key != "commands":
		s.script.timer(c, t)
	case len(s.script.commands) > 0:
		(<-s.script.commands)(c)
	}
	return nil
}

func (s *scriptedBars) OnFill(c *strategy.Context, f strategy.Fill) error {
	if s.script.fill != nil {
		s.script.fill(c, f)
	}
	return nil
}

type savedScriptedBars struct {
	strategy.Saved[struct{ Unused int }]
	scriptedBars
}

// outageTrader is a trader whose venue can fail its past bars.
type outageTrader struct {
	*trader
	barScript
	servesBars atomic.Int64 // more requests for past bars
	rejects    atomic.Bool  // new orders
}

// withBarsOutage runs test with and without saved state. Stock n has risen by n dollars in the last
// 10 minutes.
func withBarsOutage(t *testing.T, stocks int, test func(*outageTrader)) {
	for _, use := range []string{"plain", "saved"} {
		t.Run(use, func(t *testing.T) {
			withStocks(t, stocks, func(base *trader) {
				r := &outageTrader{trader: base}
				r.commands = make(chan func(*strategy.Context), 1)
				r.defs = []strategy.Def{
					strategy.Define("plain", func() *scriptedBars { return &scriptedBars{&r.barScript} }),
					strategy.Define("saved", func() *savedScriptedBars {
						return &savedScriptedBars{scriptedBars: scriptedBars{&r.barScript}}
					}),
				}
				for n := range stocks {
					for age := 1; age <= 20; age++ {
						r.AddPastTrade(stock(n).Symbol(), time.Now().Add(-time.Duration(age)*time.Minute), market.Price(100-n)*dollar, 100)
					}
				}
				r.restoreBars()
				r.Gateway.Intercept(func(q nodetest.Request) (t nodetest.Treatment) {
					if q.Kind == nodetest.PastBars && r.servesBars.Add(-1) < 0 {
						t.Failure = nodetest.FailBefore
					} else if q.Kind == nodetest.NewOrder && r.rejects.Load() {
						t.Failure = nodetest.Reject
					}
					return t
				})
				test(r)
			}, "{use: manual}", "{name: sma, use: "+use+", bars: 1m}")
		})
	}
}

func (r *outageTrader) restoreBars() { r.servesBars.Store(1 << 30) }

func (r *outageTrader) command(f func(*strategy.Context)) {
	r.commands <- f
	r.Pass(time.Second)
}

// restartWithoutBars kills the node, calls meanwhile, and starts it two minutes later.
func (r *outageTrader) restartWithoutBars(meanwhile func()) {
	r.Kill(n1)
	r.servesBars.Store(0)
	meanwhile()
	r.Pass(2 * time.Minute)
	r.trader.start()
}

// trade prints a trade at 100 in each stock every 20 seconds.
func (r *outageTrader) trade(stocks int, d time.Duration) {
	for range d / (20 * time.Second) {
		for n := range stocks {
			r.must(r.Move(stock(n).Symbol(), 100*dollar))
		}
		r.Pass(20 * time.Second)
	}
}

func (r *outageTrader) expectHoldings(within time.Duration, want ...string) {
	r.t.Helper()
	for n, holding := range want {
		r.expect(stock(n), within, "holds "+holding)
	}
}

// holdCheapest holds 10 of the two stocks with the lowest price in their history.
func holdCheapest(c *strategy.Context) {
	lowest := func(i market.Instrument) market.Price {
		return slices.MinFunc(c.History(i, 10), func(a, b feeds.Bar) int { return cmp.Compare(a.Low, b.Low) }).Low
	}
	ranked := slices.DeleteFunc(c.Instruments(), func(i market.Instrument) bool { return len(c.History(i, 10)) < 10 })
	slices.SortStableFunc(ranked, func(a, b market.Instrument) int { return cmp.Compare(lowest(a), lowest(b)) })
	for _, i := range c.Instruments() {
		if slices.Contains(ranked[:min(2, len(ranked))], i) {
			c.Target(i, 10*market.Unit)
		} else {
			c.Target(i, 0)
		}
	}
}

func TestRankingWaitsForAllPastBars(t *testing.T) {
	withBarsOutage(t, 8, func(r *outageTrader) {
		r.bars = holdCheapest
		r.servesBars.Store(8)
		r.trader.start()
		r.trade(8, 3*time.Minute)
		r.expectStrategyWarning("have not loaded since")
		r.expectStrategyWarning("internal server error")
		if n := len(r.Exchange.Received()); n != 0 {
			r.t.Fatalf("the venue got %d orders during the outage", n)
		}
		r.restoreBars()
		r.expectHoldings(35*time.Second, "0", "0", "0", "0", "0", "0", "10", "10")
		r.expectStrategyWarning("")
		r.expectHealthy()
	})
}

func TestTimerOfAFlatStrategyWaitsForPastBars(t *testing.T) {
	withBarsOutage(t, 3, func(r *outageTrader) {
		r.barScript.start = func(c *strategy.Context) { c.AtOpen("rank", 2*time.Minute) }
		r.timer = func(c *strategy.Context, _ strategy.Timer) { holdCheapest(c) }
		r.servesBars.Store(0)
		r.trader.start()
		r.trade(3, 4*time.Minute)
		r.expectHoldings(0, "0", "0", "0")
		r.restoreBars()
		r.expectHoldings(35*time.Second, "0", "10", "10")
	})
}

func TestFillsAndTimersReduceWithoutPastBars(t *testing.T) {
	tier.Long(t)
	withBarsOutage(t, 3, func(r *outageTrader) {
		var fills, exits atomic.Int32
		r.fill = func(c *strategy.Context, f strategy.Fill) {
			if f.Instrument == stock(0) {
				fills.Add(1)
				c.Sell(stock(0), f.Qty, strategy.StopAt(95*dollar))
				c.Target(stock(2), 5*market.Unit, strategy.Within(100, time.Hour))
			}
		}
		r.timer = func(c *strategy.Context, _ strategy.Timer) {
			exits.Add(1)
			c.Sell(stock(1), 10*market.Unit)
		}
		r.trader.start()
		r.command(func(c *strategy.Context) {
			c.Buy(stock(0), 10*market.Unit, strategy.Limit(99*dollar))
			c.Buy(stock(1), 10*market.Unit)
			c.After("exit", 4*time.Minute)
		})
		r.Pass(2 * time.Second)
		r.restartWithoutBars(func() { r.must(r.Move("SAA", 98*dollar)) })
		r.expectHoldings(0, "10", "10", "0")
		r.expectHoldings(35*time.Second, "10, gtc sell 10 stop 95", "10", "0")
		r.Pass(2 * time.Minute)
		r.expectHoldings(0, "10, gtc sell 10 stop 95", "0", "0")

		r.restartWithoutBars(func() {})
		r.Pass(time.Minute)
		r.expectHoldings(0, "10, gtc sell 10 stop 95", "0", "0")
		r.restoreBars()
		r.expectHoldings(35*time.Second, "10, gtc sell 10 stop 95", "0", "5")
		r.Pass(time.Minute)
		if fills.Load() != 1 || exits.Load() != 1 {
			r.t.Errorf("the handlers got the fill %d times and the timer %d times, want each once", fills.Load(), exits.Load())
		}
		r.expectHealthy()
	})
}

func TestRestoredExitResumesWithoutPastBars(t *testing.T) {
	withBarsOutage(t, 2, func(r *outageTrader) {
		r.trader.start()
		r.command(func(c *strategy.Context) { c.Target(stock(0), 10*market.Unit) })
		r.PauseQuotes("SAA", time.Minute)
		r.PauseQuotes("SAB", time.Minute)
		r.Pass(20 * time.Second)
		r.rejects.Store(true)
		r.commands <- func(c *strategy.Context) {
			c.Target(stock(0), 0)
			c.Target(stock(1), 10*market.Unit, strategy.Within(100, time.Hour))
		}
		r.Pass(200 * time.Millisecond)
		r.restartWithoutBars(func() { r.rejects.Store(false) })
		r.expectHoldings(0, "10", "0")
		r.expectHoldings(35*time.Second, "0", "0")
		r.Pass(time.Minute)
		r.expectHoldings(0, "0", "0")
		r.restoreBars()
		r.expectHoldings(35*time.Second, "0", "10")
		r.expectHealthy()
	})
}

func TestTimerThatNeedsPastBarsIsRepeated(t *testing.T) {
	tier.Long(t)
	for name, decide := range map[string]func(*strategy.Context){
		"history":   holdCheapest,
		"rebalance": func(c *strategy.Context) { c.Rebalance(nil) },
		"entry":     func(c *strategy.Context) { c.Buy(stock(1), 10*market.Unit) },
	} {
		t.Run(name, func(t *testing.T) {
			withBarsOutage(t, 3, func(r *outageTrader) {
				var calls atomic.Int32
				r.barScript.start = func(c *strategy.Context) { c.AtOpen("rank", 4*time.Minute) }
				r.timer = func(c *strategy.Context, _ strategy.Timer) {
					if !c.WarmingUp() {
						calls.Add(1)
						decide(c)
					}
				}
				r.trader.start()
				r.command(func(c *strategy.Context) { c.Target(stock(0), 10*market.Unit) })
				r.restartWithoutBars(func() {})
				r.trade(3, 4*time.Minute)
				r.expectHoldings(0, "10", "0", "0")
				r.restoreBars()
				r.Pass(time.Minute)
				want := map[string]string{"history": "0 10 10", "rebalance": "0 0 0", "entry": "10 10 0"}[name]
				r.expectHoldings(0, strings.Fields(want)...)
				if calls.Load() != 2 {
					r.t.Errorf("the timer fired %d times, want once without bars and once with them", calls.Load())
				}
				r.expectHealthy()
			})
		})
	}
}

func TestMissedBarsDoNotUndoALaterExit(t *testing.T) {
	tier.Long(t)
	withBarsOutage(t, 1, func(r *outageTrader) {
		r.bars = func(c *strategy.Context) {
			c.CancelAll()
			c.Target(stock(0), 10*market.Unit)
		}
		r.trader.start()
		r.trade(1, time.Minute)
		r.expectHoldings(0, "10")
		r.restartWithoutBars(func() { r.must(r.Move("SAA", 100*dollar)) })
		r.Pass(3 * time.Minute)
		r.command(func(c *strategy.Context) { c.Target(stock(0), 0, strategy.At(101*dollar)) })
		r.restoreBars()
		r.Pass(time.Minute)
		r.expectStrategyWarning("")
		r.must(r.Move("SAA", 102*dollar))
		r.expectHoldings(time.Second, "0")
	})
}
