package strategy_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// waitForFlat sets a target of zero that cannot trade before unblock.
func (r *exitRig) waitForFlat() {
	r.block()
	r.do(func(c *strategy.Context) { c.Target(acme, 0) })
}

// repeat requests an order with a key that has been used, and answers as the order manager does.
func (r *exitRig) repeat(shares market.Qty, key string) {
	r.trade(shares, strategy.Once(key))
	repeated := r.of(r.last(), orders.EventRepeated)
	repeated.Leaves = 0
	r.event(repeated)
}

func TestRepeatedKeyDoesNotEndATarget(t *testing.T) {
	for _, shares := range []market.Qty{5, -5} {
		held := 10 + shares
		for name, between := range map[string]func(*exitRig){
			"in one run": func(*exitRig) {},
			"after a crash": func(r *exitRig) {
				r.crash(0)
				r.resume(held * r.sign)
			},
		} {
			t.Run(fmt.Sprint(shares*market.Unit, " shares ", name), func(t *testing.T) {
				eachSign(t, func(r *exitRig) {
					r.trade(shares, strategy.Once("key"))
					r.filled(0)
					r.waitForFlat()
					between(r)
					r.repeat(shares, "key")
					same(r.t, r.unblock(), []string{fmt.Sprint("limit ", held*market.Unit)})
					same(r.t, r.pages, nil)
				})
			})
		}
	}
}

// With a short orders.retain_ids, the order manager forgets a key before the strategy does.
func TestTargetClosesAnEntryWhoseKeyHasExpired(t *testing.T) {
	eachSign(t, func(r *exitRig) {
		r.trade(5, strategy.Once("key"))
		r.filled(0)
		r.waitForFlat()
		r.trade(5, strategy.Once("key"))
		r.filled(r.last())
		same(r.t, r.unblock(), []string{"limit 20"})
		same(r.t, r.pages, nil)
	})
}

func TestEntryWithAFreeKeyEndsATarget(t *testing.T) {
	for name, before := range map[string]func(*exitRig){
		"new": func(*exitRig) {},
		"refused": func(r *exitRig) {
			r.trade(5, strategy.Once("key"))
			r.refuseLast(risk.CodeRate)
		},
	} {
		t.Run(name, func(t *testing.T) {
			eachSign(t, func(r *exitRig) {
				before(r)
				r.waitForFlat()
				r.trade(5, strategy.Once("key"))
				r.filled(r.last())
				same(r.t, r.unblock(), nil)
				if len(r.pages) != 1 {
					r.t.Errorf("pages = %q, want one for the target", r.pages)
				}
			})
		})
	}
}

// The last bar of ACME places an entry, which waits for the open. The last bar of BOLT then repeats
// the key of an entry that has filled earlier.
func TestRepeatedKeyDoesNotReplaceAWaitingEntry(t *testing.T) {
	for _, side := range []market.Side{market.Buy, market.Sell} {
		t.Run(side.String(), func(t *testing.T) {
			r := newRestartRig(t, time.Minute, false)
			nyse, _ := calendar.Lookup("XNYS")
			r.cfg.Calendars = map[market.Instrument]*calendar.Calendar{acme: nyse, bolt: nyse}
			second := func(at time.Time) int { return int(at.Sub(r.origin.Time()).Seconds()) }
			session := nyse.Next(r.sys.Now())
			r.u.onBar = func(c *strategy.Context, b feeds.Bar) error {
				place := c.Buy
				if side == market.Sell {
					place = c.Sell
				}
				if b.Instrument == acme {
					place(acme, 20*market.Unit, strategy.Once("second"))
				} else {
					place(acme, 10*market.Unit, strategy.Once("first"))
				}
				return nil
			}
			end := second(session.Close)
			r.until(end - 200)
			r.quoteAt(50)
			r.up(end - 190)
			r.print(end-150, bolt, 50)
			r.until(end - 110)
			r.filled(0)
			r.print(end-9, acme, 50)
			r.print(end-8, bolt, 50)
			r.until(second(nyse.Next(session.Close).Open) + 61)
			if !slices.ContainsFunc(r.desk.placed, func(in risk.Intent) bool { return in.Qty == 20*market.Unit }) {
				t.Errorf("the waiting entry is not among the %d orders", len(r.desk.placed))
			}
		})
	}
}
