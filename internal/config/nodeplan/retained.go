package nodeplan

import (
	"cmp"
	"slices"

	"github.com/failshut/failshut/market"
)

// Retained is what a node keeps of earlier config files, because its accounts may still hold it.
type Retained struct {
	Aliases     map[string]string            // the file's name by stored name, if they differ
	Strategies  []StrategyPlan               // empty shells for removed strategies
	Dropped     map[string][]market.Contract // by configured strategy: those no longer in its list
	Instruments []market.Instrument          // in Plan.Contracts, but not in the file
	// Earlier has the instruments of each strategy in the manifests at the start, retained or not.
	Earlier map[market.Account]map[string][]market.Instrument
}

// Considered reports whether the start knew that a strategy may hold an instrument in an account.
// If so, another start with the same file retains no more of it.
func (r *Retained) Considered(a market.Account, strategy string, i market.Instrument) bool {
	return slices.Contains(r.Earlier[a][strategy], i)
}

// Managing returns the file's strategies and then the shells, each with all contracts in which the
// node runs its exits.
func (p *Plan) Managing() []StrategyPlan {
	all := slices.Concat(p.Strategies, p.Retained.Strategies)
	for i := range all {
		all[i].Contracts = slices.Concat(all[i].Contracts, p.Retained.Dropped[all[i].Name])
	}
	return all
}

// AddShell adds contracts to the empty shell of a removed strategy, which it creates if necessary.
// The node supplies its Fresh. The plan must own one of the accounts.
func (p *Plan) AddShell(name string, accounts []market.Account, contracts []market.Contract, noContinuity bool) {
	r := &p.Retained
	if i := slices.IndexFunc(r.Strategies, func(s StrategyPlan) bool { return s.Name == name }); i >= 0 {
		r.Strategies[i].Contracts = append(r.Strategies[i].Contracts, contracts...)
		return
	}
	accounts = slices.DeleteFunc(slices.Clone(accounts), func(a market.Account) bool { return !p.Owns(a) })
	if len(accounts) > 0 {
		r.Strategies = append(r.Strategies, StrategyPlan{
			Name: name, Account: accounts[0], Others: accounts[1:], Contracts: contracts, Calendars: p.Calendars,
			NoContinuity: noContinuity,
		})
	}
}

// FileName returns the name that the file has for the strategy with a stored name.
func (r *Retained) FileName(stored string) string { return cmp.Or(r.Aliases[stored], stored) }

// SignalName returns the name under which a strategy uses signals. If a strategy of the file has
// taken the name of a shell, the shell gets that strategy's stored name.
func (r *Retained) SignalName(stored string) string {
	if r.HasShell(stored) {
		return r.StoredName(stored)
	}
	return r.FileName(stored)
}

// StoredName is the inverse of FileName.
func (r *Retained) StoredName(name string) string {
	for stored, alias := range r.Aliases {
		if alias == name {
			return stored
		}
	}
	return name
}

// HasShell reports whether name is that of a removed strategy.
func (r *Retained) HasShell(name string) bool {
	return slices.ContainsFunc(r.Strategies, func(s StrategyPlan) bool { return s.Name == name })
}
