package admin

import (
	"context"
	"fmt"
	"net/http"

	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// maxReasonBytes limits an operator's reason, which is stored in the journal.
const maxReasonBytes = 1024

// Resolve applies an operator's resolution of an order and waits until it is durable. The gate
// opens only after the next reconciliation finds no contradiction.
func (svc *Service) Resolve(ctx context.Context, r control.ResolveRequest) (api.Resolution, error) {
	v := orders.Resolve{By: by(r.Who, r.By), Why: r.Reason}
	var err error
	if len(r.Reason) > maxReasonBytes {
		return api.Resolution{}, badValue("reason has %d bytes, want at most %d", len(r.Reason), maxReasonBytes)
	}
	if r.Strategy != "" {
		return svc.assignStop(ctx, r)
	}
	if v.As, err = orders.ParseEnding(r.As); err != nil {
		return api.Resolution{}, badValue("invalid order outcome (--as): %v", err)
	}
	if r.Qty != "" {
		if v.Qty, err = market.ParseQty(r.Qty); err != nil {
			return api.Resolution{}, badValue("qty is %q: %v", r.Qty, err)
		}
	}
	if r.Price != "" {
		if v.Price, err = market.ParsePrice(r.Price); err != nil {
			return api.Resolution{}, badValue("price is %q: %v", r.Price, err)
		}
	}
	if (v.As == orders.EndingFilled) != (v.Qty > 0) || v.Price != 0 && v.As != orders.EndingFilled {
		return api.Resolution{}, badValue("invalid outcome %q with qty %q and price %q: filled requires a quantity, "+
			"and only filled accepts a quantity or price", r.As, r.Qty, r.Price)
	}
	acc, row, err := svc.order(r.ID, r.Account)
	if err != nil {
		return api.Resolution{}, err
	}
	v.Of = orders.Ref{ID: row.ID, OrderID: row.OrderID}
	s, err := svc.submit(ctx, acc, func(reply func(orders.Signed)) orders.Message { return orders.ResolveOrder{Resolve: v, Reply: reply} })
	if err != nil {
		return api.Resolution{}, err
	}
	if s.Refused == "" {
		return resolveResponse(s, v.By), nil
	}
	if s.Refused == orders.ReasonKnown {
		return api.Resolution{}, control.Precondition("KNOWN", "order %s is %s; only an UNKNOWN order can be resolved", r.ID, row.Status)
	}
	if s.Refused == orders.ReasonResending {
		return api.Resolution{}, control.Precondition("RESENDING", "order %s is being sent again under its own ID; wait for the "+
			"venue's answer, or first end the resends with: failshut orders cancel %[1]s --reason TEXT", r.ID)
	}
	if s.Refused == orders.ReasonInvalid {
		return api.Resolution{}, control.Precondition("CONTRADICTED", "order %s cannot be resolved as %s: its "+
			"quantity is %s, of which %s has executed", r.ID, words(v), row.Total, row.Cum)
	}
	return api.Resolution{}, resolutionRejected(s, r.ID)
}

// assignStop gives a strategy a stop that a takeover has kept for none.
func (svc *Service) assignStop(ctx context.Context, r control.ResolveRequest) (api.Resolution, error) {
	if r.As != "" || r.Qty != "" || r.Price != "" {
		return api.Resolution{}, badValue("strategy cannot be combined with as, qty or price")
	}
	acc, row, err := svc.order(r.ID, r.Account)
	if err != nil {
		return api.Resolution{}, err
	}
	s, err := svc.submit(ctx, acc, func(reply func(orders.Signed)) orders.Message {
		return orders.AssignStop{Of: orders.Ref{ID: row.ID, OrderID: row.OrderID}, Strategy: r.Strategy, Reply: reply}
	})
	switch {
	case err != nil:
		return api.Resolution{}, err
	case s.Refused == "":
		return resolveResponse(s, by(r.Who, r.By)), nil
	case s.Refused == orders.ReasonNoOrder:
		return api.Resolution{}, control.Precondition("KNOWN", "order %s is not an open stop without a strategy", r.ID)
	case s.Refused == orders.ReasonUnsupported:
		return api.Resolution{}, control.Precondition("precondition", "stop %s has fills or was not placed by a "+
			"node, so it cannot be assigned; cancel it instead", r.ID)
	case s.Refused == orders.ReasonInvalid:
		return api.Resolution{}, control.Precondition("CONTRADICTED", "stop %s would %s %s %s, more than %q holds "+
			"without a stop; correct the positions first",
			r.ID, row.Side, row.Leaves, row.Instrument.Symbol(), r.Strategy)
	}
	return api.Resolution{}, resolutionRejected(s, r.ID)
}

// Accept records an operator's acceptance of a reconciliation break.
func (svc *Service) Accept(ctx context.Context, r control.DifferenceRequest) (api.Resolution, error) {
	if len(r.Reason) > maxReasonBytes {
		return api.Resolution{}, badValue("reason has %d bytes, want at most %d", len(r.Reason), maxReasonBytes)
	}
	accounts, err := svc.resolveFilter(r.Account, "", "")
	if err != nil {
		return api.Resolution{}, err
	}
	if r.Account == "" || len(accounts) != 1 {
		return api.Resolution{}, badValue("account is %q, want the account that has the reconciliation difference", r.Account)
	}
	v := orders.Accept{Difference: r.Number, By: by(r.Who, r.By), Why: r.Reason}
	s, err := svc.submit(ctx, accounts[0], func(reply func(orders.Signed)) orders.Message {
		return orders.AcceptDifference{Accept: v, Reply: reply}
	})
	switch {
	case err != nil:
		return api.Resolution{}, err
	case s.Refused == "":
		return resolveResponse(s, v.By), nil
	case s.Refused == orders.ReasonNoOrder:
		return api.Resolution{}, control.Precondition("NO_DIFFERENCE", "account %s has no reconciliation difference "+
			"%d; list differences with failshut orders", r.Account, r.Number)
	}
	return api.Resolution{}, resolutionRejected(s, fmt.Sprint(r.Number))
}

// submit sends an operator's request to the order manager and waits for the result.
func (svc *Service) submit(ctx context.Context, a *node.Account, message func(reply func(orders.Signed)) orders.Message) (orders.Signed, error) {
	answer := make(chan orders.Signed, 1)
	if err := a.Tell(message(func(s orders.Signed) { answer <- s })); err != nil {
		return orders.Signed{}, &control.Problem{
			Status: http.StatusServiceUnavailable, Code: "busy", Exit: 6, Message: "the order manager is unavailable; nothing was changed: " + err.Error(),
		}
	}
	select {
	case s := <-answer:
		return s, nil
	case <-ctx.Done():
		return orders.Signed{}, &control.Problem{
			Status: http.StatusGatewayTimeout, Code: "unreachable", Exit: 4, Message: "timed out waiting for the journal; the change may or may not have been applied",
		}
	}
}

func resolveResponse(s orders.Signed, who string) api.Resolution {
	return api.Resolution{
		Schema: "failshut.orders.resolve/1", ID: string(s.ID), From: s.From.String(), To: s.To.String(), HeldBefore: s.HeldBefore, HeldAfter: s.HeldAfter,
		VerdictLSN: fmt.Sprint(uint64(s.LSN)), SignedBy: who, Remaining: api.Unresolved{
			Unknown: s.Unknown, Differences: s.Differences,
		},
	}
}

// resolutionRejected converts the rejections shared by Resolve and Accept to an API error.
func resolutionRejected(s orders.Signed, what string) error {
	if s.Refused == orders.ReasonJournal {
		return control.Precondition("JOURNAL", "cannot resolve %s: the journal is not writable; nothing was changed", what)
	}
	return control.Precondition("precondition", "%s: %s", what, s.Refused)
}

func words(v orders.Resolve) string {
	if v.As == orders.EndingFilled {
		return fmt.Sprintf("filled=%s", v.Qty)
	}
	return v.As.String()
}
