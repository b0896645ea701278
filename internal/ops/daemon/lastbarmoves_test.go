package daemon_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// stopMove is a handler that exchanges the stop for 10 shares at 98.
type stopMove struct {
	calls func(c *strategy.Context, old strategy.Decision)
	want  string // what the venue holds once it is done
}

func sellStop(c *strategy.Context, qty market.Qty, level market.Price) strategy.Decision {
	return c.Sell(stock(0), qty*share, strategy.StopAt(level*dollar))
}

func moveStop(qty market.Qty, level market.Price) func(*strategy.Context, strategy.Decision) {
	return func(c *strategy.Context, old strategy.Decision) {
		c.Cancel(old)
		sellStop(c, qty, level)
	}
}

var stopMoves = map[string]stopMove{
	"tighter": {moveStop(10, 99), withoutAddition},
	"looser":  {moveStop(10, 96), "holds 10, gtc sell 10 stop 96"},
	"smaller": {moveStop(5, 99), "holds 10, gtc sell 5 stop 99"},
	"cancel last": {func(c *strategy.Context, old strategy.Decision) {
		sellStop(c, 10, 99)
		c.Cancel(old)
	}, withoutAddition},
	"CancelAll": {func(c *strategy.Context, _ strategy.Decision) {
		c.CancelAll()
		sellStop(c, 10, 99)
	}, withoutAddition},
	"two stops": {func(c *strategy.Context, old strategy.Decision) {
		moveStop(5, 99)(c, old)
		sellStop(c, 5, 99)
	}, "holds 10, gtc sell 5 stop 99, gtc sell 5 stop 99"},
}

// withOldStop runs test before the close, with 10 shares and their stop at 98. Alpaca would keep a
// cancel of that stop pending until the open.
func withOldStop(t *testing.T, members []string, test func(r *overnight, old strategy.Decision), edits ...string) {
	withNight(t, members, func(r *overnight) {
		r.Alpaca.DelayCancels()
		r.begin()
		test(r, r.hold(true))
	}, edits...)
}

// openWithoutNode checks what the venue holds after an open for which the node is down.
func (r *overnight) openWithoutNode(want string) {
	r.t.Helper()
	r.Kill(n1)
	r.Pass(time.Until(r.opens.Add(time.Second)))
	r.must(r.Move("SAA", 100*dollar))
	r.expectToStay(stock(0), soon, want)
	r.start()
}

func TestCancelAllAtNightEndsARejectedStop(t *testing.T) {
	withNight(t, alone, func(r *overnight) {
		r.begin()
		r.hold(false)
		r.do(func(c *strategy.Context) { sellStop(c, 5, 98) })
		r.expect(stock(0), soon, "holds 10, gtc sell 5 stop 98")
		r.rejectFor(time.Until(r.closes.Add(10 * time.Second)))
		r.do(func(c *strategy.Context) { sellStop(c, 5, 97) })
		r.dusk((*strategy.Context).CancelAll)
		r.dawn(100*dollar, "holds 10")
		r.expectToStay(stock(0), time.Minute, "holds 10")
	})
}

func TestStopThatMovesAtNightOutlastsAnOpenWithoutANode(t *testing.T) {
	for name, m := range stopMoves {
		for _, handler := range []string{"last bar", "timer", "missed bar"} {
			t.Run(name+"/"+handler, func(t *testing.T) {
				withOldStop(t, alone, func(r *overnight, old strategy.Decision) {
					move := func(c *strategy.Context) { m.calls(c, old) }
					switch handler {
					case "last bar":
						r.dusk(move)
					case "timer":
						r.dusk(func(*strategy.Context) {})
						r.do(move)
					default:
						r.Kill(n1)
						r.dusk(move)
						r.start()
					}
					r.Pass(soon)
					r.openWithoutNode(protected(10 * share))
					r.expect(stock(0), soon, m.want)
					r.expectEvents()
					r.expectHealthy()
				})
			})
		}
	}
}

func TestStopThatMovesAtNightIsExchangedAtTheOpen(t *testing.T) {
	tier.Long(t)
	withExit := func(c *strategy.Context, old strategy.Decision) {
		c.Sell(stock(0), 5*share)
		moveStop(5, 99)(c, old)
	}
	withTarget := func(c *strategy.Context, old strategy.Decision) {
		moveStop(5, 99)(c, old)
		c.Target(stock(0), 5*share)
	}
	for name, c := range map[string]struct {
		stopMove
		open market.Price
	}{
		"unchanged price":    {stopMoves["tighter"], 100 * dollar},
		"CancelAll":          {stopMoves["CancelAll"], 100 * dollar},
		"looser":             {stopMoves["looser"], 100 * dollar},
		"below the new stop": {stopMove{moveStop(10, 99), "holds 0"}, 9850 * cent},
		"below both stops":   {stopMove{moveStop(10, 99), "holds 0"}, 97 * dollar},
		"below the old stop": {stopMove{moveStop(10, 96), "holds 0"}, 97 * dollar},
		"with an exit":       {stopMove{withExit, "holds 5, gtc sell 5 stop 99"}, 100 * dollar},
		"with a target":      {stopMove{withTarget, "holds 5, gtc sell 5 stop 99"}, 100 * dollar},
	} {
		t.Run(name, func(t *testing.T) {
			withOldStop(t, alone, func(r *overnight, old strategy.Decision) {
				r.dusk(func(x *strategy.Context) { c.calls(x, old) })
				r.expectToStay(stock(0), time.Minute, protected(10*share))
				r.dawn(c.open, c.want)
				r.expectToStay(stock(0), soon, c.want)
				r.expectHealthy()
			})
		})
	}
}

func TestStrategyChangesAStopThatWaitsForTheOpen(t *testing.T) {
	tier.Long(t)
	for name, m := range map[string]stopMove{
		"Cancel":    {func(c *strategy.Context, d strategy.Decision) { c.Cancel(d) }, "holds 10"},
		"CancelAll": {func(c *strategy.Context, _ strategy.Decision) { c.CancelAll() }, "holds 10"},
		"again":     {moveStop(10, 97), "holds 10, gtc sell 10 stop 97"},
		"Replace": {func(c *strategy.Context, d strategy.Decision) {
			c.Replace(d, strategy.Terms{StopPrice: 97 * dollar})
		}, "holds 10, gtc sell 5 stop 97"},
		"one more": {
			func(c *strategy.Context, _ strategy.Decision) { sellStop(c, 5, 99) },
			"holds 10, gtc sell 5 stop 99, gtc sell 5 stop 99",
		},
	} {
		t.Run(name, func(t *testing.T) {
			withOldStop(t, alone, func(r *overnight, old strategy.Decision) {
				var stop strategy.Decision
				r.dusk(func(c *strategy.Context) {
					c.Cancel(old)
					stop = sellStop(c, 5, 99)
				})
				r.do(func(c *strategy.Context) { m.calls(c, stop) })
				r.Pass(time.Second)
				if m.want == "holds 10" { // the cancel is sent shortly before the open
					r.Pass(time.Until(r.opens.Add(-15 * time.Second)))
					r.openWithoutNode(m.want)
				} else {
					r.openWithoutNode(protected(10 * share))
				}
				r.expect(stock(0), soon, m.want)
			})
		})
	}
}

func TestStopThatMovesAtNightSurvivesAFailover(t *testing.T) {
	tier.Long(t)
	withOldStop(t, []string{n1, "n2", "n3"}, func(r *overnight, old strategy.Decision) {
		r.dusk(func(c *strategy.Context) { moveStop(10, 99)(c, old) })
		r.Kill(n1)
		r.Pass(time.Minute)
		r.must(r.Fence("A1", n1))
		r.expectToStay(stock(0), 30*time.Second, protected(10*share))
		r.dawn(100*dollar, withoutAddition)
	})
}

func TestStopThatMovesAtNightSurvivesACrashAtTheOpen(t *testing.T) {
	for request := range 2 { // the cancel, and the new stop
		t.Run(fmt.Sprint("request ", request), func(t *testing.T) {
			withOldStop(t, alone, func(r *overnight, old strategy.Decision) {
				r.dusk(func(c *strategy.Context) { moveStop(10, 99)(c, old) })
				r.crashAtTheOpen(request)
				r.expect(stock(0), 20*time.Second, withoutAddition)
			})
		})
	}
}

func TestStopMovesAtOnceWithoutContinuity(t *testing.T) {
	withNight(t, alone, func(r *overnight) {
		r.begin()
		old := r.hold(true)
		r.dusk(func(c *strategy.Context) { moveStop(10, 99)(c, old) })
		r.expect(stock(0), 0, withoutAddition)
	}, "bars: 1m", "bars: 1m, continuity: false")
}

func TestStopOfABracketStaysUntilAPlainOneCanFollow(t *testing.T) {
	withNight(t, alone, func(r *overnight) {
		r.Alpaca.DelayCancels()
		r.begin()
		r.do(buyTen(strategy.StopLoss(98 * dollar)))
		r.expect(stock(0), soon, protected(10*share))
		r.dusk(func(c *strategy.Context) {
			c.CancelAll()
			sellStop(c, 10, 99)
		})
		r.openWithoutNode(protected(10 * share))
		r.expect(stock(0), soon, withoutAddition)
		r.expectEvents()
		r.expectHealthy()
	})
}

func TestMissedBarMovesAStopThatStillWaits(t *testing.T) {
	withOldStop(t, alone, func(r *overnight, stop strategy.Decision) {
		r.everyBar = func(c *strategy.Context, b feeds.Bar) {
			if b.End.Time().Equal(r.opens.Add(time.Minute)) {
				moveStop(10, 99)(c, stop)
			}
		}
		r.dusk(func(c *strategy.Context) {
			c.Cancel(stop)
			if d := sellStop(c, 10, 97); time.Now().Before(r.opens) { // warm-up repeats the bar
				stop = d
			}
		})
		r.Kill(n1)
		r.Pass(time.Until(r.opens.Add(time.Second)))
		r.must(r.Move("SAA", 10_010*cent))
		r.Pass(4 * time.Minute)
		r.start()
		r.expect(stock(0), soon, withoutAddition)
		r.expectWorking("sell 10")
		r.expectHealthy()
	})
}

func TestReplaceBesideAnAdditionReachesItsPriceAtAlpaca(t *testing.T) {
	for name, c := range map[string]struct {
		open func(*overnight)
		want string
	}{
		"below the new stop": {func(r *overnight) { r.dawn(9850*cent, "holds 0") }, "holds 0"},
		"below both stops":   {func(r *overnight) { r.dawn(97*dollar, "holds 0") }, "holds 0"},
		"without a node":     {func(r *overnight) { r.openWithoutNode(protected(10 * share)) }, afterAddition},
	} {
		t.Run(name, func(t *testing.T) {
			withOldStop(t, alone, func(r *overnight, old strategy.Decision) {
				r.dusk((&addition{old: old}).calls("buy move"))
				r.expectWorkingStops("15 at 99")
				c.open(r)
				r.expect(stock(0), soon, c.want)
				r.expectToStay(stock(0), soon, c.want)
				r.do(func(c *strategy.Context) { c.Cancel(old) })
				r.Pass(soon)
				r.expectWorking("")
				r.expectHealthy()
			})
		})
	}
}

func TestReplaceBesideAnAdditionSurvivesACrashAtTheOpen(t *testing.T) {
	tier.Long(t)
	for request := range 6 {
		t.Run(fmt.Sprint("request ", request), func(t *testing.T) {
			withOldStop(t, alone, func(r *overnight, old strategy.Decision) {
				r.dusk((&addition{old: old}).calls("buy move"))
				r.crashAtTheOpen(request)
				r.Pass(20 * time.Second)
				r.expect(stock(0), 0, afterAddition)
				r.expectWorkingStops("15 at 99")
				r.expectHealthy()
			})
		})
	}
}

// crashAtTheOpen kills the node during the given request of the session, and starts it again.
func (r *overnight) crashAtTheOpen(request int) {
	arrived := make(chan struct{}, 100)
	r.Gateway.Intercept(func(q nodetest.Request) (t nodetest.Treatment) {
		if q.Kind == nodetest.NewOrder || q.Kind == nodetest.CancelOrder {
			arrived <- struct{}{}
			t.Delay = 10 * time.Millisecond
		}
		return t
	})
	r.Pass(time.Until(r.opens.Add(-time.Second)))
	for range request + 1 {
		select {
		case <-arrived:
		case <-time.After(soon):
		}
	}
	r.Kill(n1)
	r.Pass(time.Second)
	r.start()
}
