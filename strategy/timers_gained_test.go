package strategy_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

func TestTimerFromBeforeSavedStateOnlyExitsAfterFurtherRestarts(t *testing.T) {
	for name, c := range map[string]struct {
		target   market.Qty
		setAgain bool
		want     func(direction) []string
	}{
		"entry":     {20, false, func(direction) []string { return nil }},
		"exit":      {4, false, func(d direction) []string { return []string{d.exitOf(6)} }},
		"set again": {20, true, func(d direction) []string { return []string{d.entryOf(10)} }},
	} {
		longAndShort(t, name, func(t *testing.T, d direction) {
			r := newRestartRig(t, time.Minute, false)
			calls := 0
			r.handleTimers(func(x *strategy.Context, _ strategy.Timer) {
				calls++
				x.Target(acme, c.target*market.Unit*d.sign)
			})
			r.u.onBar = func(x *strategy.Context, _ feeds.Bar) error {
				if !x.WarmingUp() {
					x.After("timer", 200*time.Second)
				}
				return nil
			}
			r.hold(10 * d.sign)
			r.quoteAt(50)
			r.up(0)
			r.print(10, acme, 50)
			r.kill(65)
			r.saves = true
			r.up(70)
			if c.setAgain {
				r.print(75, acme, 50)
			}
			for _, second := range []int{130, 140} {
				r.kill(second)
				r.up(second + 1)
			}
			r.until(321)
			r.wantSuspensions()
			r.wantOrders(c.want(d)...)
			if calls != 1 {
				t.Errorf("the timer has fired %d times, want once", calls)
			}
		})
	}
}
