// Package twoframes is an example strategy: an hourly breakout in the direction of the daily trend.
package twoframes

import (
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/indicator"
)

// TwoFrames buys Qty on a close above the previous Hours bars, if the last day closed above its
// average of Days closes.
type TwoFrames struct {
	Days, Hours int
	Qty         market.Qty
}

// New returns a TwoFrames with default parameters.
func New() *TwoFrames { return &TwoFrames{Days: 20, Hours: 24, Qty: market.Unit} }

// OnStart adds daily bars to the hourly ones.
func (s *TwoFrames) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.SubscribeBars(24 * time.Hour)
	return strategy.Want(s.Days > 0 && s.Hours > 0 && s.Qty > 0, "want days, hours and qty above 0")
}

// OnBar enters on a breakout, and sells on a close below the previous Hours bars.
func (s *TwoFrames) OnBar(c *strategy.Context, b feeds.Bar) error {
	hours, days := c.History(b.Instrument, s.Hours+1), c.HistoryOf(b.Instrument, 24*time.Hour, s.Days)
	switch rising := len(days) == s.Days && days[s.Days-1].Close > indicator.MeanClose(days); {
	case c.BarLength() == 24*time.Hour || len(hours) <= s.Hours:
	case rising && b.Close > indicator.HighestHigh(hours[:s.Hours]):
		c.Target(b.Instrument, s.Qty)
	case b.Close < indicator.LowestLow(hours[:s.Hours]):
		c.Target(b.Instrument, 0)
	}
	return nil
}
