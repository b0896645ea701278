package daemon_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

const (
	// busyPrice is that of the trades for which a laggard needs busyFor.
	busyPrice = 10_001 * cent
	busyFor   = 500 * time.Millisecond
	// signalPrice is that of the trade or the close on which it acts.
	signalPrice = 99 * dollar
)

// laggard is a trader whose strategy "laggard" has one-minute bars, and can be made to fall behind. The
// strategy "manual" runs beside it.
type laggard struct {
	*trader
	commands nodetest.Manual

	// Handlers, which may be nil. The first two run for signalPrice.
	onTrade, onBar, onSignal func(*strategy.Context)
	onOrder                  func(*strategy.Context, strategy.OrderEvent)
	perBar                   func(*strategy.Context, feeds.Bar)

	mu     sync.Mutex
	late   []string // order events with that reason
	starts int
}

type laggardStrategy struct{ r *laggard }

func (s *laggardStrategy) OnStart(c *strategy.Context, _ strategy.Start) error {
	s.r.mu.Lock()
	defer s.r.mu.Unlock()
	s.r.starts++
	c.Every("command", 250*time.Millisecond)
	c.SubscribeSignals("go")
	return nil
}

func (s *laggardStrategy) OnTrade(c *strategy.Context, t feeds.Trade) error {
	switch {
	case t.Price == busyPrice:
		<-time.After(busyFor)
	case t.Price == signalPrice && s.r.onTrade != nil:
		s.r.onTrade(c)
	}
	return nil
}

func (s *laggardStrategy) OnBar(c *strategy.Context, b feeds.Bar) error {
	if b.Close == signalPrice && s.r.onBar != nil {
		s.r.onBar(c)
	}
	if s.r.perBar != nil && !c.WarmingUp() {
		s.r.perBar(c, b)
	}
	return nil
}

func (s *laggardStrategy) OnSignal(c *strategy.Context, _ strategy.Signal) error {
	s.r.onSignal(c)
	return nil
}

func (s *laggardStrategy) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	if len(s.r.commands) > 0 {
		(<-s.r.commands)(c)
	}
	return nil
}

func (s *laggardStrategy) OnOrder(c *strategy.Context, e strategy.OrderEvent) error {
	c.Log().Info("order event", "kind", e.Kind, "instrument", e.Instrument.String(), "reason", e.Reason)
	if s.r.onOrder != nil {
		s.r.onOrder(c, e)
	}
	s.r.mu.Lock()
	defer s.r.mu.Unlock()
	if e.Reason == "late" {
		s.r.late = append(s.r.late, fmt.Sprint(e.Kind, " ", e.Side, " ", e.Qty))
	}
	return nil
}

// withLaggard runs test five seconds into a minute, on a node that has started.
func withLaggard(t *testing.T, stocks int, test func(*laggard)) {
	withStocks(t, stocks, func(trader *trader) { test(newLaggard(trader)) }, laggardKeys("1m")...)
}

func laggardKeys(bars string) []string {
	return []string{"{use: manual}", "{use: manual}, {use: laggard, allocation: 0.5, bars: " + bars + "}"}
}

func newLaggard(trader *trader) *laggard {
	r := &laggard{trader: trader, commands: nodetest.NewManual()}
	r.defs = []strategy.Def{strategy.Define("laggard", func() *laggardStrategy { return &laggardStrategy{r} })}
	cash, _ := market.ParseNotional("100000")
	r.Exchange.Deposit("USD", cash)
	r.start()
	r.passTo(time.Minute, 5*time.Second)
	return r
}

// passTo waits until offset after the next multiple of period.
func (r *laggard) passTo(period, offset time.Duration) {
	r.Pass(time.Until(time.Now().Truncate(period).Add(period + offset)))
}

// command runs f in a timer of the laggard, which overtakes its market data.
func (r *laggard) command(f func(*strategy.Context)) {
	r.t.Helper()
	r.commands.Do(r.Cluster, f)
	r.Pass(2 * time.Second)
}

func (r *laggard) move(price market.Price) {
	r.t.Helper()
	r.must(r.Move("SAA", price))
	r.Pass(time.Millisecond)
}

// fallBehind queues trades that take d.
func (r *laggard) fallBehind(d time.Duration) {
	for range d / busyFor {
		r.move(busyPrice)
	}
}

// lateDip lets the laggard see signalPrice 20 seconds late, when the market is at price. Meanwhile may be nil.
func (r *laggard) lateDip(price market.Price, meanwhile func()) {
	r.fallBehind(20 * time.Second)
	r.move(signalPrice)
	r.Pass(time.Second)
	r.move(price)
	if meanwhile != nil {
		meanwhile()
	}
	r.Pass(30 * time.Second)
}

func (r *laggard) expectLate(want ...string) {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Equal(r.late, want) {
		r.t.Errorf("the strategy got %q with the reason late, want %q", r.late, want)
	}
	if logged := r.Log.Count("too late to add risk"); logged != min(1, len(want)) {
		r.t.Errorf("the log has %d lines about late entries, want %d", logged, min(1, len(want)))
	}
}

func holdTen(options ...strategy.TargetOption) func(*strategy.Context) {
	return func(c *strategy.Context) { c.Target(stock(0), 10*share, options...) }
}

func TestLateTradeCausesNoEntry(t *testing.T) {
	for name, tc := range map[string]struct {
		enter func(*strategy.Context)
		event string
	}{
		"order":   {buyTen(), "refused buy 10"},
		"limit":   {buyTen(strategy.Limit(98 * dollar)), "refused buy 10"},
		"bracket": {buyTen(strategy.StopLoss(95 * dollar)), "refused buy 10"},
		"target":  {holdTen(), "lapsed buy 10"},
		"rest":    {func(c *strategy.Context) { c.Rest(stock(0), market.Buy, 98*dollar, 10*share) }, "lapsed buy 10"},
	} {
		t.Run(name, func(t *testing.T) {
			withLaggard(t, 1, func(r *laggard) {
				r.onTrade = tc.enter
				r.lateDip(10_081*cent, nil)
				r.expect(stock(0), 0, "holds 0")
				r.expectLate(tc.event)

				r.move(signalPrice) // the backlog has ended
				r.Until("an entry", soon, func() bool { return r.Holding(stock(0)) != "holds 0" })
				r.expectHealthy()
			})
		})
	}
}

func TestTradeEntersForFiveSeconds(t *testing.T) {
	withLaggard(t, 1, func(r *laggard) {
		r.onTrade = buyTen()
		r.fallBehind(4 * time.Second)
		r.move(signalPrice)
		r.move(101 * dollar)
		r.expect(stock(0), 10*time.Second, "holds 10")
		r.expectLate()
	})
}

func TestWithinCountsFromLateTrade(t *testing.T) {
	for name, tc := range map[string]struct {
		within strategy.TargetOption
		want   string
	}{
		"inside":      {strategy.Within(200, time.Minute), "holds 10"},
		"price moved": {strategy.Within(50, time.Minute), "holds 0"},
		"time passed": {strategy.Within(200, 15*time.Second), "holds 0"},
	} {
		t.Run(name, func(t *testing.T) {
			withLaggard(t, 1, func(r *laggard) {
				r.onTrade = holdTen(tc.within)
				r.lateDip(100*dollar, nil)
				r.Pass(35 * time.Second)
				r.move(9_910 * cent) // over a minute after the trade, but not after the call
				r.Pass(10 * time.Second)
				r.expect(stock(0), 0, tc.want)
			})
		})
	}
}

func TestLateReversalKeepsItsReduction(t *testing.T) {
	for name, reverse := range map[string]func(*strategy.Context){
		"order":  func(c *strategy.Context) { c.Sell(stock(0), 25*share) },
		"target": func(c *strategy.Context) { c.Target(stock(0), -15*share) },
	} {
		t.Run(name, func(t *testing.T) {
			withLaggard(t, 1, func(r *laggard) {
				r.command(buyTen(strategy.StopLoss(95 * dollar)))
				if name == "order" {
					r.command(func(c *strategy.Context) { c.CancelAll() })
				}
				r.onTrade = reverse
				r.lateDip(100*dollar, nil)
				r.expect(stock(0), 0, "holds 0")
				r.expectLate("lapsed sell 15")
				r.expectHealthy()
			})
		})
	}
}

func TestLateExitReducesWhatWasHeldThenAndStillIs(t *testing.T) {
	exits := map[string]func(*strategy.Context){
		"order":  func(c *strategy.Context) { c.Sell(stock(0), max(c.Position(stock(0)).Qty, 10*share)) },
		"target": func(c *strategy.Context) { c.Target(stock(0), 0) },
	}
	for name, exit := range exits {
		t.Run(name+" spares a later fill", func(t *testing.T) {
			withLaggard(t, 1, func(r *laggard) {
				r.command(buyTen())
				r.command(func(c *strategy.Context) { c.Buy(stock(0), 4*share, strategy.Limit(98*dollar)) })
				r.onTrade = exit
				r.lateDip(9_790*cent, nil)
				r.expect(stock(0), 0, "holds 4")
				r.expectLate("lapsed sell 4")
			})
		})
		t.Run(name+" follows a stop", func(t *testing.T) {
			withLaggard(t, 1, func(r *laggard) {
				r.command(buyTen(strategy.StopLoss(98 * dollar)))
				r.onTrade = exit
				r.lateDip(9_790*cent, nil)
				r.expect(stock(0), 0, "holds 0")
				r.expectHealthy()
			})
		})
		// The purchase fills after the exit's trade, but only because the strategy lags.
		t.Run(name+" closes an earlier event's entry", func(t *testing.T) {
			withLaggard(t, 1, func(r *laggard) {
				r.onTrade = func(c *strategy.Context) {
					r.onTrade = exit
					buyTen()(c)
				}
				r.fallBehind(3 * time.Second)
				r.move(signalPrice)
				r.fallBehind(10 * time.Second)
				r.move(signalPrice)
				r.expect(stock(0), 10*time.Second, "holds 10")
				r.expect(stock(0), 20*time.Second, "holds 0")
				r.expectLate()
			})
		})
	}
}

func TestLateTradeMovesStopButNoEntry(t *testing.T) {
	withLaggard(t, 2, func(r *laggard) {
		var stop, entry strategy.Decision
		r.command(buyTen())
		r.command(func(c *strategy.Context) {
			stop = c.Sell(stock(0), 10*share, strategy.StopAt(95*dollar))
			entry = c.Buy(stock(1), 10*share, strategy.Limit(98*dollar))
		})
		r.onTrade = func(c *strategy.Context) {
			c.Cancel(stop)
			c.Sell(stock(0), 10*share, strategy.StopAt(97*dollar))
			c.Replace(entry, strategy.Terms{Price: 101 * dollar})
		}
		r.lateDip(100*dollar, nil)
		r.expect(stock(0), 0, "holds 10, gtc sell 10 stop 97")
		r.expect(stock(1), 0, "holds 0, gtc buy 10 limit 98")
		r.expectLate("refused buy 0")
	})
}

func TestLateTargetLeavesNewerExit(t *testing.T) {
	withLaggard(t, 1, func(r *laggard) {
		r.command(holdTen())
		r.onTrade = holdTen()
		r.lateDip(100*dollar, func() {
			r.Gateway.Intercept(func(q nodetest.Request) (t nodetest.Treatment) {
				if q.Kind == nodetest.NewOrder {
					t.Failure = nodetest.Reject
				}
				return t
			})
			r.command(func(c *strategy.Context) { c.Target(stock(0), 0) })
		})
		r.Gateway.Intercept(func(nodetest.Request) (t nodetest.Treatment) { return t })
		r.expect(stock(0), time.Minute, "holds 0")
	})
}

func TestLateRefusalsAreNoFloodAndStayLateInRetries(t *testing.T) {
	withLaggard(t, 1, func(r *laggard) {
		r.onTrade = func(c *strategy.Context) {
			for range 11_000 {
				c.Buy(stock(0), share)
			}
		}
		r.onOrder = func(c *strategy.Context, e strategy.OrderEvent) {
			if e.Kind == strategy.KindRefused {
				c.Buy(stock(0), share)
			}
		}
		r.lateDip(100*dollar, nil)
		r.expect(stock(0), 0, "holds 0")
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.starts != 1 || len(r.late) == 0 {
			t.Errorf("the strategy started %d times and got %d refusals, want one start and some", r.starts, len(r.late))
		}
	})
}

func TestLateRebalanceSellsAndPages(t *testing.T) {
	for name, tc := range map[string]struct {
		options []strategy.TargetOption
		buys    bool
	}{"default": {}, "within": {[]strategy.TargetOption{strategy.Within(100, time.Minute)}, true}} {
		t.Run(name, func(t *testing.T) {
			withLaggard(t, 2, func(r *laggard) {
				r.command(holdTen())
				r.onTrade = func(c *strategy.Context) {
					c.Rebalance(map[market.Instrument]float64{stock(1): 0.01}, tc.options...)
				}
				r.lateDip(100*dollar, nil)
				r.expect(stock(0), 0, "holds 0")
				if bought := r.Holding(stock(1)) != "holds 0"; bought != tc.buys {
					t.Errorf("the second stock %s, want a purchase: %t", r.Holding(stock(1)), tc.buys)
				}
				unreached := r.node().Admin.Status().Accounts[0].Targets.Unreached
				if pages := len(unreached) == 1 && unreached[0].Kind == "hedge" && unreached[0].Alert; pages == tc.buys {
					t.Errorf("unreached targets: %+v", unreached)
				}
			})
		})
	}
}

func TestLateBarEntersNearItsClose(t *testing.T) {
	tier.Long(t)
	for kind, enter := range map[string]func(*strategy.Context){"order": buyTen(), "target": holdTen()} {
		for name, tc := range map[string]struct {
			lag   time.Duration
			price market.Price
			want  string
		}{
			"near":           {20 * time.Second, 9_940 * cent, "holds 10"},
			"risen":          {20 * time.Second, 9_960 * cent, "holds 0"},
			"fallen":         {20 * time.Second, 9_840 * cent, "holds 0"},
			"after next bar": {70 * time.Second, 9_910 * cent, "holds 0"},
		} {
			t.Run(kind+" "+name, func(t *testing.T) {
				withLaggard(t, 1, func(r *laggard) {
					r.onBar = enter
					r.passTo(time.Minute, -2*time.Second)
					r.fallBehind(tc.lag)
					r.move(signalPrice)
					r.Pass(5 * time.Second)
					r.move(tc.price)
					r.Pass(tc.lag + 10*time.Second)
					r.expect(stock(0), 0, tc.want)
					if tc.want == "holds 0" && len(r.late) != 1 {
						t.Errorf("the strategy got %q with the reason late, want one event", r.late)
					}
				})
			})
		}
	}
}

func TestLateBarDoesNotBuyBackWhatItsStopHasSold(t *testing.T) {
	withLaggard(t, 1, func(r *laggard) {
		r.command(buyTen(strategy.StopLoss(98 * dollar)))
		r.onBar = holdTen()
		r.passTo(time.Minute, -2*time.Second)
		r.lateDip(signalPrice, func() {
			r.Pass(3 * time.Second)
			r.move(9_790 * cent)
			r.Pass(3 * time.Second)
			r.move(9_910 * cent)
		})
		r.expect(stock(0), 0, "holds 0")
		r.expectLate("lapsed buy 10")
	})
}

func TestBarsThatEndTogetherShareOneAge(t *testing.T) {
	const stocks = 14
	withLaggard(t, stocks, func(r *laggard) {
		r.perBar = func(c *strategy.Context, b feeds.Bar) {
			if b.Close == signalPrice {
				c.Target(b.Instrument, share)
				<-time.After(busyFor)
			}
		}
		for n := range stocks {
			r.must(r.Move(stock(n).Symbol(), signalPrice))
		}
		r.passTo(time.Minute, 100*time.Millisecond)
		r.must(r.Move(stock(stocks-1).Symbol(), 100*dollar)) // its handler runs after 6.5 seconds
		r.Pass(30 * time.Second)
		for n := range stocks {
			r.expect(stock(n), 0, "holds 1")
		}
		r.expectLate()
	})
}

// restartAfterBar stops the node before a bar closes at signalPrice, and starts it when the market
// is at price.
func (r *laggard) restartAfterBar(symbol market.Symbol, length, after time.Duration, price market.Price) {
	r.passTo(length, -10*time.Second)
	r.must(r.Move(symbol, signalPrice))
	r.Pass(5 * time.Second)
	r.Stop(n1)
	r.Pass(7 * time.Second)
	r.must(r.Move(symbol, price))
	r.Pass(after)
	r.start()
	r.Pass(20 * time.Second)
}

func TestMissedBarKeepsItsBounds(t *testing.T) {
	tier.Long(t)
	for name, tc := range map[string]struct {
		enter func(*strategy.Context)
		after time.Duration
		price market.Price
		want  string
	}{
		"near":                  {holdTen(), 10 * time.Second, 9_910 * cent, "holds 10"},
		"risen":                 {holdTen(), 10 * time.Second, 107 * dollar, "holds 0"},
		"fallen":                {holdTen(), 10 * time.Second, 93 * dollar, "holds 0"},
		"order risen":           {buyTen(), 10 * time.Second, 107 * dollar, "holds 0"},
		"within time passed":    {holdTen(strategy.Within(50, 5*time.Second)), 10 * time.Second, 9_910 * cent, "holds 0"},
		"within price moved":    {holdTen(strategy.Within(50, time.Hour)), 10 * time.Second, 107 * dollar, "holds 0"},
		"within widens":         {holdTen(strategy.Within(200, time.Hour)), 10 * time.Second, 100 * dollar, "holds 10"},
		"after next bar":        {holdTen(), 3 * time.Minute, 9_910 * cent, "holds 0"},
		"within after next bar": {holdTen(strategy.Within(50, time.Hour)), 3 * time.Minute, 9_910 * cent, "holds 10"},
	} {
		t.Run(name, func(t *testing.T) {
			withLaggard(t, 1, func(r *laggard) {
				r.onBar = tc.enter
				r.restartAfterBar("SAA", time.Minute, tc.after, tc.price)
				r.expect(stock(0), 0, tc.want)
			})
		})
	}
}

func TestMissedDailyCoinBarEntersOnlyNearItsClose(t *testing.T) {
	for price, enters := range map[market.Price]bool{9_910 * cent: true, 107 * dollar: false} {
		t.Run(price.String(), func(t *testing.T) {
			withCoins(t, 1, func(trader *trader) {
				trader.Pass(time.Until(time.Now().Truncate(24 * time.Hour).Add(24*time.Hour - 3*time.Minute)))
				r := newLaggard(trader)
				r.onBar = func(c *strategy.Context) { c.Target(coin(0), share) }
				r.restartAfterBar(coin(0).Symbol(), 24*time.Hour, 6*time.Hour, price)
				if entered := r.Holding(coin(0)) != "holds 0"; entered != enters {
					t.Errorf("the venue %s, want an entry: %t", r.Holding(coin(0)), enters)
				}
			}, laggardKeys("24h")...)
		})
	}
}

func TestTradeThatWaitedForPastBarsCausesNoEntry(t *testing.T) {
	withLaggard(t, 1, func(r *laggard) {
		r.onTrade = buyTen()
		r.move(100 * dollar)
		r.Stop(n1)
		r.passTo(time.Minute, time.Minute)
		r.Gateway.Intercept(func(q nodetest.Request) (t nodetest.Treatment) {
			if q.Kind == nodetest.PastBars {
				t.Failure = nodetest.FailBefore
			}
			return t
		})
		r.start()
		r.move(signalPrice)
		r.Pass(7 * time.Second)
		r.Gateway.Intercept(func(nodetest.Request) (t nodetest.Treatment) { return t })
		r.Pass(30 * time.Second)
		r.expect(stock(0), 0, "holds 0")
		r.expectLate("refused buy 10")
	})
}

func TestCallResultIsDatedOnArrival(t *testing.T) {
	for name, tc := range map[string]struct {
		takes, queued time.Duration
		want          string
	}{
		"slow call":     {8 * time.Second, 0, "holds 10"},
		"queued result": {time.Second, 10 * time.Second, "holds 0"},
	} {
		t.Run(name, func(t *testing.T) {
			withLaggard(t, 1, func(r *laggard) {
				work := func(context.Context) (bool, error) {
					<-time.After(tc.takes)
					return true, nil
				}
				r.commands.Do(r.Cluster, func(c *strategy.Context) {
					strategy.Call(c, work, func(c *strategy.Context, _ bool, err error) error {
						buyTen()(c)
						return err
					}, strategy.Timeout(time.Minute))
				})
				r.fallBehind(tc.queued)
				r.Pass(20 * time.Second)
				r.expect(stock(0), 0, tc.want)
			})
		})
	}
}

func TestLateSignalCausesNoEntry(t *testing.T) {
	withLaggard(t, 1, func(r *laggard) {
		publish := func(c *strategy.Context) { c.Publish("go", "") }
		r.onSignal = buyTen()
		r.fallBehind(10 * time.Second)
		r.do(publish)
		r.Pass(20 * time.Second)
		r.expect(stock(0), 0, "holds 0")
		r.expectLate("refused buy 10")
		r.do(publish)
		r.expect(stock(0), soon, "holds 10")
	})
}

func TestStopOfALateTradeClosesThePositionIfTheMarketHasPassedIt(t *testing.T) {
	withLaggard(t, 1, func(r *laggard) {
		r.command(buyTen())
		r.onTrade = func(c *strategy.Context) { c.Sell(stock(0), 10*share, strategy.StopAt(98*dollar)) }
		r.lateDip(97*dollar, nil)
		r.expect(stock(0), 0, "holds 0")
	})
}

// forwarder passes its warm-up bars and the trades at signalPrice to its own inbox, whose handler buys.
type forwarder struct{ self strategy.Address[int] }

func (s *forwarder) OnStart(c *strategy.Context, _ strategy.Start) error {
	s.self = strategy.Inbox(c, "dips", func(c *strategy.Context, _ int) error {
		buyTen()(c)
		return nil
	})
	return nil
}

func (s *forwarder) OnBar(c *strategy.Context, _ feeds.Bar) error {
	if c.WarmingUp() {
		return s.self.Tell(0)
	}
	return nil
}

func (s *forwarder) OnTrade(_ *strategy.Context, t feeds.Trade) error {
	switch t.Price {
	case busyPrice:
		<-time.After(busyFor)
	case signalPrice:
		return s.self.Tell(0)
	}
	return nil
}

func TestOwnInboxDoesNotMakeAnEventNew(t *testing.T) {
	withOnCall(t, 1, oneNode, func(c *onCall) {
		c.addStrategy(strategy.Define("forwarder", func() *forwarder { return &forwarder{} }), "bars: 24h, warmup: [SAA.csv]")
		c.writeWarmup(0)
		c.start()
		c.expectToStay(stock(0), soon, "holds 0")
		r := &laggard{trader: c.trader}
		r.lateDip(101*dollar, nil)
		r.expect(stock(0), 0, "holds 0")
		r.move(signalPrice)
		r.expect(stock(0), soon, "holds 10")
	})
}

// Two laggards publish on the dip, and each buys on the signal of the other.
func TestSignalFromALateTradeCausesNoEntry(t *testing.T) {
	withStocks(t, 1, func(trader *trader) {
		r := newLaggard(trader)
		r.onTrade = func(c *strategy.Context) { c.Publish("go", "") }
		r.onSignal = buyTen()
		r.lateDip(101*dollar, nil)
		r.expect(stock(0), 0, "holds 0")
		if got := r.Log.Count("too late to add risk"); got != 2 {
			t.Errorf("the log has %d lines about late entries, want one for each strategy", got)
		}
		r.move(signalPrice)
		r.expect(stock(0), soon, "holds 20")
	}, "{use: manual}", "{use: manual}, {use: laggard, bars: 1m}, {use: laggard, name: twin, bars: 1m}")
}

// Four signals wait behind a short backlog, and are then handled within one round trip to the venue.
func TestBacklogDoesNotMultiplyAnEntry(t *testing.T) {
	ifFlat := func(c *strategy.Context) {
		if c.Position(stock(0)).Qty == 0 {
			buyTen()(c)
		}
	}
	for want, onTrade := range map[string]func(*strategy.Context){"holds 10": ifFlat, "holds 40": buyTen()} {
		t.Run(want, func(t *testing.T) {
			withLaggard(t, 1, func(r *laggard) {
				r.onTrade = onTrade
				r.Gateway.Intercept(func(nodetest.Request) nodetest.Treatment { return nodetest.Treatment{Delay: 20 * time.Millisecond} })
				r.fallBehind(3 * time.Second)
				for range 4 {
					r.Pass(500 * time.Millisecond)
					r.move(signalPrice)
				}
				r.Pass(10 * time.Second)
				r.expect(stock(0), 0, want)
			})
		})
	}
}

// The market opens 3% above the close of a bar that the strategy has missed.
func TestMissedLastBarEntersNearTheFirstPriceOfTheSession(t *testing.T) {
	tier.Long(t)
	for name, tc := range map[string]struct {
		members []string
		after   time.Duration // the open
		price   market.Price
		want    string
	}{
		"in the night": {alone, -time.Minute, 103 * dollar, "holds 10"},
		"near":         {alone, 20 * time.Second, 10_310 * cent, "holds 10"},
		"risen":        {alone, 20 * time.Second, 105 * dollar, "holds 0"},
		"failover":     {[]string{n1, "n2", "n3"}, 20 * time.Second, 105 * dollar, "holds 0"},
	} {
		t.Run(name, func(t *testing.T) {
			withNight(t, tc.members, func(r *overnight) {
				r.begin()
				r.lastBar = holdTen()
				r.Kill(n1)
				resume := func() {
					if len(tc.members) > 1 {
						r.must(r.Fence("A1", n1))
					} else {
						r.Start(n1)
					}
				}
				if tc.after < 0 {
					r.Pass(time.Until(r.opens.Add(tc.after)))
					resume()
					r.dawn(tc.price, tc.want)
					return
				}
				r.Pass(time.Until(r.opens.Add(-2 * time.Second)))
				r.must(r.Move("SAA", 103*dollar))
				r.Pass(3 * time.Second)
				r.must(r.Move("SAA", 103*dollar))
				r.Pass(tc.after / 2)
				r.must(r.Move("SAA", tc.price))
				r.Pass(tc.after / 2)
				resume()
				r.Pass(30 * time.Second)
				r.expect(stock(0), 0, tc.want)
				if tc.want == "holds 0" {
					r.expectEvents("lapsed buy 10 late")
				}
			})
		})
	}
}

func TestLateExitClosesAnEarlierTargetThatFilledSlowly(t *testing.T) {
	withLaggard(t, 1, func(r *laggard) {
		r.command(holdTen(strategy.At(98 * dollar)))
		r.onTrade = func(c *strategy.Context) { c.Target(stock(0), 0) }
		r.lateDip(9_790*cent, func() { r.expect(stock(0), soon, "holds 10") })
		r.expect(stock(0), 0, "holds 0")
		r.expectLate()
	})
}

func TestLateCancelLeavesTheStopOfALaterFill(t *testing.T) {
	for name, exit := range map[string]func(*strategy.Context){
		"order":  func(c *strategy.Context) { c.Sell(stock(0), c.Position(stock(0)).Qty) },
		"target": func(c *strategy.Context) { c.Target(stock(0), 0) },
		"stop":   func(c *strategy.Context) { c.Sell(stock(0), c.Position(stock(0)).Qty, strategy.StopAt(96*dollar)) },
	} {
		for _, held := range []market.Qty{0, 4 * share} {
			if name == "stop" && held > 0 {
				continue
			}
			t.Run(fmt.Sprint(name, " holding ", held), func(t *testing.T) {
				withLaggard(t, 1, func(r *laggard) {
					r.command(func(c *strategy.Context) { c.Target(stock(0), held) })
					r.command(buyTen(strategy.Limit(98*dollar), strategy.StopLoss(95*dollar)))
					r.onTrade = func(c *strategy.Context) {
						c.CancelAll()
						exit(c)
					}
					r.lateDip(9_790*cent, nil)
					r.expect(stock(0), 0, "holds 10, gtc sell 10 stop 95")
				})
			})
		}
	}
}

func TestRetryOfALateReversalIsLate(t *testing.T) {
	withLaggard(t, 1, func(r *laggard) {
		r.command(holdTen())
		reverse := func(c *strategy.Context) { c.Target(stock(0), -10*share) }
		r.onTrade = reverse
		r.onOrder = func(c *strategy.Context, e strategy.OrderEvent) {
			if e.Kind == strategy.KindLapsed {
				reverse(c)
			}
		}
		r.lateDip(10_081*cent, nil)
		r.expect(stock(0), 0, "holds 0")
		r.expectLate("lapsed sell 10")
	})
}

func TestLateBarEntersAtAWideQuoteThatHasNotMoved(t *testing.T) {
	for name, enter := range map[string]func(*strategy.Context){"order": buyTen(), "target": holdTen()} {
		t.Run(name, func(t *testing.T) {
			withLaggard(t, 1, func(r *laggard) {
				r.onBar = enter
				r.passTo(time.Minute, -2*time.Second)
				r.lateDip(signalPrice, func() { r.ShowQuote("SAA", 9_840*cent, 9_960*cent) })
				r.expect(stock(0), 0, "holds 10")
			})
		})
	}
}

func TestMissedBarExitsAFillThatIsReportedAfterTheStart(t *testing.T) {
	runAbsentee(t, "saved", []string{n1}, func(r *absentee) {
		r.bar = func(c *strategy.Context, _ int, b feeds.Bar) {
			if c.Position(stock(0)).Qty > 0 && b.Close < 96*dollar {
				c.Target(stock(0), 0)
			}
		}
		r.begin(buying(10, strategy.Limit(97*dollar)))
		r.print(1, 30, 100)
		r.print(2, 20, 96)
		r.print(2, 40, 95)
		r.at(3, 2)
		r.Network(n1).SetOffline(true)
		r.failBars.Store(true)
		r.Start(n1)
		r.Pass(12 * time.Second)
		r.Network(n1).SetOffline(false)
		r.Pass(15 * time.Second)
		r.failBars.Store(false)
		r.at(3, 59)
		r.expect(stock(0), 0, "holds 0")
	})
}

func TestMissedFlattenLeavesTheStopOfALaterFill(t *testing.T) {
	for _, trigger := range []string{"timer", "bar"} {
		t.Run(trigger, func(t *testing.T) {
			runAbsentee(t, "saved", []string{n1}, func(r *absentee) {
				flatten := func(c *strategy.Context) {
					c.CancelAll()
					c.Target(stock(0), 0)
				}
				r.timer = flatten
				if trigger == "bar" {
					r.timer = func(*strategy.Context) {}
					r.onBar(1, flatten)
				}
				r.begin(buying(10, strategy.Limit(97*dollar), strategy.StopLoss(90*dollar)),
					func(c *strategy.Context) { c.After("exit", 50*time.Second) })
				r.print(1, 30, 100)
				r.print(2, 10, 96)
				r.at(2, 15)
				r.Start(n1)
				r.Pass(90 * time.Second)
				r.expect(stock(0), 0, "holds 10, gtc sell 10 stop 90")
			})
		})
	}
}

func TestLateExitClosesAFillThatWaitedForASlowHandler(t *testing.T) {
	withLaggard(t, 1, func(r *laggard) {
		r.command(buyTen(strategy.Limit(98 * dollar)))
		r.onTrade = func(c *strategy.Context) { c.Target(stock(0), 0) }
		r.fallBehind(10 * time.Second)
		r.move(9_790 * cent) // the entry fills while the first handler runs
		r.Pass(200 * time.Millisecond)
		r.move(signalPrice)
		r.expect(stock(0), 0, "holds 10")
		r.expect(stock(0), 30*time.Second, "holds 0")
	})
}
