package admin

import (
	"fmt"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// knows reports whether the account of a scope is all of them, or one of the cluster, whoever has it now.
func (f *Service) knows(account string) bool {
	a := market.Account(account)
	return account == risk.All || f.n.Plan().Owns(a) || slices.Contains(f.n.Plan().Elsewhere, a)
}

// covers says why a scope holds nothing that this node could trade: a trip of it would shut nothing, and look confirmed.
func (f *Service) covers(k risk.Scope) string {
	if k.Account != risk.All && !f.n.Desk.Here(market.Account(k.Account)) {
		return fmt.Sprintf("scope %s: this node owns no account %q", k, k.Account)
	}
	if err := f.named(k, f.n.Plan().Risk.Controls.Entitlements); err != nil {
		return err.Error()
	}
	return ""
}

// named says whether anybody who is entitled has the names of a scope: one that is misspelt would be shut, and nothing in it.
func (f *Service) named(k risk.Scope, entitled []risk.Entitlement) error {
	if k.Strategy != risk.All && !runs(entitled, k.Account, k.Strategy) {
		return fmt.Errorf("scope %s: no strategy or trader %q is entitled there", k, k.Strategy)
	}
	if k.Instrument != risk.All && !f.n.InstrumentOf(k.Instrument).Valid() {
		return fmt.Errorf("scope %s: no instrument %q is listed here", k, k.Instrument)
	}
	return nil
}

func runs(entitled []risk.Entitlement, account, name string) bool {
	for _, e := range entitled {
		if account != risk.All && account != string(e.Account) {
			continue
		}
		if slices.Contains(e.Strategies, name) || slices.Contains(e.Traders, name) {
			return true
		}
	}
	return false
}
