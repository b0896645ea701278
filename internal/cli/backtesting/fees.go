package backtesting

import (
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/market"
)

// hasFeesBySymbol reports whether some symbol has its own fee per unit or minimum fee.
func hasFeesBySymbol(s *backtest.Settings) bool {
	for _, values := range []backtest.BySymbol[market.Notional]{s.Terms.FeePerUnit, s.Terms.MinFee} {
		if _, forAll := values[""]; len(values) > 1 || len(values) == 1 && !forAll {
			return true
		}
	}
	return s.Config != nil && slices.ContainsFunc(s.Config.Node.Instruments, func(l config.Listing) bool {
		return !l.FeePerUnit.IsZero() && len(s.Terms.FeePerUnit) == 0 || !l.MinFee.IsZero() && len(s.Terms.MinFee) == 0
	})
}

// describeAmounts returns prefix and the fees that are not rates, or "" if there are none.
func (c fees) describeAmounts(prefix string) string {
	var parts []string
	if !c.FeePerUnit.IsZero() {
		parts = append(parts, c.FeePerUnit.String()+" a unit")
	}
	if !c.MinFee.IsZero() {
		parts = append(parts, "at least "+c.MinFee.String()+" an order")
	}
	if c.BySymbol {
		parts = append(parts, "amounts set by symbol")
	}
	if len(parts) == 0 {
		return ""
	}
	return prefix + strings.Join(parts, ", ")
}
