package exec

import (
	"slices"
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/signed"
	"github.com/failshut/failshut/strategy/internal/target"
)

// This file holds the state that the Executor keeps for each goal, and the queries on it. An
// instrument has up to three goals: a target, and a Rest for each side. Their rules are the state
// machines of package target.
//
// KeepsExits, here and in the other goal files, is false only in the replay of a recording before
// version 4. Code behind it is the current behaviour.

// goalState links a goal to its working order.
type goalState struct {
	key        request.GoalKey
	goal       target.Goal
	held       *blotter.Holding // cached blotter entry for the instrument
	order      risk.Cause       // key of its latest order, which may have ended; see orderState
	orderState orderState
	orderKind  orderKind
	past       []risk.Cause     // earlier orders, oldest first
	lifts      bool             // the order may have to wait for the cancel of a stop order
	sentAt     int64            // monotonic time at which order was submitted
	postOnly   bool             // of a Rest
	restLevel  market.Price     // from Context.Protect, for the orders of a Rest until that ends; may be 0
	cached     *blotter.Working // cached blotter entry for order
	pace       pace             // a target's place in the queue
	immediate  immediateOrder   // how the queue counts an order that has left without a turn
	churns     bool             // the target was set within the repeat window of an earlier order
	batch      uint64           // number of the latest batch of the queue that set it
	setBy      uint64           // number of the handler call that set the target last
	listed     bool             // in waitingTargets
	reports    *targetReports   // nil until there is one
	decidedAt  run.SeenQuote    // the quote when the target last changed; see attribute

	// For commits; see noteChange and entryOf.
	terms       targetTerms      // as of the last noteChange
	changed     bool             // in pendingChanges
	requested   int64            // Target.Requested when it was last stored
	requestedAt market.Timestamp // the same, in wall time
	placedAt    market.Timestamp // of order
}

// isTarget reports whether a is a target. Otherwise it is a Rest.
func (a *goalState) isTarget() bool { return a.key.Side == targetSlot }

// target returns the state machine of a, which must be a target.
func (a *goalState) target() *target.Target { return a.goal.(*target.Target) }

// activeRest returns the Rest on one side of i and its state machine, or nil if it wants no order.
func (x *Executor) activeRest(i market.Instrument, side market.Side) (*goalState, *target.Rest) {
	if a := x.goalsOf(i)[side]; a != nil {
		r := a.goal.(*target.Rest)
		if _, active := r.Pending(); active && r.Qty > 0 {
			return a, r
		}
	}
	return nil, nil
}

// stands reports whether a is a standing target.
func (a *goalState) stands() bool { return a.isTarget() && a.target().Stands }

// targetSlot is the index of the target in a goalSet. A Rest has that of its side.
const targetSlot = 0

// goalSet holds the goals of an instrument by request.GoalKey.Side, which is their evaluation
// order. A goal that was never set is nil.
type goalSet [market.Sell + 1]*goalState

// instrumentGoals is a goalSet with a summary that answers most bars. With thousands of
// instruments, reading the goal and the position instead costs several cache misses.
type instrumentGoals struct {
	goalSet
	reached    bool // the only goal is a marketable target of reachedQty, which was reached and has no order
	reachedQty market.Qty
}

// goalsOf returns the goals of i. The caller must not modify them.
func (x *Executor) goalsOf(i market.Instrument) *goalSet {
	if g := x.goalSets.Get(i); g != nil {
		return &g.goalSet
	}
	return &noGoals
}

var noGoals goalSet

// goalInstruments returns the instruments that have had a goal, sorted. The caller must not modify
// the slice.
func (x *Executor) goalInstruments() []market.Instrument {
	if len(x.withGoals) != x.goalSets.Len() { // none is ever removed
		x.withGoals = slices.SortedFunc(x.goalSets.Keys(), market.Instrument.Compare)
	}
	return x.withGoals
}

// clearReached must be called before an event changes the position or the orders in i.
func (x *Executor) clearReached(i market.Instrument) {
	if g := x.goalSets.Get(i); g != nil {
		g.reached = false
	}
}

// checksSummaries turns checkReached on.
var checksSummaries = testing.Testing()

// checkReached panics if the summary of g is wrong. It runs only in tests.
func (x *Executor) checkReached(g *instrumentGoals) {
	a := g.goalSet[targetSlot]
	w := *a.target()
	if g.goalSet != (goalSet{a}) || a.hasOrder() || w.Outcome.Tried() || w.Failed() ||
		!w.Reached(g.reachedQty, 0, x.run.Blotter.Position(a.key.Instrument)) {
		panic("strategy: the target in " + a.key.Instrument.String() + " is wrongly marked as met")
	}
}

// positionOf returns the position in the goal's instrument.
func positionOf(s *run.State, a *goalState) market.Qty {
	if a.held == nil {
		a.held = s.Blotter.HoldingIn(a.key.Instrument)
		if a.held == nil {
			return 0
		}
	}
	return a.held.Qty()
}

// remainingQty returns the signed quantity that the target a still has to trade.
func remainingQty(s *run.State, a *goalState) market.Qty {
	need, _ := a.target().Qty.Minus(s.Blotter.Position(a.key.Instrument)) // an overflow ends the target
	return need
}

// goalOf returns the goal whose open order is d, or nil.
func (x *Executor) goalOf(i market.Instrument, d risk.Cause) *goalState {
	for _, a := range x.goalsOf(i) {
		if a != nil && a.hasOrder() && a.order == d {
			return a
		}
	}
	return nil
}

// requesterOf returns the goal that has requested e, or nil.
func requesterOf(e *request.Order) *goalState {
	a, _ := e.Goal.(*goalState)
	return a
}

// orderOf returns the goal's order. The cached pointer must be checked because the blotter reuses
// the entries of ended orders.
func orderOf(s *run.State, a *goalState) *blotter.Working {
	if a.cached == nil || a.cached.Key != a.order {
		a.cached = s.Blotter.Order(a.order)
	}
	return a.cached
}

// hasTarget reports whether i has an active target.
func (x *Executor) hasTarget(i market.Instrument) bool {
	a := x.goalsOf(i)[targetSlot]
	return a != nil && a.target().Active
}

// hasTargetInForce is hasTarget without a target that has been ended, and is active only until its
// order ends.
func (x *Executor) hasTargetInForce(i market.Instrument) bool {
	return x.hasTarget(i) && x.goalsOf(i)[targetSlot].target().Final == ""
}

// hasMarketTarget reports whether a target without a price has yet to trade on side.
func (x *Executor) hasMarketTarget(i market.Instrument, side market.Side) bool {
	a := x.goalsOf(i)[targetSlot]
	return x.hasTarget(i) && a.target().Price == 0 && remainingQty(x.run, a)*market.Qty(side.Sign()) > 0
}

// goalHasOrder reports whether Target or Rest has a working or pending order on side.
func (x *Executor) goalHasOrder(i market.Instrument, side market.Side) bool {
	// A new goalState differs from every goal, so all of them count.
	return x.otherGoalHasOrder(&goalState{key: request.GoalKey{Instrument: i}}, side)
}

// otherGoalHasOrder reports whether another goal of the instrument has a working or pending order
// on side.
func (x *Executor) otherGoalHasOrder(a *goalState, side market.Side) bool {
	for _, b := range x.goalsOf(a.key.Instrument) {
		if b != nil && b != a && x.hasOrderOn(b, side) {
			return true
		}
	}
	return false
}

// hasOrderOn reports whether the goal has a working or pending order on side. A target that waits
// for its turn in the queue counts as having one.
func (x *Executor) hasOrderOn(a *goalState, side market.Side) bool {
	if !a.hasOrder() {
		return a.pace.phase == queued && signed.Side(remainingQty(x.run, a)) == side
	}
	if w := x.run.Blotter.Order(a.order); w != nil {
		return w.Side == side && !x.isCompletedBy(a, w) && !x.isLeftUnknown(a, w)
	}
	return slices.ContainsFunc(x.buffered, func(e request.Order) bool { return e.Goal == a && e.Intent.Side == side })
}

// isCompletedBy reports whether the last fill of its order w has completed the target a. The user's
// OnFill runs before the event that closes w, and must already be able to place a plain order.
func (x *Executor) isCompletedBy(a *goalState, w *blotter.Working) bool {
	if w.Leaves != 0 || !a.isTarget() || a.target().Weight != 0 || !x.run.KeepsExits() {
		return false
	}
	return signed.Abs(remainingQty(x.run, a)) < max(1, x.run.Contract(w.Instrument).Lot)
}

// isLeftUnknown reports whether w is the UNKNOWN exit of the target a, which has been ended. That order may
// not end for long, so a plain exit must wait for it instead of being refused.
func (x *Executor) isLeftUnknown(a *goalState, w *blotter.Working) bool {
	return w.Unknown && a.isTarget() && a.target().Final != "" && x.run.KeepsExits() && x.run.Blotter.Reduces(w)
}
