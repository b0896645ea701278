package daemon_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/shortdays"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

const (
	briefSession = 8 * time.Minute
	briefNight   = 2 * time.Minute
)

// overnight is a trader whose strategy has one-minute bars in two stocks, a minute before the
// close.
type overnight struct {
	*trader
	closes, opens time.Time

	// The strategy's handlers, which may be nil. A test sets them before the close.
	lastBar    func(*strategy.Context)            // of the first stock
	everyBar   func(*strategy.Context, feeds.Bar) // likewise
	atOpen     func(*strategy.Context)
	firstQuote func(*strategy.Context)
	openOffset time.Duration

	mu      sync.Mutex
	events  []string
	onOrder func(*strategy.Context, strategy.OrderEvent) // may be nil
}

type overnightStrategy struct {
	r      *overnight
	quoted bool
}

func (s *overnightStrategy) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.AtOpen("open", s.r.openOffset)
	c.Every("command", 250*time.Millisecond)
	return nil
}

func (s *overnightStrategy) OnBar(c *strategy.Context, b feeds.Bar) error {
	if f := s.r.everyBar; f != nil && b.Instrument == stock(0) {
		f(c, b)
	}
	if b.Instrument == stock(0) && b.End.Time().Equal(s.r.closes) {
		s.r.lastBar(c)
	}
	return nil
}

func (s *overnightStrategy) OnQuote(c *strategy.Context, q feeds.Quote) error {
	if f := s.r.firstQuote; f != nil && !s.quoted && q.Instrument == stock(0) && !q.Recv.Time().Before(s.r.opens) {
		s.quoted = true
		f(c)
	}
	return nil
}

func (s *overnightStrategy) OnTimer(c *strategy.Context, t strategy.Timer) error {
	if t.Key == "open" && s.r.atOpen != nil && t.Session.Open.Equal(s.r.opens) {
		s.r.atOpen(c)
	}
	if t.Key == "exit" {
		c.Sell(stock(0), c.Position(stock(0)).Qty)
	}
	if t.Key == "command" && len(s.r.manual) > 0 {
		(<-s.r.manual)(c)
	}
	return nil
}

func (s *overnightStrategy) OnOrder(c *strategy.Context, e strategy.OrderEvent) error {
	s.r.mu.Lock()
	defer s.r.mu.Unlock()
	if f := s.r.onOrder; f != nil {
		f(c, e)
	}
	if e.Reason != strategy.ReasonWarmingUp {
		s.r.events = append(s.r.events, strings.TrimSpace(fmt.Sprint(e.Kind, " ", e.Side, " ", e.Qty, " ", e.Reason)))
	}
	return nil
}

// withNight runs test with the given members, which have not been started.
func withNight(t *testing.T, members []string, test func(*overnight), edits ...string) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := nodetest.NewAlpaca(t, 2, len(members))
		r := &overnight{trader: &trader{Broker: b, t: t, manual: nodetest.NewManual()}}
		r.defs = []strategy.Def{strategy.Define("overnight", func() *overnightStrategy { return &overnightStrategy{r: r} })}
		keys := strings.NewReplacer(
			"use: manual", "use: overnight, bars: 1m", "INSTRUMENTS", b.Instruments(", calendar: hours.csv"),
		).Replace(traderKeys)
		r.Cluster = nodetest.New(t, nodetest.Setup{
			Members: members,
			Venues:  []nodetest.Venue{b},
			File: func(id string) string {
				text := strings.NewReplacer(edits...).Replace(b.Keys(id, members...) + keys)
				return strings.ReplaceAll(text, "HOST", b.Network(id).Addr().String())
			},
			Defs: func(*nodetest.Process) []strategy.Def { return r.strategies() },
		})
		t.Cleanup(r.logVenueOnFailure)
		first := time.Now().Add(time.Hour)
		r.closes = first.Add(briefSession)
		r.opens = r.closes.Add(briefNight)
		b.SetHours(first, r.closes, briefSession+briefNight)
		r.setCalendar(shortdays.Calendar(first, r.closes, briefSession+briefNight, 10))
		test(r)
	})
}

func (r *overnight) setCalendar(text string) {
	r.must(os.WriteFile(filepath.Join(r.Folder, "hours.csv"), []byte(text), 0o600))
}

// begin starts the nodes, and makes a trade for the last bar.
func (r *overnight) begin() {
	r.t.Helper()
	r.Pass(time.Until(r.closes.Add(-90 * time.Second)))
	for _, id := range r.Members[1:] {
		r.Start(id)
	}
	r.start()
	r.Pass(time.Until(r.closes.Add(-50 * time.Second)))
	r.must(r.Move("SAA", 100*dollar))
	r.Pass(2 * time.Second)
}

// dusk lets the last bar run f, and checks that the venue gets no order other than a stop.
func (r *overnight) dusk(f func(*strategy.Context)) {
	r.t.Helper()
	before := r.sent()
	r.lastBar = f
	r.Pass(time.Until(r.closes.Add(5 * time.Second)))
	if r.sent() != before {
		r.t.Fatal("an order was sent while the market is closed")
	}
}

// dawn opens the market of the first stock at price, and checks what the venue holds a little
// later.
func (r *overnight) dawn(price market.Price, want string) {
	r.t.Helper()
	r.Pass(time.Until(r.opens.Add(-2 * time.Second)))
	r.must(r.Move("SAA", price))
	r.Pass(20 * time.Second)
	r.expect(stock(0), 0, want)
}

// nextSession moves on to the end of the session that has opened, and makes a trade for its last
// bar.
func (r *overnight) nextSession() {
	r.t.Helper()
	r.closes = r.opens.Add(briefSession)
	r.opens = r.closes.Add(briefNight)
	r.Pass(time.Until(r.closes.Add(-50 * time.Second)))
	r.must(r.Move("SAA", 10_010*cent))
}

// sent returns the number of orders at the venue, other than stops.
func (r *overnight) sent() (n int) {
	for _, o := range r.Exchange.Received() {
		if o.Type != market.Stop {
			n++
		}
	}
	return n
}

func (r *overnight) expectSent(want int) {
	r.t.Helper()
	if got := r.sent(); got != want {
		r.t.Errorf("the venue got %d orders other than stops, want %d: %+v", got, want, r.Exchange.Received())
	}
}

// expectEvents compares the events that report a request without an order.
func (r *overnight) expectEvents(want ...string) {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	got := slices.DeleteFunc(slices.Clone(r.events), func(e string) bool {
		return !slices.Contains([]string{"lapsed", "refused", "unsent", "rejected", "repeated"}, strings.Fields(e)[0])
	})
	if !slices.Equal(got, want) {
		r.t.Errorf("the strategy got %q, want %q; all events: %q", got, want, r.events)
	}
}

func (r *overnight) expectWorking(want string) {
	r.t.Helper()
	var got []string
	r.do(func(c *strategy.Context) {
		for _, w := range c.Working(stock(0)) {
			got = append(got, fmt.Sprint(w.Side, " ", w.Leaves))
		}
	})
	if strings.Join(got, ", ") != want {
		r.t.Errorf("Working has %q, want %q", got, want)
	}
}

// hold buys 10 of the first stock, with a plain stop at 98 if stop is set.
func (r *overnight) hold(stop bool) (d strategy.Decision) {
	r.t.Helper()
	r.target(stock(0), 10*share)
	if stop {
		r.do(func(c *strategy.Context) { d = c.Sell(stock(0), 10*share, strategy.StopAt(98*dollar)) })
		r.expect(stock(0), soon, protected(10*share))
	}
	return d
}

// fail answers each later request of one kind with the failure.
func (r *overnight) fail(kind nodetest.RequestKind, with nodetest.Failure) {
	r.Gateway.Intercept(func(q nodetest.Request) (t nodetest.Treatment) {
		if q.Kind == kind {
			t.Failure = with
		}
		return t
	})
}

var alone = []string{n1}

func buyTen(options ...strategy.PlaceOption) func(*strategy.Context) {
	return func(c *strategy.Context) { c.Buy(stock(0), 10*share, options...) }
}

func sellTen(c *strategy.Context) { c.Sell(stock(0), 10*share) }

func buyThenStop(c *strategy.Context) {
	c.Buy(stock(0), 10*share)
	c.Sell(stock(0), 10*share, strategy.StopAt(98*dollar))
}

func TestEntryOfTheLastBarTradesAtTheOpen(t *testing.T) {
	tier.Long(t)
	for name, c := range map[string]struct {
		order  func(*strategy.Context)
		open   market.Price
		want   string
		events []string
	}{
		"market, after a gap": {buyTen(), 103 * dollar, "holds 10", nil},
		"limit":               {buyTen(strategy.Limit(99 * dollar)), 100 * dollar, "holds 0, gtc buy 10 limit 99", nil},
		"stop": {
			buyTen(strategy.StopAt(102*dollar), strategy.Limit(102*dollar)), 100 * dollar, "holds 0, gtc buy 10 stop 102", nil,
		},
		"stop, after a gap": {buyTen(strategy.StopAt(102 * dollar)), 103 * dollar, "holds 10", nil},
		"bracket": {
			buyTen(strategy.StopLoss(98*dollar), strategy.TakeProfit(10_120*cent)), 101 * dollar, protected(10 * share), nil,
		},
		"trail":      {buyTen(strategy.Trail(301 * cent)), 101 * dollar, protected(10 * share), nil},
		"plain stop": {buyThenStop, 101 * dollar, protected(10 * share), nil},
		"two orders": {func(c *strategy.Context) { buyTen()(c); c.Buy(stock(0), 5*share) }, 100 * dollar, "holds 15", nil},

		"gap through the stop-loss":   {buyTen(strategy.StopLoss(98 * dollar)), 97 * dollar, "holds 0", []string{"lapsed buy 10 gap"}},
		"gap through the take-profit": {buyTen(strategy.TakeProfit(102 * dollar)), 103 * dollar, "holds 0", []string{"lapsed buy 10 gap"}},
		"gap through a plain stop":    {buyThenStop, 97 * dollar, "holds 0", []string{"lapsed buy 10 gap", "lapsed sell 10 flat"}},
		"invalid stop-loss": {
			buyTen(strategy.StopLoss(101 * dollar)), 103 * dollar, "holds 0", []string{"refused buy 10 BAD_INTENT:StopLoss"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			withNight(t, alone, func(r *overnight) {
				r.begin()
				r.dusk(c.order)
				r.dawn(c.open, c.want)
				r.expectEvents(c.events...)
				r.expectHealthy()
				if strings.HasPrefix(name, "gap") {
					r.wantTargets("unreached entry 10 gap")
				} else {
					r.wantTargets()
				}
			})
		})
	}
}

func TestOtherOrdersAtAClosedMarketAreRefused(t *testing.T) {
	t.Run("timer", func(t *testing.T) {
		withNight(t, alone, func(r *overnight) {
			r.begin()
			r.dusk(func(*strategy.Context) {})
			r.do(buyTen())
			r.expectWorking("")
			r.dawn(100*dollar, "holds 0")
		})
	})
	t.Run("continuity false", func(t *testing.T) {
		withNight(t, alone, func(r *overnight) {
			r.begin()
			r.dusk(buyTen())
			r.expectWorking("")
			r.dawn(100*dollar, "holds 0")
		}, "bars: 1m", "bars: 1m, continuity: false")
	})
}

func TestProtectiveStopOfTheLastBarIsPlacedAtOnce(t *testing.T) {
	withNight(t, alone, func(r *overnight) {
		r.begin()
		r.hold(false)
		r.dusk(func(c *strategy.Context) { c.Sell(stock(0), 10*share, strategy.StopAt(98*dollar)) })
		r.expect(stock(0), 0, protected(10*share))
	})
}

func TestWaitingSaleIsCappedAtThePosition(t *testing.T) {
	tier.Long(t)
	const shorts = "first_open: auto\n  controls: {short_sale: {marking: true, locates: [{account: A1, symbol: SAA, qty: 100}]}}"
	for name, c := range map[string]struct {
		stop, sale market.Qty
		open       market.Price
		slow       time.Duration
		want       string
		events     []string
	}{
		"the stop fills":        {10, 10, 97 * dollar, 0, "holds 0", []string{"lapsed sell 10 flat"}},
		"the stop fills slowly": {10, 10, 97 * dollar, 5 * time.Second, "holds 0", []string{"lapsed sell 10 flat"}},
		"a smaller stop fills":  {4, 10, 97 * dollar, 0, "holds 0", nil},
		"the stop makes way":    {10, 10, 100 * dollar, 0, "holds 0", nil},
		"a part is sold":        {10, 4, 100 * dollar, 0, protected(6 * share), nil},
		"reversal":              {0, 15, 100 * dollar, 0, "holds -5", nil},
		"reversal after a stop": {10, 15, 97 * dollar, 0, "holds -5", nil},
	} {
		t.Run(name, func(t *testing.T) {
			withNight(t, alone, func(r *overnight) {
				r.begin()
				r.hold(false)
				if c.stop > 0 {
					r.do(func(x *strategy.Context) { x.Sell(stock(0), c.stop*share, strategy.StopAt(98*dollar)) })
				}
				r.dusk(func(x *strategy.Context) { x.Sell(stock(0), c.sale*share) })
				r.wantTargets(fmt.Sprintf("waiting exit -%d closed", c.sale))
				r.Exchange.SetSlowFills(c.slow, 0)
				r.dawn(c.open, c.want)
				r.expectEvents(c.events...)
				r.wantTargets()
				r.expectHealthy()
			}, "first_open: auto", shorts)
		})
	}
}

func TestWaitingSaleFollowsTheCancelOfItsStop(t *testing.T) {
	withNight(t, alone, func(r *overnight) {
		r.Alpaca.DelayCancels()
		r.begin()
		stop := r.hold(true)
		r.dusk(func(c *strategy.Context) {
			c.Cancel(stop)
			sellTen(c)
		})
		r.dawn(100*dollar, "holds 0")
		r.expectEvents()
		r.expectHealthy()
	})
}

func TestWaitingEntryDoesNotUndoAStop(t *testing.T) {
	withNight(t, alone, func(r *overnight) {
		r.begin()
		r.hold(true)
		r.dusk(buyTen())
		r.dawn(97*dollar, "holds 0")
		r.expectEvents("lapsed buy 10 exited")
	})
}

func TestLaterOrderReplacesTheWaitingOnes(t *testing.T) {
	tier.Long(t)
	buySix := func(c *strategy.Context) { c.Buy(stock(0), 6*share) }
	for name, arrange := range map[string]func(*overnight){
		"timer before the open": func(r *overnight) { r.atOpen, r.openOffset = buySix, -time.Minute },
		"timer at the open":     func(r *overnight) { r.atOpen = buySix },
		"first quote":           func(r *overnight) { r.firstQuote = buySix },
		"target":                func(r *overnight) { r.atOpen = func(c *strategy.Context) { c.Target(stock(0), 6*share) } },
	} {
		t.Run(name, func(t *testing.T) {
			withNight(t, alone, func(r *overnight) {
				arrange(r)
				r.begin()
				r.dusk(buyTen())
				r.dawn(100*dollar, "holds 6")
				r.expectSent(1)
				r.expectEvents("lapsed buy 10 replaced")
				r.wantTargets()
			})
		})
	}
}

func TestStrategyChangesItsWaitingOrder(t *testing.T) {
	tier.Long(t)
	for name, c := range map[string]struct {
		change        func(*strategy.Context, strategy.Decision)
		working, want string
		events        []string
	}{
		"Cancel": {(*strategy.Context).Cancel, "", "holds 0", []string{"lapsed buy 10 cancelled"}},
		"CancelAll": {
			func(c *strategy.Context, _ strategy.Decision) { c.CancelAll() },
			"", "holds 0",
			[]string{"lapsed buy 10 cancelled"},
		},
		"Rebalance": {
			func(c *strategy.Context, _ strategy.Decision) { c.Rebalance(nil) },
			"", "holds 0",
			[]string{"lapsed buy 10 replaced"},
		},
		"Replace": {
			func(c *strategy.Context, d strategy.Decision) { c.Replace(d, strategy.Terms{Qty: 7 * share}) },
			"buy 7", "holds 7, gtc sell 7 stop 97", nil,
		},
		"SetExits": {
			func(c *strategy.Context, _ strategy.Decision) {
				c.SetExits(c.Brackets(stock(0))[0].Entry, 98*dollar, 0)
			},
			"buy 10", protected(10 * share), nil,
		},
		"the same key": {
			func(c *strategy.Context, _ strategy.Decision) { c.Buy(stock(0), 6*share, strategy.Once("entry")) },
			"buy 10", "holds 10, gtc sell 10 stop 97",
			[]string{"repeated buy 6"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			withNight(t, alone, func(r *overnight) {
				var d strategy.Decision
				r.begin()
				r.dusk(func(c *strategy.Context) {
					d = c.Buy(stock(0), 10*share, strategy.Limit(101*dollar), strategy.StopLoss(97*dollar), strategy.Once("entry"))
				})
				r.expectWorking("buy 10")
				r.do(func(x *strategy.Context) { c.change(x, d) })
				r.expectWorking(c.working)
				r.Kill(n1)
				r.start()
				r.dawn(100*dollar, c.want)
				r.expectEvents(c.events...)
				r.wantTargets()
			})
		})
	}
}

func TestWaitingOrdersYieldToOperators(t *testing.T) {
	tier.Long(t)
	tripAndReset := func(mode risk.Mode) func(*overnight) {
		return func(r *overnight) {
			svc, scope := r.node().Admin, "A1/overnight/*"
			_, err := svc.Trip(control.TripRequest{Scope: scope, Mode: mode.String(), Reason: "test", Who: "ann"})
			r.must(err)
			r.Pass(time.Second)
			_, err = svc.Reset(r.t.Context(), control.ResetRequest{Scope: scope, Reason: "test", Who: "ann"})
			r.must(err)
		}
	}
	for name, c := range map[string]struct {
		act         func(*overnight)
		exit, entry string
		status      []string
	}{
		"nothing": {func(*overnight) {}, "holds 0", "holds 10", nil},
		"kill switch": {
			tripAndReset(risk.Closed), "holds 10", "holds 0",
			[]string{"unreached exit -10 TRIPPED", "unreached entry 10 TRIPPED"},
		},
		"reduce only": {tripAndReset(risk.ReduceOnly), "holds 0", "holds 0", []string{"unreached entry 10 TRIPPED"}},
		"flatten": {func(r *overnight) {
			op := control.Operation{Target: "overnight", Reason: "test", Who: "ann"}
			_, _, err := r.node().Admin.Flatten(r.t.Context(), control.FlattenRequest{
				Operation: control.Operation{Reason: "test", Who: "ann"}, Scope: "*/*/*", WaitMS: 2000,
			})
			r.must(err)
			_, _, err = r.node().Admin.StartStrategy(r.t.Context(), op)
			r.must(err)
		}, "holds 10", "holds 0", []string{"unreached exit -10 TRIPPED", "unreached entry 10 TRIPPED"}},
		"adjustment": {func(r *overnight) {
			for _, qty := range []string{"-1", "1"} {
				_, err := r.node().Admin.AdjustPosition(r.t.Context(), control.AdjustRequest{
					ID: "a" + qty, Account: "A1", Symbol: "SAB", Strategy: "overnight", Qty: qty, Price: "100", Mark: "100",
					Reason: "test", Who: "ann",
				})
				r.must(err)
			}
		}, "holds 0", "holds 0", []string{"unreached entry 10 adjusted"}},
	} {
		t.Run(name, func(t *testing.T) {
			withNight(t, alone, func(r *overnight) {
				r.begin()
				r.hold(false)
				r.dusk(func(c *strategy.Context) {
					sellTen(c)
					c.Buy(stock(1), 10*share)
				})
				r.wantTargets("waiting exit -10 closed", "waiting entry 10 closed")
				c.act(r)
				r.dawn(100*dollar, c.exit)
				r.expect(stock(1), 0, c.entry)
				r.wantTargets(c.status...)
			})
		})
	}
}

func TestWaitingOrdersSurviveARestart(t *testing.T) {
	tier.Long(t)
	for name, down := range map[string]func(*overnight){
		"stop": func(r *overnight) {
			r.dusk(buyThenStop)
			r.Stop(n1)
		},
		"kill": func(r *overnight) {
			r.dusk(buyThenStop)
			r.Kill(n1)
		},
		"the last bar is missed": func(r *overnight) {
			r.Kill(n1)
			r.dusk(buyThenStop)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withNight(t, alone, func(r *overnight) {
				r.begin()
				down(r)
				for range 2 {
					r.start()
					r.expectWorking("buy 10, sell 10")
					r.wantTargets("waiting entry 10 closed")
					r.Kill(n1)
				}
				r.start()
				r.dawn(101*dollar, protected(10*share))
				r.Kill(n1)
				r.start()
				r.Pass(soon)
				r.expect(stock(0), 0, protected(10*share))
				r.expectSent(1)
				r.expectEvents()
				r.expectHealthy()
			})
		})
	}
}

func TestWaitingOrderIsSentOnceThroughACrashAtTheOpen(t *testing.T) {
	withNight(t, alone, func(r *overnight) {
		r.begin()
		r.dusk(buyTen(strategy.StopLoss(98 * dollar)))
		arrived := make(chan struct{})
		signal := sync.OnceFunc(func() { close(arrived) })
		r.Gateway.Intercept(func(q nodetest.Request) nodetest.Treatment {
			if q.Kind != nodetest.NewOrder || q.Side != market.Buy {
				return nodetest.Treatment{}
			}
			signal()
			return nodetest.Treatment{Delay: 100 * time.Millisecond}
		})
		<-arrived
		r.Kill(n1)
		r.Pass(time.Second)
		r.start()
		r.Pass(soon)
		r.expect(stock(0), 0, protected(10*share))
		r.expectSent(1)
	})
}

func TestWaitingOrdersSurviveAFailover(t *testing.T) {
	tier.Long(t)
	withNight(t, []string{n1, "n2", "n3"}, func(r *overnight) {
		r.begin()
		r.dusk(buyTen(strategy.StopLoss(98 * dollar)))
		r.Kill(n1)
		r.Pass(time.Minute)
		r.must(r.Fence("A1", n1))
		r.dawn(101*dollar, protected(10*share))
		r.expectSent(1)
	})
}

func TestNodeThatIsDownAtTheOpenSendsOnlyTheWaitingExit(t *testing.T) {
	withNight(t, alone, func(r *overnight) {
		r.begin()
		r.hold(false)
		r.dusk(func(c *strategy.Context) {
			sellTen(c)
			c.Buy(stock(1), 10*share)
		})
		r.Kill(n1)
		r.Pass(time.Until(r.opens.Add(6 * time.Minute)))
		r.start()
		r.expect(stock(0), soon, "holds 0")
		r.Pass(soon)
		r.expect(stock(1), 0, "holds 0")
		r.wantTargets("unreached entry 10 closed")
	})
}

func TestWaitingExitDoesNotNeedPastBars(t *testing.T) {
	withNight(t, alone, func(r *overnight) {
		r.begin()
		r.hold(false)
		r.dusk(func(c *strategy.Context) {
			sellTen(c)
			c.Buy(stock(1), 10*share)
		})
		r.Kill(n1)
		r.fail(nodetest.PastBars, nodetest.FailBefore)
		r.Pass(time.Until(r.opens.Add(90 * time.Second)))
		r.start()
		r.expect(stock(0), time.Minute, "holds 0")
		r.Pass(20 * time.Second)
		r.expect(stock(1), 0, "holds 0")
		r.fail(nodetest.PastBars, nodetest.NoFailure)
		r.expect(stock(1), time.Minute, "holds 10")
		r.expectSent(3)
	})
}

func TestSaleOfAMissedLastBarIsCappedAtThePosition(t *testing.T) {
	withNight(t, alone, func(r *overnight) {
		r.begin()
		r.hold(false)
		r.do(func(c *strategy.Context) { c.Sell(stock(0), 4*share, strategy.StopAt(98*dollar)) })
		r.Pass(time.Second)
		r.Kill(n1)
		r.dusk(sellTen)
		r.Pass(time.Until(r.opens))
		r.must(r.Move("SAA", 97*dollar))
		r.expect(stock(0), soon, "holds 6")
		r.Pass(90 * time.Second)
		r.start()
		r.Pass(soon)
		r.expect(stock(0), 0, "holds 0")
		r.expectHealthy()
	})
}

func TestWaitingOrdersOutlastTroubleAtTheOpen(t *testing.T) {
	tier.Long(t)
	for name, trouble := range map[string]func(*overnight){
		"late quotes": func(r *overnight) { r.PauseQuotes("SAA", 40*time.Second) },
		"late venue":  func(r *overnight) { r.Exchange.StepClock(-20 * time.Second) },
		"offline": func(r *overnight) {
			r.Network(n1).SetOffline(true)
			r.Pass(40 * time.Second)
			r.Network(n1).SetOffline(false)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withNight(t, alone, func(r *overnight) {
				r.begin()
				r.dusk(buyThenStop)
				r.Pass(time.Until(r.opens.Add(-10 * time.Second)))
				trouble(r)
				r.expect(stock(0), 2*time.Minute, protected(10*share))
				r.expectSent(1)
				r.expectEvents()
			})
		})
	}
}

// The feed cannot read the venue's clock, so only the order session knows that the market is still
// closed.
func TestWaitingOrderIsRetriedUntilItLeaves(t *testing.T) {
	withNight(t, alone, func(r *overnight) {
		late := 20 * time.Second
		r.SetHours(r.closes.Add(late-briefSession), r.closes, briefSession+briefNight)
		r.begin()
		r.dusk(buyTen(strategy.StopLoss(98 * dollar)))
		for r.Pass(time.Until(r.opens)); time.Since(r.opens) < late; r.Pass(time.Second) {
			r.ShowQuote("SAA", 10_001*cent, 10_002*cent)
		}
		r.expect(stock(0), soon, protected(10*share))
		r.expectSent(1)
		r.expectEvents()
		if r.Log.Count("the market is closed") == 0 {
			r.t.Error("no attempt was made before the venue had opened")
		}
	}, `stream_url: "ws://`, `clock_url: "http://HOST/missing", stream_url: "ws://`)
}

func TestRejectedWaitingOrderIsReportedAndNotRepeated(t *testing.T) {
	withNight(t, alone, func(r *overnight) {
		r.begin()
		r.hold(false)
		r.dusk(sellTen)
		r.fail(nodetest.NewOrder, nodetest.Reject)
		r.dawn(100*dollar, "holds 10")
		r.fail(nodetest.NewOrder, nodetest.NoFailure)
		r.Pass(time.Minute)
		r.expectSent(1)
		r.wantTargets("unreached exit -10 rejected")
	})
}

func TestPassedStopOfTheLastBarOutlastsRejections(t *testing.T) {
	withNight(t, alone, func(r *overnight) {
		r.begin()
		r.target(stock(0), 10*share)
		r.dusk(func(c *strategy.Context) {
			c.Buy(stock(0), 5*share)
			c.Sell(stock(0), 15*share, strategy.StopAt(98*dollar))
		})
		r.rejectFor(time.Until(r.opens) + 10*time.Second)
		r.dawn(97*dollar, "holds 0")
		r.expectNoKillSwitch()
	})
}

func TestLostSaleOfALastBarDoesNotHoldUpTheNext(t *testing.T) {
	tier.Long(t)
	withNight(t, alone, func(r *overnight) {
		r.Alpaca.SetNoShorting(true)
		r.begin()
		r.target(stock(0), 10*share)
		sell := func(c *strategy.Context) { c.Sell(stock(0), 10*share) }
		r.dusk(sell)
		r.Gateway.Intercept(func(q nodetest.Request) (t nodetest.Treatment) {
			if q.Kind == nodetest.NewOrder {
				t.Failure = nodetest.FailBefore
			}
			return t
		})
		r.dawn(100*dollar, "holds 10")
		r.rejectFor(0)

		r.nextSession()
		r.dusk(sell)
		r.dawn(100*dollar, "holds 0")
	})
}

func TestWaitingPurchaseFollowsTheSaleThatMakesRoom(t *testing.T) {
	withNight(t, alone, func(r *overnight) {
		r.begin()
		r.target(stock(1), 30*share)
		r.dusk(func(c *strategy.Context) {
			c.Sell(stock(1), 30*share)
			c.Buy(stock(0), 30*share)
		})
		r.Exchange.SetSlowFills(15*time.Second, 0)
		r.Pass(time.Until(r.opens))
		r.expect(stock(0), time.Minute, "holds 30")
		r.expect(stock(1), 0, "holds 0")
		r.expectEvents()
	})
}

func TestOrdersOfTwoStrategiesWaitSideBySide(t *testing.T) {
	withNight(t, alone, func(r *overnight) {
		r.begin()
		r.dusk(buyTen())
		r.wantTargets("waiting entry 10 closed", "waiting entry 10 closed")
		r.dawn(100*dollar, "holds 20")
		r.expectEvents()
		r.expectHealthy()
	}, "bars: 1m}", "bars: 1m}, {use: overnight, name: second, bars: 1m}")
}

func TestSecondLegWaitsWithTheFirst(t *testing.T) {
	for want, open := range map[string]market.Price{"holds 5": 100 * dollar, "holds 0": 97 * dollar} {
		t.Run(want, func(t *testing.T) {
			withNight(t, alone, func(r *overnight) {
				r.begin()
				r.dusk(func(c *strategy.Context) {
					c.Buy(stock(1), 5*share, strategy.IfAccepted(c.Buy(stock(0), 10*share, strategy.StopLoss(98*dollar))))
				})
				r.Pass(time.Minute)
				r.must(r.Move("SAA", open))
				r.Pass(time.Until(r.opens.Add(soon)))
				r.expect(stock(1), 0, want)
			})
		})
	}
}

func TestSplitConvertsAWaitingBracket(t *testing.T) {
	for name, restarts := range map[string]bool{"running": false, "restarted": true} {
		t.Run(name, func(t *testing.T) {
			withNight(t, alone, func(r *overnight) {
				r.begin()
				r.dusk(buyTen(strategy.StopLoss(98 * dollar)))
				r.ShowQuote("SAA", 50*dollar, 5001*cent)
				r.Pass(2 * time.Second)
				_, err := r.node().Admin.AdjustPosition(r.t.Context(), control.AdjustRequest{
					ID: "split", Account: "A1", Symbol: "SAA", Split: "2:1", Price: "100", Reason: "test", Who: "ann",
				})
				r.must(err)
				if restarts {
					r.Kill(n1)
					r.start()
				}
				r.dawn(50*dollar, "holds 20, gtc sell 20 stop 49")
			})
		})
	}
}

func TestOrdersWaitThroughABreakAndAWeekend(t *testing.T) {
	friday := wednesday.Add(2 * oneDay)
	for name, c := range map[string]struct {
		bars          string
		closes, opens time.Time
	}{
		"break":   {"bars: 1m", friday.Add(11 * time.Hour), friday.Add(12 * time.Hour)},
		"weekend": {"bars: 1d", friday.Add(15 * time.Hour), friday.Add(3*oneDay + 9*time.Hour)},
	} {
		t.Run(name, func(t *testing.T) {
			withNight(t, alone, func(r *overnight) {
				r.closes, r.opens = c.closes, c.opens
				r.SetHours(wednesday, wednesday.Add(30*oneDay), 31*oneDay) // only the calendar closes the market
				r.setCalendar("date,open,break_start,break_end,close\n" +
					"2000-01-07,2000-01-07T09:00:00Z,2000-01-07T11:00:00Z,2000-01-07T12:00:00Z,2000-01-07T15:00:00Z\n" +
					"2000-01-10,2000-01-10T09:00:00Z,2000-01-10T11:00:00Z,2000-01-10T12:00:00Z,2000-01-10T15:00:00Z\n")
				r.begin()
				r.dusk(buyTen(strategy.StopLoss(98 * dollar)))
				r.Stop(n1)
				r.Pass(time.Until(r.opens.Add(-time.Minute)))
				r.start()
				r.dawn(100*dollar, "holds 0") // the quote is current, but from before the open
				r.must(r.Move("SAA", 101*dollar))
				r.expect(stock(0), soon, protected(10*share))
			}, "bars: 1m", c.bars)
		})
	}
}
