package node

import (
	"slices"
	"sync/atomic"

	"github.com/failshut/failshut/internal/node/redeploy"
	"github.com/failshut/failshut/internal/util/fitness"
	"github.com/failshut/failshut/market"
)

// outlook keeps the findings of the latest comparison of an account with this process. The owner
// compares its journal, and a standby its copy. It is safe for concurrent use.
type outlook struct {
	latest atomic.Pointer[deployFindings]
}

type deployFindings struct {
	lacks fitness.Report // what keeps this process from trading the account
	// others has the strategies that hold something in the account, but are not in the file.
	others []string
	// loadable has those of lacks.Unmanaged that a new start would load.
	loadable []string
	left     []market.Instrument // see redeploy.Outcome.LeftBehind
	losing   []market.Instrument // see redeploy.Outcome.Losing
}

func (l *outlook) get() deployFindings {
	if f := l.latest.Load(); f != nil {
		return *f
	}
	return deployFindings{}
}

// update takes a comparison, which may include further accounts.
func (l *outlook) update(n *Node, a market.Account, p redeploy.Plan) {
	var f deployFindings
	for i := range p.Strategies {
		o := &p.Strategies[i]
		if o.Account != a {
			continue
		}
		f.lacks.Mismatch = o.WrongAccount != nil
		f.losing = append(f.losing, o.Losing...)
		f.left = append(f.left, o.LeftBehind()...)
		for _, x := range o.Positions {
			if !isLeftover(o, x.Instrument) || n.strategies.HasInstrument(o.Strategy, a, x.Instrument) {
				continue
			}
			f.lacks.Unmanaged = slices.Compact(append(f.lacks.Unmanaged, o.Strategy))
			if !n.plan.Retained.Considered(a, o.Strategy, x.Instrument) {
				f.loadable = slices.Compact(append(f.loadable, o.Strategy))
			}
		}
		if len(o.Positions) > 0 && (o.Change == redeploy.Removed || o.Change == redeploy.Unmanaged) {
			f.others = append(f.others, o.Strategy)
		}
	}
	l.latest.Store(&f)
}

// Aliases returns the file's name by stored name, for the renamed strategies. It leaves out a name
// under which another strategy holds something, as it can if the owner's file lacked renamed_from.
// Commands can then address each of the two positions.
func (n *Node) Aliases() map[string]string {
	var aliases map[string]string
	for stored, alias := range n.plan.Retained.Aliases {
		holds := func(a *Account) bool { return slices.Contains(a.leftovers.outlook.get().others, alias) }
		if slices.ContainsFunc(n.all, holds) {
			continue
		}
		if aliases == nil {
			aliases = map[string]string{}
		}
		aliases[stored] = alias
	}
	return aliases
}
