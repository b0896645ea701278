package recovery

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/ops/slo"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// desk is one node at Alpaca whose strategies run a test's commands. "busy" can crash or be slow,
// and "manual" is its neighbour.
type desk struct {
	*nodetest.Cluster
	*nodetest.Broker
	t               *testing.T
	strategies      string // the value of that config key
	busy, neighbour nodetest.Manual
	crashes         atomic.Bool // busy fails as soon as it has started
}

// slowHandler is how long busy needs for a signal, and for a timer other than its poll.
const slowHandler = 50 * time.Millisecond

type busyStrategy struct{ d *desk }

func (s *busyStrategy) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.SubscribeSignals("topic")
	c.Every("poll", 250*time.Millisecond)
	c.After("poll once", 0)
	return nil
}

func (*busyStrategy) OnQuote(*strategy.Context, feeds.Quote) error { return nil }

func (*busyStrategy) OnSignal(*strategy.Context, strategy.Signal) error {
	<-time.After(slowHandler)
	return nil
}

func (s *busyStrategy) OnTimer(c *strategy.Context, t strategy.Timer) error {
	switch {
	case s.d.crashes.Load():
		return errors.New("planted")
	case t.Key != "poll" && t.Key != "poll once":
		<-time.After(slowHandler)
		c.After(t.Key, 0)
	case len(s.d.busy) > 0:
		(<-s.d.busy)(c)
	}
	return nil
}

// atDesk runs test for a long and for a short position. sign is that of the position.
func atDesk(t *testing.T, strategies string, test func(d *desk, sign market.Qty)) {
	tier.Long(t)
	for name, sign := range map[string]market.Qty{"long": 1, "short": -1} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				d := &desk{
					Broker: nodetest.NewAlpaca(t, 2, 1), t: t, strategies: strategies,
					busy: nodetest.NewManual(), neighbour: nodetest.NewManual(),
				}
				d.Cluster = nodetest.New(t, nodetest.Setup{Venues: []nodetest.Venue{d.Broker}, Alerts: true, File: d.file, Defs: d.defs})
				d.Start("n1")
				d.Pass(5 * time.Second)
				test(d, sign)
			})
		})
	}
}

func (d *desk) file(member string) string {
	return d.Keys(member, member) + fmt.Sprintf(`instruments: [%s]
strategies: %s
orders: {keep_stops: true}
risk:
  first_open: auto
  preset: {name: standard, max_order_value: 5000, max_position_value: 5000, max_daily_loss: 500, short_sales: true}
`, d.Instruments(""), d.strategies)
}

func (d *desk) defs(*nodetest.Process) []strategy.Def {
	return []strategy.Def{strategy.Define("busy", func() *busyStrategy { return &busyStrategy{d} }), d.neighbour.Def()}
}

// away returns the price that many dollars from 100, in favour of a position with the given sign.
func away(sign market.Qty, dollars market.Price) market.Price {
	return (100 + market.Price(sign)*dollars) * dollar
}

// enterBracket gives busy ten shares with a stop three dollars away, and a take-profit at four.
func (d *desk) enterBracket(sign market.Qty) {
	d.t.Helper()
	d.busy.Do(d.Cluster, func(c *strategy.Context) {
		enter := c.Buy
		if sign < 0 {
			enter = c.Sell
		}
		enter(nodetest.Stock(0), ten, strategy.StopLoss(away(sign, -3)), strategy.TakeProfit(away(sign, 4)))
	})
	d.expect(2*time.Second, withStop(sign))
}

func withStop(sign market.Qty) string {
	if sign < 0 {
		return "holds -10, gtc buy 10 stop 105.57" // Alpaca makes it a stop-limit order, and this is the limit
	}
	return "holds 10, gtc sell 10 stop 97"
}

func (d *desk) move(to market.Price) {
	d.t.Helper()
	if err := d.Move("SAA", to); err != nil {
		d.t.Fatal(err)
	}
}

// expect checks what the venue holds of the first stock after the given time.
func (d *desk) expect(after time.Duration, want string) {
	d.t.Helper()
	d.Pass(after)
	if got := d.Holding(nodetest.Stock(0)); got != want {
		d.t.Fatalf("the venue %s, want %q", got, want)
	}
}

func (d *desk) fires(alert string) bool {
	firing, _, _ := d.Owner("A1").Alerts.Alerts()
	return slices.ContainsFunc(firing, func(a slo.Alert) bool { return a.Name == alert })
}
