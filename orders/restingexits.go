package orders

import (
	"slices"

	"github.com/failshut/failshut/market"
)

// A resting exit is a limit order that waits at the venue and can only reduce its strategy's position,
// even if the stops and the older exits fill too. Venues do not enforce reduce-only, so no other order
// may stay there unattended.

// restingExits returns those orders. closable returns how much of a position may have them.
func (m *Machine) restingExits(closable func(exitKey) market.Qty) (exits map[*order]bool) {
	open := func(o *order) bool { return !o.closed() && !o.phantom && !o.closing }
	rests := func(o *order) bool { return o.Type == market.Limit && !immediate(o.TIF) && !o.foreign }
	if !slices.ContainsFunc(m.live, func(o *order) bool { return open(o) && rests(o) && closable(o.exitKey()) > 0 }) {
		return nil
	}
	exits = map[*order]bool{}
	used := map[exitKey]market.Qty{}
	for _, o := range m.live {
		if qty, _ := o.held(); open(o) && !rests(o) {
			used[o.exitKey()] = sumQty(used[o.exitKey()], qty)
		}
	}
	for _, o := range m.live {
		k := o.exitKey()
		if qty, _ := o.held(); open(o) && rests(o) && qty > 0 && sumQty(used[k], qty) <= closable(k) {
			exits[o] = true
			used[k] += qty
		}
	}
	return exits
}

// keptExits returns the resting exits that stay wherever protective stops do; see Deps.KeepsExits.
func (s *managerState) keptExits() map[*order]bool {
	if s.deps.KeepsExits == nil || s.partial != nil || s.machine.takingOver { // positions are unknown
		return nil
	}
	return s.machine.restingExits(func(k exitKey) market.Qty {
		if held := s.reducible(k); held > 0 && s.deps.KeepsExits(k.strategy, k.instrument) {
			return held
		}
		return 0
	})
}

// keepsImmediateExit reports whether o is an immediate exit that may finish in such a scope although
// its strategy is down.
func (s *managerState) keepsImmediateExit(o *order) bool {
	return o.ReduceOnly && o.executesAtOnce() && s.deps.KeepsExits != nil && s.deps.KeepsExits(o.Strategy, o.Instrument)
}
