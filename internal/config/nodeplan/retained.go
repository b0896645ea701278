package nodeplan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/failshut/failshut/market"
)

// Retained is what a node keeps of earlier config files, because its accounts may still hold it.
type Retained struct {
	Aliases     map[string]string            // the file's name by stored name, if they differ
	Names       map[string]string            // the stored name of each strategy of the file, also of other nodes
	Strategies  []StrategyPlan               // empty shells, for accounts that a strategy has left
	Dropped     map[string][]market.Contract // by configured strategy: those no longer in its list
	Instruments []market.Instrument          // in Plan.Contracts, but not in the file
	// Earlier has the instruments of each strategy in the manifests at the start, retained or not.
	Earlier map[market.Account]map[string][]market.Instrument
	// Accounts has what the journal holds in each account that the file no longer has.
	Accounts map[market.Account][]market.Instrument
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
		all[i].Contracts = slices.Concat(all[i].Contracts, p.Retained.Dropped[all[i].ID()])
	}
	return all
}

// ID identifies a strategy or a shell among those of one node. It is the Name, except for a shell
// that runs beside another plan with that name, which has other accounts.
func (s *StrategyPlan) ID() string { return cmp.Or(s.id, s.Name) }

// AddShell makes an empty shell run the exits of former.Contracts in account a, which the plan must
// own, and which the file's strategy of that name must not trade. former has the name and the
// accounts that the strategy had. The node supplies the shell's Fresh.
func (p *Plan) AddShell(a market.Account, former StrategyPlan) {
	r := &p.Retained
	covers := func(account market.Account) func(StrategyPlan) bool {
		return func(s StrategyPlan) bool { return s.Name == former.Name && s.Trades(account) }
	}
	if i := slices.IndexFunc(r.Strategies, covers(a)); i >= 0 {
		r.Strategies[i].Contracts = append(r.Strategies[i].Contracts, former.Contracts...)
		return
	}
	hosted := slices.Concat(p.Strategies, r.Strategies)
	accounts := slices.DeleteFunc(former.Accounts(), func(other market.Account) bool {
		return !p.Owns(other) || slices.ContainsFunc(hosted, covers(other))
	})
	if len(accounts) == 0 {
		return
	}
	shell := former
	shell.Account = accounts[0]
	shell.Others = accounts[1:]
	shell.Calendars = p.Calendars
	taken := func(s StrategyPlan) bool { return s.ID() == shell.ID() }
	for n := 1; slices.ContainsFunc(hosted, taken); n++ {
		shell.id = fmt.Sprintf("%.50s.exits-%d", shell.Name, n) // a child's name has at most 64 bytes
	}
	r.Strategies = append(r.Strategies, shell)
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

// Renamed returns the inverse of Aliases.
func (r *Retained) Renamed() map[string]string {
	names := map[string]string{}
	for stored, alias := range r.Aliases {
		names[alias] = stored
	}
	return names
}

// HasShell reports whether id is the ID of a shell.
func (r *Retained) HasShell(id string) bool {
	return slices.ContainsFunc(r.Strategies, func(s StrategyPlan) bool { return s.ID() == id })
}
