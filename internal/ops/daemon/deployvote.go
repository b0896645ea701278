package daemon

import (
	"cmp"
	"slices"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/node/redeploy"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// PlanVote returns a line for each restriction that the cluster's vote on the settings would cause
// if the node restarted with f. It returns none unless h is from a running member; the plan of
// PlanStart then says that the vote is unknown. f must have passed Check.
func PlanVote(f *config.File, defs strategy.Defs, h redeploy.Holdings) ([]string, error) {
	if h.Vote == nil {
		return nil, nil
	}
	complete, unknown := withRunningTerms(f, h.Contracts)
	_, plan, err := redeploy.Retain(complete, defs, redeploy.Earlier{
		Manifests: redeploy.ManifestsOf(h.Accounts), Names: h.Names,
		Holds: func(i market.Instrument) bool { return redeploy.Holds(h.Accounts, i) },
	})
	if err != nil {
		return nil, err
	}
	h.Vote.AssumeTerms(plan, unknown)
	return h.Vote.Risks(plan), nil
}

// withRunningTerms completes the instruments of f with the terms that the node has loaded, because
// the vote compares those. It also returns the instruments that got placeholders instead.
func withRunningTerms(f *config.File, running []market.Contract) (_ *config.File, unknown []market.Instrument) {
	if !slices.ContainsFunc(f.Node.Instruments, config.Listing.Incomplete) {
		return f, nil
	}
	terms, loaded := slices.Clone(running), map[market.Instrument]bool{}
	currency := f.Node.Risk.Controls.Currency.Base
	for _, c := range running {
		loaded[c.Instrument] = true
		currency = cmp.Or(currency, c.Currency)
	}
	for _, v := range f.Node.Venues {
		for _, c := range incompleteAt(f.Node, v.Name) {
			if !loaded[c.Instrument] {
				unknown = append(unknown, c.Instrument)
				terms = append(terms, market.Contract{Instrument: c.Instrument, Currency: cmp.Or(currency, "USD"), Tick: 1, Lot: 1})
			}
		}
	}
	return f.WithContracts(terms), unknown
}
