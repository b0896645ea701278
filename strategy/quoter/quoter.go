// Package quoter is an example strategy: a simple two-sided market maker.
package quoter

import (
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// Quoter keeps a bid and an ask around the mid price, skewed to reduce its position. Exported
// fields are parameters: HalfSpread is each quote's distance from the centre in ticks, Qty is the
// quote size, Max is the position limit, and Refresh is the minimum time between requotes.
type Quoter struct {
	HalfSpread int64 `yaml:"half_spread_ticks"`
	Qty        market.Qty
	Max        market.Qty `yaml:"max_position"`
	Refresh    time.Duration
	due        strategy.Per[time.Time]
}

// New returns a Quoter with default parameters.
func New() *Quoter {
	return &Quoter{HalfSpread: 3, Qty: market.Unit, Max: 10 * market.Unit, Refresh: 5e8}
}

// Validate checks the parameters before the strategy starts.
func (s *Quoter) Validate() error {
	return strategy.Want(0 < s.HalfSpread && 0 < s.Qty && s.Qty <= s.Max && 1e4 <= s.Max && 0 < s.Refresh, "half_spread_ticks = %d, qty = %v, max_position = %v, refresh = %v, want all above 0; max_position must also be at least qty and at least 0.00001", s.HalfSpread, s.Qty, s.Max, s.Refresh)
}

// OnQuote reprices both quotes, or cancels them if trading is not possible. The centre is shifted
// against the position by half spread × position / Max.
func (s *Quoter) OnQuote(c *strategy.Context, q feeds.Quote) error {
	if blocked := q.Tradable() != nil || !q.Status.Continuous() || c.Gate(q.Instrument).Mode != risk.Open; blocked || c.Now().Before(*s.due.Of(q.Instrument)) {
		return s.pull(c, blocked, q.Instrument)
	}
	*s.due.Of(q.Instrument) = c.Now().Add(s.Refresh)
	half, spreadErr := c.Contract(q.Instrument).Tick.Mul(s.HalfSpread)
	skew, skewErr := half.Bps(int64(c.Position(q.Instrument).Qty/(s.Max/1e4)), false)
	centre, centreErr := c.Contract(q.Instrument).ToTick(market.Mid(q.Bid.Price, q.Ask.Price)-skew, false)
	c.Rest(q.Instrument, market.Buy, centre-half, s.size(c, q.Instrument, market.Buy))
	c.Rest(q.Instrument, market.Sell, centre+half, s.size(c, q.Instrument, market.Sell))
	return strategy.Want(spreadErr == nil && skewErr == nil && centreErr == nil, "compute quote prices for %s: spread: %v, skew: %v, centre: %v", q.Instrument, spreadErr, skewErr, centreErr) // an error discards both orders
}

// size returns Qty, or 0 if a fill of Qty on side would exceed the position limit.
func (s *Quoter) size(c *strategy.Context, i market.Instrument, side market.Side) market.Qty {
	return max(0, min(s.Qty, (s.Max-c.Position(i).Qty*market.Qty(side.Sign()))/s.Qty*s.Qty))
}

// OnFill cancels the quotes if another fill on the same side would exceed the position limit.
func (s *Quoter) OnFill(c *strategy.Context, f strategy.Fill) error {
	return s.pull(c, s.size(c, f.Instrument, f.Side) == 0, f.Instrument)
}

// OnFeedState cancels the affected quotes when the feed is not live.
func (s *Quoter) OnFeedState(c *strategy.Context, e feeds.StateChange) error {
	return s.pull(c, e.State != feeds.Live, e.Instrument)
}

// OnGate cancels the affected quotes when the trading mode is not OPEN.
func (s *Quoter) OnGate(c *strategy.Context, g strategy.Gate) error {
	return s.pull(c, g.Mode != risk.Open, g.Instrument)
}

// pull conditionally cancels the quotes for one instrument, or for all given the zero Instrument.
func (s *Quoter) pull(c *strategy.Context, when bool, of market.Instrument) error {
	for _, i := range c.Instruments() {
		if when && (i == of || !of.Valid()) {
			c.Rest(i, market.Buy, 0, 0)
			c.Rest(i, market.Sell, 0, 0)
		}
	}
	return nil
}
