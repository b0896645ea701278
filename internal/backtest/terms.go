package backtest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/market"
)

// BySymbol holds a value for some symbols. The empty symbol stands for all others.
type BySymbol[T any] map[market.Symbol]T

// of returns the value for s, or nil if there is none.
func (b BySymbol[T]) of(s market.Symbol) *T {
	for _, key := range [...]market.Symbol{s, ""} {
		if v, ok := b[key]; ok {
			return &v
		}
	}
	return nil
}

// Terms holds the terms and costs of contracts. They override those of a node config file. Amounts
// are in the contract's currency.
type Terms struct {
	Multiplier BySymbol[market.Factor] // must be empty with a node config file
	Margin     BySymbol[market.Notional]
	FeePerUnit BySymbol[market.Notional]
	MinFee     BySymbol[market.Notional] // for each order
}

// multiplied returns the contracts with the given multipliers, or else with those of the files. It is
// an error if a future or an option has neither.
func (d *Data) multiplied(given BySymbol[market.Factor]) ([]market.Contract, error) {
	inFiles := map[market.Symbol]*history.Series{}
	for n := range d.summary.Symbols {
		if y := &d.summary.Symbols[n]; y.Derivative || y.Multiplier != 0 {
			inFiles[y.Symbol] = y
		}
	}
	if len(given)+len(inFiles) == 0 {
		return d.Contracts, nil
	}
	out := slices.Clone(d.Contracts)
	var unknown []market.Instrument
	for n := range out {
		c := &out[n]
		switch stated, y := given.of(c.Instrument.Symbol()), inFiles[c.Instrument.Symbol()]; {
		case stated != nil:
			c.Multiplier = *stated
		case y == nil:
		case y.Multiplier != 0:
			c.Multiplier = y.Multiplier
		default:
			unknown = append(unknown, c.Instrument)
		}
	}
	if len(unknown) > 0 {
		return nil, invalidf("the files do not state the multiplier of these futures or options: %s; set the value of one price point "+
			"with --multiplier %s=VALUE for each, or with --multiplier VALUE for all, and their margin with --margin", symbolList(unknown), unknown[0].Symbol())
	}
	return out, nil
}

// applyCosts puts the fees and margins of s into plan. It returns an error if s names a symbol that
// the plan lacks.
func (s *Settings) applyCosts(plan *nodeplan.Plan) error {
	t := &s.Terms
	unknown := map[market.Symbol]string{}
	for _, set := range []struct {
		flag    string
		symbols []market.Symbol
	}{
		{"--multiplier", slices.Collect(maps.Keys(t.Multiplier))},
		{"--margin", slices.Collect(maps.Keys(t.Margin))},
		{"--fee-per-unit", slices.Collect(maps.Keys(t.FeePerUnit))},
		{"--min-fee", slices.Collect(maps.Keys(t.MinFee))},
	} {
		for _, symbol := range set.symbols {
			unknown[symbol] = set.flag
		}
	}
	given := len(unknown) > 0
	for _, v := range plan.Venues {
		v.Fees = s.Fees(v.Fees)
		v.FeesInCoins = v.FeesInCoins || s.FeesInCoins
		if !given {
			continue
		}
		for _, c := range plan.ContractsAt(v.Venue) {
			symbol := c.Instrument.Symbol()
			own := v.Costs[symbol]
			v.SetCosts(symbol, nodeplan.Costs{
				Margin:     *cmp.Or(t.Margin.of(symbol), &own.Margin),
				FeePerUnit: cmp.Or(t.FeePerUnit.of(symbol), own.FeePerUnit), MinFee: cmp.Or(t.MinFee.of(symbol), own.MinFee),
			})
			delete(unknown, symbol)
		}
	}
	if delete(unknown, ""); len(unknown) > 0 {
		symbol := slices.Min(slices.Collect(maps.Keys(unknown)))
		return invalidf("%s names %s, want one of the symbols traded: %s", unknown[symbol], symbol, symbolList(instrumentsOf(plan.Contracts)))
	}
	return nil
}

// noteMultipliers adds a notice if the run takes a multiplier from a column.
func (d *Data) noteMultipliers(r *runner, traded []bool) {
	for n, y := range d.summary.Symbols {
		if traded[n] && y.Multiplier != 0 && r.settings.Config == nil && r.settings.Terms.Multiplier.of(y.Symbol) == nil {
			r.result.Notices = append(r.result.Notices, fmt.Sprintf("multipliers were read from the files, such as %s for %s; "+
				"--multiplier overrides them", y.Multiplier, y.Symbol))
			return
		}
	}
}

// noteTrimmed adds a notice if the cash paid for only part of some orders.
func (r *runner) noteTrimmed() {
	if a := r.follower.cash; a != nil && a.trimmed > 0 {
		r.result.Notices = append(r.result.Notices, fmt.Sprintf("orders by weight that were reduced to the available cash: %d; "+
			"long and short weights that exceed 1 together need --borrow", a.trimmed))
	}
}
