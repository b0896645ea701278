package strategy_test

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy"
)

// scaleOut holds 30 shares, and sells 5 under one key on every bar from the given price on.
func (r *restartRig) scaleOut(from market.Price) {
	r.cfg.Backfill = r
	r.hold(30)
	r.u.onBar = func(c *strategy.Context, b feeds.Bar) error {
		if b.Open >= from*1e9 {
			c.Sell(acme, 5*market.Unit, strategy.Once("first profit"))
		}
		return nil
	}
}

// printBars trades once in each of the given minutes, at 50 plus the minute.
func (r *restartRig) printBars(minutes ...int) {
	for _, n := range minutes {
		r.print(5+60*n, acme, market.Price(50+n))
	}
}

func TestMissedBarsSpendAKeyOnce(t *testing.T) {
	withAndWithoutState(t, time.Minute, func(t *testing.T, r *restartRig) {
		r.scaleOut(51)
		r.up(0)
		r.printBars(0)
		r.kill(63)
		r.printBars(1, 2, 3)
		r.up(245)
		r.printBars(4, 5)
		r.wantOrders("sell 5")

		r.kill(363)
		r.hold(25)
		r.miss(r.lastOrderEvent(orders.EventFill))
		r.printBars(6, 7)
		r.up(485)
		r.printBars(8, 9)
		r.wantOrders("sell 5")
	})
}

func TestMissedBarsKnowAKeyOfTheEarlierRun(t *testing.T) {
	for name, c := range map[string]struct {
		outcome orders.EventKind
		held    market.Qty
		want    []string
	}{
		"filled": {orders.EventFill, 25, []string{"sell 5"}},
		"unsent": {orders.EventUnsent, 30, []string{"sell 5", "sell 5"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRestartRig(t, time.Minute, true)
			r.scaleOut(50)
			r.up(0)
			r.printBars(0)
			r.kill(63)
			r.wantOrders("sell 5")
			r.hold(c.held)
			r.miss(r.lastOrderEvent(c.outcome))
			r.printBars(1, 2)
			r.up(305) // too late for any bar to trade
			r.until(307)
			r.wantOrders(c.want...)
		})
	}
}

// lastOrderEvent returns the outcome of the latest order, one second after it was placed.
func (r *restartRig) lastOrderEvent(kind orders.EventKind) orders.Event {
	in := r.desk.placed[len(r.desk.placed)-1]
	e := orders.Event{Kind: kind, Order: "o", Cause: in.Cause, Instrument: in.Instrument, Side: in.Side, Qty: in.Qty}
	if kind == orders.EventFill {
		e.LastQty, e.Cum, e.LastPx, e.Time = in.Qty, in.Qty, 50e9, in.DecidedWall+market.Timestamp(time.Second)
	}
	return e
}

// The sale closes the position by itself, so it is sent as it is, and not with the missed exit.
func TestRefusedSaleOfTheCatchUpFreesItsKey(t *testing.T) {
	r := newRestartRig(t, time.Minute, true)
	r.cfg.Backfill = r
	r.hold(30)
	r.u.onBar = func(c *strategy.Context, b feeds.Bar) error {
		switch {
		case b.Open == 51e9:
			c.Sell(acme, 5*market.Unit)
		case b.Open >= 53e9:
			c.Sell(acme, 30*market.Unit, strategy.Once("out"))
		}
		return nil
	}
	r.up(0)
	r.printBars(0)
	r.kill(63)
	r.printBars(1, 2, 3)
	r.quoteAt(53)
	r.up(243)
	r.until(247)
	refusal := r.lastOrderEvent(orders.EventRefused)
	refusal.Order = ""
	refusal.Reason = orders.ReasonUnsupported // it does not wait
	r.event(refusal)
	r.printBars(4, 5)
	r.wantOrders("sell 30", "sell 30")
}

func TestMissedBarsDoNotRepeatAStopThatHasFilled(t *testing.T) {
	for name, absent := range map[string]bool{"at once": false, "after it was taken as absent": true} {
		t.Run(name, func(t *testing.T) {
			r := newRestartRig(t, time.Minute, true)
			r.cfg.Backfill = r
			r.hold(30)
			r.u.onBar = func(c *strategy.Context, _ feeds.Bar) error {
				c.Sell(acme, 5*market.Unit, strategy.StopAt(45e9), strategy.Once("partial stop"))
				return nil
			}
			r.up(0)
			r.printBars(0)
			r.kill(63)
			r.hold(25)
			if absent {
				rejection := r.lastOrderEvent(orders.EventRejected)
				rejection.Reason = orders.ReasonAbsent
				r.miss(rejection)
			}
			r.miss(r.lastOrderEvent(orders.EventFill))
			r.print(65, acme, 44)
			r.print(125, acme, 44)
			r.until(304)
			r.quoteAt(44)
			r.up(305)
			r.until(307)
			r.wantOrders("sell 5")
		})
	}
}

// A released node stores no keys, but the order manager has that of the sale.
func TestMissedBarsKnowAKeyThatOnlyTheOrderManagerHas(t *testing.T) {
	withAndWithoutState(t, time.Minute, func(t *testing.T, r *restartRig) {
		r.scaleOut(50)
		r.up(0)
		r.printBars(0)
		r.kill(63)
		r.wantOrders("sell 5")
		maps.DeleteFunc(r.log.entries, func(key string, _ []byte) bool { return strings.HasPrefix(key, commit.ExitKeys) })
		r.hold(25)
		r.state.Placed = map[strategy.Decision]market.Account{strategy.DecisionOf(r.desk.placed[0].Cause): r.desk.placed[0].Account}
		r.printBars(1, 2)
		r.up(305)
		r.until(307)
		r.wantOrders("sell 5")
	})
}
