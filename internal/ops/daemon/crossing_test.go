package daemon_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// direction mirrors a test that is written for a long position around the quote of 100.00 to 100.01.
type direction struct {
	name string
	sign market.Qty
}

var directions = []direction{{"long", 1}, {"short", -1}}

// price returns the price that is the given number of cents in favour of the position, from the price
// at which it can be closed.
func (d direction) price(cents market.Price) market.Price {
	if d.sign < 0 {
		return 10_001*cent - cents*cent
	}
	return 10_000*cent + cents*cent
}

func (d direction) entrySide() market.Side {
	if d.sign < 0 {
		return market.Sell
	}
	return market.Buy
}

func (d direction) open(c *strategy.Context, shares market.Qty, o ...strategy.PlaceOption) strategy.Decision {
	if d.sign < 0 {
		return c.Sell(stock(0), shares*share, o...)
	}
	return c.Buy(stock(0), shares*share, o...)
}

func (d direction) close(c *strategy.Context, shares market.Qty, o ...strategy.PlaceOption) strategy.Decision {
	return direction{sign: -d.sign}.open(c, shares, o...)
}

func (d direction) holds(shares market.Qty) string {
	return "holds " + (d.sign * shares * share).String()
}

// entry and exit describe a resting limit order, as Holding does.
func (d direction) entry(shares int, cents market.Price) string {
	return fmt.Sprintf(", gtc %s %d limit %s", d.entrySide(), shares, d.price(cents))
}

func (d direction) exit(shares int, cents market.Price) string {
	return fmt.Sprintf(", gtc %s %d limit %s", d.entrySide().Opposite(), shares, d.price(cents))
}

func (d direction) limit(cents market.Price) []strategy.PlaceOption {
	return []strategy.PlaceOption{strategy.Limit(d.price(cents)), strategy.TimeInForce(market.GTC)}
}

// reactive runs the commands of a Manual, and has hooks for its other events.
type reactive struct {
	commands nodetest.Manual
	gate     func(*strategy.Context)
	fill     func(*strategy.Context, strategy.Fill)
	order    func(*strategy.Context, strategy.OrderEvent)
}

func (s *reactive) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.Every("poll", 250*time.Millisecond)
	return nil
}

func (s *reactive) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	select {
	case f := <-s.commands:
		f(c)
	default:
	}
	return nil
}

func (s *reactive) OnGate(c *strategy.Context, g strategy.Gate) error {
	if s.gate != nil && g.Mode == risk.Open {
		s.gate(c)
	}
	return nil
}

func (s *reactive) OnFill(c *strategy.Context, f strategy.Fill) error {
	if s.fill != nil {
		s.fill(c, f)
	}
	return nil
}

func (s *reactive) OnOrder(c *strategy.Context, e strategy.OrderEvent) error {
	c.Log().Info("other's event", "kind", e.Kind, "reason", e.Reason)
	if s.order != nil {
		s.order(c, e)
	}
	return nil
}

// neighbours is a trader at Alpaca with a second strategy in the same stock.
type neighbours struct {
	*trader
	direction
	other *reactive
}

// withNeighbours runs test in both directions, before the node has started.
func withNeighbours(t *testing.T, test func(neighbours)) {
	tier.Long(t)
	for _, d := range directions {
		t.Run(d.name, func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				other := &reactive{commands: nodetest.NewManual()}
				r.defs = []strategy.Def{strategy.Define("other", func() *reactive { return new(*other) })}
				r.must(r.Move(stock(0).Symbol(), 100*dollar))
				test(neighbours{r, d, other})
			}, "{use: manual}", "{use: manual}, {use: other}", "max_daily_loss: 100", "max_daily_loss: 500, short_sales: true")
		})
	}
}

func (n neighbours) startWithTen() {
	n.start()
	n.target(stock(0), n.sign*10*share)
}

func (n neighbours) otherDoes(f func(*strategy.Context)) { n.other.commands.Do(n.Cluster, f) }

func (n neighbours) wants(want string) {
	n.t.Helper()
	n.expect(stock(0), soon, want)
	n.expectToStay(stock(0), 3*time.Second, want)
}

func (n neighbours) delayCancels(d time.Duration) {
	n.Gateway.Intercept(func(q nodetest.Request) (t nodetest.Treatment) {
		if q.Kind == nodetest.CancelOrder {
			t.Delay = d
		}
		return t
	})
}

func (n neighbours) wantsNoRefusal() {
	n.t.Helper()
	if got := n.Log.Count("kind=refused"); got > 0 {
		n.t.Errorf("the strategies got %d refusals, want none", got)
	}
	n.expectHealthy()
}

func TestMarketExitAfterCancelAllPassesItsOwnEntry(t *testing.T) {
	for _, cents := range []market.Price{-700, -2} {
		t.Run(fmt.Sprint(cents), func(t *testing.T) {
			withNeighbours(t, func(n neighbours) {
				n.startWithTen()
				n.do(func(c *strategy.Context) { n.open(c, 10, n.limit(cents)...) })
				n.wants(n.holds(10) + n.entry(10, cents))
				n.delayCancels(500 * time.Millisecond)
				n.do(func(c *strategy.Context) { c.CancelAll(); n.close(c, 10) })
				n.wants("holds 0")
				n.wantsNoRefusal()
			})
		})
	}
}

func TestExitCancelsOnlyTheEntriesNearTheQuote(t *testing.T) {
	for name, exit := range map[string]func(direction, *strategy.Context){
		"market": func(d direction, c *strategy.Context) { d.close(c, 10) },
		"limit":  func(d direction, c *strategy.Context) { d.close(c, 10, d.limit(-10)...) },
		"target": func(_ direction, c *strategy.Context) { c.Target(stock(0), 0) },
	} {
		t.Run(name, func(t *testing.T) {
			withNeighbours(t, func(n neighbours) {
				n.startWithTen()
				n.otherDoes(func(c *strategy.Context) { n.open(c, 1, n.limit(-3)...); n.open(c, 1, n.limit(-100)...) })
				n.wants(n.holds(10) + n.entry(1, -3) + n.entry(1, -100))
				n.do(func(c *strategy.Context) { exit(n.direction, c) })
				n.expect(stock(0), soon, "holds 0"+n.entry(1, -100))
				if n.Pass(time.Second); n.Log.Count(`msg="other's event"`) == 0 || n.Log.Count("kind=cancelled") != 1 {
					n.t.Error("the other strategy did not get exactly one cancelled event")
				}
				n.wantsNoRefusal()
			})
		})
	}
}

func TestTakeProfitCancelsAnEntryInItsWay(t *testing.T) {
	tier.Long(t)
	withCoins(t, 1, func(r *trader) {
		other := nodetest.NewManual()
		r.defs = []strategy.Def{other.Named("other")}
		r.start()
		var entry strategy.Decision
		r.do(func(c *strategy.Context) { entry = c.Buy(coin(0), 10*share, strategy.StopLoss(98*dollar)) })
		r.expect(coin(0), soon, protected(10*share))
		r.must(r.Move(coin(0).Symbol(), 103*dollar))
		other.Do(r.Cluster, func(c *strategy.Context) { c.Buy(coin(0), share, strategy.Limit(10_298*cent)) })
		r.expect(coin(0), soon, protected(10*share)+", gtc buy 1 limit 102.98")
		r.do(func(c *strategy.Context) { c.SetExits(entry, 98*dollar, 101*dollar) })
		r.expect(coin(0), soon, "holds 0")
		neighbours{trader: r}.wantsNoRefusal()
	}, "{use: manual}", "{use: manual}, {use: other}")
}

// The other strategy replaces each cancelled quote at once, and a cancel takes longer than a new order.
func TestQuotesThatReturnAtOnceAreHeldWhileTheExitWorks(t *testing.T) {
	withNeighbours(t, func(n neighbours) {
		var cancels atomic.Int32
		n.other.order = func(c *strategy.Context, e strategy.OrderEvent) {
			if e.Kind == "cancelled" {
				cancels.Add(1)
				n.open(c, 1, n.limit(-3)...)
			}
		}
		n.start()
		n.target(stock(0), n.sign*20*share)
		n.otherDoes(func(c *strategy.Context) { n.open(c, 1, n.limit(-3)...) })
		n.wants(n.holds(20) + n.entry(1, -3))
		n.delayCancels(300 * time.Millisecond)
		n.Exchange.SetSlowFills(300*time.Millisecond, 0)
		n.do(func(c *strategy.Context) { c.Target(stock(0), n.sign*5*share) })
		n.wants(n.holds(5) + n.entry(1, -3))
		if got := cancels.Load(); got != 1 {
			n.t.Errorf("the quote was cancelled %d times, want once", got)
		}
		n.wantsNoRefusal()
	})
}

func TestTargetCancelsTheTakeProfitsThatNoLongerFit(t *testing.T) {
	withNeighbours(t, func(n neighbours) {
		n.startWithTen()
		n.do(func(c *strategy.Context) { n.close(c, 4, n.limit(200)...); n.close(c, 6, n.limit(400)...) })
		n.wants(n.holds(10) + n.exit(4, 200) + n.exit(6, 400))
		n.do(func(c *strategy.Context) { c.Target(stock(0), n.sign*5*share) })
		n.wants(n.holds(5) + n.exit(4, 200))
		n.Pass(time.Minute)
		n.wantTargets() // the cancelled order is no missed exit
		n.do(func(c *strategy.Context) { c.Target(stock(0), 0) })
		n.wants("holds 0")
		n.wantsNoRefusal()
	})
}

// Binance has no rule against reversals, so it is the gate that finds no room for these exits.
func TestExitWaitsForRoomAtBinance(t *testing.T) {
	tier.Long(t)
	for name, exit := range map[string]func(*strategy.Context){
		"target":     func(c *strategy.Context) { c.Target(coin(0), 0) },
		"cancel all": func(c *strategy.Context) { c.CancelAll(); c.Sell(coin(0), 10*share) },
	} {
		t.Run(name, func(t *testing.T) {
			withCoins(t, 1, func(r *trader) {
				r.start()
				r.target(coin(0), 10*share)
				r.do(func(c *strategy.Context) { c.Sell(coin(0), 10*share, strategy.Limit(104*dollar)) })
				r.expect(coin(0), soon, "holds 10, gtc sell 10 limit 104")
				n := neighbours{trader: r}
				n.delayCancels(500 * time.Millisecond)
				r.do(exit)
				r.expect(coin(0), soon, "holds 0")
				n.wantsNoRefusal()
			})
		})
	}
}

func TestExitThatWaitedForACancelDoesNotReverse(t *testing.T) {
	withNeighbours(t, func(n neighbours) {
		n.startWithTen()
		n.do(func(c *strategy.Context) { n.close(c, 10, n.limit(100)...) })
		n.wants(n.holds(10) + n.exit(10, 100))
		n.delayCancels(time.Second)
		n.do(func(c *strategy.Context) { c.CancelAll(); n.close(c, 10) })
		n.must(n.Move(stock(0).Symbol(), 100*dollar+market.Price(n.sign)*2*dollar))
		n.wants("holds 0")
	})
}

// The venue rejects the cancels of the order in the way.
func TestBlockedTargetShowsItsReasonAndKeepsItsStop(t *testing.T) {
	tier.Long(t)
	withCoins(t, 1, func(r *trader) {
		other := nodetest.NewManual()
		r.defs = []strategy.Def{other.Named("other")}
		r.must(r.Move(coin(0).Symbol(), 100*dollar))
		r.start()
		r.target(coin(0), 10*share)
		r.do(func(c *strategy.Context) { c.Sell(coin(0), 10*share, strategy.StopAt(98*dollar)) })
		other.Do(r.Cluster, func(c *strategy.Context) { c.Buy(coin(0), share, strategy.Limit(9997*cent)) })
		const blocked = "holds 10, gtc sell 10 stop 98, gtc buy 1 limit 99.97"
		r.expect(coin(0), soon, blocked)
		r.Gateway.Intercept(func(q nodetest.Request) (t nodetest.Treatment) {
			if q.Kind == nodetest.CancelOrder {
				t.Failure = nodetest.Reject
			}
			return t
		})
		r.do(func(c *strategy.Context) { c.Target(coin(0), 0) })
		r.expectToStay(coin(0), 4*time.Second, blocked)
		for range 20 {
			r.expectToStay(coin(0), 250*time.Millisecond, blocked)
			r.wantTargets("waiting exit -10 SELF_TRADE")
		}
		r.stopIntercepting()
		r.expect(coin(0), time.Minute, "holds 0")
	}, "{use: manual}", "{use: manual}, {use: other}")
}

func TestFirstOrdersFromOnGateWaitForAPrice(t *testing.T) {
	withNeighbours(t, func(n neighbours) {
		var last strategy.Decision
		n.other.gate = func(c *strategy.Context) {
			if len(c.Working(stock(0))) == 0 {
				n.open(c, 1, n.limit(-100)...)
				n.open(c, 1, n.limit(-200)...)
				last = n.open(c, 1, n.limit(-300)...)
			}
		}
		n.PauseQuotes(stock(0).Symbol(), 30*time.Second)
		n.start()
		n.otherDoes(func(c *strategy.Context) {
			if got := len(c.Working(stock(0))); got != 3 {
				n.t.Errorf("Working has %d orders, want 3", got)
			}
			c.Cancel(last)
		})
		n.expect(stock(0), time.Minute, "holds 0"+n.entry(1, -100)+n.entry(1, -200))
		if n.Log.Count("kind=refused reason=cancelled") != 1 || n.Log.Count("kind=refused") != 1 {
			n.t.Error("want one refusal, of the cancelled order")
		}
	})
}

func TestFirstOrderIsRefusedIfNoPriceComes(t *testing.T) {
	withNeighbours(t, func(n neighbours) {
		n.other.gate = func(c *strategy.Context) { n.open(c, 1, n.limit(-100)...) }
		n.PauseQuotes(stock(0).Symbol(), 6*time.Minute)
		n.start()
		n.Until("the refusal", 6*time.Minute, func() bool { return n.Log.Count("kind=refused reason=STALE_PRICE") == 1 })
		n.Pass(2 * time.Minute)
		n.wants("holds 0")
	})
}

func TestOrderFromTheFillThatCompletesATarget(t *testing.T) {
	withNeighbours(t, func(n neighbours) {
		var safety strategy.Decision
		n.other.fill = func(c *strategy.Context, _ strategy.Fill) {
			c.Cancel(safety)
			safety = n.open(c, 5, n.limit(-700)...)
		}
		n.start()
		n.otherDoes(func(c *strategy.Context) { c.Target(stock(0), n.sign*10*share) })
		n.wants(n.holds(10) + n.entry(5, -700))
		n.wantTargets()
		n.wantsNoRefusal()
	})
}

func TestStopThatOvertakesATarget(t *testing.T) {
	for shares, want := range map[market.Qty]int{5: 0, 15: 1} { // only the addition is an unreached entry
		t.Run(fmt.Sprint(int64(shares)), func(t *testing.T) {
			withNeighbours(t, func(n neighbours) {
				n.startWithTen()
				n.do(func(c *strategy.Context) { n.close(c, 10, strategy.StopAt(n.price(-200))) })
				n.quieten(stock(0))
				n.do(func(c *strategy.Context) { c.Target(stock(0), n.sign*shares*share) })
				n.must(n.Move(stock(0).Symbol(), 100*dollar-market.Price(n.sign)*3*dollar))
				n.Pass(time.Minute)
				n.wants("holds 0")
				if got := n.Log.Count("a target ended before it was reached"); got != want || n.Log.Count("reason=exited") == 0 {
					n.t.Errorf("%d unreached targets, want %d and a lapsed event", got, want)
				}
				if want == 0 {
					n.wantTargets()
				}
			})
		})
	}
}
