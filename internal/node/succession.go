package node

import (
	"slices"

	"github.com/failshut/failshut/internal/util/fitness"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// succession reads from the Raft replica which nodes could continue an account. It is safe for concurrent use.
type succession struct{ risk *risk.Engine }

func newSuccession(engine *risk.Engine) succession { return succession{engine} }

// FitnessOf returns a node's latest report on an account and those that move with it.
func (s succession) FitnessOf(id string, a market.Account) (r fitness.Report, known bool) {
	return fitness.Read(s.risk.Records(), id, s.risk.MovingTogether(a)...)
}

// WhyUnfit returns what a standby lacks that the owner of an account has, or "".
func (s succession) WhyUnfit(id string, a market.Account) string {
	if lacks := s.lacks(id, a); !lacks.Fit() {
		return "node " + id + " has " + lacks.String()
	}
	return ""
}

func (s succession) lacks(id string, a market.Account) fitness.Report {
	owner, _ := s.risk.Owner(a)
	theirs, _ := s.FitnessOf(id, a)
	if owners, known := s.FitnessOf(owner, a); known {
		return theirs.Beyond(owners)
	}
	return fitness.Report{}
}

// undoesTakeover reports whether a move of the accounts to a node would undo a takeover. A takeover
// without a copy is provisional until its first order or its reset. Meanwhile, a node with a complete copy
// can resume from its own journal, as after a restart.
func (s succession) undoesTakeover(to string, accounts []market.Account) (undoes bool) {
	for _, a := range accounts {
		copies := s.risk.Standbys(a, nil)
		if !slices.Contains(copies.InSync, to) {
			return false
		}
		undoes = undoes || copies.Provisional
	}
	return undoes
}

func (s succession) anyProvisional(accounts []market.Account) bool {
	return slices.ContainsFunc(accounts, func(a market.Account) bool { return s.risk.Standbys(a, nil).Provisional })
}
