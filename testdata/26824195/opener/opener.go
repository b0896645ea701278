// Package opener holds the strategy whose order release 26824195 kept waiting for the open. The
// tests run it on those fixtures and build it into that release, so it must keep compiling unchanged.
package opener

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// Opener sells three shares on the first daily bar at which it has a position, and never again.
// After a restart, only the stored order can trade.
type Opener struct {
	strategy.Saved[struct{ Sales int }]
}

// Report is what an Opener knows.
type Report struct {
	Sales   int `json:"sales"` // that it has placed
	Shares  int `json:"shares"`
	Working int `json:"working"` // its open and waiting orders
}

// New returns an Opener that has not traded.
func New() *Opener { return &Opener{} }

// OnStart accepts the messages "hold", with a number of shares, "bid", with a limit price for two
// shares, and "report".
func (o *Opener) OnStart(c *strategy.Context, _ strategy.Start) error {
	strategy.Answer(c, "hold", o.hold)
	strategy.Answer(c, "bid", o.bid)
	strategy.Answer(c, "report", o.report)
	return nil
}

// OnBar places the sale. A daily bar ends at the close, so the order has to wait for the open.
func (o *Opener) OnBar(c *strategy.Context, b feeds.Bar) error {
	if o.State.Sales == 0 && c.Position(b.Instrument).Qty > 0 {
		o.State.Sales++
		c.Sell(b.Instrument, 3*market.Unit)
	}
	return nil
}

func (o *Opener) hold(c *strategy.Context, shares int) (Report, error) {
	c.Target(c.Instruments()[0], market.Qty(shares)*market.Unit)
	return o.report(c, struct{}{})
}

func (o *Opener) bid(c *strategy.Context, limit market.Price) (Report, error) {
	c.Buy(c.Instruments()[0], 2*market.Unit, strategy.Limit(limit), strategy.TimeInForce(market.GTC))
	return o.report(c, struct{}{})
}

func (o *Opener) report(c *strategy.Context, _ struct{}) (Report, error) {
	i := c.Instruments()[0]
	return Report{Sales: o.State.Sales, Shares: int(c.Position(i).Qty / market.Unit), Working: len(c.Working(i))}, nil
}
