package node

import (
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// routing describes the account and its venue to the router's strategy.
func (d orderRouter) routing() strategy.Routing {
	return strategy.Routing{
		Replace: !d.n.plan.Dialect.NoReplace, Unpriced: d.n.plan.Risk.Controls.MarketUnpriced,
		SetExits: func(entry risk.Cause, to orders.Exits) error {
			return d.a.Tell(orders.SetExits{Strategy: d.name, Entry: entry, Exits: to, Alive: d.alive})
		},
	}
}

// workingOf describes an open order to its strategy.
func workingOf(o *orders.OrderState) strategy.Working {
	w := strategy.Working{
		Order: o.ID, Decision: strategy.DecisionOf(o.Cause), Instrument: o.Instrument, Side: o.Side, Qty: o.Total,
		Leaves: o.Leaves, Price: o.Limit, StopPrice: o.Trigger, Unknown: o.Status == orders.StatusUnknown, Closing: o.Closing,
	}
	for _, p := range o.Pending {
		if p.Kind == 'R' {
			w.Replacing++
		}
	}
	return w
}
