package exec

import (
	"cmp"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/target"
)

// This file holds the calls that set a goal, and those that end or convert it from outside.
//
// SetTarget first reconciles the call with what else is under way in the instrument: missed events,
// orders that wait for the open, and the handler's buffered entries. It returns early if the target
// is already reached. Otherwise it applies the limits of a late event, updates the pairs and the
// queue, and lets the state machine choose the first move. A verdict (target.Verdict) says what the
// event may still do, given its age.

// SetTarget sets the target position in i to the signed qty, and takes the first step toward it.
// The shell calls it for Context.Target outside warm-up, with options that it has checked. It may
// modify o.
func (x *Executor) SetTarget(i market.Instrument, qty market.Qty, o *target.Options) {
	if x.run.Startup.CatchingUp() && o.Weight == 0 {
		qty = x.downtime.carryTarget(i, qty)
	}
	if qty < 0 { // a long one is refused instead, which saves repeated calls a lookup
		qty = x.onLotOfSide(i, qty)
	}
	x.opening.yieldToTarget(i)
	if (len(x.buffered) > 0 || x.opening.active()) && o.Weight == 0 {
		x.withdrawEntries(i, qty)
	}
	if o.Stop != 0 {
		x.protect(i, qty, o)
	}
	// Most strategies repeat their target on every bar, so a reached one returns early.
	g, price := x.goalSets.Of(i), o.Price
	if g.reached && g.reachedQty == qty && price == 0 && o.Weight == 0 {
		if checksSummaries {
			x.checkReached(g)
		}
		return
	}
	g.reached = false
	// A shortfall is an earlier gap in a position that is still reported; see late_shortfalls.go.
	if x.late.shortfalls.any() {
		x.late.shortfalls.onTarget(x.run, i)
	}
	if x.failedExits.any() {
		x.failedExits.onTarget(i)
	}
	a := g.goalSet[targetSlot]
	if a == nil {
		a = x.addGoal(g, request.GoalKey{Instrument: i}, &target.Target{})
	}
	w := a.target()
	if !a.hasOrder() && o.Weight == 0 && w.Reached(qty, price, positionOf(x.run, a)) && !x.entryUnderWay(i) {
		g.reached, g.reachedQty = price == 0 && g.goalSet == goalSet{a}, qty
		return
	}
	if held := positionOf(x.run, a); held > 0 && qty < held || held < 0 && qty > held {
		x.exitRequests.add(i, "")
	}
	// A late event may not enter, nor reduce what was bought after it.
	if x.run.BoundsLateEntries() {
		x.addVerdict(i, &o.Call)
		x.noteTargetLeg(i, qty, o)
		var applies bool
		if qty, applies = x.admitTarget(a, qty, o); !applies {
			return
		}
	}
	x.reportRestated(a, qty, &o.Call)
	a.setBy = x.run.Calls
	call := o.Call
	x.inheritLevel(a, qty, &call)
	repeated := w.Matches(qty, price)
	if !repeated || w.Weight != o.Weight {
		x.retargetLegs(i, qty, o)
	}
	w.Exited = 0       // a new call may trade back what a stop has closed
	w.Stop = call.Stop // the queue keeps room for that stop
	x.queue.admit(a, qty, repeated, len(x.buffered) >= request.MaxPerCall)
	if x.retriesEntry(a, qty) {
		x.queue.enlist(a)
	}
	w.Call, w.Requested = x.completeCall(i, call), x.run.Instant
	if a.hasOrder() && w.Stands && x.orderIsEnding(a) { // its outcome must not end this request
		w.Renews = true
		if !repeated {
			a.withdrawOrder()
		}
	}
	// The open order already serves this target.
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

// SetRest sets the wanted resting order on one side of i, and takes the first step toward it. The
// shell calls it for Context.Rest outside warm-up.
func (x *Executor) SetRest(i market.Instrument, side market.Side, price market.Price, qty market.Qty, postOnly bool) {
	if !side.Valid() {
		x.refuse(request.Order{
			Intent: risk.Intent{Instrument: i, Side: side, Qty: qty, Price: price}, Key: x.run.NextKey(),
		}, request.ReasonBadIntent)
		return
	}
	x.run.WarnIfUnscaled(i, qty)
	g := x.goalSets.Of(i)
	a := g.goalSet[side]
	if a == nil {
		a = x.addGoal(g, request.GoalKey{Instrument: i, Side: side}, &target.Rest{Side: side})
	}
	r := a.goal.(*target.Rest)
	if _, active := r.Pending(); !active {
		a.restLevel = 0
	}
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

// completeCall adds to the options of a target what follows from the handler that sets it.
func (x *Executor) completeCall(i market.Instrument, call target.Call) target.Call {
	call.Stands = x.run.TargetsStand() && x.run.Trading()
	call.Hedge = call.Hedge || x.run.Origin == run.FromFill
	// Without a verdict, the call is late if its event has expired or a later fill voids its entry.
	call.Late = call.Late || call.Verdict.ReducesOnly() ||
		!call.Verdict.Judged && (x.run.Origin == run.FromExpired || x.fillFollows(i))
	if call.Verdict.May == run.MayEnterNear {
		call.Mark = call.Verdict.Price
	}
	// OffHours lets a target try one order outside the sessions. The event must itself have
	// happened then, and not in a break or just after the close. Missed bars and the origins from
	// FromSessionTimer on never count, because they stand for a session.
	missedBar := x.run.Startup.CatchingUp() && (x.run.Root.IsBar() || x.run.Root.IsBarGroup())
	if cal := x.run.Config.Calendars[i]; cal != nil && !x.run.OnHistory() && x.run.Origin < run.FromSessionTimer &&
		!missedBar {
		at := x.run.Now.Add(-call.Verdict.Age)
		if _, open := cal.Trading(at); !open {
			_, inBreak := cal.At(at)
			call.OffHours = !inBreak && at.Sub(cal.Previous(at).Close) > run.ClosingGrace
		}
	}
	if call.Within.Time != 0 {
		call.Mark, _ = x.run.MarkOf(i) // without a price, the first quote of the session counts
	}
	return call
}

// RefuseTarget reports a refused target of in.Qty in in.Instrument. The shell calls it when
// Context.Target has invalid options.
func (x *Executor) RefuseTarget(in risk.Intent, reason string, cause error) {
	if x.run.FirstWarning("target " + reason) {
		x.run.Log.Warn("target refused", "reason", reason, "err", cause)
	}
	x.noteRefusedLeg(in.Instrument, in.Qty, 0, reason)
	x.refuse(request.Order{Intent: in, Key: x.run.NextKey()}, reason)
}

func (x *Executor) addGoal(to *instrumentGoals, key request.GoalKey, g target.Goal) *goalState {
	a := &goalState{key: key, goal: g}
	to.goalSet[key.Side], to.reached = a, false
	x.adopt(a)
	return a
}

// adopt assigns an order left working by an earlier incarnation to a new goal, so that the goal
// does not place a second one. Any further matching orders are cancelled.
func (x *Executor) adopt(a *goalState) {
	for _, w := range x.run.Blotter.In(a.key.Instrument) {
		d := w.Key
		if w.Closing || w.StopPrice != 0 || (!a.isTarget() && w.Side != a.key.Side) || !x.run.Blotter.Unclaimed(d) {
			continue // the goal waits for a closing order to end
		}
		if a.isTarget() && x.keptExits.has(d) { // a plain exit, since a target resumes its own order
			continue
		}
		x.run.Blotter.Claim(func(o risk.Cause) bool { return o == d })
		if a.hasOrder() {
			x.Cancel(d)
			continue
		}
		a.follow(d, orderAdopted)
	}
}

// endTarget ends the target in i, if there is one, for the given reason. Its open order stays, but
// it sends no further one.
func (x *Executor) endTarget(i market.Instrument, reason string) {
	// A running strategy would have had its missed exit by now.
	if x.run.Startup.CatchingUp() && reason != request.EndedCancelled {
		x.downtime.dropTarget(i)
	}
	if reason == request.EndedCancelled {
		x.levels.withdraw(i)
	}
	a := x.goalsOf(i)[targetSlot]
	if a == nil {
		return
	}
	w := a.target()
	if !w.Active && !w.Parked {
		return
	}
	w.Parked = false
	w.Final = cmp.Or(w.Final, reason)
	if x.run.CommitsState() {
		x.noteChange(a)
	}
	if w.Active && w.Stands && !a.hasOrder() && (remainingQty(x.run, a) != 0 || w.Weight != 0) {
		x.execute(a, w.Abandon(reason, &target.Situation{Now: x.run.Instant}))
	}
}

// restateGoals converts the open orders in the action's instrument, and the goals that they serve.
func (x *Executor) restateGoals(a market.CorporateAction, held orders.Entitlement) {
	i := a.Instrument
	c, goals := x.run.Contract(i), x.goalsOf(i)
	x.levels.forget(i)
	x.heldLevels.forget(i)
	completes := false // the target's order is for all that the target lacks
	if g := goals[targetSlot]; g != nil && g.hasOrder() {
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
