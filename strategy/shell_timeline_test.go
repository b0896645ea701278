package strategy_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// missedFill is a fill in ACME at 50. A time of 0 leaves it undated.
func missedFill(order byte, qty market.Qty, at market.Timestamp) orders.Event {
	e := orders.Event{
		Kind: orders.EventFill, Cause: risk.Cause{9, order}, Instrument: acme, Side: market.Buy,
		LastQty: qty * market.Unit, LastPx: 50e9, Time: at,
	}
	if qty < 0 {
		e.Side = market.Sell
		e.LastQty = -e.LastQty
	}
	return e
}

func (r *restartRig) miss(events ...orders.Event) {
	for _, e := range events {
		r.told++
		r.state.Untold = append(r.state.Untold, strategy.Untold{N: r.told, Event: e})
	}
}

func (r *restartRig) stamp(second int) market.Timestamp { return r.tradeOf(second, acme, 1).Recv }

// watchPositions returns what the bars of ACME see from now on.
func (r *restartRig) watchPositions() *[]string {
	var seen []string
	r.u.onBar = func(c *strategy.Context, b feeds.Bar) error {
		p := c.Position(acme)
		seen = append(seen, fmt.Sprint(b.Open, ": ", p.Qty, " at ", p.Avg))
		return nil
	}
	return &seen
}

func TestMissedFillsAreSortedByTimeAndUndatedOnesComeLast(t *testing.T) {
	r := newRestartRig(t, time.Minute, true)
	r.cfg.Backfill = r
	r.up(0)
	r.kill(1)
	for n := range 3 {
		r.print(5+60*n, acme, market.Price(51+n))
	}
	r.hold(7)
	r.miss(missedFill(1, 4, 0), missedFill(2, 2, r.stamp(120)), missedFill(3, 1, r.stamp(70)))
	seen := r.watchPositions()
	r.up(185)
	same(t, *seen, []string{"51: 0 at 0", "52: 1 at 50", "53: 3 at 50"})
}

func TestMissedBarsSeeThePositionFromBeforeASplit(t *testing.T) {
	r := newRestartRig(t, 24*time.Hour, true)
	r.cfg.Backfill = r
	r.hold(10)
	r.up(0)
	r.daily(0, 100, 101)
	r.u.onBar = func(*strategy.Context, feeds.Bar) error { return errPlanted } // the bar is stored, but not handled
	r.until(2*daySeconds + 5)
	r.splitAtTheVenue()
	r.daily(2, 51)
	r.splits = append(r.splits, twoForOne)
	r.hold(20)
	seen := r.watchPositions()
	r.up(3*daySeconds + 5)
	same(t, *seen, []string{"101: 10 at 100", "51: 20 at 50"})
}

// The hedge of an earlier fill has filled during the downtime too.
func TestHedgeOfAMissedFillSurvivesALaterFill(t *testing.T) {
	r := newCommitted(t, &trader{fill: func(c *strategy.Context, f strategy.Fill) error {
		if f.Instrument == bolt {
			c.Buy(acme, f.Qty)
		}
		return nil
	}}, 0)
	r.crash(time.Minute)
	leg := missedFill(1, -3, market.StampOf(r.sys.Now().Add(-50*time.Second)))
	leg.Instrument = bolt
	r.resume(2, leg, missedFill(2, 2, leg.Time+1))
	same(t, r.log.calls, []string{"buy 3 ACME at 0"})
}

func TestMissedSessionTimerPrecedesALaterFill(t *testing.T) {
	r := newCommitted(t, timed(func(c *strategy.Context) { c.AtOpen("t", 0) }, func(c *strategy.Context) {
		c.Buy(acme, market.Unit)
		c.Stop("t")
		c.AtOpen("t", 0)
	}), 30)
	r.crash(23*time.Hour + 20*time.Minute)
	r.resume(0, missedFill(1, -30, market.StampOf(r.sys.Now().Add(-time.Minute))))
	r.pass(time.Minute)
	r.wantHeard("fi", "fired t at 09:10 late true", "fill 30")
	r.wantHeard("order refused", "order refused late")
	same(t, r.log.calls, nil)
}

// The bar ends at second 60. The earlier run has handled the fill, but not the bar.
func TestMissedBarSeesAFillThatHadOvertakenIt(t *testing.T) {
	for name, c := range map[string]struct {
		qty           market.Qty
		filled, start int
		want          string
	}{
		"prompt purchase":       {5, 61, 100, "15"},
		"later purchase":        {5, 70, 100, "10"},
		"sale, with a new bar":  {-5, 61, 63, "5"},
		"sale, with an old bar": {-5, 61, 100, "10"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRestartRig(t, time.Minute, true)
			r.cfg.Backfill = r
			r.hold(10)
			r.up(0)
			r.kill(1)
			r.print(5, acme, 51)
			r.state.Executions = append(r.state.Executions, strategy.Execution{
				Order: "o", Exec: "e", Instrument: acme, Qty: c.qty * market.Unit, Price: 50e9, Time: r.stamp(c.filled),
			})
			var seen []string
			r.u.onBar = func(c *strategy.Context, _ feeds.Bar) error {
				seen = append(seen, c.Position(acme).Qty.String())
				return nil
			}
			r.up(c.start)
			same(t, seen, []string{c.want})
		})
	}
}

// A running strategy and a backtest fill a sale after the bars that end with the one that caused it.
func TestMissedExitIsNotSeenUntilALaterBar(t *testing.T) {
	for name, exit := range map[string]func(*strategy.Context){
		"target":    func(c *strategy.Context) { c.Target(acme, 0) },
		"rebalance": func(c *strategy.Context) { c.Rebalance(nil) },
		"two sales": func(c *strategy.Context) {
			c.Sell(acme, 4*market.Unit)
			c.Sell(acme, 6*market.Unit)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRestartRig(t, time.Minute, true)
			r.cfg.Backfill = r
			r.hold(10)
			r.up(0)
			r.kill(1)
			for n := range 3 {
				r.print(5+60*n, acme, market.Price(51+n))
				r.print(6+60*n, bolt, market.Price(61+n))
			}
			var seen []string
			r.u.onBar = func(c *strategy.Context, b feeds.Bar) error {
				if b.Open == 51e9 {
					exit(c)
				}
				seen = append(seen, fmt.Sprint(b.Open, ": ", c.Position(acme).Qty))
				return nil
			}
			r.up(185)
			r.until(187)
			same(t, seen, []string{"51: 10", "61: 10", "52: 0", "62: 0", "53: 0", "63: 0"})
			r.wantOrders("sell 10")
		})
	}
}

func TestMissedExitIsAnOpenOrderUntilALaterBar(t *testing.T) {
	r := newRestartRig(t, time.Minute, true)
	r.cfg.Backfill = r
	r.hold(10)
	r.up(0)
	r.kill(1)
	for n := range 3 {
		r.print(5+60*n, acme, market.Price(51+n))
		r.print(6+60*n, bolt, market.Price(61+n))
	}
	r.u.onBar = func(c *strategy.Context, _ feeds.Bar) error {
		if c.Position(acme).Qty == 10*market.Unit && len(c.Working(acme)) == 0 {
			c.Sell(acme, 5*market.Unit)
		}
		return nil
	}
	r.up(185)
	r.until(187)
	r.wantOrders("sell 5")
}

// gateWatcher keeps 10 shares at a bar of 51, and notes the position that OnGate sees.
type gateWatcher struct{ seen *market.Qty }

func (gateWatcher) OnBar(c *strategy.Context, b feeds.Bar) error {
	if b.Open == 51e9 {
		c.Target(acme, 10*market.Unit)
	}
	return nil
}

func (g gateWatcher) OnGate(c *strategy.Context, _ strategy.Gate) error {
	*g.seen = c.Position(acme).Qty
	return nil
}

func TestOnGateSeesThePresentAfterAMissedTarget(t *testing.T) {
	user := gateWatcher{new(market.Qty)}
	r := newRestartRig(t, time.Minute, false)
	r.cfg.Backfill = r
	r.feed = strategy.Inlet(r.to, 0, r.cfg.Contracts, strategy.NeedsOf(user))
	r.hold(10)
	r.start(user, r.state)
	r.kill(1)
	r.print(5, acme, 51)
	r.print(65, acme, 52)
	r.hold(0)
	r.miss(missedFill(1, -10, r.stamp(70)))
	r.until(125)
	r.state.Stored = r.log.sorted()
	r.start(user, r.state)
	r.until(128)
	if *user.seen != 0 {
		t.Errorf("OnGate saw %v, want a flat position", *user.seen)
	}
}
