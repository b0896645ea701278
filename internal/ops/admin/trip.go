package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// Trip trips a scope immediately. The returned function waits for confirmation from all nodes.
func (svc *Service) Trip(r control.TripRequest) (func(context.Context) (api.Trip, bool), error) {
	scope, mode, err := svc.parseTrip(r)
	if err != nil {
		return nil, &control.Problem{Status: http.StatusBadRequest, Code: "usage", Message: err.Error(), Exit: 2}
	}
	at := svc.n.Now()
	trip := risk.TripRequest{Scope: scope, Mode: mode, By: trippedBy(r.Who, r.By), Reason: node.TripReason(r.Reason)}
	if r.KeepStops != nil {
		if trip.Stops = risk.StopsCancelled; *r.KeepStops {
			trip.Stops = risk.StopsKept
		}
	}
	latch, err := svc.n.Risk.Trip(trip, at)
	if err != nil && !errors.Is(err, risk.ErrTripNotKept) {
		return nil, err
	}
	if err != nil {
		svc.n.Log().Error("failed to save the kill switch to disk; it may not survive a restart", "event", "trip", "trip", latch.ID, "err", err)
	}
	change := svc.tripsChanged(nil, []string{latch.ID})
	return func(ctx context.Context) (api.Trip, bool) {
		nodes := svc.n.AwaitTrip(ctx, latch, at)
		if nodes[0].State == node.TripConfirmed {
			svc.n.Risk.Confirm(latch.ID)
		}
		a := svc.tripResponse(latch, nodes)
		a.Audit = change
		return a, a.State == node.TripConfirmed
	}, nil
}

// trippedBy is like by, but keeps an operator's name distinct from those of automatic kill switches,
// which a flatten does not pass.
func trippedBy(who, free string) string {
	if free == "" && (who == "risk" || who == "restore") {
		free = "operator"
	}
	return by(who, free)
}

// parseTrip validates the scope and mode of a trip request.
func (svc *Service) parseTrip(r control.TripRequest) (risk.Scope, risk.Mode, error) {
	scope, err := risk.ParseScope(r.Scope, false)
	if err != nil {
		return scope, risk.Closed, err
	}
	if svc.knows(scope.Account) {
		err = svc.checkNames(scope, svc.n.Plan().Entitled)
	} else if why := svc.whyNotCovered(scope); why != "" {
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
		return scope, mode, fmt.Errorf("kill switch mode is %s, want CLOSED, CANCEL_ONLY or REDUCE_ONLY", mode)
	}
	if mode != risk.Closed && r.KeepStops != nil && !*r.KeepStops {
		return scope, mode, fmt.Errorf("mode %s cancels no orders; use mode CLOSED to cancel stops", mode)
	}
	return scope, mode, nil
}

// tripResponse builds the response, whose overall state is that of the least advanced node.
func (svc *Service) tripResponse(l risk.Latch, nodes []node.TripNode) api.Trip {
	a := api.Trip{
		Schema: "failshut.trip/1", TripID: l.ID, Scope: l.Scope, Mode: l.Mode, By: l.By, Reason: l.Reason, RequestedAt: l.At.String(),
		State: node.TripConfirmed, Nodes: nodes, KeepStops: svc.n.KeepsStops(l),
	}
	for _, n := range nodes {
		a.LiveOrders += n.LiveOrders
		if n.State == node.TripPending || n.State == node.TripAssumed && a.State == node.TripConfirmed {
			a.State = n.State
		}
	}
	if a.State == node.TripConfirmed {
		now := market.Timestamp(svc.n.Now().Wall).String()
		a.ConfirmedAt = &now
	}
	return a
}
