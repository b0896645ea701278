package daemon_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// absentee is a trader whose strategy has one-minute bars, and misses some.
type absentee struct {
	*trader
	begins   time.Time // minute 0
	failBars atomic.Bool

	// The strategy's handlers, which may be nil. A test sets them before begin.
	bar   func(c *strategy.Context, minute int, b feeds.Bar)
	fill  func(*strategy.Context, strategy.Fill)
	timer func(*strategy.Context)

	mu      sync.Mutex
	seen    []string // in the latest run
	refused []string
}

type absenteeStrategy struct{ r *absentee }

type savedAbsenteeStrategy struct {
	strategy.Saved[struct{ Unused int }]
	absenteeStrategy
}

func (s *absenteeStrategy) note(c *strategy.Context, event string) {
	p := c.Position(stock(0))
	s.r.mu.Lock()
	defer s.r.mu.Unlock()
	s.r.seen = append(s.r.seen, fmt.Sprint(event, ": ", p.Qty, " at ", p.Avg/dollar*dollar))
}

func (s *absenteeStrategy) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.Every("command", 250*time.Millisecond)
	return nil
}

func (s *absenteeStrategy) OnBar(c *strategy.Context, b feeds.Bar) error {
	minute := int(b.Start.Time().Sub(s.r.begins) / time.Minute)
	if minute > 0 {
		s.note(c, fmt.Sprint("bar ", minute))
	}
	if s.r.bar != nil {
		s.r.bar(c, minute, b)
	}
	return nil
}

func (s *absenteeStrategy) OnFill(c *strategy.Context, f strategy.Fill) error {
	if f.Replay {
		s.note(c, f.Side.String())
	}
	if s.r.fill != nil {
		s.r.fill(c, f)
	}
	return nil
}

func (s *absenteeStrategy) OnTimer(c *strategy.Context, t strategy.Timer) error {
	switch {
	case t.Key != "command":
		s.note(c, "timer")
		s.r.timer(c)
	case len(s.r.manual) > 0:
		(<-s.r.manual)(c)
	}
	return nil
}

func (s *absenteeStrategy) OnOrder(_ *strategy.Context, e strategy.OrderEvent) error {
	s.r.mu.Lock()
	defer s.r.mu.Unlock()
	if e.Reason == "late" {
		s.r.refused = append(s.r.refused, e.Kind)
	}
	return nil
}

// withAbsentee runs test after a restart without saved state, and after a failover with it.
func withAbsentee(t *testing.T, test func(*absentee)) {
	t.Parallel()
	t.Run("restart", func(t *testing.T) { runAbsentee(t, "plain", []string{n1}, test) })
	t.Run("failover", func(t *testing.T) { runAbsentee(t, "saved", []string{n1, "n2", "n3"}, test) })
}

func runAbsentee(t *testing.T, use string, members []string, test func(*absentee)) {
	synctest.Test(t, func(t *testing.T) {
		b := nodetest.NewAlpaca(t, 1, len(members))
		r := &absentee{trader: &trader{Broker: b, t: t, manual: nodetest.NewManual()}}
		r.defs = []strategy.Def{
			strategy.Define("plain", func() *absenteeStrategy { return &absenteeStrategy{r} }),
			strategy.Define("saved", func() *savedAbsenteeStrategy {
				return &savedAbsenteeStrategy{absenteeStrategy: absenteeStrategy{r}}
			}),
		}
		entry := "name: absentee, bars: 1m, use: " + use
		keys := strings.NewReplacer("use: manual", entry, "INSTRUMENTS", b.Instruments("")).Replace(traderKeys)
		r.Cluster = nodetest.New(t, nodetest.Setup{
			Members: members,
			Venues:  []nodetest.Venue{b},
			File: func(id string) string {
				return strings.ReplaceAll(b.Keys(id, members...)+keys, "HOST", b.Network(id).Addr().String())
			},
			Defs: func(*nodetest.Process) []strategy.Def { return r.strategies() },
		})
		r.Gateway.Intercept(func(q nodetest.Request) (t nodetest.Treatment) {
			if q.Kind == nodetest.PastBars && r.failBars.Load() {
				t.Failure = nodetest.FailBefore
			}
			return t
		})
		t.Cleanup(r.logVenueOnFailure)
		r.begins = time.Now().Truncate(time.Minute).Add(2 * time.Minute)
		test(r)
	})
}

// at waits for a second of a minute.
func (r *absentee) at(minute, second int) {
	r.Pass(time.Until(r.begins.Add(time.Duration(60*minute+second) * time.Second)))
}

// print makes a trade at that time.
func (r *absentee) print(minute, second int, dollars market.Price) {
	r.at(minute, second)
	r.must(r.Move("SAA", dollars*dollar))
}

// begin starts the nodes, lets the strategy handle bar 0, runs the commands, and kills the owner.
func (r *absentee) begin(commands ...func(*strategy.Context)) {
	r.t.Helper()
	for _, id := range r.Members[1:] {
		r.Start(id)
	}
	r.start()
	r.print(0, 10, 100)
	r.at(1, 1)
	for _, f := range commands {
		r.do(f)
		r.Pass(2 * time.Second)
	}
	r.at(1, 10)
	r.Kill(n1)
}

// resume starts the strategy again, on a standby if there is one, and checks what the venue then holds.
func (r *absentee) resume(want string) {
	r.t.Helper()
	if len(r.Members) > 1 {
		r.must(r.Fence("A1", n1))
	} else {
		r.Start(n1)
	}
	r.Pass(20 * time.Second)
	r.expect(stock(0), 0, want)
}

func (r *absentee) expectSeen(want ...string) {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Equal(r.seen, want) {
		r.t.Errorf("the handlers saw\n%q, want\n%q", r.seen, want)
	}
}

// expectLate checks the kinds of the order events with the reason late.
func (r *absentee) expectLate(want ...string) {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Equal(r.refused, want) {
		r.t.Errorf("the late requests were %q, want %q", r.refused, want)
	}
}

func (r *absentee) expectOrders(want int) {
	r.t.Helper()
	if got := r.Exchange.Received(); len(got) != want {
		r.t.Errorf("the venue got %d orders, want %d: %+v", len(got), want, got)
	}
}

func buying(qty market.Qty, options ...strategy.PlaceOption) func(*strategy.Context) {
	return func(c *strategy.Context) { c.Buy(stock(0), qty*share, options...) }
}

func selling(qty market.Qty, options ...strategy.PlaceOption) func(*strategy.Context) {
	return func(c *strategy.Context) { c.Sell(stock(0), qty*share, options...) }
}

func targeting(qty market.Qty, options ...strategy.TargetOption) func(*strategy.Context) {
	return func(c *strategy.Context) { c.Target(stock(0), qty*share, options...) }
}

// onBar makes the handler of one bar call f.
func (r *absentee) onBar(minute int, f func(*strategy.Context)) {
	r.bar = func(c *strategy.Context, n int, _ feeds.Bar) {
		if n == minute {
			f(c)
		}
	}
}

func TestMissedBarDoesNotBuyBackWhatALaterStopSold(t *testing.T) {
	tier.Long(t)
	withAbsentee(t, func(r *absentee) {
		r.bar = func(c *strategy.Context, _ int, b feeds.Bar) {
			if b.Close > 100*dollar && c.Position(stock(0)).Qty == 0 && len(c.Working(stock(0))) == 0 {
				c.Buy(stock(0), 10*share, strategy.Trail(3*dollar))
			}
		}
		r.begin(buying(10, strategy.Trail(3*dollar)))
		r.print(1, 30, 101)
		r.print(2, 3, 96)
		r.print(2, 15, 101) // so that no price bound stops the purchase
		r.resume("holds 0")
		r.expectSeen("bar 1: 10 at 100", "sell: 0 at 0")
		r.expectOrders(2)
	})
}

func TestStopOfAMissedFillClosesThePositionIfTheMarketHasPassedIt(t *testing.T) {
	tier.Long(t)
	for price, want := range map[market.Price]string{96: "holds 10, gtc sell 10 stop 95", 93: "holds 0"} {
		t.Run(want, func(t *testing.T) {
			withAbsentee(t, func(r *absentee) {
				r.fill = func(c *strategy.Context, f strategy.Fill) {
					if f.Side == market.Buy {
						c.Sell(stock(0), f.Qty, strategy.StopAt(95*dollar))
					}
				}
				r.begin(buying(10, strategy.Limit(97*dollar)))
				r.print(1, 30, 96)
				r.print(2, 30, price)
				r.resume(want)
			})
		})
	}
}

func TestMissedBarsTakeNoProfitOnALaterPurchase(t *testing.T) {
	tier.Long(t)
	withAbsentee(t, func(r *absentee) {
		r.bar = func(c *strategy.Context, _ int, b feeds.Bar) {
			if p := c.Position(stock(0)); p.Qty > 0 && b.Close > p.Avg+2*dollar {
				c.Target(stock(0), 0)
			}
		}
		r.begin(buying(10, strategy.Limit(97*dollar)))
		r.print(1, 30, 100)
		r.print(2, 30, 100)
		r.print(3, 30, 96)
		r.print(4, 30, 95)
		r.at(5, 5)
		r.resume("holds 10")
		r.expectSeen("bar 1: 0 at 0", "bar 2: 0 at 0", "buy: 10 at 97", "bar 3: 10 at 97", "bar 4: 10 at 97")
	})
}

func TestLaterFillVoidsTheEntryOfAMissedBar(t *testing.T) {
	tier.Long(t)
	for kind, enter := range map[string]func(*strategy.Context){"refused": buying(5), "lapsed": targeting(15)} {
		t.Run(kind, func(t *testing.T) {
			withAbsentee(t, func(r *absentee) {
				r.onBar(1, enter)
				r.begin(buying(10, strategy.StopLoss(98*dollar)))
				r.print(1, 30, 100)
				r.print(2, 3, 97)
				r.print(2, 15, 100)
				r.resume("holds 0")
				r.expectLate(kind)
			})
		})
	}
}

// Bar 1 sells 10. It can still trade in minute 2, and is only a missed bar in minute 4.
func TestMissedExitReducesWhatWasHeldThenAndStillIs(t *testing.T) {
	tier.Long(t)
	for name, c := range map[string]struct {
		resting, exit func(*strategy.Context)
		want          string
	}{
		"sale after a stop":       {selling(4, strategy.StopAt(98*dollar)), selling(10), "holds 0"},
		"sale after a whole stop": {selling(10, strategy.StopAt(98*dollar)), selling(10), "holds 0"},
		"sale after a purchase":   {buying(5, strategy.Limit(98*dollar)), selling(10), "holds 5"},
		"target after a stop":     {selling(4, strategy.StopAt(98*dollar)), targeting(0), "holds 0"},
		"target after a purchase": {buying(5, strategy.Limit(98*dollar)), targeting(0), "holds 5"},
		"target after its own":    {targeting(15, strategy.At(98*dollar)), targeting(0), "holds 0"},
	} {
		for _, minute := range []int{2, 4} {
			t.Run(fmt.Sprint(name, " in minute ", minute), func(t *testing.T) {
				t.Parallel()
				runAbsentee(t, "plain", []string{n1}, func(r *absentee) {
					r.onBar(1, c.exit)
					r.begin(buying(10), c.resting)
					r.print(1, 30, 100)
					r.print(2, 3, 97)
					r.at(minute, 15)
					r.resume(c.want)
					r.expectHealthy()
				})
			})
		}
	}
}

// Each bar above 102 asks for the same sale.
func TestMissedBarsSellOnceUnderOneKey(t *testing.T) {
	tier.Long(t)
	for name, first := range map[string]int{"spent before": 0, "spent by a missed bar": 1} {
		t.Run(name, func(t *testing.T) {
			withAbsentee(t, func(r *absentee) {
				scaleOut := selling(3, strategy.Once("first profit"))
				r.bar = func(c *strategy.Context, _ int, b feeds.Bar) {
					if b.Close > 102*dollar {
						scaleOut(c)
					}
				}
				r.begin([]func(*strategy.Context){buying(10), selling(4, strategy.StopAt(90*dollar)), scaleOut}[:3-first]...)
				for minute := 1; minute <= 3; minute++ {
					r.print(minute, 30, 103)
				}
				r.at(4, 5)
				r.resume("holds 7, gtc sell 4 stop 90")
				r.print(6, 30, 103)
				r.at(7, 10)
				r.expect(stock(0), 0, "holds 7, gtc sell 4 stop 90")
			})
		})
	}
}

// The strategy stores only the keys of exits, and a released node stores none.
func TestMissedBarsKnowTheKeysOfTheOrderManager(t *testing.T) {
	tier.Long(t)
	withAbsentee(t, func(r *absentee) {
		r.onBar(1, selling(3, strategy.Once("spent")))
		r.begin(buying(10, strategy.Once("spent")))
		for minute := 1; minute <= 3; minute++ {
			r.print(minute, 30, 103)
		}
		r.at(4, 5)
		r.resume("holds 10")
	})
}

func TestMissedTimerTakesItsPlaceBetweenBarsAndFills(t *testing.T) {
	tier.Long(t)
	withAbsentee(t, func(r *absentee) {
		r.onBar(0, func(c *strategy.Context) { c.After("exit", 90*time.Second) })
		r.timer = func(c *strategy.Context) { c.Sell(stock(0), c.Position(stock(0)).Qty) }
		r.begin(buying(10), buying(5, strategy.Limit(98*dollar)))
		r.print(1, 30, 100)
		r.print(2, 10, 100)
		r.print(3, 30, 97)
		r.at(4, 5)
		r.resume("holds 5")
		r.expectSeen("bar 1: 10 at 100", "timer: 10 at 100", "bar 2: 0 at 0", "buy: 5 at 99", "bar 3: 5 at 99")
	})
}

// The strategy cancels its stop at 1:05, and is down from 1:10 to 2:15.
func TestTimerCompletesTheMoveOfAStopAfterARestart(t *testing.T) {
	for name, c := range map[string]struct {
		use   string
		delay time.Duration // 0 sets no timer
		price market.Price
		want  string
	}{
		"without saved state":  {"plain", time.Minute, 100, "holds 10, gtc sell 10 stop 97"},
		"passed by the market": {"plain", time.Minute, 94, "holds 0"},
		"moved in time":        {"plain", time.Second, 100, "holds 10, gtc sell 10 stop 97"},
		"only cancelled":       {"plain", 0, 100, "holds 10"},
		"with saved state":     {"saved", time.Minute, 100, "holds 10, gtc sell 10 stop 97"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runAbsentee(t, c.use, []string{n1}, func(r *absentee) {
				r.timer = selling(10, strategy.StopAt(97*dollar))
				r.begin(buying(10), selling(10, strategy.StopAt(95*dollar)), func(x *strategy.Context) {
					x.CancelAll()
					if c.delay > 0 {
						x.After("move", c.delay)
					}
				})
				r.print(2, 15, c.price)
				r.resume(c.want)
				r.expectHealthy()
			})
		})
	}
}

// A move that has ended brings back no stop, although another timer of its handler is pending.
func TestRestartRestoresNoStopThatWasCancelledAfterItsMove(t *testing.T) {
	t.Parallel()
	runAbsentee(t, "plain", []string{n1}, func(r *absentee) {
		r.timer = selling(10, strategy.StopAt(97*dollar))
		r.begin(buying(10), selling(10, strategy.StopAt(95*dollar)), func(c *strategy.Context) {
			c.CancelAll()
			c.After("move", time.Second)
			c.After("other", time.Hour)
		}, (*strategy.Context).CancelAll)
		r.print(2, 15, 100)
		r.resume("holds 10")
		r.expectOrders(3)
	})
}

func TestHandledBarsLeaveAPendingTimerAlone(t *testing.T) {
	for name, set := range map[string]func(*strategy.Context){
		"After": func(c *strategy.Context) { c.After("exit", 10*time.Minute) },
		"Every": func(c *strategy.Context) { c.Every("exit", 10*time.Minute) },
		"Stop": func(c *strategy.Context) {
			c.After("exit", 10*time.Minute)
			c.Stop("exit")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runAbsentee(t, "plain", []string{n1}, func(r *absentee) {
				r.onBar(0, set)
				r.timer = targeting(0)
				r.begin(buying(10), func(c *strategy.Context) { c.After("exit", 2*time.Minute) })
				r.at(2, 15)
				r.resume("holds 10")
				r.at(3, 10)
				r.expect(stock(0), 0, "holds 0")
			})
		})
	}
}

func TestMissedBarMovesTheStopOfAMissedFill(t *testing.T) {
	tier.Long(t)
	withAbsentee(t, func(r *absentee) {
		var stop strategy.Decision
		r.fill = func(c *strategy.Context, f strategy.Fill) {
			stop = c.Sell(stock(0), f.Qty, strategy.StopAt(95*dollar))
		}
		r.bar = func(c *strategy.Context, _ int, b feeds.Bar) {
			if p := c.Position(stock(0)); p.Qty > 0 && b.Close > 100*dollar {
				c.Cancel(stop)
				stop = c.Sell(stock(0), p.Qty, strategy.StopAt(b.Close-3*dollar))
			}
		}
		r.begin(buying(10, strategy.Limit(98*dollar)))
		r.print(1, 30, 104)
		r.print(2, 30, 97)
		r.print(3, 30, 102)
		r.at(6, 5)
		r.resume("holds 10, gtc sell 10 stop 99")
	})
}

func TestStopOfAMissedFillOutlastsASlowCatchUp(t *testing.T) {
	t.Parallel()
	runAbsentee(t, "saved", []string{n1}, func(r *absentee) {
		r.fill = func(c *strategy.Context, f strategy.Fill) {
			if f.Side == market.Buy {
				c.Sell(stock(0), 6*share, strategy.StopAt(95*dollar))
				c.Sell(stock(0), 4*share, strategy.Limit(105*dollar))
			}
		}
		r.bar = func(*strategy.Context, int, feeds.Bar) { <-time.After(500 * time.Millisecond) }
		r.begin(buying(10, strategy.Limit(98*dollar)))
		for minute := 1; minute <= 12; minute++ {
			r.print(minute, 30, 97)
		}
		r.resume("holds 10, gtc sell 6 stop 95, gtc sell 4 limit 105")
	})
}

func TestOverdueBarsSeeThePositionsOfTheirTime(t *testing.T) {
	t.Parallel()
	runAbsentee(t, "saved", []string{n1}, func(r *absentee) {
		r.bar = func(c *strategy.Context, _ int, b feeds.Bar) {
			if p := c.Position(stock(0)); p.Qty > 0 && b.Close > p.Avg+2*dollar {
				c.Target(stock(0), 0)
			}
		}
		r.begin(buying(5, strategy.Limit(97*dollar)), buying(5, strategy.Limit(95*dollar)))
		r.print(1, 30, 100)
		r.print(2, 30, 96)
		r.failBars.Store(true)
		r.at(3, 5)
		r.resume("holds 5, gtc buy 5 limit 95")
		r.print(4, 30, 94)
		r.at(5, 5)
		r.failBars.Store(false)
		r.at(6, 0)
		r.expect(stock(0), 0, "holds 10")
		r.expectSeen("buy: 5 at 97", "bar 1: 0 at 0", "bar 2: 5 at 97", "bar 4: 10 at 96")
	})
}

func TestStartAfterFlattenDoesNotEnterOnAnEarlierBar(t *testing.T) {
	t.Parallel()
	runAbsentee(t, "plain", []string{n1}, func(r *absentee) {
		r.bar = func(c *strategy.Context, _ int, b feeds.Bar) {
			if b.Close > 100*dollar {
				c.Target(stock(0), 10*share)
			}
		}
		operation := control.Operation{Target: "absentee", Reason: "test", Who: "ann"}
		r.start()
		r.print(0, 10, 101)
		r.print(1, 10, 101)
		r.expect(stock(0), 0, "holds 10")
		_, _, err := r.node().Admin.StopStrategy(r.t.Context(), control.StopRequest{Operation: operation})
		r.must(err)
		r.at(2, 5)
		r.flatten()
		r.at(2, 20) // the price is that of the bar, so only the sale voids its entry
		_, _, err = r.node().Admin.StartStrategy(r.t.Context(), operation)
		r.must(err)
		r.at(2, 50)
		r.expect(stock(0), 0, "holds 0")
		r.expectOrders(2)
	})
}
