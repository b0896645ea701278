package node

import (
	"maps"
	"slices"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/config/overrides"
	"github.com/failshut/failshut/internal/node/snapshots"
	"github.com/failshut/failshut/strategy"
)

// paramsSet takes over the parameters that an operator has set for the cluster. The lease holder calls
// it, so it leaves the disk to the journal's child and the strategy's code to the roster.
func (n *Node) paramsSet(strategy, text string) {
	before, changed := n.env.Overrides.Share(strategy, text)
	if !changed {
		return
	}
	from, keptBefore := overrides.Split(before)
	to, kept := overrides.Split(text)
	if from != to {
		n.log.Warn("an operator changed the strategy's parameters", "event", "params", "strategy", strategy, "from", from, "to", to)
	}
	if s := n.strategies.named(strategy); s != nil && (from != to || !slices.Equal(keptBefore, kept)) {
		s.paramsBefore.Store(before, nil)
		n.refreshRosters()
	}
	if tasks := n.diskTasks.Load(); tasks != nil {
		_ = tasks.Offer(n.saveParams) // otherwise the next process gets them from the replicated log
	}
}

func (n *Node) saveParams() {
	if err := n.env.Overrides.Save(); err != nil {
		n.log.Error("failed to save the strategy parameters that operators set", "event", "params", "err", err)
	}
}

// paramsChanged reports, once, whether paramsSet has changed a value of the strategy's parameters, or
// the states that it may restore. A change that was undone counts, because a run may have started with it.
func (s *hostedStrategy) paramsChanged() (changed bool) {
	for key := range s.paramsBefore.Range {
		s.paramsBefore.Delete(key)
		before, _ := key.(string)
		from, keptBefore := overrides.Split(before)
		to, kept := overrides.Split(s.env.Overrides.Stored(s.name))
		was, _ := overrides.Effective(*s.spec, from)
		is, _ := overrides.Effective(*s.spec, to) // the strategy's start reports an error
		changed = changed || !maps.Equal(was, is) || !slices.Equal(keptBefore, kept)
	}
	return changed
}

// Overrides returns the strategy parameters that operators have set.
func (n *Node) Overrides() *overrides.Store { return n.env.Overrides }

// Reload restarts a strategy, if it runs here, so that it gets its current parameters.
func (n *Node) Reload(strategy string) {
	if s := n.strategies.named(strategy); s != nil {
		s.reload.Store(true)
	}
	n.refreshRosters()
}

// ParamsFingerprint identifies the parameters of p under the overrides in text. It is empty if they are invalid.
func ParamsFingerprint(p nodeplan.StrategyPlan, text string) string {
	p = overrides.With(p, text)
	user, err := p.Fresh()
	if err != nil {
		return ""
	}
	return snapshots.Fingerprint(paramsOf(&p, user))
}

// paramsOf returns a strategy's effective parameters and the source of each.
func paramsOf(p *nodeplan.StrategyPlan, user any) []strategy.Param {
	var out []strategy.Param
	for _, x := range config.ParamsInForce(p.Params, user) {
		from := strategy.FromDefault
		if x.Set {
			from = p.From
		}
		out = append(out, strategy.Param{Name: x.Name, Text: x.Text, From: from})
	}
	return out
}
