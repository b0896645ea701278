package strategy_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/strategy"
)

type timerCounter struct {
	savedWatcher
	calls *int
}

func (u timerCounter) OnTimer(*strategy.Context, strategy.Timer) error {
	*u.calls++
	return nil
}

func TestLostTimerStaysLostWhenLaterStateIsRestored(t *testing.T) {
	for discard, want := range map[bool]int{false: 1, true: 0} {
		r := newRestartRig(t, time.Minute, true)
		calls := 0
		r.u.onBar = func(c *strategy.Context, _ feeds.Bar) error {
			c.After("enter", 10*time.Minute)
			return nil
		}
		r.wrap = func(u *watcher) any { return timerCounter{savedWatcher{u}, &calls} }
		r.up(0)
		r.printBars(0)
		r.kill(63)
		r.u.onBar = nil
		if discard {
			delete(r.log.entries, commit.State)
		}
		r.up(70)
		r.kill(80)
		r.up(90)
		r.until(900)
		if calls != want {
			t.Errorf("state discarded: %t; the timer fired %d times, want %d", discard, calls, want)
		}
	}
}
