package daemon_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/indicator"
)

// use runs the strategies on minute bars. The stock has closed at 100 in each of the past minutes.
func (r *trader) use(pastBars int, defs ...strategy.Def) {
	var rows []string
	for _, def := range defs {
		rows = append(rows, "{use: "+def.Name()+", bars: 1m}")
	}
	r.defs = defs
	r.text = strings.Replace(r.text, "{use: manual}", strings.Join(rows, ", "), 1)
	for n := 1; n <= pastBars; n++ {
		r.AddPastTrade(stock(0).Symbol(), time.Now().Add(-time.Duration(n)*time.Minute), 100*dollar, 100)
	}
}

// closeBar makes a minute bar close at a price in dollars, and waits for its orders.
func (r *trader) closeBar(price market.Price) {
	r.must(r.Move(stock(0).Symbol(), price*dollar))
	r.Pass(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute + 3*time.Second)))
}

func (r *trader) expectWarnings(name string, want ...string) {
	r.t.Helper()
	if got := withoutSteps(r.node().StrategyWarnings(name)); !slices.Equal(got, want) {
		r.t.Fatalf("got the warnings %q, want %q", got, want)
	}
}

// bands buys under the lower band and sells above the middle one. It saves only how often it has bought.
type bands struct {
	strategy.Saved[struct{ Entries int }]
	bands   indicator.Bollinger
	crashes *atomic.Bool
}

func (s *bands) OnBar(c *strategy.Context, b feeds.Bar) error {
	band := s.bands.Add(b.Close, 200, 2)
	switch held := c.Position(b.Instrument).Qty; {
	case !s.bands.Ready():
	case held == 0 && b.Close < band.Lower && s.State.Entries == 0:
		c.Buy(b.Instrument, 10*market.Unit, strategy.StopLoss(90*dollar))
		s.State.Entries++
	case held > 0 && b.Close > band.Middle:
		c.Target(b.Instrument, 0)
	}
	return nil
}

func (s *bands) OnTrade(*strategy.Context, feeds.Trade) error {
	if s.crashes.Swap(false) {
		panic("planted")
	}
	return nil
}

func TestIndicatorBesideSavedStateExitsAfterRestart(t *testing.T) {
	restarts := map[string]func(*trader, *atomic.Bool){
		"stop": func(r *trader, _ *atomic.Bool) {
			r.Stop(n1)
			r.start()
		},
		"kill": func(r *trader, _ *atomic.Bool) {
			r.Kill(n1)
			r.Pass(10 * time.Minute)
			r.start()
		},
		"crash": func(r *trader, crashes *atomic.Bool) {
			crashes.Store(true)
			r.must(r.Move(stock(0).Symbol(), 97*dollar))
			r.Pass(5 * time.Second)
		},
	}
	for name, restart := range restarts {
		t.Run(name, func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				var crashes atomic.Bool
				r.use(300, strategy.Define("bands", func() *bands { return &bands{crashes: &crashes} }))
				r.start()
				r.closeBar(97)
				r.expect(stock(0), 0, "holds 10, gtc sell 10 stop 90")
				restart(r, &crashes)
				r.closeBar(98)
				r.expect(stock(0), 0, "holds 10, gtc sell 10 stop 90")
				r.closeBar(103)
				r.expect(stock(0), 0, "holds 0")
				r.closeBar(95) // State remembers the first entry
				r.expect(stock(0), 0, "holds 0")
				r.expectWarnings("bands")
				r.expectHealthy()
			})
		})
	}
}

// pullback buys under its average and sells above it, or after 50 bars. It saves everything.
type pullback struct {
	Length int
	strategy.Saved[strategy.Per[struct {
		Mean indicator.SMA
		Age  int
	}]]
}

func (s *pullback) OnBar(c *strategy.Context, b feeds.Bar) error {
	state := s.State.Of(b.Instrument)
	mean := state.Mean.Add(b.Close, s.Length)
	held := c.Position(b.Instrument).Qty
	state.Age++
	switch {
	case !state.Mean.Ready():
	case held == 0 && b.Close < mean:
		c.Buy(b.Instrument, 10*market.Unit)
		state.Age = 0
	case held > 0 && (b.Close > mean || state.Age > 50):
		c.Sell(b.Instrument, held)
	}
	return nil
}

func TestSavedIndicatorExitsAfterChangeOfLength(t *testing.T) {
	for _, params := range []string{"{length: 180}", "{length: 250}"} {
		t.Run(params, func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				r.use(300, strategy.Define("pullback", func() *pullback { return &pullback{Length: 200} }))
				r.start()
				r.closeBar(97)
				r.expect(stock(0), 0, "holds 10")
				_, _, err := r.node().Admin.SetParams(r.t.Context(), control.ParamsRequest{
					Target: "pullback", Reason: "tuning", Who: "ann", Params: params,
				})
				r.must(err)
				r.Pass(5 * time.Second)
				r.closeBar(98)
				r.expect(stock(0), 0, "holds 10")
				r.expectWarnings("pullback")
				r.closeBar(103)
				r.expect(stock(0), 0, "holds 0")
				r.expectHealthy()
			})
		})
	}
}

// journal collects what strategies report to a test.
type journal struct {
	mu    sync.Mutex
	lines []string
}

func (j *journal) add(a ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines = append(j.lines, strings.TrimSpace(fmt.Sprintln(a...)))
}

func (j *journal) take() []string {
	j.mu.Lock()
	defer j.mu.Unlock()
	lines := j.lines
	j.lines = nil
	return lines
}

func (j *journal) expect(t *testing.T, want ...string) {
	t.Helper()
	if got := j.take(); !slices.Equal(got, want) {
		t.Fatalf("got %q, want %q", got, want)
	}
}

// meddler enters at 97, with a stop and an exit timer. In a replay it tries every effect.
type meddler struct {
	strategy.Saved[struct {
		Entry          strategy.Decision
		Bars, Refusals int
	}]
	journal  *journal
	restored bool
	pending  bool // an order has had no event
	inbox    strategy.Address[int]
}

func (s *meddler) OnStart(c *strategy.Context, start strategy.Start) error {
	s.restored = start.Restored
	s.inbox = strategy.Inbox(c, "self", func(*strategy.Context, int) error {
		s.journal.add("message")
		return nil
	})
	return nil
}

func (s *meddler) OnBar(c *strategy.Context, b feeds.Bar) error {
	i := b.Instrument
	s.State.Bars++
	switch {
	case c.WarmingUp() && s.restored:
		s.meddle(c, i)
	case c.WarmingUp():
		c.Buy(i, market.Unit)
	case b.Close == 97*dollar:
		s.State.Entry = c.Buy(i, 10*market.Unit, strategy.StopLoss(90*dollar))
		c.After("exit", 10*time.Minute)
		s.State.Refusals = 0
	default:
		s.journal.add("bars", s.State.Bars, "refusals", s.State.Refusals, "pending", s.pending)
	}
	return nil
}

func (s *meddler) meddle(c *strategy.Context, i market.Instrument) {
	s.pending = true
	c.Buy(i, market.Unit)
	c.Sell(i, 10*market.Unit)
	c.Target(i, 0)
	c.Cancel(s.State.Entry)
	c.CancelAll()
	c.SetExits(s.State.Entry, 96*dollar, 0)
	c.Stop("exit")
	c.After("exit", time.Hour)
	c.At("other", c.Now().Add(time.Second))
	c.Every("repeating", time.Second)
	c.Publish("topic", "old")
	_ = s.inbox.Tell(1)
	strategy.Call(c, func(context.Context) (int, error) {
		s.journal.add("call")
		return 0, nil
	}, func(*strategy.Context, int, error) error { return nil })
}

func (s *meddler) OnOrder(_ *strategy.Context, e strategy.OrderEvent) error {
	// At a start, the node can place the bracket's stop just before the strategy, whose own is then refused.
	if e.Kind == strategy.KindRefused && e.Reason != string(orders.ReasonReversal) {
		s.pending = false
		s.State.Refusals++
	}
	return nil
}

func (s *meddler) OnTimer(c *strategy.Context, t strategy.Timer) error {
	s.journal.add("timer", t.Key)
	c.Target(stock(0), 0)
	return nil
}

// listener reports all signals, including those of a warm-up.
type listener struct{ journal *journal }

func (s *listener) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.SubscribeSignals("topic")
	c.ReceivePastSignals()
	return nil
}

func (s *listener) OnBar(*strategy.Context, feeds.Bar) error { return nil }

func (s *listener) OnSignal(_ *strategy.Context, x strategy.Signal) error {
	s.journal.add("signal", x.Data)
	return nil
}

func TestReplayBesideSavedStateHasNoEffects(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		var j journal
		r.use(100,
			strategy.Define("meddler", func() *meddler { return &meddler{journal: &j} }),
			strategy.Define("listener", func() *listener { return &listener{&j} }))
		r.start()
		if got := r.node().OwnedAccounts()[0].Refusals(); len(got) > 0 {
			r.t.Errorf("the first warm-up counts as refused orders: %+v", got)
		}
		r.closeBar(97)
		r.closeBar(98)
		j.expect(r.t, "bars 102 refusals 0 pending false")
		r.Stop(n1)
		r.start()
		r.closeBar(98)
		j.expect(r.t, "bars 103 refusals 0 pending false")
		r.expect(stock(0), 0, "holds 10, gtc sell 10 stop 90")
		if got := r.node().OwnedAccounts()[0].Refusals(); len(got) > 0 {
			r.t.Errorf("the replay counts as refused orders: %+v", got)
		}

		r.Pass(7*time.Minute + 50*time.Second)
		r.expect(stock(0), 0, "holds 10, gtc sell 10 stop 90")
		r.expect(stock(0), 10*time.Second, "holds 0")
		j.expect(r.t, "timer exit")
		r.expectHealthy()
	})
}

// reporter reports its start, and how many bars it has had before each live one.
type reporter struct {
	strategy.Saved[struct{ Bars int }]
	journal *journal
	bars    int
	average indicator.SMA
}

func (s *reporter) OnStart(c *strategy.Context, _ strategy.Start) error {
	past := c.History(stock(0), 20)
	s.bars += len(past)
	s.journal.add("start with history", len(past))
	return nil
}

func (s *reporter) OnBar(c *strategy.Context, b feeds.Bar) error {
	s.average.Add(b.Close, 3)
	if history := c.History(b.Instrument, 1); history[0].End != b.End {
		s.journal.add("history is ahead")
	}
	if !c.WarmingUp() {
		s.journal.add("saved", s.State.Bars, "plain", s.bars)
	}
	s.State.Bars++
	s.bars++
	return nil
}

type ownRestore struct{ reporter }

func (s *ownRestore) Restore(snapshot []byte) error {
	s.journal.add("restore")
	return s.Saved.Restore(snapshot)
}

// failsReplay panics on a bar that its state reflects.
type failsReplay struct{ reporter }

func (s *failsReplay) OnBar(c *strategy.Context, b feeds.Bar) error {
	if c.WarmingUp() && s.State.Bars > s.bars {
		panic("planted")
	}
	return s.reporter.OnBar(c, b)
}

// ownSnapshot saves a plain field, which a replay changes.
type ownSnapshot struct{ reporter }

func (s *ownSnapshot) Snapshot() ([]byte, error) { return json.Marshal(map[string]int{"Bars": s.bars}) }

func TestWhichRestoredStrategiesGetHandledBars(t *testing.T) {
	tier.Long(t)
	const (
		empty = "strategy s has only 1 of 3 bars for its indicator average"
		crash = ", because the replay of past bars has crashed it"
	)
	for name, c := range map[string]struct {
		define   func(reporter) strategy.Def
		calls    []string
		warnings []string
	}{
		"Saved": {
			define: func(s reporter) strategy.Def { return strategy.Define("s", func() *reporter { return new(s) }) },
			calls:  []string{"start with history 0", "saved 31 plain 31"},
		},
		"own Restore": {
			define: func(s reporter) strategy.Def {
				return strategy.Define("s", func() *ownRestore { return &ownRestore{s} })
			},
			calls:    []string{"restore", "start with history 20", "saved 31 plain 20"},
			warnings: []string{empty},
		},
		"panic": {
			define: func(s reporter) strategy.Def {
				return strategy.Define("s", func() *failsReplay { return &failsReplay{s} })
			},
			calls:    []string{"start with history 0", "start with history 0", "start with history 20", "saved 31 plain 20"},
			warnings: []string{empty + crash},
		},
		"changed Snapshot": {
			define: func(s reporter) strategy.Def {
				return strategy.Define("s", func() *ownSnapshot { return &ownSnapshot{s} })
			},
			calls:    []string{"start with history 0", "start with history 0", "start with history 20", "saved 31 plain 20"},
			warnings: []string{empty + crash},
		},
	} {
		t.Run(name, func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				var j journal
				r.use(30, c.define(reporter{journal: &j}))
				r.start()
				r.closeBar(100)
				j.expect(r.t, "start with history 0", "saved 30 plain 30")
				r.Stop(n1)
				r.start()
				r.closeBar(100)
				j.expect(r.t, c.calls...)
				r.expectWarnings("s", c.warnings...)
				r.closeBar(100)
				r.closeBar(100)
				r.expectWarnings("s")
			})
		})
	}
}

// sessionVWAP reports the average price of the session.
type sessionVWAP struct {
	strategy.Saved[struct{ Sessions int }]
	journal *journal
	vwap    indicator.VWAP
}

func (s *sessionVWAP) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.AtOpen("open", 0)
	return nil
}

func (s *sessionVWAP) OnTimer(*strategy.Context, strategy.Timer) error {
	s.vwap.Reset()
	s.State.Sessions++
	return nil
}

func (s *sessionVWAP) OnBar(c *strategy.Context, b feeds.Bar) error {
	s.vwap.Add(b.Close, market.Unit)
	if !c.WarmingUp() {
		s.journal.add("session", s.State.Sessions, "vwap", s.vwap.Value())
	}
	return nil
}

func TestReplayBesideSavedStateRepeatsSessionTimers(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		var j journal
		r.use(0, strategy.Define("vwap", func() *sessionVWAP { return &sessionVWAP{journal: &j} }))
		r.text = strings.Replace(r.text, "multiplier: 1", "multiplier: 1, calendar: XNYS", 1)
		nyse, _ := calendar.Lookup("XNYS")
		at := func(day, hour, minute int) {
			r.Pass(time.Until(time.Date(2024, time.July, day, hour, minute, 0, 0, nyse.Location())))
		}
		at(1, 15, 55)
		r.start()
		r.closeBar(90)
		r.Stop(n1)
		at(2, 9, 29)
		r.start()
		at(2, 9, 31)
		r.closeBar(100)
		j.expect(r.t, "session 0 vwap 90", "session 1 vwap 100")
		r.Kill(n1)
		r.start()
		r.closeBar(102)
		j.expect(r.t, "session 1 vwap 101")
	})
}

// longAverage needs 500 bars for an indicator, and counts its fills in another.
type longAverage struct {
	average strategy.Per[indicator.SMA]
	fills   indicator.Window[int]
}

func (s *longAverage) OnStart(*strategy.Context, strategy.Start) error {
	s.fills.Add(0, 5)
	return nil
}

func (s *longAverage) OnBar(_ *strategy.Context, b feeds.Bar) error {
	s.average.Of(b.Instrument).Add(b.Close, 500)
	return nil
}

type longHistory struct{}

func (*longHistory) OnBar(c *strategy.Context, b feeds.Bar) error {
	c.History(b.Instrument, 500)
	return nil
}

func TestStrategyReportsTheBarsThatItLacks(t *testing.T) {
	for _, have := range []int{9, 499} {
		t.Run(fmt.Sprint(have), func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				r.use(have,
					strategy.Define("average", func() *longAverage { return &longAverage{} }),
					strategy.Define("history", func() *longHistory { return &longHistory{} }),
					strategy.Define("short", func() *pullback { return &pullback{Length: 5} }))
				expect := func(have int) {
					r.t.Helper()
					lack := fmt.Sprintf("has only %d of 500 bars of %s for ", have, stock(0))
					r.expectWarnings("average", "strategy average "+lack+"its indicator average")
					r.expectWarnings("history", "strategy history "+lack+"History")
					status, err := json.Marshal(r.node().Admin.Status())
					r.must(err)
					if !strings.Contains(string(status), lack) {
						r.t.Errorf("status lacks %q: %s", lack, status)
					}
				}
				r.start()
				expect(have)
				r.expectWarnings("short")
				r.closeBar(100)
				if have < 499 {
					expect(have + 1)
				} else {
					r.expectWarnings("average")
					r.expectWarnings("history")
				}
				if got := r.Log.Count("has only"); got != 2 || r.Log.Count(fmt.Sprintf("has only %d of 500 bars", have)) != 2 {
					r.t.Errorf("the log has %d warnings, want one for each strategy that lacks bars", got)
				}
			})
		})
	}
}
