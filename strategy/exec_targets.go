package strategy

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
)

// goal is a desired state that the runtime sends orders to reach: a position (targetGoal) or a
// resting order (restGoal).
type goal interface {
	next(now situation) move
	end(filled bool, now situation) move // the order ended; if the goal cancelled it, next is called instead
	pending() (since int64, active bool)
	limit() market.Price // 0 if it has none
}

// goalState links a goal to its working order.
type goalState struct {
	key        request.GoalKey
	goal       goal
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
func (a *goalState) target() *targetGoal { return a.goal.(*targetGoal) }

// stands reports whether a is a standing target.
func (a *goalState) stands() bool { return a.key.Side == 0 && a.target().stands }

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
func (x *exec) goalsOf(i market.Instrument) *goalSet {
	if g := x.goalSets.Get(i); g != nil {
		return &g.goalSet
	}
	return &noGoals
}

var noGoals goalSet

// goalInstruments returns the instruments that have had a goal, sorted.
func (x *exec) goalInstruments() []market.Instrument {
	return slices.SortedFunc(x.goalSets.Keys(), market.Instrument.Compare)
}

// clearMet must be called before an event changes the position or the orders in i.
func (x *exec) clearMet(i market.Instrument) {
	if g := x.goalSets.Get(i); g != nil {
		g.met = false
	}
}

// checksSummaries turns checkMet on.
var checksSummaries = testing.Testing()

// checkMet panics if the summary of g is wrong. It runs only in tests.
func (x *exec) checkMet(g *instrumentGoals) {
	a := g.goalSet[0]
	w := *a.target()
	if g.goalSet != (goalSet{a}) || a.hasOrder() || w.outcome.tried() || w.failed() || !w.reached(g.metQty, 0, x.run.Blotter.Position(a.key.Instrument)) {
		panic("strategy: the target in " + a.key.Instrument.String() + " is wrongly marked as met")
	}
}

// target sets a target position and takes the first step toward it.
func (x *exec) target(i market.Instrument, qty market.Qty, o *goalOptions) {
	if x.run.Startup.CatchingUp() && o.weight == 0 {
		qty = x.downtime.carryTarget(i, qty)
	}
	if qty < 0 { // a long one is refused instead, which spares repeated calls a lookup
		qty = x.onLotOfSide(i, qty)
	}
	x.opening.yieldToTarget(i)
	if len(x.effects) > 0 && o.weight == 0 {
		x.withdrawEntries(i, qty)
	}
	if o.stop != 0 {
		x.protect(i, qty, o)
	}
	g, price := x.goalSets.Of(i), o.price
	if g.met && g.metQty == qty && price == 0 && o.weight == 0 {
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
		a = x.addGoal(g, request.GoalKey{Instrument: i}, &targetGoal{})
	}
	w := a.target()
	if !a.hasOrder() && o.weight == 0 && w.reached(qty, price, positionOf(x.run, a)) && !x.entryUnderWay(i) {
		g.met, g.metQty = price == 0 && g.goalSet == goalSet{a}, qty
		return
	}
	if x.run.BoundsLateEntries() {
		x.dateCall(i, &o.targetCall)
		x.noteTargetLeg(i, qty, o)
		var applies bool
		if qty, applies = x.admitTarget(a, qty, o); !applies {
			return
		}
	}
	repeated := w.matches(qty, price)
	if !repeated || w.weight != o.weight {
		x.retargetLegs(i, qty, o)
	}
	w.exited = 0
	x.queue.admit(a, repeated, len(x.effects) >= request.MaxPerCall)
	if x.retriesEntry(a, qty) {
		x.queue.enlist(a)
	}
	w.targetCall, w.requested = x.completeCall(i, o.targetCall), x.run.Instant
	if a.hasOrder() && w.stands && x.orderIsEnding(a) { // its outcome must not end this request
		w.renews = true
		if !repeated {
			a.withdrawOrder()
		}
	}
	if a.hasOrder() && repeated && !w.stands {
		x.execute(a, w.renew(x.run.Instant, x.run.Blotter.Position(i), x.workingOf(a)))
		return
	}
	now := x.situation(a)
	if !repeated {
		a.decidedAt = x.run.QuoteSeen(i)
	}
	x.execute(a, w.set(qty, price, now))
}

// rest sets the desired resting order for a side and takes the first step toward it.
func (x *exec) rest(i market.Instrument, side market.Side, price market.Price, qty market.Qty, postOnly bool) {
	if !side.Valid() {
		x.refuse(request.Order{Intent: risk.Intent{Instrument: i, Side: side, Qty: qty, Price: price}, Key: x.run.NextKey()}, request.ReasonBadIntent)
		return
	}
	x.run.WarnIfUnscaled(i, qty)
	g := x.goalSets.Of(i)
	a := g.goalSet[side]
	if a == nil {
		a = x.addGoal(g, request.GoalKey{Instrument: i, Side: side}, &restGoal{side: side})
	}
	r := a.goal.(*restGoal)
	qty = x.admitRest(i, r, price, qty)
	if a.postOnly != postOnly {
		a.postOnly = postOnly
		if a.hasOrder() && !x.workingOf(a).closing {
			x.execute(a, move{kind: cancelIt}) // a replace cannot change it
		}
	}
	if a.hasOrder() && r.matches(price, qty) {
		x.execute(a, r.renew(x.run.Instant, x.workingOf(a)))
		return
	}
	x.execute(a, r.set(price, qty, x.situation(a)))
}

func (x *exec) addGoal(to *instrumentGoals, key request.GoalKey, g goal) *goalState {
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
	need, _ := a.target().qty.Minus(s.Blotter.Position(a.key.Instrument)) // an overflow ends the target
	return need
}

// adopt assigns an order left working by an earlier incarnation to a new goal, so that the goal
// does not place a second one. Any further matching orders are cancelled.
func (x *exec) adopt(a *goalState) {
	for _, w := range x.run.Blotter.In(a.key.Instrument) {
		d := w.Decision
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

// hasGoals reports whether any goal or bracket may need to see new market data.
func (x *exec) hasGoals() bool { return x.goalSets.Len() > 0 || x.brackets.Active() }

// advanceGoals re-evaluates the goals and brackets of i, which new data or an order event may have
// unblocked.
func (x *exec) advanceGoals(i market.Instrument) error {
	if !x.hasGoals() || inMissedRefill(x.run) { // whose orders would be refused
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
		return x.shell.settle()
	}
	return nil
}

// trackOrder passes an order event, which the blotter has applied, to the goals and brackets. It
// reports whether the event is the outcome of a replace.
func (x *exec) trackOrder(e *orders.Event, ended bool) bool {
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
func (x *exec) goalOf(i market.Instrument, d risk.Cause) *goalState {
	for _, a := range x.goalsOf(i) {
		if a != nil && a.hasOrder() && a.order == d {
			return a
		}
	}
	return nil
}

// advanceGoal re-evaluates one goal. It does so even if an order is in flight, because the handler
// may have changed the goal after requesting that order.
func (x *exec) advanceGoal(a *goalState) error {
	if _, active := a.goal.pending(); !active || a.pace.phase == queued {
		return nil
	}
	if x.waits(a) {
		return nil
	}
	return x.step(a, a.goal.next)
}

// plain reports whether a step of a target has no effect beyond the target's own move.
func (x *exec) plain() bool { return !x.brackets.Used() && x.events.Empty() }

// waits reports whether a is a target whose working order still serves it, so that a step would do
// nothing.
func (x *exec) waits(a *goalState) bool {
	w, ok := a.goal.(*targetGoal)
	if !ok || !a.hasOrder() || !x.plain() {
		return false
	}
	need, fits := w.qty.Minus(x.run.Blotter.Position(a.key.Instrument))
	return fits && w.review(need, x.workingOf(a)).kind == nothing
}

// onGoalTimer re-evaluates a blocked goal, and rearms the timer if the strategy has renewed the
// goal in the meantime.
func (x *exec) onGoalTimer(key request.GoalKey) error {
	name := key.Instrument.String()
	if key.Side.Valid() {
		name += " " + key.Side.String()
	}
	x.run.BeginRuntimeEvent(name)
	if key.Brackets {
		return x.advanceGoals(key.Instrument)
	}
	if key == (request.GoalKey{}) && x.run.ReviewsTargets() {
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
	if since, active := a.goal.pending(); active && !a.hasOrder() && a.pace.phase != queued && !a.stands() {
		x.run.Scheduler.Wake(key, time.Duration(since-x.run.Instant)+x.cfg.TTL+1, run.WakeGoal, key)
	}
	return nil
}

// step advances a goal outside a user handler. Its orders take their Decision from the current
// event.
func (x *exec) step(a *goalState, next func(situation) move) error {
	x.shell.beginStep()
	x.execute(a, next(x.situation(a)))
	return x.shell.endStep()
}

// goalOrderEnded handles the end of a goal's working order.
func (x *exec) goalOrderEnded(d risk.Cause, e *orders.Event) error {
	a := x.goalOf(e.Instrument, d)
	if a == nil {
		x.warnIfDropped(e)
		return nil
	}
	if withdrawn := a.releaseOrder(); withdrawn {
		return x.step(a, a.goal.next)
	}
	if a.stands() {
		w := a.target()
		if x.plain() && w.weight == 0 && w.qty == x.run.Blotter.Position(e.Instrument) && !x.entryUnderWay(e.Instrument) {
			w.reach() // whatever the market does
			x.reportEnd(a)
			return nil
		}
		if e.Kind == orders.EventRefused && x.requeue(a, string(e.Reason)) {
			return nil
		}
		x.concludeOrder(a, e)
		return x.step(a, w.next)
	}
	if e.Kind == orders.EventRefused && x.requeue(a, string(e.Reason)) {
		return nil
	}
	if w, ok := a.goal.(*targetGoal); ok && isThrottle(e.Reason) && w.throttled(x.run.Instant) {
		x.run.Scheduler.Wake(a.key, time.Duration(retryAfter), run.WakeGoal, a.key)
		return nil
	}
	switch g := a.goal.(type) {
	case *targetGoal:
		g.lifted = a.lifts && e.Kind == orders.EventClosed && e.Status != orders.StatusRejected && !x.run.OnHistory()
	case *restGoal:
		g.noteRefusal(e.Reason, x.run.Instant)
	}
	filled := e.Kind == orders.EventClosed && e.Leaves == 0 && e.Cum >= e.Qty && e.Qty > 0
	if w, ok := a.goal.(*targetGoal); ok && x.plain() && w.qty == x.run.Blotter.Position(e.Instrument) {
		w.end(filled, situation{now: x.run.Instant, position: w.qty}) // it is reached, whatever the market does
		return nil
	}
	return x.step(a, func(now situation) move {
		m := a.goal.end(filled, now)
		if !filled && m.kind == nothing {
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
func (x *exec) goalOrderReopened(d risk.Cause, i market.Instrument) {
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

func (x *exec) refuseTarget(in risk.Intent, reason string, cause error) {
	if x.run.FirstWarning("target " + reason) {
		x.run.Log.Warn("target refused", "reason", reason, "err", cause)
	}
	x.noteRefusedLeg(in.Instrument, in.Qty, 0, reason)
	x.refuse(request.Order{Intent: in, Key: x.run.NextKey()}, reason)
}

// restateGoals converts the open orders in the action's instrument, and the goals that they serve.
func (x *exec) restateGoals(a market.CorporateAction, held orders.Entitlement) {
	i := a.Instrument
	c, goals := x.run.Contract(i), x.goalsOf(i)
	x.levels.forget(i)
	completes := false // the target's order is for all that the target lacks
	if g := goals[0]; g != nil && g.hasOrder() {
		o := x.workingOf(g)
		completes = held.Before+o.leaves*market.Qty(o.side.Sign()) == g.goal.(*targetGoal).qty
	}
	for _, old := range x.run.Blotter.WorkingIn(i) {
		w := x.run.Blotter.Order(old.Decision)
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
		var o working
		if g.hasOrder() {
			o = x.workingOf(g)
		}
		switch w := g.goal.(type) {
		case *targetGoal:
			w.restate(a, c, held.Before)
			if completes { // rounding both could leave a lot over
				w.qty = held.After - held.Fraction + o.leaves*market.Qty(o.side.Sign())
			}
			if x.run.CommitsState() {
				x.noteChange(g)
			}
		case *restGoal:
			w.qty, w.price, _ = a.Order(c, w.side, w.qty, w.price, 0)
			if o.present && !o.closing {
				w.qty = o.qty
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
