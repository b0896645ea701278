package strategy_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/strategy"
)

const maxTimers = 10_000

// startWithAllTimers starts a strategy whose timers "0" to "9999" are due in an hour.
func startWithAllTimers(t *testing.T, onTrade func(*strategy.Context)) *rig {
	t.Helper()
	r, u := newRig(t, nil), &trader{}
	u.start = func(c *strategy.Context, _ strategy.Start) error {
		for n := range maxTimers {
			c.After(strconv.Itoa(n), time.Hour)
		}
		return nil
	}
	u.trade = func(c *strategy.Context, _ feeds.Trade) error {
		c.Place(buy(acme))
		onTrade(c)
		return nil
	}
	r.start(u, strategy.State{})
	return r
}

func (r *rig) sendTrade() {
	strategy.Inlet(r.to, 0, r.cfg.Contracts, strategy.Needs{Trades: true}).Trade(trade(acme, 1))
	r.settle()
}

func TestTimerBeyondTheBoundFailsItsHandler(t *testing.T) {
	for name, set := range map[string]func(*strategy.Context){
		"After":   func(c *strategy.Context) { c.After("exit", time.Minute) },
		"At":      func(c *strategy.Context) { c.At("exit", c.Now().Add(time.Minute)) },
		"Every":   func(c *strategy.Context) { c.Every("exit", time.Minute) },
		"AtClose": func(c *strategy.Context) { c.AtClose("exit", 0) },
	} {
		t.Run(name, func(t *testing.T) {
			r := startWithAllTimers(t, set)
			r.sendTrade()
			const want = `set timer "exit": at most 10000 timers may be pending`
			if got := fmt.Sprint(r.exits); !strings.Contains(got, want) || len(r.desk.placed) > 0 {
				t.Errorf("exits %.300s after %d orders, want %q and no order", got, len(r.desk.placed), want)
			}
		})
	}
}

func TestOnlyPendingTimersCountTowardsTheBound(t *testing.T) {
	for name, c := range map[string]struct {
		after time.Duration
		set   func(*strategy.Context)
	}{
		"replaced": {0, func(c *strategy.Context) { c.After("7", time.Minute) }},
		"fired":    {time.Hour, func(c *strategy.Context) { c.After("exit", time.Minute) }},
		"stopped": {0, func(c *strategy.Context) {
			c.Stop("7")
			c.After("exit", time.Minute)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			r := startWithAllTimers(t, c.set)
			r.pass(c.after)
			r.sendTrade()
			if len(r.exits) > 0 || len(r.desk.placed) != 1 {
				t.Errorf("exits %v after %d orders, want one order and no exit", r.exits, len(r.desk.placed))
			}
		})
	}
}

func TestStoredTimersBeyondTheBoundFireAndSetTheirSuccessors(t *testing.T) {
	const stored = maxTimers + 50
	r := newRestartRig(t, time.Minute, true)
	calls := 0
	r.handleTimers(func(c *strategy.Context, timer strategy.Timer) {
		calls++
		if !strings.HasPrefix(timer.Key, "next") {
			c.After("next "+timer.Key, time.Minute)
		}
	})
	r.u.onBar = func(c *strategy.Context, _ feeds.Bar) error {
		c.After("0", 200*time.Second)
		return nil
	}
	r.up(0)
	r.print(10, acme, 50)
	r.kill(65)
	for n := range stored {
		r.log.entries[commit.Timers+strconv.Itoa(n)] = r.log.entries[commit.Timers+"0"]
	}
	r.up(70)
	r.until(400)
	if calls != 2*stored || r.isDown() {
		t.Errorf("%d calls, exits %v; want %d calls in a run that goes on", calls, r.exits, 2*stored)
	}
}
