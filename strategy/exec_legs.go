package strategy

import (
	"encoding/hex"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/orderkey"
)

// awaitFirstLeg keeps e until the order that it follows has an outcome.
func (x *exec) awaitFirstLeg(e effect) {
	first := func(o effect) bool { return o.decision == e.after && !o.amends() }
	if slices.ContainsFunc(x.effects, first) || slices.ContainsFunc(x.laterLegs, first) {
		x.laterLegs = append(x.laterLegs, e)
	} else {
		x.refuse(e, reasonFirstLeg)
	}
}

// takeLegs removes and returns the waiting orders that match.
func (x *exec) takeLegs(meant func(effect) bool) (legs []effect) {
	x.laterLegs = slices.DeleteFunc(x.laterLegs, func(e effect) bool {
		if meant(e) {
			legs = append(legs, e)
			return true
		}
		return false
	})
	return legs
}

// refuseLegsAfter refuses the orders that wait for first.
func (x *exec) refuseLegsAfter(first risk.Cause) {
	for _, e := range x.takeLegs(func(e effect) bool { return e.after == first }) {
		x.refuse(e, reasonFirstLeg)
	}
}

// isAccepted reports whether e shows that the venue has accepted its order.
func isAccepted(e *orders.Event) bool {
	return e.Kind == orders.EventAccepted || e.Cum > 0 ||
		e.Kind == orders.EventRepeated && e.OrderID != "" && e.Status != orders.StatusRejected
}

// continueLegs sends or refuses the orders that wait for the order of e, if e decides its outcome.
func (x *exec) continueLegs(e *orders.Event, ended bool) error {
	first := e.Cause
	accepted := isAccepted(e)
	if !accepted && !ended {
		return nil
	}
	if !accepted {
		x.refuseLegsAfter(first)
	}
	legs := x.takeLegs(func(e effect) bool { return e.after == first })
	x.shell.beginStep()
	for _, leg := range legs {
		leg.after = risk.Cause{}
		x.request(&leg)
	}
	return x.shell.endStep()
}

// splitReversal cuts e to the part that closes the position, if e is an immediate order that would
// reverse it at a venue that forbids that. This part keeps the Decision, so that handling the event
// again after a crash repeats neither part.
func (x *exec) splitReversal(e *effect) {
	in := &e.intent
	if e.goal != nil || e.amends() || in.TIF != market.IOC || in.Type == market.Stop || in.ReduceOnly || !x.run.Route(in.Instrument).NoReversal {
		return
	}
	held := x.run.Blotter.Position(in.Instrument) * market.Qty(-in.Side.Sign())
	if held <= 0 || in.Qty <= held || x.run.Blotter.Order(e.decision) != nil {
		return
	}
	second := *e
	second.intent.Qty, second.decision = in.Qty-held, reversalKey(e.decision)
	if x.secondLegs == nil {
		x.secondLegs = map[risk.Cause]effect{}
	}
	x.secondLegs[e.decision] = second
	in.Qty, in.ReduceOnly, in.Short, e.exits = held, true, false, orders.Exits{}
}

// reversalKey returns the Decision of the second part of the reversal d.
func reversalKey(d risk.Cause) risk.Cause {
	return orderkey.Once("reversal " + hex.EncodeToString(d[:]))
}

// continueReversal sends the second part of a split reversal, if e ends the first with a complete
// fill.
func (x *exec) continueReversal(d risk.Cause, e *orders.Event) error {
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
	x.shell.beginStep()
	x.request(&second)
	return x.shell.endStep()
}
