package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/risk"
)

// SetLimit proposes a limit change to the risk ledger and waits for the result.
func (svc *Service) SetLimit(ctx context.Context, r control.LimitRequest) (api.LimitSet, error) {
	table := svc.n.Risk.Limits()
	c, err := config.ParseLimitChange(r.Scope, r.Measure, r.Value, svc.n.AccountCount())
	if err == nil {
		err = svc.checkLimitScope(table, c.Main)
	}
	if err != nil {
		return api.LimitSet{}, usageError(err)
	}
	expect, err := revisionOf(r.Expect)
	if err != nil {
		return api.LimitSet{}, err
	}
	kept := keepLowerLimits(table, &c)
	a := dryRun(table, c)
	a.Warnings = append(a.Warnings, kept...)
	if r.DryRun {
		if expect != 0 && expect != table.Revision {
			return api.LimitSet{}, svc.limitRejected(c, risk.ErrStaleRevision)
		}
		return a, nil
	}
	m := risk.SetLimit{Request: risk.LimitRequest{
		Limit: c.Main, Reason: r.Reason, By: by(r.Who, r.By), Who: r.Person, Expect: expect, For: time.Duration(r.ForMS) * time.Millisecond,
	}}
	if len(c.Limits) > 1 {
		m.Request.Limit.Scope, m.Group = c.Scope, risk.LimitGroup{Name: c.Name, Limits: c.Limits}
	}
	x, err := askRisk(ctx, svc.n.Risk, "no limit was changed", "the limit may or may not have changed",
		func(done func(risk.LimitResult)) risk.Message { m.Done = done; return m })
	if err != nil {
		return api.LimitSet{}, err
	}
	if x.Err != nil {
		return api.LimitSet{}, svc.limitRejected(c, x.Err)
	}
	a.State, a.Revision, a.Index = "applied", x.Revision, x.Index
	if a.Approval = approvalOf(x.Pending); a.Approval != nil {
		a.State, a.Warnings = "pending_approval", append(a.Warnings, svc.unmatched(x.Pending, c)...)
		svc.publishReason(ctx, x.Pending, r.Reason)
	}
	return a, nil
}

// checkLimitScope rejects a new limit whose scope has an unknown name. A misspelt limit would
// appear to be applied but restrict nothing.
func (svc *Service) checkLimitScope(table risk.LimitTable, l risk.Limit) error {
	if _, there, _ := table.Loosens(l); there {
		return nil
	}
	k := l.Scope
	for _, part := range []*string{&k.Account, &k.Strategy, &k.Instrument} {
		if *part == risk.Each {
			*part = risk.All
		}
	}
	if !svc.knows(k.Account) {
		return fmt.Errorf("invalid risk limit for scope %s: account %q is not configured", l.Scope, k.Account)
	}
	return svc.checkNames(k, svc.n.Plan().Entitled)
}

// keepLowerLimits removes from a change that lowers an amount the limits that it would raise, because
// someone has set them below their derived value. It returns a warning for each.
func keepLowerLimits(table risk.LimitTable, c *config.LimitChange) (warnings []string) {
	if table.Direction(c.Main) >= 0 {
		return nil
	}
	c.Limits = slices.DeleteFunc(c.Limits, func(l risk.Limit) bool {
		if table.Direction(l) <= 0 {
			return false
		}
		warnings = append(warnings, fmt.Sprintf("%s of %s is unchanged, because it is already below %s", l.Measure, l.Scope, l.Value))
		return true
	})
	return warnings
}

var directions = map[int]string{-1: "tighten", 0: "same", 1: "loosen"}

// dryRun evaluates a change against the local replica.
func dryRun(table risk.LimitTable, c config.LimitChange) api.LimitSet {
	a := api.LimitSet{
		Schema: "failshut.limits.set/1", State: "dry_run", Direction: "same", Scope: c.Scope, Measure: c.Name, New: c.Value,
		Revision: table.Revision, Index: table.Index, Limits: []api.LimitChange{}, Warnings: limitWarnings(table, c),
	}
	for _, l := range c.Limits {
		row := api.LimitChange{Scope: l.Scope, Measure: l.Measure.String(), New: l.Value, Direction: directions[table.Direction(l)]}
		old, had, raises := table.Loosens(l)
		if had {
			row.Old = &old
		}
		if raises && l.Scope.Account == risk.All {
			a.Approval = &api.Approval{Needed: 2}
		}
		if a.Direction != "loosen" && row.Direction != "same" {
			a.Direction = row.Direction
		}
		if l == c.Main {
			a.Old = row.Old
		}
		if c.Preset {
			a.Limits = append(a.Limits, row)
		}
	}
	return a
}

// limitWarnings describes the limits that keep a change from having its full effect. It is not nil.
func limitWarnings(table risk.LimitTable, c config.LimitChange) []string {
	out, before := []string{}, make([]risk.Limit, len(table.Rows))
	for i, r := range table.Rows {
		before[i] = r.Limit
		overrides := func(l risk.Limit) bool {
			return r.Measure == l.Measure && narrows(r.Scope, l.Scope) && r.Value != l.Value
		}
		switch {
		case slices.ContainsFunc(c.Limits, func(l risk.Limit) bool { return l.Scope == r.Scope && l.Measure == r.Measure }):
		case slices.ContainsFunc(c.Limits, overrides):
			out = append(out, fmt.Sprintf("%s keeps its own %s of %s", r.Scope, r.Measure, r.Value))
		case c.Preset && r.Scope == risk.Firm && r.Measure == c.Main.Measure && r.Value.Cmp(c.Value) < 0:
			out = append(out, fmt.Sprintf("all accounts together stay within the firm's %s of %s", r.Measure, r.Value))
		}
	}
	known := config.InvertedLossLevels(before)
	return append(out, slices.DeleteFunc(config.InvertedLossLevels(append(before, c.Limits...)), func(s string) bool { return slices.Contains(known, s) })...)
}

// narrows reports whether k names something for which wide has +, and is otherwise equal.
func narrows(k, wide risk.Scope) bool {
	within := func(part, of string) bool { return part == of || of == risk.Each && part != risk.All }
	return k != wide && within(k.Account, wide.Account) && within(k.Strategy, wide.Strategy) && within(k.Instrument, wide.Instrument)
}

// limitRejected converts the ledger's rejection of a limit change to an API error.
func (svc *Service) limitRejected(c config.LimitChange, err error) error {
	if errors.Is(err, risk.ErrStaleRevision) {
		err = fmt.Errorf("%w: the risk limits are now at revision %d", err, svc.n.Risk.Limits().Revision)
	}
	return refusedBy(fmt.Errorf("%s %s: %w", c.Scope, c.Name, err))
}
