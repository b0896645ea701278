package daemon_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// slowWork is the behaviour of a strategy whose handlers of market data take a fixed time.
type slowWork struct {
	takes time.Duration
	act   func(c *strategy.Context, i market.Instrument) // may be nil

	armed  atomic.Bool // until then, the handlers do nothing
	starts atomic.Int64
	calls  atomic.Int64
	behind atomic.Int64 // the most by which Context.Now was behind the clock
}

// slowBase has the handlers that all slow strategies share.
type slowBase struct{ work *slowWork }

func (s *slowBase) OnStart(*strategy.Context, strategy.Start) error {
	s.work.starts.Add(1)
	return nil
}

func (*slowBase) OnOrder(c *strategy.Context, e strategy.OrderEvent) error {
	c.Log().Info("order event", "kind", e.Kind, "reason", e.Reason)
	return nil
}

func (w *slowWork) handle(c *strategy.Context, i market.Instrument) error {
	if !w.armed.Load() {
		return nil
	}
	w.calls.Add(1)
	w.behind.Store(max(w.behind.Load(), int64(time.Since(c.Now()))))
	<-time.After(w.takes)
	if w.act != nil {
		w.act(c, i)
	}
	return nil
}

type slowOnBar struct{ slowBase }

func (s *slowOnBar) OnBar(c *strategy.Context, b feeds.Bar) error {
	return s.work.handle(c, b.Instrument)
}

type slowOnQuote struct{ slowBase }

func (s *slowOnQuote) OnQuote(c *strategy.Context, q feeds.Quote) error {
	return s.work.handle(c, q.Instrument)
}

// useSlow replaces the manual strategy.
func useSlow[S any](r *trader, s S, keys string) {
	r.defs = []strategy.Def{strategy.Define("slow", func() *S { return new(s) })}
	r.text = strings.Replace(r.text, "{use: manual}", "{use: slow"+keys+"}", 1)
}

// expectUndisturbed checks that the strategy ran once, with a fresh clock, and that no order expired.
func (w *slowWork) expectUndisturbed(r *trader) {
	r.t.Helper()
	starts, stale, behind := w.starts.Load(), r.Log.Count("reason=stale"), time.Duration(w.behind.Load())
	if starts != 1 || stale > 0 || behind > 0 {
		r.t.Errorf("%d starts, %d stale orders, and Now was %v behind; want one start and neither of the others", starts, stale, behind)
	}
	r.expectHealthy()
}

// closeBars makes a trade in each of the first stocks, and waits until their bars have been handled.
func (r *trader) closeBars(stocks int) {
	for n := range stocks {
		r.must(r.Move(stock(n).Symbol(), 100*dollar))
	}
	r.Pass(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute + 10*time.Second)))
}

func TestLongWarmupOfShortHandlersIsNoHang(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		w := &slowWork{takes: 40 * time.Millisecond, act: func(c *strategy.Context, i market.Instrument) { c.Target(i, share) }}
		w.armed.Store(true)
		text := "time,open,high,low,close,volume\n"
		for n := 300; n > 0; n-- {
			text += time.Now().UTC().Add(-time.Duration(n+1)*time.Minute).Format(time.RFC3339) + ",100,100,100,100,1\n"
		}
		r.must(os.WriteFile(filepath.Join(r.Folder, "SAA.csv"), []byte(text), 0o600))
		r.NoPastBars = true
		useSlow(r, slowOnBar{slowBase{w}}, ", bars: 1m, warmup: [SAA.csv]")
		r.start()
		r.Pass(15 * time.Second)
		if got := w.calls.Load(); got != 300 {
			t.Errorf("%d bars were handled, want 300", got)
		}
		r.closeBars(1)
		r.expect(stock(0), soon, "holds 1")
		w.expectUndisturbed(r)
	})
}

func TestBarsOfManyInstrumentsAreNoHangAndLoseNoOrder(t *testing.T) {
	const stocks = 120
	for name, c := range map[string]struct {
		order func(*strategy.Context, market.Instrument)
		want  string
	}{
		"bracket": {
			func(c *strategy.Context, i market.Instrument) {
				c.Buy(i, share, strategy.Limit(10_020*cent), strategy.StopLoss(98*dollar))
			},
			protected(share),
		},
		"resting quote": {
			func(c *strategy.Context, i market.Instrument) { c.Rest(i, market.Buy, 99*dollar, share) },
			"holds 0, day buy 1 limit 99",
		},
	} {
		t.Run(name, func(t *testing.T) {
			withStocks(t, stocks, func(r *trader) {
				w := &slowWork{takes: 15 * time.Millisecond, act: func(ctx *strategy.Context, i market.Instrument) {
					if i == stock(0) || i == stock(stocks-1) {
						c.order(ctx, i)
					}
				}}
				r.NoPastBars = true
				useSlow(r, slowOnBar{slowBase{w}}, ", bars: 1m")
				r.start()
				w.armed.Store(true)
				r.closeBars(stocks)
				if got := w.calls.Load(); got != stocks {
					t.Errorf("%d bars were handled, want %d", got, stocks)
				}
				r.expect(stock(0), soon, c.want)
				r.expect(stock(stocks-1), soon, c.want)
				w.expectUndisturbed(r)
			})
		})
	}
}

func TestOrdersOfQueuedQuotesDoNotExpire(t *testing.T) {
	const stocks = 12
	withStocks(t, stocks, func(r *trader) {
		bought := map[market.Instrument]bool{}
		w := &slowWork{takes: 100 * time.Millisecond, act: func(c *strategy.Context, i market.Instrument) {
			if !bought[i] {
				bought[i] = true
				c.Buy(i, share, strategy.Limit(10_020*cent))
			}
		}}
		useSlow(r, slowOnQuote{slowBase{w}}, "")
		r.start()
		w.armed.Store(true)
		for n := range stocks {
			r.must(r.Move(stock(n).Symbol(), 10_005*cent))
		}
		for n := range stocks {
			r.expect(stock(n), soon, "holds 1")
		}
		w.armed.Store(false)
		r.Pass(time.Second)
		w.expectUndisturbed(r)
	}, "rest_url:", "requests_per_minute: 1000, rest_url:")
}

// slowRefusals buys on a timer, together with three orders that are refused at once. Each refusal takes
// 600 ms in the message of the timer, whose commit the purchase waits for.
type slowRefusals struct {
	slowBase
	ttl time.Duration
}

func (s *slowRefusals) OnStart(c *strategy.Context, start strategy.Start) error {
	c.After("buy", 10*time.Second)
	return s.slowBase.OnStart(c, start)
}

func (s *slowRefusals) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	c.Place(risk.Intent{
		Instrument: stock(0), Side: market.Buy, Type: market.Limit, TIF: market.Day, Qty: share, Price: 10_020 * cent, TTL: s.ttl,
	})
	for n := range 3 {
		c.Cancel(c.Buy(stock(n), share, strategy.Limit(99*dollar)))
	}
	return nil
}

func (s *slowRefusals) OnOrder(c *strategy.Context, e strategy.OrderEvent) error {
	if e.Kind == strategy.KindRefused {
		_ = s.work.handle(c, e.Instrument)
	}
	return s.slowBase.OnOrder(c, e)
}

func TestLaterHandlersOfAMessageUseUpOnlyAnOrdersOwnTTL(t *testing.T) {
	for ttl, want := range map[time.Duration]string{0: "holds 1", 500 * time.Millisecond: "holds 0"} {
		t.Run(ttl.String(), func(t *testing.T) {
			withStocks(t, 3, func(r *trader) {
				w := &slowWork{takes: 600 * time.Millisecond}
				w.armed.Store(true)
				useSlow(r, slowRefusals{slowBase{w}, ttl}, "")
				r.start()
				r.Pass(20 * time.Second)
				r.expect(stock(0), 0, want)
				if got := w.calls.Load(); got != 3 || w.starts.Load() != 1 {
					t.Errorf("%d refusals in %d runs, want 3 in one", got, w.starts.Load())
				}
			})
		})
	}
}

// hanger is a manual strategy whose timer blocks while stuck is set, until it receives from release.
type hanger struct {
	stuck    *atomic.Bool
	blocked  *atomic.Int64
	release  chan struct{}
	commands nodetest.Manual
}

func (*hanger) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.Every("poll", 250*time.Millisecond)
	return nil
}

func (s *hanger) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	switch {
	case s.stuck.Load():
		s.waitForDatabase()
		c.CancelAll() // the run was abandoned, so the stop must stay
	case len(s.commands) > 0:
		(<-s.commands)(c)
	}
	return nil
}

func (s *hanger) waitForDatabase() {
	s.blocked.Add(1)
	defer s.blocked.Add(-1)
	<-s.release
}

// withHanger runs test on a node whose strategy "hanger" holds 10 of the first stock with a stop, beside
// the manual strategy.
func withHanger(t *testing.T, test func(*trader, *hanger)) {
	withStocks(t, 2, func(r *trader) {
		h := &hanger{stuck: new(atomic.Bool), blocked: new(atomic.Int64), release: make(chan struct{}), commands: nodetest.NewManual()}
		defer close(h.release)
		r.defs = []strategy.Def{strategy.Define("hanger", func() *hanger { return new(*h) })}
		r.Alerts = true
		r.start()
		h.commands.Do(r.Cluster, enter(stock(0), 10, strategy.StopLoss(98*dollar)))
		r.expect(stock(0), soon, protected(10*share))
		h.stuck.Store(true)
		test(r, h)
	}, "{use: manual}", "{use: manual}, {use: hanger}")
}

// expectExit checks that the hanger runs, and can close its position.
func (s *hanger) expectExit(r *trader) {
	r.t.Helper()
	s.commands <- aimAt(stock(0), 0)
	r.expect(stock(0), 2*time.Minute, "holds 0")
}

// unhealthy returns the rows of tree --unhealthy, as in "strategies/s starting 3", with the number of zombies.
func (r *trader) unhealthy() (rows []string) {
	answer, err := r.node().Admin.Tree(control.TreeQuery{Unhealthy: true})
	r.must(err)
	for _, n := range answer.Nodes {
		rows = append(rows, fmt.Sprint(n.Path, " ", n.Status, " ", len(n.Zombies)))
	}
	return rows
}

func TestHungStrategyKeepsItsStopAndReturnsWithItsHandler(t *testing.T) {
	tier.Long(t)
	withHanger(t, func(r *trader, h *hanger) {
		r.expectToStay(stock(0), 3*time.Minute, protected(10*share))
		if got := h.blocked.Load(); got != 3 {
			t.Errorf("%d handlers are blocked, want 3", got)
		}
		if got := r.Log.Count("(*hanger).waitForDatabase"); got != 3 {
			t.Errorf("the log has %d stacks of the hang, want one for each", got)
		}
		if got, want := r.unhealthy(), []string{"strategies/hanger/strategy starting 3"}; !slices.Equal(got, want) {
			t.Errorf("unhealthy: %q, want %q", got, want)
		}
		warnings := strings.Join(r.node().StrategyWarnings("hanger"), "\n")
		if !strings.Contains(warnings, "is down") || !r.firing("FailshutStrategyDown") {
			t.Errorf("the page or the warning is missing; the warnings are %q", warnings)
		}
		r.target(stock(1), share)

		h.stuck.Store(false)
		for range 3 {
			h.release <- struct{}{}
			r.expectToStay(stock(0), 5*time.Second, protected(10*share))
		}
		h.expectExit(r)
		r.Pass(2 * time.Minute)
		if got := r.unhealthy(); len(got) > 0 || r.firing("FailshutStrategyDown") {
			t.Errorf("unhealthy: %q, want nothing and no page", got)
		}
		r.expectOrdersReceived(4) // two entries, one stop and the exit
		r.expectHealthy()
	})
}

func TestStrategyIsNotGivenUpForHangsThatEnd(t *testing.T) {
	withHanger(t, func(r *trader, h *hanger) {
		for r.Log.Count("code=hung stack=") < 20 {
			r.Until("a hang", 3*time.Minute, func() bool { return h.blocked.Load() > 0 })
			r.expectToStay(stock(0), 2*time.Second, protected(10*share))
			h.release <- struct{}{}
			r.Pass(time.Millisecond)
		}
		h.stuck.Store(false)
		h.expectExit(r)
		r.expectHealthy()
	})
}

type crasher struct{}

func (*crasher) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.After(fmt.Sprint(c.Instant()), time.Second) // a timer that has crashed twice is skipped
	return nil
}

func (*crasher) OnTimer(*strategy.Context, strategy.Timer) error { return errors.New("broken") }

func TestStrategyThatWasGivenUpIsUnhealthy(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		useSlow(r, crasher{}, "")
		r.start()
		r.Until("the roster's backoff", time.Minute, func() bool { return slices.Contains(r.unhealthy(), "strategies/slow restarting 0") })
		r.Until("the roster to give up", 5*time.Minute, func() bool { return r.Log.Count("event=gave_up") > 0 })
		if got, want := r.unhealthy(), []string{"strategies/slow stopped 0"}; !slices.Equal(got, want) {
			t.Errorf("unhealthy: %q, want %q", got, want)
		}
	})
}
