package strategy_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// interruptMove returns a rig whose run has ended between the cancel of a stop at 90 and its timer.
func interruptMove(t *testing.T) *restartRig {
	r := newRestartRig(t, 24*time.Hour, false)
	r.cfg.Backfill = r
	r.wrap = func(u *watcher) any { return statelessTimerCounter{u, new(int)} }
	r.hold(10)
	stop := strategy.DecisionOf(risk.Cause{9})
	r.state.Working = []strategy.Working{
		{Order: "S", Decision: stop, Instrument: acme, Side: market.Sell, Qty: 10 * market.Unit, Leaves: 10 * market.Unit, StopPrice: 90e9},
	}
	r.u.onBar = func(c *strategy.Context, _ feeds.Bar) error {
		if len(c.Working(acme)) > 0 {
			c.Cancel(stop)
			c.After("move", time.Hour)
		}
		return nil
	}
	r.up(0)
	r.daily(0, 100)
	r.kill(daySeconds + 5)
	r.state.Working = nil
	return r
}

func TestStopOfAnInterruptedMoveStaysCancelledAfterAKillSwitch(t *testing.T) {
	for mode, want := range map[risk.Mode]int{risk.ReduceOnly: 1, risk.CancelOnly: 0} {
		r := interruptMove(t)
		r.cfg.Intervention = func(market.Instrument, int64) (risk.Mode, string) { return mode, "" }
		r.up(daySeconds + 60)
		r.until(daySeconds + hourSeconds)
		if got := r.desk.placed; len(got) != want {
			t.Errorf("after a kill switch with the mode %v the orders are %+v, want %d", mode, got, want)
		}
	}
}

func TestStopOfAnInterruptedMoveFollowsASplit(t *testing.T) {
	r := interruptMove(t)
	r.splitAtTheVenue()
	r.daily(2, 51)
	r.splits = append(r.splits, twoForOne)
	r.hold(20)
	r.up(3*daySeconds + 5)
	var got []string
	for _, in := range r.desk.placed {
		got = append(got, fmt.Sprint(in.Side, " ", in.Qty, " ", in.StopPrice))
	}
	same(t, got, []string{"sell 20 45"})
}
