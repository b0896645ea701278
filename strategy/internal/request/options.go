package request

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// Options holds the result of the strategy.PlaceOption values of one order. A zero field is not
// set.
type Options struct {
	Once         string // the text from which the key derives
	Beside       bool   // it may be on the same side as a goal or a bracket
	Price, Stop  market.Price
	TIF          market.TIF
	Post, Reduce bool
	Exits        orders.Exits
	After        risk.Cause // the order that the venue must accept first
	Bad          string     // the option that has an invalid value
}

// Positive sets field, a price of p, and marks the option as bad unless the price is positive. Zero
// must not count as absent, which would make a market order.
func (p *Options) Positive(option string, field *market.Price, price market.Price) {
	*field = price
	if price <= 0 {
		p.Bad = option
	}
}

// Apply sets the fields of in that the options give, and the time in force of a market order.
func (p *Options) Apply(in *risk.Intent) {
	if p.Price != 0 {
		in.Price = p.Price
		if in.Type != market.Stop {
			in.Type = market.Limit
		}
	}
	if p.Stop != 0 {
		in.Type, in.StopPrice = market.Stop, p.Stop
	}
	if p.TIF != 0 {
		in.TIF = p.TIF
	}
	if in.TIF == 0 && in.Type == market.Market {
		in.TIF = market.IOC
	}
	in.PostOnly, in.ReduceOnly = in.PostOnly || p.Post, in.ReduceOnly || p.Reduce
}
