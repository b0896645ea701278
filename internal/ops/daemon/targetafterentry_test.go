package daemon_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// entryThenTarget is a handler call that adds 10 shares to a position and then sets a target.
type entryThenTarget struct {
	side         market.Side
	held, target market.Qty // shares on that side
	limit        bool       // the entry has a marketable limit
}

func (e entryThenTarget) signed(shares market.Qty) market.Qty {
	return shares * share * market.Qty(e.side.Sign())
}

func (e entryThenTarget) handle(c *strategy.Context) {
	var options []strategy.PlaceOption
	if e.limit {
		options = append(options, strategy.Limit(100*dollar+market.Price(e.side.Sign())*50*cent))
	}
	if e.side == market.Buy {
		c.Buy(stock(0), 10*share, options...)
	} else {
		c.Sell(stock(0), 10*share, options...)
	}
	c.Target(stock(0), e.signed(e.target))
}

// check opens the position, lets act call the handler, and expects the target at the venue after the night.
func (e entryThenTarget) check(t *testing.T, members []string, act func(*overnight)) {
	t.Helper()
	withNight(t, members, func(r *overnight) {
		r.lastBar = func(*strategy.Context) {}
		r.begin()
		r.target(stock(0), e.signed(e.held))
		act(r)
		want := "holds " + e.signed(e.target).String()
		r.dawn(100*dollar, want)
		r.Pass(time.Minute)
		r.expect(stock(0), 0, want)
	}, "max_daily_loss: 100", "max_daily_loss: 100, short_sales: true")
}

func TestTargetPrevailsOverAnEntryOfItsHandlerCall(t *testing.T) {
	tier.Long(t)
	var cases []entryThenTarget
	for _, side := range []market.Side{market.Buy, market.Sell} {
		for _, limit := range []bool{false, true} {
			cases = append(cases, entryThenTarget{side, 0, 0, limit}, entryThenTarget{side, 20, 0, limit},
				entryThenTarget{side, 20, 20, limit}, entryThenTarget{side, 0, 5, limit})
		}
	}
	for _, e := range cases {
		name := fmt.Sprintf("%s from %d to %d, limit %t", e.side, e.held, e.target, e.limit)
		t.Run(name+", by day", func(t *testing.T) { e.check(t, alone, func(r *overnight) { r.do(e.handle) }) })
		t.Run(name+", on the last bar", func(t *testing.T) { e.check(t, alone, func(r *overnight) { r.dusk(e.handle) }) })
	}
}

func TestTargetPrevailsOverAWaitingEntryAfterACrash(t *testing.T) {
	tier.Long(t)
	for _, e := range []entryThenTarget{{market.Buy, 20, 0, false}, {market.Sell, 0, 0, true}} {
		t.Run(fmt.Sprint(e.side, ", restart"), func(t *testing.T) {
			e.check(t, alone, func(r *overnight) {
				r.dusk(e.handle)
				r.Kill(n1)
				r.start()
			})
		})
		t.Run(fmt.Sprint(e.side, ", failover"), func(t *testing.T) {
			e.check(t, []string{n1, "n2", "n3"}, func(r *overnight) {
				r.dusk(e.handle)
				r.Kill(n1)
				r.Pass(time.Minute)
				r.must(r.Fence("A1", n1))
			})
		})
	}
}
