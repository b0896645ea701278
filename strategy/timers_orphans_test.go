package strategy_test

import (
	"encoding/binary"
	"maps"
	"strconv"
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

type statelessTimerCounter struct {
	*watcher
	calls *int
}

func (u statelessTimerCounter) OnTimer(*strategy.Context, strategy.Timer) error {
	*u.calls++
	return nil
}

func TestTimerThatAnEarlierReleaseHasDroppedFiresOnce(t *testing.T) {
	r := newRestartRig(t, time.Minute, false)
	calls := 0
	r.wrap = func(u *watcher) any { return statelessTimerCounter{u, &calls} }
	r.log.entries[commit.LostTimers+"exit"] = append(binary.AppendVarint(nil, int64(r.stamp(50))), 0, 0, 0)
	for n, want := range []int{0, 1, 1} {
		r.up(40 * n)
		r.kill(40*n + 30)
		if calls != want {
			t.Errorf("after run %d the timer has fired %d times, want %d", n+1, calls, want)
		}
	}
	r.wantSuspensions()
}

func TestKeysOfEndedTimersAreBounded(t *testing.T) {
	r := newRestartRig(t, time.Minute, false)
	r.u.onBar = func(c *strategy.Context, _ feeds.Bar) error {
		for n := range 1500 {
			c.Stop(strconv.Itoa(n))
		}
		return nil
	}
	r.up(0)
	r.printBars(0)
	r.until(70)
	maps.DeleteFunc(r.log.entries, func(key string, _ []byte) bool { return !commit.IsTimer(key) })
	if got := len(r.log.entries); got != 1024 {
		t.Errorf("%d keys are stored, want 1024", got)
	}
}

func TestIdleTimerOfOneInstrumentLeavesAnotherToItsOwnTimer(t *testing.T) {
	r := newRestartRig(t, time.Minute, false)
	calls, pages := 0, 0
	r.wrap = func(u *watcher) any { return statelessTimerCounter{u, &calls} }
	r.cfg.Events.Target = func(_ string, s strategy.TargetStatus) {
		if s.Reason == "timer_lost" {
			pages++
		}
	}
	r.u.onBar = func(c *strategy.Context, _ feeds.Bar) error {
		c.After("exit/BOLT", 20*time.Second)
		c.After("exit/ACME", 40*time.Second)
		return nil
	}
	r.hold(10)
	r.up(0)
	r.print(10, acme, 50)
	r.kill(65)
	r.u.onBar = nil
	r.up(70)
	for n, second := range []int{90, 110} {
		r.until(second)
		if calls != n+1 || pages != n {
			t.Errorf("second %d: %d calls and %d pages, want %d and %d", second, calls, pages, n+1, n)
		}
	}
}
