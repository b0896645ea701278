package daemon_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/cli/replaying"
	"github.com/failshut/failshut/internal/config/nodeplan"
	disks "github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/slo"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// addition is a last bar that adds 5 shares to 10, and moves their stop from 98 to 99.
type addition struct {
	old, stop strategy.Decision
	night     string // what the venue holds until the open
}

// What the venue holds with the new stop.
const (
	withoutAddition = "holds 10, gtc sell 10 stop 99"
	afterAddition   = "holds 15, gtc sell 15 stop 99"
)

// calls returns a handler that makes the named calls.
func (a *addition) calls(names string) func(*strategy.Context) {
	return func(c *strategy.Context) {
		for name := range strings.FieldsSeq(names) {
			switch name {
			case "cancel":
				if !a.old.Zero() {
					c.Cancel(a.old)
				}
			case "buy":
				c.Buy(stock(0), 5*share)
			case "stop":
				a.stop = c.Sell(stock(0), 15*share, strategy.StopAt(99*dollar))
			case "reduce-only":
				a.stop = c.Sell(stock(0), 15*share, strategy.StopAt(99*dollar), strategy.ReduceOnly())
			case "rest":
				c.Sell(stock(0), 5*share, strategy.StopAt(99*dollar))
			case "resize":
				c.Replace(a.old, strategy.Terms{Qty: 15 * share})
			case "move":
				c.Replace(a.old, strategy.Terms{Qty: 15 * share, StopPrice: 99 * dollar})
			}
		}
	}
}

// eachAddition runs test with and without an old stop, just after the last bar. Alpaca would keep a
// cancel of the old stop pending until the open.
func eachAddition(t *testing.T, members []string, test func(*overnight, *addition), edits ...string) {
	for name, oldStop := range map[string]bool{"old stop": true, "no old stop": false} {
		t.Run(name, func(t *testing.T) {
			withNight(t, members, func(r *overnight) {
				r.Alpaca.DelayCancels()
				r.begin()
				a := r.holdForAddition(oldStop)
				r.dusk(a.calls("cancel buy stop"))
				r.expect(stock(0), 0, a.night)
				test(r, a)
			}, edits...)
		})
	}
}

func (r *overnight) holdForAddition(oldStop bool) *addition {
	r.t.Helper()
	if old := r.hold(oldStop); oldStop {
		return &addition{old: old, night: protected(10 * share)}
	}
	return &addition{night: withoutAddition}
}

func TestHeldSharesKeepAStopWhileAnAdditionWaits(t *testing.T) {
	tier.Long(t)
	for _, calls := range []string{
		"cancel buy stop", "cancel stop buy", "buy cancel stop", "buy stop cancel", "stop cancel buy", "stop buy cancel",
		"buy stop", "stop buy", "cancel reduce-only buy", "reduce-only buy",
	} {
		t.Run(calls, func(t *testing.T) {
			withNight(t, alone, func(r *overnight) {
				r.begin()
				a := r.holdForAddition(strings.Contains(calls, "cancel"))
				r.dusk(a.calls(calls))
				r.expectToStay(stock(0), time.Minute, a.night)
				r.expectWorkingStops("15 at 99")
				r.dawn(100*dollar, afterAddition)
				r.expectWorking("sell 15")
				r.expectEvents()
				r.expectHealthy()
				r.wantTargets()
				r.do(func(c *strategy.Context) { c.Cancel(a.stop) })
				r.expect(stock(0), soon, "holds 15")
			})
		})
	}
}

// expectWorkingStops compares the stop orders that the strategy has not cancelled.
func (r *overnight) expectWorkingStops(want string) {
	r.t.Helper()
	var got []string
	r.do(func(c *strategy.Context) {
		for _, w := range c.Working(stock(0)) {
			if w.StopPrice != 0 && !w.Closing {
				got = append(got, fmt.Sprint(w.Leaves, " at ", w.StopPrice))
			}
		}
	})
	if strings.Join(got, ", ") != want {
		r.t.Errorf("Working has the stops %q, want %q", got, want)
	}
}

func TestOldStopStandsInForALowerOne(t *testing.T) {
	withNight(t, alone, func(r *overnight) {
		r.begin()
		a := r.holdForAddition(true)
		r.dusk(func(c *strategy.Context) {
			a.calls("cancel buy")(c)
			c.Sell(stock(0), 15*share, strategy.StopAt(96*dollar))
		})
		r.expect(stock(0), 0, a.night)
		r.dawn(99*dollar, "holds 15, gtc sell 15 stop 96")
		r.expectEvents()
		r.expectHealthy()
	})
}

func TestCancelOfTheLastBarAwaitsTheOpenOnlyForAWaitingStop(t *testing.T) {
	tier.Long(t)
	for calls, want := range map[string]string{
		"cancel":          "holds 10",
		"cancel buy":      "holds 10",
		"cancel rest":     protected(10 * share),
		"cancel buy rest": protected(10 * share),
	} {
		t.Run(calls, func(t *testing.T) {
			withNight(t, alone, func(r *overnight) {
				r.begin()
				r.dusk(r.holdForAddition(true).calls(calls))
				r.expectToStay(stock(0), time.Minute, protected(10*share))
				r.Pass(time.Until(r.opens.Add(-15 * time.Second)))
				r.expect(stock(0), 0, want)
				r.expectEvents()
			})
		})
	}
}

func TestOldStopStaysWhileAnAdditionWaits(t *testing.T) {
	tier.Long(t)
	const twoStops = "holds 15, gtc sell 10 stop 98, gtc sell 5 stop 99"
	for calls, c := range map[string]struct {
		want   string
		events []string
	}{
		"buy resize": {protected(15 * share), nil},
		"resize buy": {protected(15 * share), nil},
		"buy move":   {afterAddition, nil},
		"buy rest":   {twoStops, nil},
		"rest buy":   {twoStops, nil},
		"buy stop":   {twoStops, nil},
	} {
		t.Run(calls, func(t *testing.T) {
			withNight(t, alone, func(r *overnight) {
				r.begin()
				a := addition{old: r.hold(true)}
				r.dusk(a.calls(calls))
				r.expectToStay(stock(0), time.Minute, protected(10*share))
				r.Pass(time.Until(r.opens.Add(20 * time.Second)))
				got := strings.Split(r.Holding(stock(0)), ", ")
				slices.Sort(got[1:])
				if got := strings.Join(got, ", "); got != c.want {
					r.t.Errorf("the venue %s, want %s", got, c.want)
				}
				r.expectEvents(c.events...)
				r.expectHealthy()
			})
		})
	}
}

func TestStopOfAnAdditionSurvivesARestart(t *testing.T) {
	tier.Long(t)
	for name, down := range map[string]func(*overnight){
		"kill": func(r *overnight) { r.Kill(n1) },
		"stop": func(r *overnight) { r.Stop(n1) },
	} {
		t.Run(name, func(t *testing.T) {
			eachAddition(t, alone, func(r *overnight, a *addition) {
				down(r)
				r.start()
				r.expectToStay(stock(0), soon, a.night)
				r.expectWorkingStops("15 at 99")
				r.dawn(100*dollar, afterAddition)
				r.expectEvents()
				r.expectHealthy()
			}, "strategies:", "orders: {keep_stops: true}\nstrategies:")
		})
	}
}

func TestStopOfAnAdditionSurvivesAFailover(t *testing.T) {
	tier.Long(t)
	eachAddition(t, []string{n1, "n2", "n3"}, func(r *overnight, a *addition) {
		r.Kill(n1)
		r.Pass(time.Minute)
		r.must(r.Fence("A1", n1))
		r.expectToStay(stock(0), 30*time.Second, a.night)
		r.dawn(100*dollar, afterAddition)
	})
}

func TestAdditionOfAMissedLastBarKeepsAStop(t *testing.T) {
	for _, oldStop := range []bool{true, false} {
		t.Run(fmt.Sprint(oldStop), func(t *testing.T) {
			withNight(t, alone, func(r *overnight) {
				r.begin()
				a := r.holdForAddition(oldStop)
				r.Kill(n1)
				r.dusk(a.calls("cancel buy stop"))
				r.start()
				r.expectToStay(stock(0), soon, a.night)
				r.dawn(100*dollar, afterAddition)
			})
		})
	}
}

func TestHeldSharesHaveAStopIfTheNodeIsDownAtTheOpen(t *testing.T) {
	tier.Long(t)
	openWithoutNode := func(r *overnight, price market.Price, want string) {
		r.Kill(n1)
		r.Pass(time.Until(r.opens.Add(time.Second)))
		r.must(r.Move("SAA", price))
		r.expect(stock(0), 0, want)
	}
	t.Run("unchanged price", func(t *testing.T) {
		eachAddition(t, alone, func(r *overnight, a *addition) {
			openWithoutNode(r, 100*dollar, a.night)
			r.Pass(6 * time.Minute)
			r.start()
			r.expect(stock(0), soon, withoutAddition)
			r.expectSent(1)
			r.expectHealthy()
		})
	})
	t.Run("gap", func(t *testing.T) {
		eachAddition(t, alone, func(r *overnight, _ *addition) {
			openWithoutNode(r, 97*dollar, "holds 0")
			r.start()
			r.expectToStay(stock(0), soon, "holds 0")
			r.expectWorking("")
			r.expectHealthy()
		})
	})
}

func TestAdditionGetsItsStopThroughACrashAtTheOpen(t *testing.T) {
	tier.Long(t)
	// The requests exchange the stops, lift the new one, buy, restore it, and make it grow.
	for request := range 6 {
		t.Run(fmt.Sprint("request ", request), func(t *testing.T) {
			eachAddition(t, alone, func(r *overnight, _ *addition) {
				r.crashAtTheOpen(request)
				r.Pass(20 * time.Second)
				r.expect(stock(0), 0, afterAddition)
				r.expectSent(2)
				r.expectHealthy()
			})
		})
	}
}

// With orders.keep_stops off, a clean shutdown cancels every stop.
func TestStopThatEndsAtNightFollowsTheAddition(t *testing.T) {
	withNight(t, alone, func(r *overnight) {
		r.begin()
		a := r.holdForAddition(false)
		r.dusk(a.calls("buy stop"))
		stop := a.stop // warm-up repeats the bar
		r.Stop(n1)
		r.start()
		r.expect(stock(0), 0, "holds 10")
		if len(r.account().Unprotected) == 0 {
			r.t.Error("the position is not listed as unprotected")
		}
		r.dawn(100*dollar, afterAddition)
		r.do(func(c *strategy.Context) { c.Cancel(stop) })
		r.expect(stock(0), soon, "holds 15")
		r.expectEvents()
	}, cancellingStops...)
}

func TestHeldSharesKeepAStopIfTheAdditionFails(t *testing.T) {
	tier.Long(t)
	purchases := func(with nodetest.Failure) func(*overnight) {
		return func(r *overnight) {
			r.Gateway.Intercept(func(q nodetest.Request) (t nodetest.Treatment) {
				if q.Kind == nodetest.NewOrder && q.Side == market.Buy {
					t.Failure = with
				}
				return t
			})
		}
	}
	fills := func(delay time.Duration, part market.Qty) func(*overnight) {
		return func(r *overnight) { r.Exchange.SetSlowFills(delay, part) }
	}
	for name, c := range map[string]struct {
		trouble func(*overnight)
		open    market.Price
		want    string
	}{
		"rejected":         {purchases(nodetest.Reject), 100 * dollar, withoutAddition},
		"lost":             {purchases(nodetest.FailBefore), 100 * dollar, withoutAddition},
		"lost reply":       {purchases(nodetest.FailAfter), 100 * dollar, afterAddition},
		"slow":             {fills(time.Second, 0), 100 * dollar, afterAddition},
		"too slow":         {fills(time.Minute, 0), 100 * dollar, withoutAddition},
		"in parts":         {fills(500*time.Millisecond, 2*share), 100 * dollar, afterAddition},
		"below the stop":   {fills(0, 0), 9850 * cent, "holds 0"},
		"below both stops": {fills(0, 0), 97 * dollar, "holds 0"},
	} {
		t.Run(name, func(t *testing.T) {
			eachAddition(t, alone, func(r *overnight, _ *addition) {
				c.trouble(r)
				r.dawn(c.open, c.want)
				r.expectToStay(stock(0), 30*time.Second, c.want)
				r.expectNoKillSwitch()
			})
		})
	}
}

func TestStrategyChangesTheStopOfAnAddition(t *testing.T) {
	tier.Long(t)
	for name, c := range map[string]struct {
		change func(*strategy.Context, *addition)
		want   string
	}{
		"Cancel":    {func(c *strategy.Context, a *addition) { c.Cancel(a.stop) }, "holds 15"},
		"CancelAll": {func(c *strategy.Context, _ *addition) { c.CancelAll() }, "holds 10"},
		"Replace": {
			func(c *strategy.Context, a *addition) { c.Replace(a.stop, strategy.Terms{Qty: 12 * share}) },
			"holds 15, gtc sell 12 stop 99",
		},
		"Target": {func(c *strategy.Context, _ *addition) { c.Target(stock(0), 10*share) }, withoutAddition},
		"the same again": {
			func(c *strategy.Context, a *addition) {
				a.old = a.stop
				a.calls("cancel buy stop")(c)
			},
			afterAddition,
		},
	} {
		t.Run(name, func(t *testing.T) {
			eachAddition(t, alone, func(r *overnight, a *addition) {
				r.do(func(x *strategy.Context) { c.change(x, a) })
				if strings.Contains(c.want, "stop") {
					r.expectToStay(stock(0), soon, a.night)
				}
				r.Pass(time.Second)
				r.Kill(n1)
				r.start()
				r.dawn(100*dollar, c.want)
				r.expectHealthy()
			})
		})
	}
}

func TestStopWithAPendingCancelDoesNotReturnAfterARestart(t *testing.T) {
	withNight(t, alone, func(r *overnight) {
		r.Alpaca.DelayCancels()
		r.begin()
		r.dusk(r.holdForAddition(true).calls("cancel"))
		r.Pass(time.Until(r.opens.Add(-25 * time.Second)))
		r.Kill(n1)
		r.start()
		r.expect(stock(0), 0, protected(10*share))
		r.dawn(100*dollar, "holds 10")
		r.expectHealthy()
	})
}

func TestStopThatReversesProtectsThePositionAtNight(t *testing.T) {
	withNight(t, alone, func(r *overnight) {
		r.begin()
		a := r.holdForAddition(true)
		r.dusk(a.calls("cancel stop"))
		r.expect(stock(0), 0, a.night)
		r.expectWorkingStops("10 at 99, 5 at 99")
		r.do(func(c *strategy.Context) { c.Cancel(a.stop) })
		r.Pass(time.Until(r.opens.Add(-15 * time.Second)))
		r.expect(stock(0), 0, "holds 10")
		r.expectWorking("")
	})
}

func TestTwoStrategiesKeepTheirStopsWhileAdditionsWait(t *testing.T) {
	tier.Long(t)
	const both = "holds 20, gtc sell 10 stop 99, gtc sell 10 stop 99"
	withNight(t, alone, func(r *overnight) {
		r.begin()
		r.dusk(buyTen())
		r.dawn(100*dollar, "holds 20")
		r.nextSession()
		r.dusk(func(c *strategy.Context) { new(addition).calls("buy stop")(c) })
		r.expect(stock(0), 0, both)
		r.dawn(100*dollar, both) // Alpaca allows no purchase beside another strategy's stop
		r.expectHealthy()
	}, "bars: 1m}", "bars: 1m}, {use: overnight, name: second, bars: 1m}")
}

func TestRecordingWithWaitingOrdersReplays(t *testing.T) {
	tier.Long(t)
	withNight(t, alone, func(r *overnight) {
		dir := r.t.TempDir()
		r.Configure = func(_ *nodetest.Process, _ *nodeplan.Plan, env *node.Env) {
			env.Recordings = node.Recordings{Disk: disks.OS(), Dir: dir}
		}
		// A replay calls the handlers again, so they cannot take commands or depend on r.closes.
		first := r.closes
		r.everyBar = func(c *strategy.Context, b feeds.Bar) {
			switch end := b.End.Time(); {
			case end.Equal(first):
				buyThenStop(c)
			case end.Equal(first.Add(briefSession + briefNight)):
				a := addition{old: c.Working(stock(0))[0].Decision}
				a.calls("cancel buy stop")(c)
				c.Buy(stock(1), 5*share, strategy.StopLoss(98*dollar))
			}
		}
		r.begin()
		r.dusk(func(*strategy.Context) {})
		r.dawn(100*dollar, protected(10*share))
		r.nextSession()
		r.dusk(func(*strategy.Context) {})
		r.Stop(n1)
		r.start()
		r.dawn(100*dollar, afterAddition)
		r.expect(stock(1), 0, protected(5*share))
		r.Stop(n1)

		runs, err := replaying.Find("overnight", []string{dir})
		r.must(err)
		defs, err := strategy.Collect(r.strategies()...)
		r.must(err)
		report, err := replaying.Replay(r.t.Context(), "overnight", runs, replaying.Options{Defs: defs})
		r.must(err)
		if report.Verdict != replaying.Identical || !report.Complete || len(report.Runs) != 2 || report.Decisions < 6 {
			r.t.Errorf("want two complete runs with the same six orders:\n%s", report.Text())
		}
	}, "strategies:", "recording: {enabled: true}\norders: {keep_stops: true}\nstrategies:")
}

func TestRejectedWaitingExitsPageAndKeepTheirStops(t *testing.T) {
	withNight(t, alone, func(r *overnight) {
		r.Alerts = true
		r.begin()
		r.hold(true)
		r.target(stock(1), 10*share)
		r.dusk(func(c *strategy.Context) {
			sellTen(c)
			c.Sell(stock(1), 10*share)
		})
		r.rejectFor(time.Until(r.opens) + soon)
		r.dawn(100*dollar, protected(10*share))
		r.expectNoKillSwitch()
		r.expectEvents("rejected sell 10 venue", "rejected sell 10 venue")
		r.wantTargets("unreached exit -10 rejected", "unreached exit -10 rejected")
		r.Pass(time.Minute)
		firing, _, _ := r.node().Alerts.Alerts()
		pages := slices.DeleteFunc(firing, func(a slo.Alert) bool { return a.Severity != "page" })
		other := slices.ContainsFunc(pages, func(a slo.Alert) bool {
			return a.Name != "FailshutExitUnreached" || !strings.Contains(a.Summary, "orders are not accepted now")
		})
		if len(pages) != 2 || other {
			r.t.Errorf("the pages are %+v, want one for each exit, with the venue's text", pages)
		}
	}, "  first_open: auto\n", "  first_open: auto\n  limits: [{scope: +/*/*, max_repeat_rejects: 1}]\n")
}
