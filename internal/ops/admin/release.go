package admin

import (
	"cmp"
	"context"
	"slices"

	"github.com/failshut/failshut/internal/node/snapshots"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/risk"
)

// suspendedIn returns those within a scope. It leaves out a suspension with another reason, such as
// unusable bars, which needs a reset of its own.
func (svc *Service) suspendedIn(scope risk.Scope) (out []api.SuspendedStrategy) {
	for _, l := range svc.n.Risk.Latches() {
		if text := snapshots.RiskAfterRecovery(l); text != "" && scope.Covers(l.Scope) {
			out = append(out, api.SuspendedStrategy{Strategy: l.Scope.Strategy, Account: l.Scope.Account, Risk: text, Latch: l})
		}
	}
	slices.SortFunc(out, func(a, b api.SuspendedStrategy) int {
		return cmp.Or(cmp.Compare(a.Account, b.Account), cmp.Compare(a.Strategy, b.Strategy))
	})
	return out
}

// release clears the listed suspensions that x has not cleared, and adds them to x. Each is a reset
// of its own in the ledger, by the operator of the request, so the ledger's rules apply as if the
// operator had sent it.
func (svc *Service) release(ctx context.Context, listed []api.SuspendedStrategy, r risk.ResetRequest, x *risk.ResetResult) {
	r.Expect = 0 // the first reset has checked the revision, and changed it
	for i := range listed {
		s := &listed[i]
		if !slices.Contains(x.Cleared, s.Latch.ID) {
			r.Scope = s.Latch.Scope
			r.IDs = []string{s.Latch.ID}
			one, err := svc.askReset(ctx, r)
			if err == nil {
				err = one.Err
			}
			if err != nil {
				s.Failure = err.Error()
				continue
			}
			x.Cleared = append(x.Cleared, one.Cleared...)
			x.Revision = one.Revision
			x.Index = one.Index
		}
		s.Released = slices.Contains(x.Cleared, s.Latch.ID)
	}
	x.Remain = slices.DeleteFunc(x.Remain, func(id string) bool { return slices.Contains(x.Cleared, id) })
}
