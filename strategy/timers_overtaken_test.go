package strategy_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy"
)

// timerWatcher is a watcher with a timer handler.
type timerWatcher struct {
	*watcher
	onTimer func(*strategy.Context, strategy.Timer)
}

func (u timerWatcher) OnTimer(c *strategy.Context, t strategy.Timer) error {
	u.onTimer(c, t)
	return nil
}

type savedTimerWatcher struct{ timerWatcher }

func (savedTimerWatcher) Snapshot() ([]byte, error) { return []byte("{}"), nil }
func (savedTimerWatcher) Restore([]byte) error      { return nil }

// handleTimers gives the strategy a timer handler. It has saved state while r.saves is set.
func (r *restartRig) handleTimers(f func(*strategy.Context, strategy.Timer)) {
	r.wrap = func(u *watcher) any {
		if r.saves {
			return savedTimerWatcher{timerWatcher{u, f}}
		}
		return timerWatcher{u, f}
	}
}

// direction is that of a position.
type direction struct {
	sign        market.Qty
	enter, exit market.Side
}

func (d direction) order(c *strategy.Context, side market.Side, shares market.Qty) {
	if side == market.Buy {
		c.Buy(acme, shares*market.Unit)
	} else {
		c.Sell(acme, shares*market.Unit)
	}
}

func (d direction) entryOf(shares int) string { return fmt.Sprint(d.enter, " ", shares) }
func (d direction) exitOf(shares int) string  { return fmt.Sprint(d.exit, " ", shares) }

func longAndShort(t *testing.T, name string, test func(*testing.T, direction)) {
	t.Run(name+" long", func(t *testing.T) { test(t, direction{1, market.Buy, market.Sell}) })
	t.Run(name+" short", func(t *testing.T) { test(t, direction{-1, market.Sell, market.Buy}) })
}

// newTimeoutRig holds 30 shares, and exits 5 if it has no bar for 65 seconds. That timer fires at
// second 125, while the bar that ends at 120 is withheld.
func newTimeoutRig(t *testing.T, d direction, saves bool) *restartRig {
	r := newRestartRig(t, time.Minute, saves)
	r.cfg.Backfill = r
	r.handleTimers(func(c *strategy.Context, timer strategy.Timer) {
		if timer.Key == "exit" {
			d.order(c, d.exit, 5)
		} else {
			c.Stop("exit")
		}
	})
	r.u.onBar = func(c *strategy.Context, _ feeds.Bar) error {
		c.After("exit", 65*time.Second)
		return nil
	}
	r.hold(30 * d.sign)
	r.quoteAt(50)
	r.up(0)
	r.print(10, acme, 50)
	return r
}

func (r *restartRig) loseFeed() {
	r.print(70, acme, 50)
	r.feedIs(71, feeds.Down)
}

func TestTimerThatFiresInAnOutageIsNotSetAgainByAnEarlierBar(t *testing.T) {
	for name, resume := range map[string]func(*restartRig){
		"bar may trade": func(r *restartRig) { r.feedIs(130, feeds.Live) },
		"bar is old":    func(r *restartRig) { r.feedIs(250, feeds.Live) },
		"restart": func(r *restartRig) {
			r.kill(130)
			r.up(250)
		},
	} {
		for _, saves := range []bool{false, true} {
			longAndShort(t, fmt.Sprint(name, " saves=", saves), func(t *testing.T, d direction) {
				r := newTimeoutRig(t, d, saves)
				r.loseFeed()
				r.until(126)
				r.filled(0)
				r.hold(25 * d.sign)
				resume(r)
				r.until(400)
				r.wantOrders(d.exitOf(5))
			})
		}
	}
}

func TestTimerFiresOnceIfARestartPrecedesTheReportOfAnOutage(t *testing.T) {
	for _, saves := range []bool{false, true} {
		longAndShort(t, fmt.Sprint("saves=", saves), func(t *testing.T, d direction) {
			r := newTimeoutRig(t, d, saves)
			r.printUnseen(70, acme, 50)
			r.until(126)
			r.filled(0)
			r.hold(25 * d.sign)
			r.kill(130)
			r.up(140)
			r.until(400)
			r.wantOrders(d.exitOf(5))
		})
	}
}

func TestTimerThatRequestsNothingInAnOutageIsSetAgainByAnEarlierBar(t *testing.T) {
	longAndShort(t, "", func(t *testing.T, d direction) {
		r := newTimeoutRig(t, d, false)
		wantsExit := false
		r.kill(11)
		r.handleTimers(func(c *strategy.Context, _ strategy.Timer) {
			if wantsExit {
				d.order(c, d.exit, 5)
			}
		})
		r.up(12)
		r.u.onBar = func(c *strategy.Context, b feeds.Bar) error {
			wantsExit = b.End == r.stamp(120)
			c.After("check", 65*time.Second)
			return nil
		}
		r.loseFeed()
		r.feedIs(130, feeds.Live)
		r.until(400)
		r.wantOrders(d.exitOf(5))
	})
}

func TestTimerThatFiresWhileBarsAreOverdueIsNotSetAgainByAnEarlierBar(t *testing.T) {
	longAndShort(t, "", func(t *testing.T, d direction) {
		r := newTimeoutRig(t, d, true)
		r.kill(65)
		r.printUnseen(70, acme, 50)
		r.cfg.Backfill = overdueWhileSlow{r}
		r.slow = true
		r.up(122)
		r.until(130)
		r.filled(0)
		r.slow = false
		r.until(400)
		r.wantOrders(d.exitOf(5))
	})
}

type overdueWhileSlow struct{ *restartRig }

func (s overdueWhileSlow) Overdue() bool { return s.slow }

func TestTimerThatIsStoppedInAnOutageIsNotSetAgainByAnEarlierBar(t *testing.T) {
	longAndShort(t, "", func(t *testing.T, d direction) {
		r := newTimeoutRig(t, d, false)
		r.u.onBar = func(c *strategy.Context, b feeds.Bar) error {
			c.After("exit", 65*time.Second)
			if b.End == r.stamp(60) {
				c.After("stop", 62*time.Second)
			}
			return nil
		}
		r.loseFeed()
		r.feedIs(250, feeds.Live)
		r.until(400)
		r.wantOrders()
	})
}

func TestStopWithoutATimerLetsAnEarlierBarSetIt(t *testing.T) {
	longAndShort(t, "", func(t *testing.T, d direction) {
		r := newTimeoutRig(t, d, false)
		r.u.onBar = func(c *strategy.Context, b feeds.Bar) error {
			if b.End == r.stamp(60) {
				c.After("stop", 62*time.Second)
			} else {
				c.After("exit", 65*time.Second)
			}
			return nil
		}
		r.loseFeed()
		r.feedIs(250, feeds.Live)
		r.until(400)
		r.wantOrders(d.exitOf(5))
	})
}

func TestWithheldBarThatCancelsTheStopKeepsItsTimer(t *testing.T) {
	longAndShort(t, "", func(t *testing.T, d direction) {
		r := newTimeoutRig(t, d, false)
		calls := 0
		r.kill(11)
		r.handleTimers(func(*strategy.Context, strategy.Timer) { calls++ })
		r.up(12)
		var stop strategy.Decision
		r.u.onBar = func(c *strategy.Context, b feeds.Bar) error {
			c.After("protect", 65*time.Second)
			switch {
			case b.End == r.stamp(120):
				c.Cancel(stop)
			case d.sign > 0:
				stop = c.Sell(acme, 30*market.Unit, strategy.StopAt(45e9))
			default:
				stop = c.Buy(acme, 30*market.Unit, strategy.StopAt(55e9))
			}
			return nil
		}
		r.loseFeed()
		accepted := r.of(0, orders.EventAccepted)
		accepted.StopPrice = r.desk.placed[0].StopPrice
		r.event(accepted)
		r.feedIs(130, feeds.Live)
		r.until(400)
		if calls != 2 {
			t.Errorf("the timer has fired %d times, want also once after the cancel", calls)
		}
	})
}

func TestBarAfterTheFiringSetsTheTimerAgain(t *testing.T) {
	longAndShort(t, "", func(t *testing.T, d direction) {
		r := newTimeoutRig(t, d, false)
		r.loseFeed()
		r.until(126)
		r.filled(0)
		r.printUnseen(130, acme, 50)
		r.feedIs(250, feeds.Live)
		r.until(400)
		r.wantOrders(d.exitOf(5), d.exitOf(5))
	})
}

func TestWithheldBarThatEntersKeepsItsExitTimer(t *testing.T) {
	for name, enter := range map[string]func(*strategy.Context, direction){
		"order":  func(c *strategy.Context, d direction) { d.order(c, d.enter, 7) },
		"target": func(c *strategy.Context, d direction) { c.Target(acme, 37*market.Unit*d.sign) },
	} {
		longAndShort(t, name, func(t *testing.T, d direction) {
			r := newTimeoutRig(t, d, false)
			calls := 0
			r.kill(11)
			r.handleTimers(func(*strategy.Context, strategy.Timer) { calls++ })
			r.up(12)
			r.u.onBar = func(c *strategy.Context, b feeds.Bar) error {
				c.After("exit", 65*time.Second)
				if b.End == r.stamp(120) {
					enter(c, d)
				}
				return nil
			}
			r.loseFeed()
			r.feedIs(130, feeds.Live)
			r.until(131)
			r.wantOrders(d.entryOf(7))
			r.filled(0)
			r.until(400)
			if calls != 2 {
				t.Errorf("the timer has fired %d times, want once for each position", calls)
			}
		})
	}
}
