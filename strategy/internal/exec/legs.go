package exec

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/request"
)

// awaitFirstLeg keeps e until the order that it follows has an outcome.
func (x *Executor) awaitFirstLeg(e request.Order) {
	first := func(o request.Order) bool { return o.Key == e.After && !o.Amends() }
	if slices.ContainsFunc(x.effects, first) || slices.ContainsFunc(x.laterLegs, first) {
		x.laterLegs = append(x.laterLegs, e)
	} else {
		x.refuse(e, request.ReasonFirstLeg)
	}
}

// takeLegs removes and returns the waiting orders that match.
func (x *Executor) takeLegs(meant func(request.Order) bool) (legs []request.Order) {
	x.laterLegs = slices.DeleteFunc(x.laterLegs, func(e request.Order) bool {
		if meant(e) {
			legs = append(legs, e)
			return true
		}
		return false
	})
	return legs
}

// refuseLegsAfter refuses the orders that wait for first.
func (x *Executor) refuseLegsAfter(first risk.Cause) {
	for _, e := range x.takeLegs(func(e request.Order) bool { return e.After == first }) {
		x.refuse(e, request.ReasonFirstLeg)
	}
}

// isAccepted reports whether e shows that the venue has accepted its order.
func isAccepted(e *orders.Event) bool {
	return e.Kind == orders.EventAccepted || e.Cum > 0 ||
		e.Kind == orders.EventRepeated && e.OrderID != "" && e.Status != orders.StatusRejected
}

// continueLegs sends or refuses the orders that wait for the order of e, if e decides its outcome.
func (x *Executor) continueLegs(e *orders.Event, ended bool) error {
	first := e.Cause
	accepted := isAccepted(e)
	if !accepted && !ended {
		return nil
	}
	if !accepted {
		x.refuseLegsAfter(first)
	}
	legs := x.takeLegs(func(e request.Order) bool { return e.After == first })
	x.shell.BeginStep()
	for _, leg := range legs {
		leg.After = risk.Cause{}
		x.request(&leg)
	}
	return x.shell.EndStep()
}

// splitReversal cuts e to the part that closes the position, if e is an immediate order that would
// reverse it at a venue that forbids that. This part keeps the Decision, so that handling the event
// again after a crash repeats neither part.
func (x *Executor) splitReversal(e *request.Order) {
	in := &e.Intent
	if e.Goal != nil || e.Amends() || in.TIF != market.IOC || in.Type == market.Stop || in.ReduceOnly || !x.run.Route(in.Instrument).NoReversal {
		return
	}
	held := x.run.Blotter.Position(in.Instrument) * market.Qty(-in.Side.Sign())
	if held <= 0 || in.Qty <= held || x.run.Blotter.Order(e.Key) != nil {
		return
	}
	second := *e
	second.Intent.Qty, second.Key = in.Qty-held, request.ReversalKey(e.Key)
	if x.secondLegs == nil {
		x.secondLegs = map[risk.Cause]request.Order{}
	}
	x.secondLegs[e.Key] = second
	in.Qty, in.ReduceOnly, in.Short, e.Exits = held, true, false, orders.Exits{}
}

// continueReversal sends the second part of a split reversal, if e ends the first with a complete
// fill.
func (x *Executor) continueReversal(d risk.Cause, e *orders.Event) error {
	if len(x.secondLegs) == 0 {
		return nil
	}
	second, split := x.secondLegs[d]
	if !split {
		return nil
	}
	delete(x.secondLegs, d)
	if e.Kind != orders.EventClosed || e.Cum < e.Qty {
		return nil
	}
	x.shell.BeginStep()
	x.request(&second)
	return x.shell.EndStep()
}
