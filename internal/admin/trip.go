package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/failshut/failshut/internal/control"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// Trip latches a scope at once. What it gives waits for the venues' word.
func (f *Service) Trip(r control.TripRequest) (func(context.Context) (any, bool), error) {
	scope, mode, err := f.tripped(r)
	if err != nil {
		return nil, &control.Problem{Status: http.StatusBadRequest, Code: "usage", Message: err.Error(), Exit: 2}
	}
	at := f.n.Now()
	latch, err := f.n.Desk.Trip(risk.TripRequest{Scope: scope, Mode: mode, By: by(r.Who, r.By), Reason: r.Reason}, at)
	if err != nil && !errors.Is(err, risk.ErrTripNotKept) {
		return nil, err
	}
	if err != nil {
		f.n.Log().Error("the trip would not survive a restart", "event", "trip", "trip", latch.ID, "err", err)
	}
	return func(ctx context.Context) (any, bool) {
		nodes := f.n.AwaitTrip(ctx, latch, at)
		if nodes[0].State == node.TripConfirmed {
			f.n.Desk.Confirm(latch.ID)
		}
		a := f.tripAnswer(latch, nodes)
		return a, a.State == node.TripConfirmed
	}, nil
}

// tripped reads what a trip is to shut, and how far.
func (f *Service) tripped(r control.TripRequest) (risk.Scope, risk.Mode, error) {
	scope, err := risk.ParseScope(r.Scope, false)
	if err != nil {
		return scope, risk.Closed, err
	}
	if f.knows(scope.Account) {
		err = f.named(scope, f.n.Plan().Entitled)
	} else if why := f.covers(scope); why != "" {
		err = errors.New(why)
	}
	if err != nil {
		return scope, risk.Closed, err
	}
	mode := risk.Closed
	if r.Mode != "" {
		if mode, err = risk.ParseMode(r.Mode); err != nil {
			return scope, mode, err
		}
	}
	if mode == risk.Open {
		return scope, mode, fmt.Errorf("mode is %s, want CLOSED, CANCEL_ONLY or REDUCE_ONLY: a trip shuts", mode)
	}
	return scope, mode, nil
}

// TripResponse is what a trip prints.
type TripResponse struct {
	Schema      string          `json:"schema"`
	TripID      string          `json:"trip_id"`
	Scope       risk.Scope      `json:"scope"`
	Mode        risk.Mode       `json:"mode"`
	By          string          `json:"by"`
	Reason      string          `json:"reason"`
	RequestedAt string          `json:"requested_at"`
	State       string          `json:"state"`
	ConfirmedAt *string         `json:"confirmed_at"`
	LiveOrders  int             `json:"live_orders"`
	Logged      *struct{}       `json:"logged"`
	Nodes       []node.TripNode `json:"nodes"`
}

// tripAnswer is as far as the node that is least far.
func (f *Service) tripAnswer(l risk.Latch, nodes []node.TripNode) TripResponse {
	a := TripResponse{
		Schema: "failshut.trip/1", TripID: l.ID, Scope: l.Scope, Mode: l.Mode, By: l.By, Reason: l.Reason, RequestedAt: l.At.String(),
		State: node.TripConfirmed, Nodes: nodes,
	}
	for _, n := range nodes {
		a.LiveOrders += n.LiveOrders
		if n.State == node.TripPending || n.State == node.TripAssumed && a.State == node.TripConfirmed {
			a.State = n.State
		}
	}
	if a.State == node.TripConfirmed {
		now := market.Timestamp(f.n.Now().Wall).String()
		a.ConfirmedAt = &now
	}
	return a
}
