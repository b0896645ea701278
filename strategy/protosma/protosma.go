// Package protosma is an example strategy: the crossover of package sma, as a protoactor-go actor.
package protosma

import (
	"github.com/asynkron/protoactor-go/actor"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/indicator"
	"github.com/failshut/failshut/strategy/protostrategy"
)

// Define returns the strategy's definition under the given name.
func Define(name string) strategy.Def {
	defaults := func() *crossover { return &crossover{Fast: 10, Slow: 30, Qty: market.Unit} }
	return protostrategy.Define(name, defaults, protostrategy.Needs{Bars: true})
}

// crossover holds Qty while the fast average is above the slow one, and nothing while it is below.
// Exported fields are parameters.
type crossover struct {
	Fast, Slow int
	Qty        market.Qty
	avg        strategy.Per[averages]
}

type averages struct {
	fast, slow indicator.SMA
	split      bool // the position may be Qty shares from before a split
}

// Validate checks the parameters before the strategy starts.
func (s *crossover) Validate() error {
	return strategy.Want(0 < s.Fast && s.Fast < s.Slow && 0 < s.Qty,
		"fast = %d, slow = %d, qty = %v, want 0 < fast < slow, 0 < qty", s.Fast, s.Slow, s.Qty)
}

// Receive implements actor.Actor.
func (s *crossover) Receive(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case feeds.Bar:
		s.trade(protostrategy.Context(ctx), m.Instrument, m.Close)
	case market.CorporateAction:
		a := s.avg.Of(m.Instrument)
		a.fast.Adjust(m)
		a.slow.Adjust(m)
		a.split = a.split || m.IsSplit()
	}
}

// trade updates both averages and sets the target position.
func (s *crossover) trade(c *strategy.Context, i market.Instrument, price market.Price) {
	a := s.avg.Of(i)
	a.fast.Add(price, s.Fast)
	a.slow.Add(price, s.Slow)
	a.split = a.split && c.Position(i).Qty != 0
	switch trend := a.fast.Compare(&a.slow); {
	case !a.slow.Ready():
	case trend > 0 && !a.split:
		c.Target(i, s.Qty)
	case trend < 0:
		c.Target(i, 0)
	}
}
