package daemon_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// sluggish takes a settable time for each trade.
type sluggish struct {
	delay, handled atomic.Int64
}

type sluggishStrategy struct{ of *sluggish }

func (s *sluggishStrategy) OnTrade(*strategy.Context, feeds.Trade) error {
	s.of.handled.Add(1)
	<-time.After(time.Duration(s.of.delay.Load()))
	return nil
}

// addSluggish configures such a strategy in the n-th stock, beside manual.
func (c *onCall) addSluggish(name string, n int, delay time.Duration) *sluggish {
	s := &sluggish{}
	s.delay.Store(int64(delay))
	c.addStrategy(strategy.Define(name, func() *sluggishStrategy { return &sluggishStrategy{s} }), "instruments: ["+string(stock(n).Symbol())+"]")
	return s
}

func (c *onCall) addStrategy(def strategy.Def, keys string) {
	c.defs = append(c.defs, def)
	c.text = strings.Replace(c.text, "strategies: [", "strategies: [{use: "+def.Name()+", "+keys+"}, ", 1)
}

// printTrades publishes trades in the n-th stock at once.
func (c *onCall) printTrades(n, count int) {
	for range count {
		c.Alpaca.SendTrade(stock(n).Symbol(), 100*market.Price(market.Unit), 1)
	}
}

func (c *onCall) asJSON(v any) []byte {
	text, err := json.Marshal(v)
	c.must(err)
	return text
}

func (c *onCall) loadOf(name string) api.StrategyLoad {
	c.t.Helper()
	for _, s := range c.node().Admin.Status().Strategies {
		if s.Name == name {
			return s.StrategyLoad
		}
	}
	c.t.Fatalf("the status lacks strategy %s", name)
	return api.StrategyLoad{}
}

func (c *onCall) expectLag(name string, want time.Duration) {
	c.t.Helper()
	if got := time.Duration(c.loadOf(name).LagMS) * time.Millisecond; (got - want).Abs() > time.Second {
		c.t.Fatalf("%s has a lag of %v, want about %v", name, got, want)
	}
}

// expectUnhealthy checks the paths that tree --unhealthy lists, each of which must show its load.
func (c *onCall) expectUnhealthy(want ...string) {
	c.t.Helper()
	tree, err := c.node().Admin.Tree(control.TreeQuery{Unhealthy: true})
	c.must(err)
	var got []string
	for _, n := range tree.Nodes {
		got = append(got, n.Path)
		if n.StrategyLoad == nil || n.LagMS == 0 || n.Dropped == 0 {
			c.t.Errorf("%s shows the load %+v, want a lag and dropped events", n.Path, n.StrategyLoad)
		}
	}
	if !slices.Equal(got, want) {
		c.t.Errorf("the unhealthy actors are %q, want %q", got, want)
	}
}

func overloadPage(name string) string {
	return "page: Strategy " + name + " for account A1 on n1 cannot keep up with its events"
}

// Each overflow empties the mailbox, so its depth never stays high.
func TestDroppedTradesPage(t *testing.T) {
	tier.Long(t)
	withOnCall(t, 2, oneNode, func(c *onCall) {
		slow := c.addSluggish("slow", 0, 10*time.Millisecond)
		c.addSluggish("quick", 0, 0)
		c.start()
		const seconds, rate = 20, 1000
		for range seconds {
			c.printTrades(0, rate)
			c.Pass(time.Second)
		}
		m := c.expectPages(5*time.Second, "firing "+overloadPage("slow"))[0]
		c.says(m, "behind and has dropped")
		if !strings.HasSuffix(m.Runbook, "/component-failure.md") {
			c.t.Errorf("the runbook is %s", m.Runbook)
		}
		summary, _ := command.StatusSummary(c.asJSON(c.node().Admin.Status()), []byte(`{"schema":"failshut.firm/1"}`))
		_, table, _ := strings.Cut(strings.ToLower(string(summary)), "lag or have dropped events")
		if !strings.Contains(table, "slow") || strings.Contains(table, "quick") {
			c.t.Errorf("the status must list only slow as lagging:\n%s", summary)
		}
		c.expectUnhealthy("strategies/slow/strategy")

		c.expectPages(3*time.Minute, "resolved "+overloadPage("slow"))
		c.expectUnhealthy()
		want := api.StrategyLoad{Dropped: uint64(seconds*rate - slow.handled.Load())}
		if got := c.loadOf("slow"); got != want || want.Dropped < 8192 || c.loadOf("quick") != (api.StrategyLoad{}) {
			c.t.Errorf("slow shows %+v and quick %+v, want %+v and nothing", got, c.loadOf("quick"), want)
		}
		metrics, err := c.node().Metrics().Snapshot()
		c.must(err)
		if got := metrics.Sum("failshut_strategy_dropped_events_total", "strategy", "slow"); got != float64(want.Dropped) {
			c.t.Errorf("the metric counts %v dropped events, want %d", got, want.Dropped)
		}
	})
}

// Sixty trades fill less than 1% of a mailbox.
func TestLagPagesForEachStrategyAndLosesNoTrade(t *testing.T) {
	withOnCall(t, 2, oneNode, func(c *onCall) {
		first := c.addSluggish("first", 0, 800*time.Millisecond)
		second := c.addSluggish("second", 1, 800*time.Millisecond)
		c.start()
		c.printTrades(0, 60)
		for waited := 2 * time.Second; waited <= 10*time.Second; waited += 2 * time.Second {
			c.Pass(2 * time.Second)
			c.expectLag("first", waited)
		}
		c.expectPages(20*time.Second, "firing "+overloadPage("first"))
		c.printTrades(1, 60)
		c.expectPages(30*time.Second, "firing "+overloadPage("second"))
		c.expectLag("first", 0)
		c.expectLag("second", 30*time.Second)
		c.expectPages(3*time.Minute, "resolved "+overloadPage("first"), "resolved "+overloadPage("second"))
		got := fmt.Sprint(first.handled.Load(), second.handled.Load(), c.loadOf("first"), c.loadOf("second"))
		if want := "60 60 {0 0 false} {0 0 false}"; got != want {
			c.t.Errorf("trades handled and loads: %s, want %s", got, want)
		}
	})
}

func TestOverloadPageEndsAfterFailover(t *testing.T) {
	withOnCall(t, 1, []string{n1, "n2", "n3"}, func(c *onCall) {
		c.addSluggish("slow", 0, 800*time.Millisecond)
		c.Start(n1) // first, so that it has the login that prints the trades
		c.Start("n2")
		c.Start("n3")
		c.Until("an open account", time.Minute, c.isOpen)
		c.Pass(2 * time.Second)
		c.printTrades(0, 500)
		c.expectPages(30*time.Second, "firing "+overloadPage("slow"))
		c.Kill(n1)
		c.Until("the operator's fence", time.Minute, func() bool { return c.Fence("A1", n1) == nil })
		c.Until("the end of the page", 5*time.Minute, func() bool {
			c.inboxMu.Lock()
			defer c.inboxMu.Unlock()
			return slices.ContainsFunc(c.inbox, func(m notification) bool {
				return m.Status+" "+m.Severity+": "+m.Title == "resolved "+overloadPage("slow")
			})
		})
	})
}

func TestLagRisesWhileHandlerIsStuck(t *testing.T) {
	withOnCall(t, 1, oneNode, func(c *onCall) {
		stuck := c.addSluggish("stuck", 0, 40*time.Second)
		c.text += "supervision: {watchdogs: {strategy: 1m}}\n"
		c.start()
		c.printTrades(0, 1) // its mailbox stays empty
		c.Pass(8 * time.Second)
		c.expectLag("stuck", 8*time.Second)
		c.expectPages(22*time.Second, "firing "+overloadPage("stuck"))
		c.expectLag("stuck", 30*time.Second)
		c.Pass(11 * time.Second)
		if got := c.loadOf("stuck"); got.LagMS != 0 || stuck.handled.Load() != 1 {
			c.t.Errorf("after the handler returned, it shows %+v", got)
		}
		c.expectPages(2*time.Minute, "resolved "+overloadPage("stuck"))
	})
}

// lateBuyer buys on each trade after its twentieth.
type lateBuyer struct{ trades int }

func (s *lateBuyer) OnTrade(c *strategy.Context, t feeds.Trade) error {
	s.trades++
	if s.trades > 20 {
		c.Buy(t.Instrument, share)
	}
	<-time.After(500 * time.Millisecond)
	return nil
}

func TestLateEntriesDoNotPageAfterOverload(t *testing.T) {
	withOnCall(t, 1, oneNode, func(c *onCall) {
		c.addStrategy(strategy.Define("buyer", func() *lateBuyer { return &lateBuyer{} }), "name: buyer")
		c.start()
		c.printTrades(0, 60)
		c.expectPages(30*time.Second, "firing "+overloadPage("buyer"))
		c.expectPages(3*time.Minute, "resolved "+overloadPage("buyer"))
		c.expect(stock(0), 0, "holds 0")
		metrics, err := c.node().Metrics().Snapshot()
		c.must(err)
		if got := metrics.Sum("failshut_strategy_refused_total", "reason", "late"); got != 40 {
			c.t.Errorf("%v entries were refused as late, want 40", got)
		}
	})
}

type slowQuoter struct{}

func (*slowQuoter) OnQuote(*strategy.Context, feeds.Quote) error {
	<-time.After(700 * time.Millisecond)
	return nil
}

// A round through the instruments takes seven seconds, but each quote is fresh when its turn comes.
func TestConflatedQuotesAreNoOverload(t *testing.T) {
	withOnCall(t, 10, oneNode, func(c *onCall) {
		c.addStrategy(strategy.Define("quoter", func() *slowQuoter { return &slowQuoter{} }), "name: quoter")
		c.addSluggish("idle", 0, 0)
		c.start()
		c.expectPages(time.Minute)
		if got := c.loadOf("quoter"); got.LagMS > 2000 || got.Dropped > 0 || c.loadOf("idle") != (api.StrategyLoad{}) {
			c.t.Errorf("quoter shows %+v and idle %+v, want no lag or drops", got, c.loadOf("idle"))
		}
	})
}

type slowWarmer struct {
	bars  *atomic.Int64
	takes time.Duration
}

func (s *slowWarmer) OnBar(*strategy.Context, feeds.Bar) error {
	s.bars.Add(1)
	<-time.After(s.takes)
	return nil
}

// startWarmer starts a strategy that takes the given time for each of 200 warm-up bars, while a trade waits.
func (c *onCall) startWarmer(takes time.Duration) *atomic.Int64 {
	var bars atomic.Int64
	c.addStrategy(strategy.Define("warmer", func() *slowWarmer { return &slowWarmer{&bars, takes} }), "bars: 24h, warmup: [SAA.csv]")
	c.writeWarmup(0)
	c.start()
	c.printTrades(0, 1)
	return &bars
}

// Trades wait and overflow while the bars take 40 seconds.
func TestWarmupIsNoOverload(t *testing.T) {
	withOnCall(t, 1, oneNode, func(c *onCall) {
		began := time.Now()
		bars := c.startWarmer(200 * time.Millisecond)
		c.expectPages(30 * time.Second)
		c.expectLag("warmer", time.Since(began)) // the first quote has been held since the start
		c.printTrades(0, 9000)
		c.expectPages(time.Minute)
		if got := c.loadOf("warmer"); bars.Load() < 200 || got.LagMS > 0 || got.Dropped == 0 {
			c.t.Errorf("after %d bars it shows %+v, want dropped trades and no lag", bars.Load(), got)
		}
	})
}

// No exit by a timer or a fill can happen while the bars take 80 seconds.
func TestWarmupThatHoldsEventsForAMinutePages(t *testing.T) {
	withOnCall(t, 1, oneNode, func(c *onCall) {
		c.startWarmer(400 * time.Millisecond)
		c.expectPages(70*time.Second, "firing "+overloadPage("warmer"))
		c.expectPages(2*time.Minute, "resolved "+overloadPage("warmer"))
	})
}
