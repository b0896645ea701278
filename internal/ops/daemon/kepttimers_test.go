package daemon_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/strategy"
)

func TestExitTimerThatIsDueAtNightSellsAtTheOpenAfterARestart(t *testing.T) {
	withNight(t, alone, func(r *overnight) {
		r.begin()
		r.hold(false)
		r.do(func(c *strategy.Context) { c.After("exit", time.Minute) })
		r.dusk(func(*strategy.Context) {})
		r.Kill(n1)
		r.start()
		r.dawn(100*dollar, "holds 0")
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
		r.timer = func(*strategy.Context) {}
		r.begin(buying(10), selling(10, strategy.StopAt(95*dollar)), func(c *strategy.Context) {
			c.CancelAll()
			c.After("move", time.Minute)
		}, func(c *strategy.Context) { c.After("move", 2*time.Minute) })
		r.print(2, 15, 100)
		r.resume("holds 10")
		r.at(3, 10)
		r.expect(stock(0), 0, "holds 10, gtc sell 10 stop 95")
	})
}
