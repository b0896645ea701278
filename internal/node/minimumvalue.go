package node

import (
	"github.com/failshut/failshut/internal/nodeplan"
	"github.com/failshut/failshut/market"
)

// minOrderValue returns the value for a strategy's Config.MinOrderValue.
func (n *Node) minOrderValue(p *nodeplan.StrategyPlan) func(market.Instrument) market.Notional {
	return func(i market.Instrument) market.Notional {
		if a := n.AccountOf(n.plan.AccountFor(p, i)); a != nil && a.session != nil {
			return a.session.MinNotional(i)
		}
		return market.Notional{}
	}
}
