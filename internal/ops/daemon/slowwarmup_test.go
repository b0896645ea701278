package daemon_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/cli/replaying"
	"github.com/failshut/failshut/internal/config/nodeplan"
	disks "github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/node/overload"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/strategy"
)

const slowPastBars = 30

// runCounter takes a second for each bar, and counts those of its first run and of later ones.
type runCounter struct {
	w    *slowWarmup
	bars *atomic.Int32
}

func (s *runCounter) OnStart(c *strategy.Context, start strategy.Start) error {
	c.Every("tick", s.w.period)
	s.bars = &s.w.later
	if start.Epoch == 1 {
		s.bars = &s.w.first
	}
	return nil
}

func (s *runCounter) OnBar(*strategy.Context, feeds.Bar) error {
	s.bars.Add(1)
	<-time.After(time.Second)
	return nil
}

func (s *runCounter) OnTrade(*strategy.Context, feeds.Trade) error {
	s.w.trades.Add(1)
	<-time.After(time.Second)
	return nil
}

func (s *runCounter) OnTimer(*strategy.Context, strategy.Timer) error {
	s.w.ticks.Add(1)
	return nil
}

func (s *runCounter) OnStop(*strategy.Context, strategy.Stop) error {
	s.w.stops.Add(1)
	return nil
}

// slowWarmup is a node that records a runCounter. It has not started yet.
type slowWarmup struct {
	*nodetest.Cluster
	*nodetest.Broker
	t                           *testing.T
	recordings                  string
	period                      time.Duration // of a timer, or 0
	first, later, trades, stops atomic.Int32
	ticks                       atomic.Int32
}

func (w *slowWarmup) def() strategy.Def {
	return strategy.Define("slow", func() *runCounter { return &runCounter{w: w} })
}

func withSlowWarmup(t *testing.T, test func(*slowWarmup)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		broker := nodetest.NewBinance(t, 1)
		w := &slowWarmup{Broker: broker, t: t, recordings: t.TempDir()}
		symbol := broker.Exchange.Listings()[0].Contract.Instrument.Symbol()
		for n := slowPastBars; n > 0; n-- {
			broker.AddPastTrade(symbol, time.Now().Add(-time.Duration(n)*time.Minute), 100*dollar, 100)
		}
		w.Cluster = nodetest.New(t, nodetest.Setup{
			Members: []string{n1}, Venues: []nodetest.Venue{broker}, Alerts: true,
			Defs: func(*nodetest.Process) []strategy.Def { return []strategy.Def{w.def()} },
			Configure: func(_ *nodetest.Process, _ *nodeplan.Plan, env *node.Env) {
				env.Recordings = node.Recordings{Disk: disks.OS(), Dir: w.recordings}
			},
			File: func(id string) string {
				return broker.Keys(id, n1) + "instruments: [" + broker.Instruments("") + "]\n" +
					"strategies: [{use: slow, bars: 1m}]\nrecording: {enabled: true}\n" +
					"risk: {first_open: auto,\n" +
					"  preset: {name: standard, max_order_value: 5000, max_position_value: 5000, max_daily_loss: 100}}\n"
			},
		})
		test(w)
	})
}

// holdTrades starts the node, and lets its past bars fail for d, while the venue has 40 trades. It
// returns the time of the third.
func (w *slowWarmup) holdTrades(d time.Duration) (third time.Time) {
	w.Gateway.Intercept(func(q nodetest.Request) (t nodetest.Treatment) {
		if q.Kind == nodetest.PastBars {
			t.Failure = nodetest.FailBefore
		}
		return t
	})
	w.Start(n1)
	w.Pass(2 * time.Second)
	for n := range 40 {
		if err := w.Move(w.Exchange.Listings()[0].Contract.Instrument.Symbol(), 100*dollar); err != nil {
			w.t.Fatal(err)
		}
		if n == 2 {
			third = time.Now()
		}
		w.Pass(d / 40)
	}
	w.Gateway.Intercept(func(nodetest.Request) nodetest.Treatment { return nodetest.Treatment{} })
	return third
}

// expectSameReplay checks that a replay of the stopped node's runs makes the same handler calls.
func (w *slowWarmup) expectSameReplay(wantRuns int) {
	w.t.Helper()
	runs, err := replaying.Find("slow", []string{w.recordings})
	if err != nil {
		w.t.Fatal(err)
	}
	again := &slowWarmup{period: w.period}
	defs, err := strategy.Collect(again.def())
	if err != nil {
		w.t.Fatal(err)
	}
	report, err := replaying.Replay(w.t.Context(), "slow", runs, replaying.Options{Defs: defs, Replays: 1})
	if err != nil || report.Verdict != replaying.Identical || len(report.Runs) != wantRuns {
		w.t.Fatalf("error %v; want %d identical runs:\n%s", err, wantRuns, report.Text())
	}
	calls := func(w *slowWarmup) [4]int32 {
		return [4]int32{w.first.Load(), w.later.Load(), w.trades.Load(), w.stops.Load()}
	}
	if got, want := calls(again), calls(w); got != want {
		w.t.Errorf("the replay has %v first bars, later bars, trades and stops, want %v", got, want)
	}
}

func TestAbandonedRunDoesNotContinueItsWarmUp(t *testing.T) {
	withSlowWarmup(t, func(w *slowWarmup) {
		w.Start(n1)
		w.Until("the third bar", time.Minute, func() bool { return w.first.Load() == 3 })
		if err := w.Process(n1).System().Abandon("strategies/slow/strategy", 1); err != nil {
			w.t.Fatal(err)
		}
		w.Until("the next run's warm-up", 2*time.Minute, func() bool { return w.later.Load() >= slowPastBars })
		w.Pass(2 * time.Second)
		if got := w.first.Load(); got != 3 {
			w.t.Errorf("the abandoned run has handled %d bars, want 3", got)
		}
		w.Stop(n1)
		w.expectSameReplay(2)
	})
}

// stopAfter stops the node during the third call that count counts.
func (w *slowWarmup) stopAfter(count *atomic.Int32) {
	w.t.Helper()
	w.Until("the third call", 3*time.Minute, func() bool { return count.Load() == 3 })
	code := w.Stop(n1)
	if code != 0 || w.stops.Load() != 1 || w.Log.Count("level=ERROR") > 0 {
		w.t.Fatalf("exit status %d after %d calls and %d of OnStop, want an orderly stop",
			code, count.Load(), w.stops.Load())
	}
	w.expectSameReplay(1)
}

func TestStopInterruptsASlowWarmUp(t *testing.T) {
	withSlowWarmup(t, func(w *slowWarmup) {
		w.Start(n1)
		w.stopAfter(&w.first)
	})
}

func TestStopInterruptsHeldData(t *testing.T) {
	withSlowWarmup(t, func(w *slowWarmup) {
		w.holdTrades(4 * time.Second)
		w.stopAfter(&w.trades)
	})
}

func TestTimersRunBetweenSlowHandlersOfHeldData(t *testing.T) {
	withSlowWarmup(t, func(w *slowWarmup) {
		w.period = time.Second
		w.holdTrades(4 * time.Second)
		w.Until("the third trade", 3*time.Minute, func() bool { return w.trades.Load() >= 3 })
		before := w.ticks.Load()
		w.Until("the 23rd trade", time.Minute, func() bool { return w.trades.Load() >= 23 })
		if got := w.ticks.Load() - before; got < 5 {
			w.t.Errorf("the timer has fired %d times during 20 trades of a second each, want at least 5", got)
		}
		w.Stop(n1)
		w.expectSameReplay(1)
	})
}

func TestLagIncludesDataThatWasHeldForPastBars(t *testing.T) {
	tier.Long(t)
	for name, d := range map[string]time.Duration{"fresh data": 4 * time.Second, "stale data": 2 * time.Minute} {
		t.Run(name, func(t *testing.T) {
			withSlowWarmup(t, func(w *slowWarmup) {
				third := w.holdTrades(d)
				load := func() overload.Status { return w.Process(n1).StrategyLoad("slow") }
				if got := load(); got.Lag > time.Second || got.Episode != nil {
					w.t.Errorf("the wait for bars has the load %+v, want none", got)
				}
				for _, count := range []*atomic.Int32{&w.first, &w.trades} {
					w.Until("the third call", 3*time.Minute, func() bool { return count.Load() >= 3 })
					if got, least := load().Lag, time.Since(third)-time.Second; got < least {
						w.t.Errorf("the lag is %v, want at least %v", got, least)
					}
				}
				w.Until("the overload", 30*time.Second, func() bool { return load().Episode != nil })
				w.Until("its end", 10*time.Minute, func() bool { return load().Episode == nil && load().Lag == 0 })
			})
		})
	}
}
