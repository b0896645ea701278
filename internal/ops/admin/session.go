package admin

import (
	"fmt"

	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
)

// ResetSession requests a sequence reset of an account's order entry or drop copy session.
func (svc *Service) ResetSession(r control.SessionResetRequest) (api.SessionReset, error) {
	if len(r.Reason) > maxReasonBytes {
		return api.SessionReset{}, badValue("reason has %d bytes, want at most %d", len(r.Reason), maxReasonBytes)
	}
	if r.Account == "" {
		return api.SessionReset{}, badValue("account is missing")
	}
	accounts, err := svc.resolveFilter(r.Account, "", "")
	if err != nil {
		return api.SessionReset{}, err
	}
	a := accounts[0]
	engine, kind := a.FIXEngine(), "order entry"
	if r.DropCopy {
		engine, kind = a.DropCopyEngine(), "drop copy"
	}
	if engine == nil {
		return api.SessionReset{}, control.Precondition("NO_SESSION", "account %s has no FIX %s session on this node", r.Account, kind)
	}
	who := by(r.Who, r.By)
	out, in := engine.Counters()
	engine.ResetSequence(fmt.Sprintf("operator %s: %s", who, r.Reason))
	return api.SessionReset{
		Schema: control.SessionResetSchema, Account: a.ID(), Session: engine.Session(), RequestedBy: who,
		Audit: api.Changed(api.Values{"seq_out": out, "seq_in": in}, api.Values{"reset": "at next logon"}),
	}, nil
}
