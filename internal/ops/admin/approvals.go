package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/util/records"
	"github.com/failshut/failshut/risk"
)

// approvals returns the cluster's pending approvals. The result is not nil.
func (svc *Service) approvals() []api.PendingApproval {
	out := []api.PendingApproval{}
	for _, p := range svc.n.Risk.Approvals() {
		a := api.PendingApproval{
			ID: p.ID, Kind: p.Kind, Scope: p.Scope, What: p.What, By: p.By, RequestedAt: p.At.String(), ExpiresAt: p.Expires.String(), Temporary: p.Temporary,
			Reason: svc.n.Risk.Records().Get(reasonPrefix + p.ID).Value,
		}
		switch p.Kind {
		case "reset":
			a.Path, a.Request = "/api/v1/resets", api.Values{"scope": p.Scope, "trips": p.Args}
		case "limit":
			a.Path, a.Request = "/api/v1/limits", api.Values{"scope": p.Scope, "measure": p.Args[0], "value": p.Args[1]}
			if p.For > 0 {
				a.Request["for_ms"] = p.For.Milliseconds()
			}
			a.Old = svc.currentValue(p)
		case "fence":
			a.Path, a.Request = "/api/v1/accounts/fence", api.Values{"account": p.Scope.Account, "node": p.Args[0]}
		}
		out = append(out, a)
	}
	return out
}

// currentValue returns the value that a pending limit change would replace, or "".
func (svc *Service) currentValue(p risk.PendingApproval) string {
	if c, err := config.ParseLimitChange(p.Scope.String(), p.Args[0], p.Args[1], svc.n.AccountCount()); err == nil {
		if old, had, _ := svc.n.Risk.Limits().Loosens(c.Main); had {
			return old.String()
		}
	}
	return ""
}

// reasonPrefix and a change ID form the key of the record with the first operator's reason.
const reasonPrefix = "approval/"

// reasonWait is long enough to write that record across an election.
const reasonWait = 2 * time.Second

// publishReason shows the reason of a pending request on every node, and deletes those of ended requests.
// A failure is ignored: the request stands, and the audit log has its reason.
func (svc *Service) publishReason(ctx context.Context, id, reason string) {
	store, status := svc.n.Risk.Records(), svc.n.Risk.Status()
	if id == "" || status == nil {
		return
	}
	waiting := svc.n.Risk.Approvals()
	for _, r := range store.List(reasonPrefix) {
		if r.Revision <= status.Index && !slices.ContainsFunc(waiting, func(p risk.PendingApproval) bool { return reasonPrefix+p.ID == r.Key }) {
			svc.n.Risk.ProposeRecord(records.Record{Key: r.Key, Revision: r.Revision}, nil)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, reasonWait)
	defer cancel()
	for ctx.Err() == nil {
		_, err := store.Set(ctx, reasonPrefix+id, reason, records.Any)
		if !errors.Is(err, records.ErrUnavailable) && !errors.Is(err, records.ErrUncertain) {
			return
		}
		svc.Pause(ctx, reasonWait/20)
	}
}

// unmatched names the other requests for the same limit, which the pending request id did not approve.
func (svc *Service) unmatched(id string, c config.LimitChange) (warnings []string) {
	for _, p := range svc.n.Risk.Approvals() {
		if p.ID != id && p.Kind == "limit" && p.Scope == c.Scope && p.Args[0] == c.Name {
			warnings = append(warnings, fmt.Sprintf("this is a new request, because it differs from %s by %s: %s", p.ID, p.By, p.What))
		}
	}
	return warnings
}
