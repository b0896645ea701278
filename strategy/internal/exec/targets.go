package exec

import (
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/target"
)

// goalState links a goal to its working order.
type goalState struct {
	key        request.GoalKey
	goal       target.Goal
	held       *blotter.Holding // cached blotter entry for the instrument
	order      risk.Cause       // the latest one
	orderState orderState
	orderKind  orderKind
	past       []risk.Cause     // earlier orders, oldest first
	lifts      bool             // order may have to wait for the cancel of a stop order
	sentAt     int64            // monotonic time at which order was submitted
	postOnly   bool             // of a Rest
	cached     *blotter.Working // cached blotter entry for order
	pace       pace             // a target's place in the queue
	batch      uint64           // the latest batch that set it
	listed     bool             // in waitingTargets
	reports    *targetReports   // nil until there is one
	decidedAt  run.SeenQuote    // of a target; see attribute

	// For commits.
	wish        wish
	changed     bool // in execChanges
	requested   int64
	requestedAt market.Timestamp // the same, in wall time
	placedAt    market.Timestamp // of order
}

// target returns the goal of a Target.
func (a *goalState) target() *target.Target { return a.goal.(*target.Target) }

// stands reports whether a is a standing target.
func (a *goalState) stands() bool { return a.key.Side == 0 && a.target().Stands }

// goalSet holds the goals of an instrument by GoalKey.side, which is their evaluation order. A goal
// that was never set is nil.
type goalSet [market.Sell + 1]*goalState

// instrumentGoals is a goalSet with a summary that answers most bars. With thousands of
// instruments, reading the goal and the position instead costs several cache misses.
type instrumentGoals struct {
	goalSet
	met    bool // the only goal is a marketable target of metQty, which was reached and has no order
	metQty market.Qty
}

// goalsOf returns the goals of i. The caller must not modify them.
func (x *Executor) goalsOf(i market.Instrument) *goalSet {
	if g := x.goalSets.Get(i); g != nil {
		return &g.goalSet
	}
	return &noGoals
}

var noGoals goalSet

// goalInstruments returns the instruments that have had a goal, sorted.
func (x *Executor) goalInstruments() []market.Instrument {
	return slices.SortedFunc(x.goalSets.Keys(), market.Instrument.Compare)
}

// clearMet must be called before an event changes the position or the orders in i.
func (x *Executor) clearMet(i market.Instrument) {
	if g := x.goalSets.Get(i); g != nil {
		g.met = false
	}
}

// checksSummaries turns checkMet on.
var checksSummaries = testing.Testing()

// checkMet panics if the summary of g is wrong. It runs only in tests.
func (x *Executor) checkMet(g *instrumentGoals) {
	a := g.goalSet[0]
	w := *a.target()
	if g.goalSet != (goalSet{a}) || a.hasOrder() || w.Outcome.Tried() || w.Failed() || !w.Reached(g.metQty, 0, x.run.Blotter.Position(a.key.Instrument)) {
		panic("strategy: the target in " + a.key.Instrument.String() + " is wrongly marked as met")
	}
}

// SetTarget sets a target position and takes the first step toward it.
func (x *Executor) SetTarget(i market.Instrument, qty market.Qty, o *target.Options) {
	if x.run.Startup.CatchingUp() && o.Weight == 0 {
		qty = x.downtime.carryTarget(i, qty)
	}
	if qty < 0 { // a long one is refused instead, which spares repeated calls a lookup
		qty = x.onLotOfSide(i, qty)
	}
	x.opening.yieldToTarget(i)
	if len(x.effects) > 0 && o.Weight == 0 {
		x.withdrawEntries(i, qty)
	}
	if o.Stop != 0 {
		x.protect(i, qty, o)
	}
	g, price := x.goalSets.Of(i), o.Price
	if g.met && g.metQty == qty && price == 0 && o.Weight == 0 {
		if checksSummaries {
			x.checkMet(g)
		}
		return
	}
	g.met = false
	if x.late.unbalanced.any() {
		x.late.unbalanced.onTarget(x.run, i)
	}
	a := g.goalSet[0]
	if a == nil {
		a = x.addGoal(g, request.GoalKey{Instrument: i}, &target.Target{})
	}
	w := a.target()
	if !a.hasOrder() && o.Weight == 0 && w.Reached(qty, price, positionOf(x.run, a)) && !x.entryUnderWay(i) {
		g.met, g.metQty = price == 0 && g.goalSet == goalSet{a}, qty
		return
	}
	if x.run.BoundsLateEntries() {
		x.dateCall(i, &o.Call)
		x.noteTargetLeg(i, qty, o)
		var applies bool
		if qty, applies = x.admitTarget(a, qty, o); !applies {
			return
		}
	}
	repeated := w.Matches(qty, price)
	if !repeated || w.Weight != o.Weight {
		x.retargetLegs(i, qty, o)
	}
	w.Exited = 0
	x.queue.admit(a, repeated, len(x.effects) >= request.MaxPerCall)
	if x.retriesEntry(a, qty) {
		x.queue.enlist(a)
	}
	w.Call, w.Requested = x.completeCall(i, o.Call), x.run.Instant
	if a.hasOrder() && w.Stands && x.orderIsEnding(a) { // its outcome must not end this request
		w.Renews = true
		if !repeated {
			a.withdrawOrder()
		}
	}
	if a.hasOrder() && repeated && !w.Stands {
		x.execute(a, w.Renew(x.run.Instant, x.run.Blotter.Position(i), x.workingOf(a)))
		return
	}
	now := x.situation(a)
	if !repeated {
		a.decidedAt = x.run.QuoteSeen(i)
	}
	x.execute(a, w.Set(qty, price, now))
}

// SetRest sets the desired resting order for a side and takes the first step toward it.
func (x *Executor) SetRest(i market.Instrument, side market.Side, price market.Price, qty market.Qty, postOnly bool) {
	if !side.Valid() {
		x.refuse(request.Order{Intent: risk.Intent{Instrument: i, Side: side, Qty: qty, Price: price}, Key: x.run.NextKey()}, request.ReasonBadIntent)
		return
	}
	x.run.WarnIfUnscaled(i, qty)
	g := x.goalSets.Of(i)
	a := g.goalSet[side]
	if a == nil {
		a = x.addGoal(g, request.GoalKey{Instrument: i, Side: side}, &target.Rest{Side: side})
	}
	r := a.goal.(*target.Rest)
	qty = x.admitRest(i, r, price, qty)
	if a.postOnly != postOnly {
		a.postOnly = postOnly
		if a.hasOrder() && !x.workingOf(a).Closing {
			x.execute(a, target.Move{Kind: target.Cancel}) // a replace cannot change it
		}
	}
	if a.hasOrder() && r.Matches(price, qty) {
		x.execute(a, r.Renew(x.run.Instant, x.workingOf(a)))
		return
	}
	x.execute(a, r.Set(price, qty, x.situation(a)))
}

func (x *Executor) addGoal(to *instrumentGoals, key request.GoalKey, g target.Goal) *goalState {
	a := &goalState{key: key, goal: g}
	to.goalSet[key.Side], to.met = a, false
	x.adopt(a)
	return a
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

// needOf returns the signed quantity that the target a still has to trade.
func needOf(s *run.State, a *goalState) market.Qty {
	need, _ := a.target().Qty.Minus(s.Blotter.Position(a.key.Instrument)) // an overflow ends the target
	return need
}

// adopt assigns an order left working by an earlier incarnation to a new goal, so that the goal
// does not place a second one. Any further matching orders are cancelled.
func (x *Executor) adopt(a *goalState) {
	for _, w := range x.run.Blotter.In(a.key.Instrument) {
		d := w.Key
		if w.Closing || w.StopPrice != 0 || (a.key.Side != 0 && w.Side != a.key.Side) || !x.run.Blotter.Unclaimed(d) {
			continue // the goal waits for a closing order to end
		}
		x.run.Blotter.Claim(func(o risk.Cause) bool { return o == d })
		if a.hasOrder() {
			x.Cancel(d)
			continue
		}
		a.follow(d, orderAdopted)
	}
}

// HasGoals reports whether any goal or bracket may need to see new market data.
func (x *Executor) HasGoals() bool { return x.goalSets.Len() > 0 || x.brackets.Active() }

// AdvanceGoals re-evaluates the goals and brackets of i, which new data or an order event may have
// unblocked.
func (x *Executor) AdvanceGoals(i market.Instrument) error {
	if !x.HasGoals() || inMissedRefill(x.run) { // whose orders would be refused
		return nil
	}
	if g := x.goalSets.Get(i); g != nil && !g.met {
		for _, a := range g.goalSet { // a copy: a goal that is set meanwhile has taken its first step
			if a == nil {
				continue
			}
			if err := x.advanceGoal(a); err != nil {
				return err
			}
		}
	}
	if x.brackets.Used() && x.brackets.Review(i) {
		return x.shell.Settle()
	}
	return nil
}

// trackOrder passes an order event, which the blotter has applied, to the goals and brackets. It
// reports whether the event is the outcome of a replace.
func (x *Executor) trackOrder(e *orders.Event, ended bool) bool {
	x.trackPositionStop(e, ended)
	if !blotter.EndsReplace(e) {
		x.brackets.Track(e, ended)
		return false
	}
	order, unsent, _ := blotter.ReplaceOutcome(e)
	outcome := e.Kind
	if unsent && e.Reason == orders.ReasonUnsupported { // only a new order can have these terms
		outcome = orders.EventReplaceRejected
	}
	x.replaceEnded(e.Instrument, order, outcome)
	if !unsent {
		x.brackets.Track(e, ended)
	}
	return true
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

// advanceGoal re-evaluates one goal. It does so even if an order is in flight, because the handler
// may have changed the goal after requesting that order.
func (x *Executor) advanceGoal(a *goalState) error {
	if _, active := a.goal.Pending(); !active || a.pace.phase == queued {
		return nil
	}
	if x.waits(a) {
		return nil
	}
	return x.step(a, a.goal.Next)
}

// plain reports whether a step of a target has no effect beyond the target's own move.
func (x *Executor) plain() bool { return !x.brackets.Used() && x.events.Empty() }

// waits reports whether a is a target whose working order still serves it, so that a step would do
// nothing.
func (x *Executor) waits(a *goalState) bool {
	w, ok := a.goal.(*target.Target)
	if !ok || !a.hasOrder() || !x.plain() {
		return false
	}
	need, fits := w.Qty.Minus(x.run.Blotter.Position(a.key.Instrument))
	return fits && w.Review(need, x.workingOf(a)).Kind == target.Nothing
}

// OnGoalTimer re-evaluates a blocked goal, and rearms the timer if the strategy has renewed the
// goal in the meantime.
func (x *Executor) OnGoalTimer(key request.GoalKey) error {
	name := key.Instrument.String()
	if key.Side.Valid() {
		name += " " + key.Side.String()
	}
	x.run.BeginRuntimeEvent(name)
	if key.Brackets {
		return x.AdvanceGoals(key.Instrument)
	}
	if key == (request.GoalKey{}) && reviewsTargets(x.run) {
		x.queue.onTimer()
		return x.reviewTargets()
	}
	a := x.goalsOf(key.Instrument)[key.Side]
	if a == nil {
		return nil
	}
	if err := x.advanceGoal(a); err != nil {
		return err
	}
	if since, active := a.goal.Pending(); active && !a.hasOrder() && a.pace.phase != queued && !a.stands() {
		x.run.Scheduler.Wake(key, time.Duration(since-x.run.Instant)+x.cfg.TTL+1, run.WakeGoal, key)
	}
	return nil
}

// step advances a goal outside a user handler. Its orders take their Decision from the current
// event.
func (x *Executor) step(a *goalState, next func(target.Situation) target.Move) error {
	x.shell.BeginStep()
	x.execute(a, next(x.situation(a)))
	return x.shell.EndStep()
}

// goalOrderEnded handles the end of a goal's working order.
func (x *Executor) goalOrderEnded(d risk.Cause, e *orders.Event) error {
	a := x.goalOf(e.Instrument, d)
	if a == nil {
		x.warnIfDropped(e)
		return nil
	}
	if withdrawn := a.releaseOrder(); withdrawn {
		return x.step(a, a.goal.Next)
	}
	if a.stands() {
		w := a.target()
		if x.plain() && w.Weight == 0 && w.Qty == x.run.Blotter.Position(e.Instrument) && !x.entryUnderWay(e.Instrument) {
			w.Reach() // whatever the market does
			x.reportEnd(a)
			return nil
		}
		if e.Kind == orders.EventRefused && x.requeue(a, string(e.Reason)) {
			return nil
		}
		x.concludeOrder(a, e)
		return x.step(a, w.Next)
	}
	if e.Kind == orders.EventRefused && x.requeue(a, string(e.Reason)) {
		return nil
	}
	if w, ok := a.goal.(*target.Target); ok && isThrottle(e.Reason) && w.Throttled(x.run.Instant) {
		x.run.Scheduler.Wake(a.key, time.Duration(target.RetryAfter), run.WakeGoal, a.key)
		return nil
	}
	switch g := a.goal.(type) {
	case *target.Target:
		g.Lifted = a.lifts && e.Kind == orders.EventClosed && e.Status != orders.StatusRejected && !x.run.OnHistory()
	case *target.Rest:
		g.NoteRefusal(e.Reason, x.run.Instant)
	}
	filled := e.Kind == orders.EventClosed && e.Leaves == 0 && e.Cum >= e.Qty && e.Qty > 0
	if w, ok := a.goal.(*target.Target); ok && x.plain() && w.Qty == x.run.Blotter.Position(e.Instrument) {
		w.End(filled, target.Situation{Now: x.run.Instant, Position: w.Qty}) // it is reached, whatever the market does
		return nil
	}
	return x.step(a, func(now target.Situation) target.Move {
		m := a.goal.End(filled, now)
		if !filled && m.Kind == target.Nothing {
			x.reportMiss(a, e)
		}
		return m
	})
}

// isThrottle reports whether a refusal is one that waiting resolves.
func isThrottle(reason orders.Reason) bool {
	return risk.Code(reason) == risk.CodeDuplicateOrder || risk.Code(reason) == risk.CodeRate
}

// goalOrderReopened handles an order that was considered ended but is still open at the venue. If
// the goal has since placed another order, the old one is cancelled.
func (x *Executor) goalOrderReopened(d risk.Cause, i market.Instrument) {
	if orderkey.IsZero(d) {
		return
	}
	for _, a := range x.goalsOf(i) {
		switch {
		case a == nil:
		case a.order == d:
			a.wantOrder()
		case slices.Contains(a.past, d):
			x.Cancel(d)
		}
	}
}

func (x *Executor) RefuseTarget(in risk.Intent, reason string, cause error) {
	if x.run.FirstWarning("target " + reason) {
		x.run.Log.Warn("target refused", "reason", reason, "err", cause)
	}
	x.noteRefusedLeg(in.Instrument, in.Qty, 0, reason)
	x.refuse(request.Order{Intent: in, Key: x.run.NextKey()}, reason)
}

// restateGoals converts the open orders in the action's instrument, and the goals that they serve.
func (x *Executor) restateGoals(a market.CorporateAction, held orders.Entitlement) {
	i := a.Instrument
	c, goals := x.run.Contract(i), x.goalsOf(i)
	x.levels.forget(i)
	completes := false // the target's order is for all that the target lacks
	if g := goals[0]; g != nil && g.hasOrder() {
		o := x.workingOf(g)
		completes = held.Before+o.Leaves*market.Qty(o.Side.Sign()) == g.goal.(*target.Target).Qty
	}
	for _, old := range x.run.Blotter.WorkingIn(i) {
		w := x.run.Blotter.Order(old.Key)
		if leaves, limit, stop := a.Order(c, w.Side, w.Leaves, w.Price, w.StopPrice); leaves > 0 {
			w.Qty, w.Leaves, w.Price, w.StopPrice = w.Qty-w.Leaves+leaves, leaves, limit, stop
		} else {
			w.Leaves, w.Closing = 0, true
		}
	}
	for _, g := range goals {
		if g == nil {
			continue
		}
		var o target.WorkingOrder
		if g.hasOrder() {
			o = x.workingOf(g)
		}
		switch w := g.goal.(type) {
		case *target.Target:
			w.Restate(a, c, held.Before)
			if completes { // rounding both could leave a lot over
				w.Qty = held.After - held.Fraction + o.Leaves*market.Qty(o.Side.Sign())
			}
			if x.run.CommitsState() {
				x.noteChange(g)
			}
		case *target.Rest:
			w.Qty, w.Price, _ = a.Order(c, w.Side, w.Qty, w.Price, 0)
			if o.Present && !o.Closing {
				w.Qty = o.Qty
			}
		}
	}
}

// unknownHolds reports whether an UNKNOWN order or position blocks every order of a goal. Only a target
// has reduce-only orders.
func unknownHolds(s *run.State, goal request.GoalKey) bool {
	if goal.Side != 0 {
		return s.Blotter.Uncertain(goal.Instrument)
	}
	return s.BlocksEveryExit(goal.Instrument)
}

// requesterOf returns the goal that has requested e, or nil.
func requesterOf(e *request.Order) *goalState {
	a, _ := e.Goal.(*goalState)
	return a
}
