package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/config/overrides"
	"github.com/failshut/failshut/internal/node/hosting"
	"github.com/failshut/failshut/internal/node/snapshots"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/util/advice"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

const needsRelease = "not every member of the cluster has run a release that shares parameters"

// SetParams changes a strategy's parameters, and restarts it if they differ. The change applies to all
// nodes, or to this one if some member could not read it.
func (svc *Service) SetParams(ctx context.Context, r control.ParamsRequest) (api.StrategyChange, bool, error) {
	s, here := svc.configured(r.Target)
	if i := slices.IndexFunc(svc.n.Plan().Remote, func(s nodeplan.StrategyPlan) bool { return s.Name == r.Target }); i >= 0 {
		s = svc.n.Plan().Remote[i]
	} else if !here {
		return api.StrategyChange{}, false, notFound("strategy %q is not configured on this node; list its "+
			"strategies with failshut strategy list", r.Target)
	}
	if r.Clear == (r.Params != "") {
		return api.StrategyChange{}, false, badValue("give either params or clear")
	}
	members := svc.n.MemberIDs()
	var a api.StrategyChange
	var err error
	shared := svc.n.Risk.Params(s.Name, members)
	onAllNodes := shared.Revision != 0 || len(members) > 1 && shared.Supported
	switch {
	case len(members) > 1 && !shared.Registered:
		err = control.Precondition("precondition", "nothing was changed: node %s has not registered with the cluster yet; check that it has a leader", svc.n.Plan().Node)
	case onAllNodes && r.KeepsState() && !svc.n.Risk.Upgraded(members):
		err = control.Precondition("precondition", "nothing was changed: not every member of the cluster has run a release "+
			"that keeps the state; upgrade them, or pass --keep-state=false")
	case r.DryRun:
		a, err = svc.previewParams(s, r, shared)
	case onAllNodes:
		a, err = svc.setOnAllNodes(ctx, s, r, shared)
	case !here:
		err = control.Precondition("precondition", "nothing was changed: %s; send the request to each node that can run strategy %s", needsRelease, s.Name)
	default: // a single node keeps its Raft log readable for older releases
		if a, err = svc.setOnThisNode(s, r); len(members) > 1 {
			a.Warnings = append(a.Warnings, fmt.Sprintf(
				"this changed only node %s, because %s; run the same command on any other node that can run the strategy", svc.n.Plan().Node, needsRelease))
		}
	}
	if errors.Is(err, overrides.ErrInvalid) {
		err = badValue("nothing was changed: %v", err)
	}
	if err != nil {
		return api.StrategyChange{}, false, err
	}
	return a, true, nil
}

// nextOverrides returns the stored form of a strategy's overrides after r.
func nextOverrides(s nodeplan.StrategyPlan, stored string, r control.ParamsRequest) (after string, err error) {
	before, kept := overrides.Split(stored)
	if !r.Clear {
		if after, err = overrides.Merge(s, before, r.Params); err != nil {
			return "", err
		}
	}
	if was, is := hosting.ParamsFingerprint(s, before), hosting.ParamsFingerprint(s, after); was != is {
		kept = snapshots.NextKept(kept, was, is, r.KeepsState())
	}
	return overrides.Join(after, kept), nil
}

func (svc *Service) storedOverrides(strategy string, shared risk.Params) string {
	if shared.Revision == 0 {
		return svc.n.Overrides().Stored(strategy)
	}
	return shared.Text
}

func (svc *Service) previewParams(s nodeplan.StrategyPlan, r control.ParamsRequest, shared risk.Params) (a api.StrategyChange, err error) {
	before := svc.storedOverrides(s.Name, shared)
	after, err := nextOverrides(s, before, r)
	if err != nil {
		return a, err
	}
	a = svc.paramsResponse(s, before, after)
	a.Changed, a.Audit, a.Warnings = false, api.Audit{}, append(a.Warnings, "dry run: nothing was changed")
	return a, nil
}

func (svc *Service) setOnThisNode(s nodeplan.StrategyPlan, r control.ParamsRequest) (a api.StrategyChange, err error) {
	before, after, err := svc.n.Overrides().Update(s.Name, func(before string) (string, error) { return nextOverrides(s, before, r) })
	if err != nil {
		return a, err
	}
	if a = svc.paramsResponse(s, before, after); a.Changed {
		svc.n.Reload(s.Name)
	}
	return a, nil
}

// setOnAllNodes writes the parameters to the replicated log. The first such change starts from the
// parameters that were set on this node, and replaces those of the others.
func (svc *Service) setOnAllNodes(ctx context.Context, s nodeplan.StrategyPlan, r control.ParamsRequest,
	shared risk.Params,
) (a api.StrategyChange, err error) {
	before := svc.storedOverrides(s.Name, shared)
	after, err := nextOverrides(s, before, r)
	if err != nil {
		return a, err
	}
	a = svc.paramsResponse(s, before, after) // before the change, which can itself suspend the strategy
	ctx, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()
	refusal, err := askRisk(ctx, svc.n.Risk, "nothing was changed", "the parameters may or may not have changed", func(done func(error)) risk.Message {
		return risk.SetParams{Strategy: s.Name, Text: after, Revision: shared.Revision, Done: done}
	})
	switch {
	case err != nil:
		return a, err
	case errors.Is(refusal, risk.ErrStaleRevision):
		return svc.setOnAllNodes(ctx, s, r, svc.n.Risk.Params(s.Name, nil)) // add to the change that came first
	case errors.Is(refusal, risk.ErrInvalid):
		return a, badValue("nothing was changed: parameters of %d bytes are too large for the replicated log; put them in the config file", len(after))
	case refusal != nil:
		return a, refusedBy(refusal)
	}
	svc.await(ctx, startWait, func() bool { return svc.n.Risk.Params(s.Name, nil).Text == svc.n.Overrides().Stored(s.Name) })
	return a, nil
}

func (svc *Service) paramsResponse(s nodeplan.StrategyPlan, before, after string) api.StrategyChange {
	before, _ = overrides.Split(before)
	after, kept := overrides.Split(after)
	was, _ := overrides.Effective(s, before) // invalid parameters differ from all valid ones
	is, _ := overrides.Effective(s, after)
	a := svc.strategyResponse(s.Name, !maps.Equal(was, is), api.Changed(api.Values{"overrides": before}, api.Values{"overrides": after}))
	a.Overrides = textOrNil(after)
	user, _ := s.Fresh() // the config check has called it
	switch _, saves := user.(strategy.RestoreHandler); {
	case !saves:
		a.SavedState = "none"
	case svc.isSuspended(s.Name):
		a.SavedState = "unknown"
		a.Warnings = append(a.Warnings, "the strategy is suspended; before a reset, check that `failshut strategy list` says "+
			"that it has its saved state back, see "+snapshots.Runbook)
	case a.Stopped && (!s.KeepState || snapshots.Discards(kept)):
		a.SavedState = "unknown"
		a.Warnings = append(a.Warnings, "the strategy is stopped; it will restore its state only with the parameters that it last ran with, "+
			"or if no change since then has discarded it")
	case !a.Changed || !snapshots.Discards(kept):
		a.SavedState = "kept"
	case s.NoContinuity:
		a.SavedState = "discarded"
		a.Warnings = append(a.Warnings, "the strategy trades on without the state that it saved with other parameters")
	default:
		a.SavedState = "discarded"
		a.Warnings = append(a.Warnings, "state that was saved with other parameters is not restored, so a strategy with a position or an open order "+
			"is suspended; the loss can be permanent at once, see "+snapshots.Runbook)
	}
	return a
}

// paramsWarnings describes parameters that a strategy rejects, or that a failover would change.
func (svc *Service) paramsWarnings(s nodeplan.StrategyPlan) (out []string) {
	text := svc.n.Overrides().Of(s.Name)
	if text == "" {
		return nil
	}
	if _, err := overrides.Effective(s, text); err != nil {
		why := fmt.Sprintf("strategy %s cannot start on this node with the parameters %s from `strategy set`: %v", s.Name, text, err)
		out = append(out, advice.Warning(advice.BadOverrides, why, advice.Args{"strategy": s.Name}))
	}
	if shared := svc.n.Risk.Params(s.Name, nil); shared.Registered && shared.Revision == 0 && svc.failsOver(s) {
		out = append(out, fmt.Sprintf("strategy %s has the parameters %s from `strategy set`, which other nodes do not inherit in a failover; "+
			"once every member runs this release, set one of them again on this node", s.Name, text))
	}
	return out
}
