package recovery

import (
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

func TestTargetClosesEntryThatFillsAfterIt(t *testing.T) {
	for name, tt := range map[string]struct {
		setups      []setup
		short, kill bool
	}{
		"long":  {setups: bothVenues},
		"short": {setups: []setup{alpaca}, short: true},
		"crash": {setups: []setup{alpaca, {"Alpaca", "saved", 3}}, short: true, kill: true},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, tt.setups, func(r *rig) {
				r.timer = func(c *strategy.Context) { c.Target(r.i, 0) }
				r.bars[1] = func(c *strategy.Context) {
					if tt.short {
						c.Sell(r.i, ten, strategy.StopLoss(105*dollar))
					} else {
						c.Buy(r.i, ten)
					}
					c.After("exit", time.Second)
				}
				r.begin(func(c *strategy.Context) { r.timer(c); r.timer(c) }, "holds 0")
				r.Exchange.SetSlowFills(5*time.Second, 4*market.Unit)
				if tt.kill {
					r.at(2, 4)
					r.Kill("n1")
					r.at(3, 5)
					r.restart()
				}
				r.expect(4, 0, "holds 0")
				if n := len(r.Exchange.State().Fills); n < 3 {
					r.t.Errorf("the venue has %d fills, want the other strategy's, an entry and an exit", n)
				}
				if !tt.kill {
					r.Stop("n1")
					r.expectExactReplay()
					r.Start("n1")
					r.at(4, 20)
				}
			})
		})
	}
}

func TestTargetWithdrawsEntryOfItsOwnHandlerCall(t *testing.T) {
	run(t, bothVenues, func(r *rig) {
		r.begin(func(c *strategy.Context) {
			c.Buy(r.i, ten, strategy.StopLoss(95*dollar))
			c.Target(r.i, 0)
		}, "holds 0")
		if n := len(r.Exchange.State().Fills); n != 1 {
			r.t.Errorf("the venue has %d fills, want only the other strategy's", n)
		}
	})
}
