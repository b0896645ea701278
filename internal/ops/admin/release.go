package admin

import (
	"cmp"
	"context"
	"slices"

	"github.com/failshut/failshut/internal/node/snapshots"
	"github.com/failshut/failshut/risk"
)

// suspendedStrategy is a strategy that a restore or a takeover has suspended in one account.
type suspendedStrategy struct {
	Strategy string `json:"strategy"`
	Account  string `json:"account"`
	Released bool   `json:"released"`
	Risk     string `json:"risk"`
	Failure  string `json:"error"` // why its reset has failed

	latch risk.Latch
}

// suspendedIn returns those within a scope. It leaves out a suspension with another reason, such as
// unusable bars, which needs a reset of its own.
func (svc *Service) suspendedIn(scope risk.Scope) (out []suspendedStrategy) {
	for _, l := range svc.n.Risk.Latches() {
		if text := snapshots.RiskAfterRecovery(l); text != "" && scope.Covers(l.Scope) {
			out = append(out, suspendedStrategy{Strategy: l.Scope.Strategy, Account: l.Scope.Account, Risk: text, latch: l})
		}
	}
	slices.SortFunc(out, func(a, b suspendedStrategy) int {
		return cmp.Or(cmp.Compare(a.Account, b.Account), cmp.Compare(a.Strategy, b.Strategy))
	})
	return out
}

// release clears the listed suspensions that x has not cleared, and adds them to x. Each is a reset
// of its own in the ledger, by the operator of the request, so the ledger's rules apply as if the
// operator had sent it.
func (svc *Service) release(ctx context.Context, listed []suspendedStrategy, r risk.ResetRequest, x *risk.ResetResult) {
	r.Expect = 0 // the first reset has checked the revision, and changed it
	for i := range listed {
		s := &listed[i]
		if !slices.Contains(x.Cleared, s.latch.ID) {
			r.Scope = s.latch.Scope
			r.IDs = []string{s.latch.ID}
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
		s.Released = slices.Contains(x.Cleared, s.latch.ID)
	}
	x.Remain = slices.DeleteFunc(x.Remain, func(id string) bool { return slices.Contains(x.Cleared, id) })
}

// Unfinished reports whether the release of a strategy has failed.
func (a ResetResponse) Unfinished() bool {
	return slices.ContainsFunc(a.Suspended, func(s suspendedStrategy) bool { return s.Failure != "" })
}
