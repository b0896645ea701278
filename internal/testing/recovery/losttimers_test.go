package recovery

import (
	"fmt"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// expectLost checks the remainders of the exits that page for a lost timer.
func (r *rig) expectLost(want ...string) {
	r.t.Helper()
	var got []string
	for _, x := range r.Owner("A1").Admin.Status().Accounts[0].Targets.Unreached {
		if x.Alert && x.Kind == "exit" && x.Reason == "timer_lost" {
			got = append(got, x.Remainder.String())
		}
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		r.t.Fatalf("the lost exits are %q, want %q", got, want)
	}
}

func (r *rig) sellNothing(c *strategy.Context) { c.Sell(r.i, 0) }
func (r *rig) idle(*strategy.Context)          {}

func TestTimerThatHasLostItsQuantityPagesUntilThePositionIsClosed(t *testing.T) {
	run(t, append([]setup{{"Alpaca", "plain", 3}}, stateless...), func(r *rig) {
		r.afterPurchase(2 * time.Minute)
		r.timer = r.sellNothing
		r.bars[4] = r.exit
		r.begin(r.enter, protected)
		r.downUntil(2, 15)
		r.at(2, 58)
		r.expectLost()
		r.expect(3, 40, protected)
		if !r.alerts("FailshutExitUnreached") {
			r.t.Error("nothing pages")
		}
		if len(r.Members) == 1 {
			r.downUntil(3, 45)
		}
		r.print(4, 30, 100)
		r.expectLost("-10")
		r.expect(5, 10, "holds 0")
		r.expectLost()
		r.expectExactReplay()
	})
}

func TestTimerPagesAfterARestartOnlyIfItRequestsNoExit(t *testing.T) {
	type context = strategy.Context
	again := func(_ *rig, c *context) { c.After("timer", 5*time.Second) }
	cancel := func(_ *rig, c *context) { c.CancelAll() }
	target := func(r *rig, c *context) { c.Target(r.i, ten/2) }
	stop := func(r *rig, c *context) { c.Sell(r.i, ten, strategy.StopAt(95*dollar)) }
	retry := func(r *rig, c *context) {
		r.sellNothing(c)
		again(r, c)
	}
	for name, c := range map[string]struct {
		timer func(*rig, *context)
		holds string
		lost  []string
	}{
		"nothing":     {(*rig).idle, "holds 10", []string{"-10"}},
		"cancel":      {cancel, "holds 10", []string{"-10"}},
		"empty retry": {retry, "holds 10", []string{"-10"}},
		"poll":        {again, "holds 10", []string{"-10"}},
		"sale":        {(*rig).sellTwo, "holds 8", nil},
		"target":      {target, "holds 5", nil},
		"stop":        {stop, protected, nil},
	} {
		for when, second := range map[string]int{"on time": 15, "overdue": 35} {
			t.Run(name+" "+when, func(t *testing.T) {
				run(t, []setup{alpaca}, func(r *rig) {
					r.afterPurchase(30 * time.Second)
					r.timer = func(x *context) { c.timer(r, x) }
					r.begin(r.buy, "holds 10")
					r.downUntil(1, second)
					r.expect(1, 50, c.holds)
					r.expectLost(c.lost...)
				})
			})
		}
	}
}

func TestIdleTimerPagesOnlyForAShortFromBeforeTheRestart(t *testing.T) {
	for name, lost := range map[string][]string{"kept": {"10"}, "replaced": nil} {
		t.Run(name, func(t *testing.T) {
			run(t, []setup{alpaca}, func(r *rig) {
				short := func(c *strategy.Context) { c.Target(r.i, -ten) }
				r.timer = r.idle
				r.fill = func(c *strategy.Context, f strategy.Fill) {
					if f.Side == market.Buy {
						short(c)
					} else if c.Now().Sub(r.begins) < 2*time.Minute {
						c.After("timer", 80*time.Second)
					}
				}
				if lost == nil {
					r.bars[1] = r.exit
				}
				r.begin(short, "holds -10")
				r.downUntil(1, 20)
				r.expect(2, 30, "holds -10")
				r.expectLost(lost...)
			})
		})
	}
}
