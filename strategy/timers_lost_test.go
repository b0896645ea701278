package strategy_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// fillKeeper has plain fields that only OnFill sets.
type fillKeeper struct {
	*watcher
	onTimer func(*fillKeeper, *strategy.Context)

	filled market.Qty // in shares
	holds  bool
}

func (u *fillKeeper) OnFill(_ *strategy.Context, f strategy.Fill) error {
	u.filled += f.Qty / market.Unit
	u.holds = true
	return nil
}

func (u *fillKeeper) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	u.onTimer(u, c)
	return nil
}

// barKeeper handles no order events, so the replay of bars rebuilds all its fields.
type barKeeper struct{ w *watcher }

func (u barKeeper) OnBar(c *strategy.Context, b feeds.Bar) error    { return u.w.OnBar(c, b) }
func (u barKeeper) OnTimer(*strategy.Context, strategy.Timer) error { return nil }

// countLostTimers returns the number of pages for lost timers.
func (r *restartRig) countLostTimers() *int {
	pages := new(int)
	r.cfg.Events.Target = func(_ string, s strategy.TargetStatus) {
		if s.Reason == "timer_lost" && s.State == strategy.TargetUnreached {
			*pages++
		}
	}
	return pages
}

func TestTimerThatABarSetsAgainPagesIfItsFieldsMayBeLost(t *testing.T) {
	type context = strategy.Context
	keeper := func(f func(*fillKeeper, *context, direction)) func(*watcher, direction) any {
		return func(w *watcher, d direction) any {
			return &fillKeeper{watcher: w, onTimer: func(u *fillKeeper, c *context) { f(u, c, d) }}
		}
	}
	for name, c := range map[string]struct {
		user          func(*watcher, direction) any
		pages, orders int
	}{
		"empty order": {keeper(func(u *fillKeeper, c *context, d direction) { d.order(c, d.exit, u.filled) }), 1, 0},
		"guarded order": {keeper(func(u *fillKeeper, c *context, d direction) {
			if u.holds {
				d.order(c, d.exit, 10)
			}
		}), 1, 0},
		"exit of the position": {keeper(func(_ *fillKeeper, c *context, _ direction) { c.Target(acme, 0) }), 0, 1},
		"no order handlers":    {func(w *watcher, _ direction) any { return barKeeper{w} }, 0, 0},
	} {
		for when, restart := range map[string]int{"on time": 70, "overdue": 110} {
			longAndShort(t, name+" "+when, func(t *testing.T, d direction) {
				r := newRestartRig(t, time.Minute, false)
				r.wrap = func(w *watcher) any { return c.user(w, d) }
				pages := r.countLostTimers()
				r.u.onBar = func(c *context, _ feeds.Bar) error {
					d.order(c, d.enter, 10)
					c.After("exit", 40*time.Second)
					return nil
				}
				r.quoteAt(50)
				r.up(0)
				r.print(10, acme, 50)
				r.until(61)
				r.filled(0)
				r.kill(65)
				r.hold(10 * d.sign)
				r.up(restart)
				r.until(115)
				if exits := len(r.desk.placed) - 1; *pages != c.pages || exits != c.orders {
					t.Errorf("%d pages and %d exits, want %d and %d", *pages, exits, c.pages, c.orders)
				}
			})
		}
	}
}

func TestSessionTimerPagesForAnEmptyExitAfterARestart(t *testing.T) {
	longAndShort(t, "", func(t *testing.T, d direction) {
		r := newRestartRig(t, time.Minute, false)
		r.handleTimers(func(c *strategy.Context, _ strategy.Timer) { d.order(c, d.exit, 0) })
		pages := r.countLostTimers()
		r.u.onBar = func(c *strategy.Context, _ feeds.Bar) error {
			c.AtClose("exit", -time.Hour)
			return nil
		}
		r.hold(10 * d.sign)
		r.up(0)
		r.print(10, acme, 50)
		r.kill(65)
		r.up(70)
		r.until(daySeconds)
		if *pages != 1 {
			t.Errorf("%d pages, want 1", *pages)
		}
	})
}
