package nodeplan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/market"
)

// Costs holds the amounts that one instrument has of its own, in its currency.
type Costs struct {
	Margin             market.Notional  // for one contract; zero means that it is paid for in full
	FeePerUnit, MinFee *market.Notional // nil takes the venue's
}

func (v *VenuePlan) addCosts(instruments []config.Listing) {
	unlessZero := func(n market.Notional) *market.Notional {
		if n.IsZero() {
			return nil
		}
		return &n
	}
	for _, l := range instruments {
		if l.Venue == v.Venue {
			v.SetCosts(l.Symbol, Costs{l.Margin, unlessZero(l.FeePerUnit), unlessZero(l.MinFee)})
		}
	}
}

// SetCosts replaces the costs of a symbol.
func (v *VenuePlan) SetCosts(s market.Symbol, c Costs) {
	if c == (Costs{}) {
		delete(v.Costs, s)
		return
	}
	if v.Costs == nil {
		v.Costs = map[market.Symbol]Costs{}
	}
	v.Costs[s] = c
}

// FeesOf returns the fees of one of the venue's instruments.
func (v *VenuePlan) FeesOf(i market.Instrument) market.Fees {
	fees := v.Fees
	if len(v.Costs) > 0 {
		c := v.Costs[i.Symbol()]
		fees.PerUnit, fees.Min = *cmp.Or(c.FeePerUnit, &fees.PerUnit), *cmp.Or(c.MinFee, &fees.Min)
	}
	return fees
}

// Margins returns the margin of each instrument that has one, or nil if none has.
func (p *Plan) Margins() (out map[market.Instrument]market.Notional) {
	for _, v := range p.Venues {
		for symbol, c := range v.Costs {
			if c.Margin.IsZero() {
				continue
			}
			if out == nil {
				out = map[market.Instrument]market.Notional{}
			}
			out[market.MustListed(v.Venue, symbol)] = c.Margin
		}
	}
	return out
}

// AllocationOf returns the share of its accounts that a strategy has. It returns an error if that
// would be a guess.
func (p *Plan) AllocationOf(s *StrategyPlan) (market.Factor, error) {
	if s.Allocation != 0 {
		return s.Allocation, nil
	}
	for _, other := range p.Strategies {
		if n := slices.IndexFunc(s.Accounts(), other.Trades); n >= 0 && other.Name != s.Name {
			return 0, fmt.Errorf("strategies %s and %s share account %s; set strategies[].allocation of %[1]s", s.Name, other.Name, s.Accounts()[n])
		}
	}
	return market.One, nil
}

// ShareCash divides the starting capital of a simulation among the accounts that strategies trade:
// in proportion to their cash if each has some, and otherwise equally. A zero amount selects the
// default.
func (p *Plan) ShareCash(cash market.Notional) {
	var traded []*AccountPlan
	for i := range p.Accounts {
		a := &p.Accounts[i]
		if slices.ContainsFunc(p.Strategies, func(s StrategyPlan) bool { return s.Trades(a.Account) }) {
			traded = append(traded, a)
		}
	}
	equally := slices.ContainsFunc(traded, func(a *AccountPlan) bool { return a.Cash.IsZero() })
	weights, sum := make([]market.Qty, len(traded)), market.Qty(0)
	for i, a := range traded {
		if weights[i] = 1; !equally {
			weights[i] = market.Qty(min(max(1, a.Cash.Float()*100), 1e15)) // in cents
		}
		sum += weights[i]
	}
	left := cmp.Or(cash, config.DefaultCash())
	for i, a := range traded {
		a.Cash, _ = left.Share(weights[i], sum, false) // a part of an amount cannot overflow
		a.CashTakeover = 0
		left, _ = left.Minus(a.Cash)
		sum -= weights[i]
	}
	p.Converted = true
}
