package redeploy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// A node's instruments, feeds and entitlements are fixed when its process starts, but a standby
// learns only at a takeover what an account holds. So a plan includes all that the manifests name,
// and the comparison decides what of it runs.

// Earlier is what a data directory says about earlier config files. The zero value is that of a new
// one.
type Earlier struct {
	Manifests map[market.Account]Manifest
	// Names has the stored name of each strategy that this node has seen renamed. A node has no
	// manifest of an account that it never trades.
	Names map[string]string
	// Holds reports whether any strategy has a position or an order in an instrument. It is called
	// only if the file differs from a manifest.
	Holds func(market.Instrument) bool
	// Accounts, if not nil, returns what each account holds. It is called only if the file lacks one.
	Accounts func() []Held
}

// Holds is Earlier.Holds for accounts that have been read.
func Holds(all []Held, i market.Instrument) bool {
	for _, h := range all {
		for _, s := range h.Strategies {
			for _, p := range s.Positions {
				if p.Instrument == i {
					return true
				}
			}
		}
	}
	return false
}

// recorded returns the stored name of the strategy that a manifest knows by name, or "".
func (e Earlier) recorded(name string) (stored string) {
	for _, a := range slices.Sorted(maps.Keys(e.Manifests)) {
		for _, s := range e.Manifests[a].Strategies {
			if s.Alias == name {
				return s.Name
			}
			if s.Name == name {
				stored = name
			}
		}
	}
	return stored
}

// storedAs returns the name under which a strategy of the file is stored.
func (e Earlier) storedAs(s config.Strategy) string {
	if from := s.RenamedFrom; from != "" {
		return cmp.Or(e.Names[from], e.recorded(from), e.Names[s.Name], e.recorded(s.Name), from)
	}
	return cmp.Or(e.Names[s.Name], e.recorded(s.Name), s.Name)
}

// Retain is nodeplan.FromFile for a node that has run before: the plan uses the strategies' stored
// names, and has Retained and Unstated set. Retain also returns the file that the plan is made from. f
// must have complete instruments.
func Retain(f *config.File, defs strategy.Defs, e Earlier) (*config.File, *nodeplan.Plan, error) {
	named, aliases := f.WithStoredNames(e.storedAs)
	if err := named.Err(); err != nil {
		return nil, nil, fmt.Errorf("%w: %w", nodeplan.ErrKind, err)
	}
	p, err := nodeplan.FromFile(named, defs)
	if err != nil {
		return nil, nil, err
	}
	full, removed := e.addInstruments(named, p)
	if len(removed) > 0 {
		own := p
		if p, err = nodeplan.FromFile(full, defs); err != nil {
			return nil, nil, err
		}
		// The members compare their files, and a strategy's selectors must not pick up what was
		// removed.
		p.Fingerprint = own.Fingerprint
		p.Lists = own.Lists
		p.Remote = own.Remote
		for i := range p.Strategies {
			p.Strategies[i].Contracts = own.Strategies[i].Contracts
		}
	}
	p.Retained = nodeplan.Retained{Aliases: aliases, Instruments: removed, Dropped: map[string][]market.Contract{}}
	p.Retained.Names = map[string]string{}
	for _, s := range f.Node.Strategies {
		p.Retained.Names[s.Name] = e.storedAs(s)
	}
	p.Retained.Earlier = map[market.Account]map[string][]market.Instrument{}
	contracts := contractsOf(p)
	for _, a := range p.Accounts {
		p.Retained.Earlier[a.Account] = map[string][]market.Instrument{}
		for _, s := range e.Manifests[a.Account].Strategies {
			p.Retained.Earlier[a.Account][s.Name] = slices.Concat(s.Instruments, s.Dropped)
			retainStrategy(p, a.Account, s, contracts)
		}
	}
	p.Retained.Accounts = e.removedAccounts(p)
	p.Unstated = p.UnstatedIn(named)
	return full, p, nil
}

// removedAccounts returns the value of nodeplan.Retained.Accounts.
func (e Earlier) removedAccounts(p *nodeplan.Plan) map[market.Account][]market.Instrument {
	removed := map[market.Account][]market.Instrument{}
	for a := range e.Manifests {
		if _, inFile := p.Placement[a]; inFile || p.Owns(a) || e.Accounts == nil {
			continue
		}
		for _, h := range e.Accounts() {
			if h.Account == a {
				removed[a] = h.Instruments()
			}
		}
	}
	return removed
}

func contractsOf(p *nodeplan.Plan) map[market.Instrument]market.Contract {
	all := make(map[market.Instrument]market.Contract, len(p.Contracts))
	for _, c := range p.Contracts {
		all[c.Instrument] = c
	}
	return all
}

// addInstruments adds to f the instruments that are held, or that another node may still enter.
// Others are left out, because the venue may be the reason for their removal.
func (e Earlier) addInstruments(f *config.File, p *nodeplan.Plan) (_ *config.File, added []market.Instrument) {
	listed := contractsOf(p)
	for _, a := range p.Accounts {
		for _, c := range e.Manifests[a.Account].Contracts {
			_, found := listed[c.Instrument]
			if found || len(p.Placement[a.Account]) <= 1 && !e.Holds(c.Instrument) {
				continue
			}
			listed[c.Instrument] = c
			if more, ok := f.WithRemoved(c); ok {
				f = more
				added = append(added, c.Instrument)
			}
		}
	}
	return f, added
}

// retainStrategy adds what a strategy of an account's manifest has lost to p.Retained, and entitles
// it to that.
func retainStrategy(p *nodeplan.Plan, a market.Account, s Strategy, loaded map[market.Instrument]market.Contract) {
	current, _ := p.Strategy(s.Name)
	kept := map[market.Instrument]bool{}
	for _, c := range current.Contracts {
		kept[c.Instrument] = current.Trades(a)
	}
	var lost []market.Contract
	exits := risk.Entitlement{Account: a, Strategies: []string{s.Name}}
	for _, i := range slices.Concat(s.Instruments, s.Dropped) {
		if c, found := loaded[i]; found && !kept[i] {
			lost = append(lost, c)
			exits.Instruments = append(exits.Instruments, i)
		}
	}
	if len(lost) == 0 {
		return
	}
	p.Entitled = append(p.Entitled, exits)
	p.Risk.Controls.Entitlements = append(p.Risk.Controls.Entitlements, exits)
	switch {
	case current.Trades(a):
		p.Retained.Dropped[s.Name] = append(p.Retained.Dropped[s.Name], lost...)
	case len(s.Accounts) > 0:
		p.AddShell(a, nodeplan.StrategyPlan{
			Name: s.Name, Account: s.Accounts[0], Others: s.Accounts[1:], Contracts: lost, NoContinuity: s.NoContinuity,
		})
	}
}
