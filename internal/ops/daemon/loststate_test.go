package daemon_test

import (
	"sync"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// savedScript has saved state, which a change of Edition loses. Its handlers do what the test has set.
type savedScript struct {
	strategy.Saved[struct{ Bars int }]
	Edition int
	steps   *scriptSteps
}

type scriptSteps struct {
	sync.Mutex
	next    func(*strategy.Context) // for the next live bar
	onPast  func(*strategy.Context) // for each bar of the warm-up and the downtime
	onStart func(*strategy.Context)
	onFill  func(*strategy.Context)
	fills   []strategy.Fill
	refused []string
}

func (s *savedScript) OnStart(c *strategy.Context, _ strategy.Start) error {
	s.steps.with(func(p *scriptSteps) { callIfSet(p.onStart, c) })
	return nil
}

func (s *savedScript) OnBar(c *strategy.Context, _ feeds.Bar) error {
	s.State.Bars++
	s.steps.with(func(p *scriptSteps) {
		if c.WarmingUp() {
			callIfSet(p.onPast, c)
			return
		}
		callIfSet(p.next, c)
		p.next = nil
	})
	return nil
}

func (s *savedScript) OnFill(c *strategy.Context, f strategy.Fill) error {
	s.steps.with(func(p *scriptSteps) {
		p.fills = append(p.fills, f)
		callIfSet(p.onFill, c)
	})
	return nil
}

func (s *savedScript) OnOrder(_ *strategy.Context, e strategy.OrderEvent) error {
	if e.Kind == strategy.KindRefused {
		s.steps.with(func(p *scriptSteps) { p.refused = append(p.refused, e.Reason) })
	}
	return nil
}

func callIfSet(f func(*strategy.Context), c *strategy.Context) {
	if f != nil {
		f(c)
	}
}

func (p *scriptSteps) with(f func(*scriptSteps)) {
	p.Lock()
	defer p.Unlock()
	f(p)
}

type scriptTrader struct {
	*trader
	scriptSteps
	in market.Instrument
}

func newScriptTrader(r *trader, in market.Instrument) *scriptTrader {
	p := &scriptTrader{trader: r, in: in}
	r.defs = []strategy.Def{strategy.Define("script", func() *savedScript { return &savedScript{steps: &p.scriptSteps} })}
	r.start()
	return p
}

const scriptKeys = "{use: script, bars: 1s, params: {edition: 1}, keep_state: false}"

func withScript(t *testing.T, test func(*scriptTrader), edits ...string) {
	edits = append(edits, "{use: manual}", scriptKeys)
	withStocks(t, 1, func(r *trader) { test(newScriptTrader(r, stock(0))) }, edits...)
}

// onBar runs f in the handler of a live bar, and lets its orders settle.
func (r *scriptTrader) onBar(f func(*strategy.Context)) {
	r.t.Helper()
	r.with(func(p *scriptSteps) { p.next = f })
	for n, waits := 0, true; waits; n++ {
		if n == 30 {
			r.t.Fatal("the strategy gets no live bar")
		}
		r.must(r.Move(r.in.Symbol(), 100e9))
		r.Pass(time.Second)
		r.with(func(p *scriptSteps) { waits = p.next != nil })
	}
	r.Pass(3 * time.Second)
}

func stopAt(level market.Price) func(*strategy.Context) {
	return func(c *strategy.Context) { c.Sell(stock(0), 10*market.Unit, strategy.StopAt(level*1e9)) }
}

func TestLostStateKeepsAStopUntilItIsReplaced(t *testing.T) {
	i := stock(0)
	cancel := func(c *strategy.Context) { c.Cancel(c.Working(i)[0].Decision) }
	cancelAll := (*strategy.Context).CancelAll
	sell := func(n market.Qty) func(*strategy.Context) {
		return func(c *strategy.Context) { c.Sell(i, n*market.Unit) }
	}
	flat := func(c *strategy.Context) { c.Target(i, 0) }
	move := func(level market.Price) func(*strategy.Context) {
		return func(c *strategy.Context) {
			if b := c.Brackets(i); len(b) > 0 {
				c.SetExits(b[0].Entry, level*1e9, 0)
			} else {
				c.Replace(c.Working(i)[0].Decision, strategy.Terms{StopPrice: level * 1e9})
			}
		}
	}
	const kept, tighter = "holds 10, gtc sell 10 stop 95", "holds 10, gtc sell 10 stop 97"
	type calls = []func(*strategy.Context)
	for name, tt := range map[string]struct {
		calls calls
		want  string
	}{
		"cancel":               {calls{cancel}, kept},
		"cancel all":           {calls{cancelAll}, kept},
		"looser stop":          {calls{cancelAll, stopAt(90)}, kept},
		"stop past the market": {calls{cancel, stopAt(105)}, kept},
		"tighter stop":         {calls{cancelAll, stopAt(97)}, tighter},
		"moved away":           {calls{move(90)}, kept},
		"plain exit":           {calls{cancel, sell(10)}, "holds 0"},
		"exit of nothing":      {calls{cancelAll, sell(0)}, kept},
		"target":               {calls{cancelAll, flat}, "holds 0"},
	} {
		for _, kind := range []string{"plain", "bracket"} {
			t.Run(name+"/"+kind, func(t *testing.T) {
				withScript(t, func(r *scriptTrader) {
					if kind == "plain" {
						r.onBar(func(c *strategy.Context) { c.Buy(i, 10*market.Unit) })
						r.onBar(stopAt(95))
					} else {
						r.onBar(func(c *strategy.Context) { c.Buy(i, 10*market.Unit, strategy.StopLoss(95e9)) })
					}
					r.with(func(p *scriptSteps) { p.onStart = cancelAll })
					r.restartWith("edition: 1", "edition: 2")
					r.onBar(func(c *strategy.Context) {
						for _, call := range tt.calls {
							call(c)
						}
					})
					r.expect(i, time.Second, tt.want)
				})
			})
		}
	}
}

func TestLostStateKeepsTheStopForWhatAnExitLeaves(t *testing.T) {
	withScript(t, func(r *scriptTrader) {
		r.onBar(func(c *strategy.Context) { c.Buy(r.in, 10*market.Unit) })
		r.onBar(stopAt(95))
		r.restartWith("edition: 1", "edition: 2")
		r.onBar(func(c *strategy.Context) {
			c.CancelAll()
			c.Sell(r.in, market.Unit)
		})
		r.expect(r.in, time.Second, "holds 9, gtc sell 9 stop 95")
	})
}

func TestLostStateLastsUntilTheReset(t *testing.T) {
	withScript(t, func(r *scriptTrader) {
		r.onBar(func(c *strategy.Context) { c.Buy(r.in, 10*market.Unit) })
		r.onBar(stopAt(95))
		r.restartWith("edition: 1", "edition: 2")
		r.onBar(func(c *strategy.Context) { c.CancelAll(); stopAt(96)(c) }) // this stores the fresh state
		r.restartWith("", "")
		r.onBar((*strategy.Context).CancelAll)
		r.expect(r.in, time.Second, "holds 10, gtc sell 10 stop 96")
		_, err := r.node().Admin.Reset(r.t.Context(), control.ResetRequest{Scope: "A1/script/*", Reason: "test", Person: "ann"})
		r.must(err)
		r.Pass(5 * time.Second)
		r.onBar((*strategy.Context).CancelAll)
		r.expect(r.in, time.Second, "holds 10")
	})
}

func TestLostStateDoesNotExitOnMissedEvents(t *testing.T) {
	for edition, want := range map[string]string{"1": "holds 0", "2": "holds 10"} {
		t.Run("missed bars, edition "+edition, func(t *testing.T) {
			withScript(t, func(r *scriptTrader) {
				r.with(func(p *scriptSteps) { p.next = func(c *strategy.Context) { c.Buy(r.in, 10*market.Unit) } })
				r.tradeMinutes(2)
				r.Kill(n1)
				r.tradeMinutes(3)
				r.with(func(p *scriptSteps) { p.onPast = func(c *strategy.Context) { c.Target(r.in, 0) } })
				r.restartWith("edition: 1", "edition: "+edition)
				r.Pass(20 * time.Second)
				r.expect(r.in, time.Second, want)
			}, "{use: manual}", "{use: script, bars: 1m, params: {edition: 1}, keep_state: false}")
		})
	}
	t.Run("missed fill", func(t *testing.T) {
		withScript(t, func(r *scriptTrader) {
			r.onBar(func(c *strategy.Context) { c.Buy(r.in, 10*market.Unit, strategy.Limit(99e9)) })
			r.Kill(n1)
			r.must(r.Move("SAA", 98e9))
			r.with(func(p *scriptSteps) {
				p.onFill = func(c *strategy.Context) { c.Target(r.in, 0); stopAt(95)(c) }
			})
			r.restartWith("edition: 1", "edition: 2")
			r.Pass(20 * time.Second)
			r.expect(r.in, time.Second, "holds 10, gtc sell 10 stop 95")
		})
	})
}

func (r *scriptTrader) tradeMinutes(n int) {
	for range n {
		r.must(r.Move("SAA", 100e9))
		r.Pass(time.Minute)
	}
}

func TestFillDuringDowntimeHasTheVenuesTime(t *testing.T) {
	test := func(r *scriptTrader) {
		r.onBar(func(c *strategy.Context) { c.Buy(r.in, 10*market.Unit, strategy.Limit(99e9)) })
		r.Kill(n1)
		r.Pass(20 * time.Second)
		want := market.StampOf(time.Now().Truncate(time.Millisecond))
		r.must(r.Move(r.in.Symbol(), 98e9))
		r.Pass(40 * time.Second)
		for range 2 {
			r.restartWith("", "")
			r.onBar(func(c *strategy.Context) {
				if p := c.Position(r.in); p.Qty == 0 || p.Opened != want {
					r.t.Errorf("position %+v, want it opened at %s", p, want)
				}
			})
		}
		r.with(func(p *scriptSteps) {
			if len(p.fills) == 0 || p.fills[0].Time != want {
				r.t.Errorf("fills %+v, want one at %s", p.fills, want)
			}
		})
	}
	t.Run("Alpaca", func(t *testing.T) { withScript(t, test) })
	t.Run("Binance", func(t *testing.T) {
		withCoins(t, 1, func(r *trader) { test(newScriptTrader(r, coin(0))) }, "{use: manual}", scriptKeys)
	})
}
