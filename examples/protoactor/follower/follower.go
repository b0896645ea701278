// Package follower is a strategy that holds the position that another program asks for.
package follower

import (
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// Follower trades its first instrument.
type Follower struct {
	MaxShares int64 `yaml:"max_shares"`
}

// New returns a Follower with the default parameters.
func New() *Follower { return &Follower{MaxShares: 10} }

// OnStart declares the topic.
func (f *Follower) OnStart(c *strategy.Context, _ strategy.Start) error {
	strategy.Answer(c, "target", f.target)
	return nil
}

// target trades towards a number of shares, and replies with the number held so far.
func (f *Follower) target(c *strategy.Context, shares *wrapperspb.Int64Value) (*wrapperspb.Int64Value, error) {
	i := c.Instruments()[0]
	c.Target(i, market.Qty(min(max(shares.GetValue(), 0), f.MaxShares))*market.Unit)
	return wrapperspb.Int64(int64(c.Position(i).Qty / market.Unit)), nil
}
