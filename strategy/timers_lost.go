package strategy

import (
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
)

// This file pages for an exit that an orphan may have lost with its fields; see timers_orphans.go.
//
// The node cannot tell what a timer was for. It pages for each position that a call leaves without an
// exit, unless the key shows that the timer belongs to another instrument.

// orphanCall is what the running handler of an orphan has done.
type orphanCall struct {
	empty []market.Instrument // of its orders without a quantity
}

// onEmptyOrder follows a handler's Buy or Sell without a quantity.
func (ts *timers) onEmptyOrder(i market.Instrument) {
	if call := ts.orphans.call; call != nil {
		call.empty = append(call.empty, i)
	}
}

// notePositions records the positions and the open entries of the restart. Only its first call does.
func (o *orphanTimers) notePositions(run *runState) {
	if o.openedBy != nil {
		return
	}
	o.openedBy = map[market.Instrument]market.Timestamp{}
	for _, i := range run.instruments {
		if p := run.withoutDust(run.blotter.fullPosition(i)); p.Qty != 0 {
			o.openedBy[i] = max(p.Opened, market.StampOf(run.now)) // the venue's clock may be ahead
		} else if len(run.blotter.in(i)) > 0 || run.stored.Get(commit.Targets+i.String()) != nil ||
			run.stored.Get(openingKeys+i.String()) != nil {
			o.openedBy[i] = never
		}
	}
}

// inherits reports whether p is a position from before the restart.
func (o *orphanTimers) inherits(p Position) bool {
	by, ok := o.openedBy[p.Instrument]
	return ok && p.Qty != 0 && p.Opened <= by
}

// reportLost follows the call of the orphan with the given key. before has the exits that preceded it.
func (ts *timers) reportLost(key string, call *orphanCall, before []exitPlan) {
	idle := !slices.ContainsFunc(before, ts.exec.hasNewExit)
	for _, was := range before {
		i := was.instrument
		forAnother := ts.hasSibling(key, i) || !idle && ts.namesAnother(key, i)
		lost := !ts.exec.hasNewExit(was) && (!forAnother || slices.Contains(call.empty, i))
		if lost && ts.orphans.inherits(ts.withoutDust(ts.blotter.fullPosition(i))) {
			ts.exec.reportLostTimer(key, i)
		}
	}
}

// namesAnother reports whether key has the symbol of an instrument other than i.
func (ts *timers) namesAnother(key string, i market.Instrument) bool {
	return slices.ContainsFunc(ts.instruments, func(other market.Instrument) bool {
		return other != i && strings.Contains(key, string(other.Symbol()))
	})
}

// hasSibling reports whether key names another instrument, and the same timer is pending for i.
func (ts *timers) hasSibling(key string, i market.Instrument) bool {
	return slices.ContainsFunc(ts.instruments, func(other market.Instrument) bool {
		sibling := strings.ReplaceAll(key, string(other.Symbol()), string(i.Symbol()))
		return sibling != key && ts.pending(sibling).due != 0
	})
}
