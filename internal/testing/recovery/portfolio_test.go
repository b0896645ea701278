package recovery

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// crowd sets the same target in each symbol, from that symbol's bar.
type crowd struct{ shares *atomic.Int64 }

func (s *crowd) OnBar(c *strategy.Context, b feeds.Bar) error {
	if n := market.Qty(s.shares.Load()); n > 0 {
		c.Target(b.Instrument, n*market.Unit, strategy.Protect(90*dollar))
	} else {
		c.Target(b.Instrument, 0)
	}
	return nil
}

func TestThreeHundredSymbolsEnterAndExitOnOneBar(t *testing.T) {
	const symbols = 300
	tier.Long(t)
	synctest.Test(t, func(t *testing.T) {
		var shares atomic.Int64
		b := nodetest.NewAlpaca(t, symbols, 1)
		b.NoPastBars = true
		c := nodetest.New(t, nodetest.Setup{
			Venues: []nodetest.Venue{b}, Poll: time.Second,
			Defs: func(*nodetest.Process) []strategy.Def {
				return []strategy.Def{strategy.Define("crowd", func() *crowd { return &crowd{&shares} })}
			},
			File: func(id string) string {
				return b.Keys(id, id) + fmt.Sprintf(`instruments: [%s]
strategies: [{use: crowd, bars: 10s}]
risk:
  first_open: auto
  preset: {name: standard, max_order_value: 5000, max_position_value: 50000, max_daily_loss: 5000}
  limits: [{scope: "+/*/*", max_open_orders: 1000}]
`, b.Instruments(""))
			},
		})
		p := c.Start("n1")
		c.Pass(5 * time.Second)
		// Broker.Holding copies the venue's state for each symbol, which is too slow for every poll.
		count := func() (held, stops int) {
			state := b.Exchange.State()
			for _, o := range state.Orders {
				held += int(o.Cum/market.Unit) * int(o.Side.Sign())
				if o.Type == market.Stop && o.Status.Open() {
					stops++
				}
			}
			return held, stops
		}
		const protected, flat = "holds 1, gtc sell 1 stop 90", "holds 0"
		reach := func(qty int64, want string) {
			shares.Store(qty)
			for k := range symbols {
				if err := b.Move(nodetest.Stock(k).Symbol(), 100*dollar); err != nil {
					t.Fatal(err)
				}
			}
			namesLimit := false
			c.Until("all symbols to show: "+want, 10*time.Minute, func() bool {
				held, stops := count()
				if held > stops {
					t.Fatalf("%d positions have no stop", held-stops)
				}
				for _, w := range p.Targets.List("A1").Waiting {
					namesLimit = namesLimit || w.Reason == "RATE"
				}
				return held == int(qty)*symbols
			})
			for k := range symbols {
				if got := b.Holding(nodetest.Stock(k)); got != want {
					t.Fatalf("in %s the venue %s, want: %s", nodetest.Stock(k), got, want)
				}
			}
			if trips := p.Risk.Latches(); len(trips) > 0 || !namesLimit {
				t.Fatalf("kill switches %v, a status named the rate limit: %t; want none and true", trips, namesLimit)
			}
		}
		reach(1, protected)
		c.Pass(15 * time.Second)
		reach(0, flat)
		if got := len(b.Exchange.Received()); got != 3*symbols {
			t.Errorf("the venue got %d orders, want an entry, a stop and an exit for each symbol", got)
		}
	})
}
