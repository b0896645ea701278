package strategy

import (
	"slices"

	"github.com/failshut/failshut/orders"
)

// ReasonFirstLeg is the OrderEvent.Reason for an order that [IfAccepted] withheld.
const ReasonFirstLeg = "FIRST_LEG"

// IfAccepted withholds the order until the venue has accepted first, which must be an order of the
// same handler call. If first is refused or rejected, this order is refused with FIRST_LEG. Place the
// leg that is more likely to be refused first, such as a short sale.
//
// An accepted order need not fill, and this order must still pass its own checks. It is not in
// [Context.Working] while it waits, and is lost if the strategy exits meanwhile.
func IfAccepted(first Decision) PlaceOption {
	return func(p *placeOptions) {
		if p.after = first; first.Zero() {
			p.bad = "IfAccepted"
		}
	}
}

// awaitFirstLeg keeps e until the order that it follows has an outcome.
func (s *shell) awaitFirstLeg(e effect) {
	first := func(x effect) bool { return x.decision == e.after && !x.amends() }
	if slices.ContainsFunc(s.effects, first) || slices.ContainsFunc(s.laterLegs, first) {
		s.laterLegs = append(s.laterLegs, e)
	} else {
		s.refuse(e, ReasonFirstLeg)
	}
}

// takeLegs removes and returns the waiting orders that match.
func (s *shell) takeLegs(meant func(effect) bool) (legs []effect) {
	s.laterLegs = slices.DeleteFunc(s.laterLegs, func(e effect) bool {
		if meant(e) {
			legs = append(legs, e)
			return true
		}
		return false
	})
	return legs
}

// refuseLegsAfter refuses the orders that wait for first.
func (s *shell) refuseLegsAfter(first Decision) {
	for _, e := range s.takeLegs(func(e effect) bool { return e.after == first }) {
		s.refuse(e, ReasonFirstLeg)
	}
}

// continueLegs sends or refuses the orders that wait for the order of e, if e decides its outcome.
func (s *shell) continueLegs(e *orders.Event, ended bool) error {
	first := DecisionOf(e.Cause)
	accepted := e.Kind == orders.EventAccepted || e.Cum > 0 ||
		e.Kind == orders.EventRepeated && e.OrderID != "" && e.Status != orders.StatusRejected
	if !accepted && !ended {
		return nil
	}
	if !accepted {
		s.refuseLegsAfter(first)
	}
	legs := s.takeLegs(func(e effect) bool { return e.after == first })
	if err := s.call(func(c *Context) error {
		for _, leg := range legs {
			leg.after = Decision{}
			s.request(c, leg)
		}
		return nil
	}, false); err != nil {
		return err
	}
	return s.settle()
}
