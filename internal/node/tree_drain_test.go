package node_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

func TestStoppedStrategyDoesNotTradeOnItsQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker, manual := nodetest.NewAlpaca(t, 1, 1), nodetest.NewManual()
		i := broker.Exchange.Listings()[0].Contract.Instrument
		c := nodetest.New(t, nodetest.Setup{
			Members: []string{"n1"}, Venues: []nodetest.Venue{broker},
			Defs: func(*nodetest.Process) []strategy.Def { return []strategy.Def{manual.Def()} },
			File: func(id string) string {
				return broker.Keys(id, "n1") + "instruments: [" + broker.Instruments("") + "]\n" +
					"strategies: [{use: manual}]\nrisk: {first_open: auto,\n" +
					"  preset: {name: standard, max_order_value: 5000, max_position_value: 5000, max_daily_loss: 100}}\n"
			},
		})
		p := c.Start("n1")
		c.Until("an open account", 2*time.Minute, func() bool {
			mode, _ := p.Risk.Mode("A1", p.Now())
			return mode == risk.Open
		})
		c.Pass(5 * time.Second)
		const protected = "holds 10, gtc sell 10 stop 98"
		manual.Do(c, func(c *strategy.Context) { c.Buy(i, 10*market.Unit, strategy.StopLoss(98e9)) })
		c.Until(protected, 10*time.Second, func() bool { return broker.Holding(i) == protected })

		// The timer that would run the second purchase becomes due behind a slow handler.
		resume := make(chan struct{})
		manual.Do(c, func(*strategy.Context) { <-resume })
		manual <- func(c *strategy.Context) { c.Buy(i, 5*market.Unit) }
		c.Pass(400 * time.Millisecond)
		p.Tree().TerminateChild(node.StrategiesPath+"/manual", "strategy", nil)
		synctest.Wait()
		close(resume)
		c.Pass(500 * time.Millisecond)
		if held := broker.Holding(i); len(manual) != 1 || held != protected {
			t.Errorf("%d commands are left and the venue %s, want 1 and %q", len(manual), held, protected)
		}
	})
}
