package daemon_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/strategy"
)

// expectAlerting checks the targets that raise an alert.
func (r *absentee) expectAlerting(want ...string) {
	r.t.Helper()
	var got []string
	for _, x := range r.Owner("A1").Admin.Status().Accounts[0].Targets.Unreached {
		if x.Alert {
			got = append(got, strings.Join([]string{x.Kind, string(x.Symbol), x.Remainder.String(), x.Reason}, " "))
		}
	}
	if !slices.Equal(got, want) {
		r.t.Fatalf("the alerting targets are %q, want %q", got, want)
	}
}

func TestLostTimerPagesWhenItIsDue(t *testing.T) {
	const page = "exit SAA -10 timer_lost"
	after := func(c *strategy.Context) { c.After("exit", 4*time.Minute) }
	every := func(c *strategy.Context) { c.Every("exit", 4*time.Minute) }
	by := func(commands ...func(*strategy.Context)) func(*absentee) {
		return func(r *absentee) {
			for _, f := range commands {
				r.do(f)
				r.Pass(2 * time.Second)
			}
		}
	}
	for name, c := range map[string]struct {
		use   string
		set   func(*strategy.Context)
		then  func(*absentee)
		holds string
		pages []string
	}{
		"after":            {"plain", after, by(), "holds 10", []string{page}},
		"every":            {"plain", every, by(), "holds 10", []string{page}},
		"second restart":   {"plain", after, func(r *absentee) { r.Kill(n1); r.resume("holds 10") }, "holds 10", []string{page}},
		"set again":        {"plain", after, by(func(c *strategy.Context) { c.After("exit", time.Minute) }), "holds 0", nil},
		"stopped":          {"plain", after, by(func(c *strategy.Context) { c.Stop("exit") }), "holds 10", nil},
		"closed":           {"plain", after, by(selling(10)), "holds 0", nil},
		"a later position": {"plain", after, by(selling(10), buying(5)), "holds 5", nil},
		"a later position and restart": {"plain", after, func(r *absentee) {
			by(selling(10), buying(5))(r)
			r.Kill(n1)
			r.resume("holds 5")
		}, "holds 5", nil},
		"saved state": {"saved", after, by(), "holds 0", nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runAbsentee(t, c.use, []string{n1}, func(r *absentee) {
				r.timer = selling(10)
				r.begin(buying(10), c.set)
				r.print(2, 15, 100)
				r.resume("holds 10")
				c.then(r)
				r.at(4, 55)
				r.expectAlerting()
				r.at(5, 10)
				r.expect(stock(0), 0, c.holds)
				r.expectAlerting(c.pages...)
			})
		})
	}
}

func TestPageForALostTimerLastsUntilItsCauseEnds(t *testing.T) {
	for name, end := range map[string]func(*absentee){
		"sale":    func(r *absentee) { r.do(selling(10)) },
		"flatten": func(r *absentee) { r.flatten() },
		"stop and start": func(r *absentee) {
			r.stopStrategy("absentee")
			r.startStrategy("absentee")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runAbsentee(t, "plain", []string{n1}, func(r *absentee) {
				r.begin(buying(10), func(c *strategy.Context) { c.After("exit", time.Minute) })
				r.resume("holds 10")
				r.at(18, 0)
				r.Kill(n1)
				r.resume("holds 10")
				r.do(func(c *strategy.Context) { c.Target(stock(0), 10*share) })
				r.Pass(time.Second)
				r.expectAlerting("exit SAA -10 timer_lost")
				end(r)
				r.Pass(5 * time.Second)
				r.expectAlerting()
				r.Kill(n1)
				r.start()
				r.Pass(time.Minute)
				r.expectAlerting()
			})
		})
	}
}

func TestLostTimerPagesOnTheNewOwner(t *testing.T) {
	t.Parallel()
	runAbsentee(t, "plain", []string{n1, "n2", "n3"}, func(r *absentee) {
		r.begin(buying(10), selling(10, strategy.StopAt(95*dollar)), func(c *strategy.Context) {
			c.After("exit", 3*time.Minute)
		})
		r.print(2, 15, 100)
		r.resume("holds 10, gtc sell 10 stop 95")
		r.at(5, 10)
		r.expectAlerting("exit SAA -10 timer_lost")
		r.expect(stock(0), 0, "holds 10, gtc sell 10 stop 95")
	})
}

func TestLostTimerPagesForAnEntryThatFillsAfterTheRestart(t *testing.T) {
	for name, minute := range map[string]int{"before it is due": 3, "after it is due": 7} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runAbsentee(t, "plain", []string{n1}, func(r *absentee) {
				r.begin(func(c *strategy.Context) {
					c.Buy(stock(0), 10*share, strategy.Limit(98*dollar))
					c.After("exit", 4*time.Minute)
				})
				r.print(2, 15, 100)
				r.resume("holds 0, gtc buy 10 limit 98")
				r.print(minute, 15, 97)
				r.at(minute+2, 10)
				r.expectAlerting("exit SAA -10 timer_lost")
			})
		})
	}
}

func TestLostTimerPagesOnceWhileAnEntryFillsInParts(t *testing.T) {
	t.Parallel()
	runAbsentee(t, "plain", []string{n1}, func(r *absentee) {
		r.begin(func(c *strategy.Context) {
			c.Buy(stock(0), 10*share, strategy.Limit(98*dollar))
			c.Buy(stock(0), 5*share, strategy.Limit(96*dollar))
			c.After("exit", 4*time.Minute)
		})
		r.print(2, 15, 100)
		r.resume("holds 0, gtc buy 10 limit 98, gtc buy 5 limit 96")
		r.print(3, 15, 97)
		r.at(5, 10)
		r.expectAlerting("exit SAA -10 timer_lost")
		r.print(6, 15, 95)
		r.at(8, 10)
		if n := r.Log.Count("may have missed its exit"); n != 1 {
			t.Errorf("the lost timer was logged %d times, want once", n)
		}
	})
}

func TestLostTimerPagesBesideATakeProfit(t *testing.T) {
	t.Parallel()
	runAbsentee(t, "plain", []string{n1}, func(r *absentee) {
		r.begin(buying(10), func(c *strategy.Context) {
			c.Target(stock(0), 0, strategy.At(102*dollar))
			c.After("exit", 4*time.Minute)
		})
		r.print(2, 15, 100)
		r.resume("holds 10, day sell 10 limit 102")
		r.at(5, 10)
		r.expectAlerting("exit SAA -10 timer_lost")
	})
}

func TestLostTimerThatIsDueAtNightPagesAfterTheOpen(t *testing.T) {
	withNight(t, alone, func(r *overnight) {
		r.begin()
		r.hold(false)
		r.do(func(c *strategy.Context) { c.After("exit", time.Minute) })
		r.dusk(func(*strategy.Context) {})
		r.Kill(n1)
		r.start()
		r.dawn(100*dollar, "holds 10")
		r.wantTargets()
		r.Pass(45 * time.Second)
		r.wantTargets("unreached exit -10 timer_lost")
		r.target(stock(0), 0)
		r.wantTargets()
	})
}

// The handler has lost the stop's price with its fields.
func TestStopOfAnInterruptedMoveReturnsWhileBarsAreOverdue(t *testing.T) {
	t.Parallel()
	runAbsentee(t, "plain", []string{n1}, func(r *absentee) {
		r.timer = func(*strategy.Context) {}
		r.begin(buying(10), selling(10, strategy.StopAt(95*dollar)), func(c *strategy.Context) {
			c.CancelAll()
			c.After("move", time.Minute)
		})
		r.failBars.Store(true)
		r.print(2, 15, 100)
		r.Start(n1)
		r.Pass(50 * time.Second)
		r.expect(stock(0), 0, "holds 10, gtc sell 10 stop 95")
		r.failBars.Store(false)
		r.Pass(2 * time.Minute)
		r.expect(stock(0), 0, "holds 10, gtc sell 10 stop 95")
		r.expectOrders(3)
	})
}

func TestMoveOfAStopFollowsItsPostponedTimer(t *testing.T) {
	t.Parallel()
	runAbsentee(t, "plain", []string{n1}, func(r *absentee) {
		r.begin(buying(10), selling(10, strategy.StopAt(95*dollar)), func(c *strategy.Context) {
			c.CancelAll()
			c.After("move", time.Minute)
		}, func(c *strategy.Context) { c.After("move", 2*time.Minute) })
		r.print(2, 15, 100)
		r.resume("holds 10, gtc sell 10 stop 95")
	})
}
