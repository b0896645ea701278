package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/failshut/failshut/internal/control"
	"github.com/failshut/failshut/risk"
)

// ResetResponse is what a reset prints.
type ResetResponse struct {
	Schema     string             `json:"schema"`
	Scope      risk.Scope         `json:"scope"`
	Cleared    []string           `json:"cleared"`
	Remaining  []string           `json:"remaining"`
	Approval   *Approval          `json:"approval"` // null: none is needed any more
	Mode       risk.Mode          `json:"mode"`
	WaitingFor []risk.GatezReason `json:"waiting_for"`
	Revision   uint64             `json:"revision"`
	Index      uint64             `json:"index"`
}

// Approval is what a change waits for that needs two persons: the same command by another one.
type Approval struct {
	Needed int    `json:"needed"`
	Have   int    `json:"have"`
	ID     string `json:"id"` // of what waits; "" for a dry run
}

func approvalOf(pending string) *Approval {
	if pending == "" {
		return nil
	}
	return &Approval{Needed: 2, Have: 1, ID: pending}
}

// Waits reports whether a second person is wanted: nothing was reset.
func (a ResetResponse) Waits() bool { return a.Approval != nil }

// Reset asks the ledger to clear latches, and waits for its answer.
func (f *Service) Reset(ctx context.Context, r control.ResetRequest) (any, error) {
	scope, err := risk.ParseScope(r.Scope, false)
	if err != nil {
		return nil, wrongWord(err)
	}
	expect, err := revisionOf(r.Expect)
	if err != nil {
		return nil, err
	}
	answer := make(chan risk.ResetResult, 1)
	err = f.n.Desk.Tell(risk.Reset{
		Request: risk.ResetRequest{Scope: scope, IDs: r.Trips, Reason: r.Reason, By: by(r.Who, r.By), Who: r.Person, Expect: expect},
		Done: func(x risk.ResetResult) {
			select {
			case answer <- x:
			default: // said before
			}
		},
	})
	if err != nil {
		return nil, &control.Problem{Status: http.StatusServiceUnavailable, Code: "busy", Message: "risk did not take the reset, nothing was cleared: " + err.Error(), Exit: 6}
	}
	select {
	case x := <-answer:
		if x.Err != nil {
			return nil, refusedBy(f.whyNot(r, x.Err))
		}
		return f.resetAnswer(scope, x), nil
	case <-ctx.Done():
		return nil, &control.Problem{Status: http.StatusGatewayTimeout, Code: "unreachable", Message: "the log has not answered; what became of the reset is unknown", Exit: 4}
	}
}

// refusedBy is the ledger's no. Somebody who approves of what is their own has not the right to.
func refusedBy(err error) error {
	if errors.Is(err, risk.ErrSamePerson) {
		return &control.Problem{Status: http.StatusForbidden, Code: "SAME_PERSON", Message: err.Error(), Exit: 5}
	}
	return control.Precondition("precondition", "%v", err)
}

// whyNot adds to the ledger's no what was asked for and what there is.
func (f *Service) whyNot(r control.ResetRequest, err error) error {
	switch {
	case errors.Is(err, risk.ErrStaleRevision):
		return fmt.Errorf("%w: expect is %s, and it is %d", err, r.Expect, f.n.Desk.Gatez(f.n.Now(), "").Revision)
	case errors.Is(err, risk.ErrUnknownLatch) && len(r.Trips) > 0:
		return fmt.Errorf("%w: found none of %q in scope %s, want trips that the latches of failshut gate and /gatez name", err, r.Trips, r.Scope)
	case errors.Is(err, risk.ErrUnknownLatch):
		return fmt.Errorf("%w: none is of scope %s or below it, want a scope that the latches of failshut gate and /gatez name", err, r.Scope)
	}
	return err
}

func (f *Service) resetAnswer(scope risk.Scope, x risk.ResetResult) ResetResponse {
	g := f.n.Desk.Gatez(f.n.Now(), "")
	a := ResetResponse{
		Schema: "failshut.reset/1", Scope: scope, Cleared: x.Cleared, Remaining: x.Remain, Mode: g.Mode, WaitingFor: g.Why,
		Revision: x.Revision, Index: x.Index, Approval: approvalOf(x.Pending),
	}
	if a.Cleared == nil {
		a.Cleared = []string{}
	}
	if a.Remaining == nil {
		a.Remaining = []string{}
	}
	if a.WaitingFor == nil {
		a.WaitingFor = []risk.GatezReason{}
	}
	return a
}
