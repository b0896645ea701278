// Package sma is an example strategy: a crossover of two simple moving averages of bar closes.
package sma

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/indicator"
)

// SMA holds Qty while the fast average is above the slow one, and nothing while it is below.
// Exported fields are parameters.
type SMA struct {
	Fast, Slow int
	Qty        market.Qty
	avg        strategy.Per[averages]
}

type averages struct {
	fast, slow indicator.SMA
	split      bool // the position may be Qty shares from before a split
}

// New returns an SMA with default parameters.
func New() *SMA { return &SMA{Fast: 10, Slow: 30, Qty: market.Unit} }

// Validate checks the parameters before the strategy starts.
func (s *SMA) Validate() error {
	return strategy.Want(0 < s.Fast && s.Fast < s.Slow && 0 < s.Qty, "fast = %d, slow = %d, qty = %v, want 0 < fast < slow, 0 < qty", s.Fast, s.Slow, s.Qty)
}

// OnBar updates both averages and sets the target position.
func (s *SMA) OnBar(c *strategy.Context, b feeds.Bar) error {
	a := s.avg.Of(b.Instrument)
	a.fast.Add(b.Close, s.Fast)
	a.slow.Add(b.Close, s.Slow)
	a.split = a.split && c.Position(b.Instrument).Qty != 0
	switch trend := a.fast.Compare(&a.slow); {
	case !a.slow.Ready():
	case trend > 0 && !a.split:
		c.Target(b.Instrument, s.Qty)
	case trend < 0:
		c.Target(b.Instrument, 0)
	}
	return nil
}

// OnCorporateAction adjusts the averages, and keeps the shares that a split has made of the position.
func (s *SMA) OnCorporateAction(_ *strategy.Context, action market.CorporateAction) error {
	a := s.avg.Of(action.Instrument)
	a.fast.Adjust(action)
	a.slow.Adjust(action)
	a.split = a.split || action.IsSplit()
	return nil
}
