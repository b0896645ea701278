package wholenode

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// After a takeover without a copy, the position is the same whether an exit and an order on the
// other side have both filled, or neither has. The stop of a position that an exit has closed must
// not return.

// newBidRig has one strategy with 60 shares and a stop at 95, and another that bids 98 for 60.
func newBidRig(t *testing.T, text string) stopsRig {
	r := newStopsRig(t, setup{standbys: 2, cancelOnDisconnect: true}, text)
	r.outdateCopies()
	r.place(plain, 60)
	r.place(bracketed, 60, strategy.Limit(dollars(98)))
	r.place(plain, -60, strategy.StopAt(dollars(95)))
	r.wantAfter(2*time.Second, "60 [60@95]")
	return r
}

// exit cancels the strategy's stop, and trades qty within 50 cents of 100.
func (r stopsRig) exit(name string, qty market.Qty) {
	r.do(name, func(_ *puppet, c *strategy.Context, i market.Instrument) {
		c.CancelAll()
		if qty > 0 {
			c.Buy(i, qty*market.Unit, strategy.Limit(dollars(100.5)), strategy.TimeInForce(market.IOC))
		} else {
			c.Sell(i, -qty*market.Unit, strategy.Limit(dollars(99.5)), strategy.TimeInForce(market.IOC))
		}
	})
}

func (r stopsRig) volume() (sum market.Qty) {
	for _, o := range r.atVenue {
		sum += o.Cum
	}
	return sum
}

func TestBidHidesNoExitThatTheRaftLogLacks(t *testing.T) {
	for name, text := range map[string]string{"journal": twoStocks, "horizon": inHorizonMode} {
		t.Run(name, func(t *testing.T) {
			r := newBidRig(t, text)
			r.inject(isolation.lasting(time.Hour), r.a1.owner())
			r.exit(plain, -60)
			r.wantAfter(step, "0 []")
			r.killOwner(func(r stopsRig) { r.moveMarket(97) })
			r.moveMarket(100)
			r.wantAfter(failoverWithin+5*time.Second, "60 []")
			r.wantStoppedOut("60 []")
		})
	}
}

func TestStopReturnsUnlessARestingExitHasFilled(t *testing.T) {
	for _, c := range []struct {
		name   string
		prices []float64
		want   string
	}{
		{"neither fills", nil, "60 [60@95]"},
		{"bid fills", []float64{97}, "120 [60@95]"},
		{"exit fills", []float64{103}, "0 []"},
		{"both fill", []float64{103, 97}, "60 []"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newBidRig(t, twoStocks)
			r.place(plain, -60, strategy.Limit(dollars(102)))
			r.run(2 * time.Second)
			r.killOwner(func(r stopsRig) {
				for _, price := range c.prices {
					r.moveMarket(price)
				}
			})
			r.moveMarket(100)
			r.wantAfter(failoverWithin+5*time.Second, c.want)
		})
	}
}

// The owner loses its quorum before, between or after the two exits. Each position is closed once:
// by its exit or by its stop.
func TestOppositeExitsHideNeitherFill(t *testing.T) {
	for cutAt := range 3 {
		t.Run(fmt.Sprint(cutAt), func(t *testing.T) {
			r := newStopsRig(t, setup{standbys: 2, cancelOnDisconnect: true}, twoStocks)
			r.outdateCopies()
			r.place(bracketed, 100)
			r.place(bracketed, -100, strategy.StopAt(dollars(97)))
			r.place(plain, -100)
			r.place(plain, 100, strategy.StopAt(dollars(103)))
			r.run(2 * time.Second)
			cut := func() { r.inject(isolation.lasting(time.Hour), r.a1.owner()) }
			exits := []func(){func() { r.exit(bracketed, -100) }, func() { r.exit(plain, 100) }}
			for _, next := range slices.Insert(exits, cutAt, cut) {
				next()
			}
			r.killOwner(nil)
			r.run(failoverWithin + 5*time.Second)
			for _, price := range []float64{94, 106} {
				r.moveMarket(price)
				r.run(2 * time.Second)
			}
			if got := r.volume(); got != 400*market.Unit || r.state() != "0 []" {
				t.Errorf("the exchange has %s after %v shares, want no position after 400", r.state(), got)
			}
		})
	}
}
