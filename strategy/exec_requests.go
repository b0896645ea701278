package strategy

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/run"
)

// maxEffects is the maximum number of orders that one handler call may request.
const maxEffects = 64

type effect struct {
	intent     risk.Intent
	decision   risk.Cause
	beside     bool
	ofBracket  bool
	attributed bool
	bounded    bool       // the runtime has set intent.Bounds
	waited     bool       // for the open
	oneAttempt bool       // the strategy has chosen IOC or FOK
	exit       market.Qty // the part of a plain order that reduces the position; see exitPart
	goal       *goalState // the goal that requested it; nil for Place

	exits     orders.Exits // levels of a bracket's entry
	after     risk.Cause   // the order that the venue must accept first, or zero
	badOption string       // a PlaceOption that has an invalid value
}

// amends reports whether e replaces an order.
func (e *effect) amends() bool {
	a := &e.intent.Amends
	return a.Order != "" || a.Done != 0 || a.Least != 0 || a.Price != 0 || !orderkey.IsZero(a.Of)
}

// amended returns the order that e replaces, or the zero Decision.
func (e *effect) amended() risk.Cause { return e.intent.Amends.Of }

// place implements Context.Place.
func (x *exec) place(in *risk.Intent, o *placeOptions) risk.Cause {
	e := effect{intent: *in, decision: x.run.NextKey(), beside: o.beside, exits: o.exits, after: o.after, badOption: o.bad}
	tif := cmp.Or(o.tif, in.TIF)
	e.oneAttempt = tif == market.IOC || tif == market.FOK
	o.apply(&e.intent)
	x.identify(&e.intent.Amends)
	x.run.WarnIfUnscaled(in.Instrument, in.Qty)
	if o.once != "" {
		if x.cfg.Horizon {
			x.refuse(e, reasonNoMemory)
			return e.decision
		}
		e.decision = orderkey.Once(o.once)
		if x.repeatsExit(&e) {
			x.countRepeat()
			return e.decision
		}
	}
	if x.run.BoundsLateEntries() && !e.amends() {
		x.noteRequest(in.Instrument, in.Side, !isImmediate(&e))
		x.noteOrderLeg(&e)
	}
	x.request(&e)
	return e.decision
}

// request validates an order request and buffers it until the handler returns.
func (x *exec) request(e *effect) {
	if x.run.Startup.CatchingUp() && !x.carryOrder(e) {
		return
	}
	e.exit = x.exitPart(e)
	waits := x.opening.takes(e) && !x.isSpent(e)
	floods := len(x.effects)+x.opening.addedNow() >= maxEffects || waits && !x.opening.hasRoom(e.intent.Instrument)
	switch missing, badField := missingField(e), x.fieldRefusal(e, waits); {
	case x.run.Warming():
		if x.run.Source != run.SourceMissed || !x.noteMissedOrder(e) {
			x.refuse(*e, reasonWarmingUp)
		}
	case x.run.Stopping:
		x.refuse(*e, reasonStopping)
	case !x.run.Startup.Ready():
		x.refuse(*e, reasonNotReady)
	case floods && e.exit == 0:
		x.refuseFlood(e)
	case missing != "":
		if x.run.FirstWarning(missing) {
			x.run.Log.Warn("order refused: a field is missing or invalid", "reason", reasonBadIntent, "field", missing)
		}
		x.refuse(*e, reasonBadIntent)
	case badField != "":
		x.refuse(*e, badField)
	case x.run.BarsOverdueIn(x.instrumentFor(e)) && x.addsRisk(e):
		x.refuse(*e, reasonWarmingUp)
	case !x.admitLate(e):
		x.refuse(*e, endedLate)
	case e.goal == nil && x.interferes(e), x.run.Startup.CatchingUp() && x.downtime.blocks(e):
		x.refuse(*e, reasonMixed)
	case e.exit > 0 && x.refusesLift(e) != "":
		x.refuse(*e, x.refusesLift(e))
	case floods: // an exit then waits, so it has to pass the checks above
		x.finishTarget(e)
		x.refuseFlood(e)
	case waits:
		x.finishTarget(e)
		x.opening.add(e)
	case !orderkey.IsZero(e.after):
		x.awaitFirstLeg(*e)
	case e.amends() && x.opening.waiting(e.amended()) != nil:
		x.opening.amend(e)
	default:
		x.supersede(e)
		e.intent.Paced = e.intent.Paced || x.keepsPassedStop(e)
		x.followExit(e)
		x.buffer(e)
	}
}

func (x *exec) refuseFlood(e *effect) {
	if x.run.FirstWarning(reasonFlood) {
		x.run.Log.Warn("order refused: one handler call may place at most 64 orders; use Target or Rebalance, which queue theirs, "+
			"or spread the orders over timers", "reason", reasonFlood)
	}
	x.refuse(*e, reasonFlood)
}

// supersede ends what the order e takes the place of, unless it is a stop: the target in its instrument,
// and the orders on its side that have waited for the open.
func (x *exec) supersede(e *effect) {
	if x.finishTarget(e) {
		x.opening.yieldToOrder(e)
	}
}

// finishTarget is the first part of supersede, and reports whether e is such an order.
func (x *exec) finishTarget(e *effect) bool {
	plain := e.goal == nil && !e.amends() && e.intent.Type != market.Stop && !x.isSpent(e)
	if plain {
		x.clearMet(e.intent.Instrument)
		x.finish(e.intent.Instrument, endedByOrder)
	}
	return plain
}

// buffer keeps a valid request for the next flush.
func (x *exec) buffer(e *effect) {
	x.effects = slices.Grow(x.effects, 1)[:len(x.effects)+1] // append would copy it twice
	last := &x.effects[len(x.effects)-1]
	*last = *e
	x.attribute(last)
	x.splitReversal(last)
}

// addsRisk reports whether e, unless it is a target's, does more than reduce the position. It cuts a stop
// order to the position, because the handler may have counted on a refused addition.
func (x *exec) addsRisk(e *effect) bool {
	in := &e.intent
	room := x.run.Blotter.Position(in.Instrument) * market.Qty(-in.Side.Sign())
	switch w := x.run.Blotter.Order(e.amended()); {
	case e.goal != nil && e.goal.key.side == 0:
		return false
	case e.amends():
		return w != nil && in.Qty > max(w.Qty, room)
	case in.Type == market.Stop && room > 0:
		in.Qty = min(in.Qty, room)
		return false
	}
	for n := range x.effects {
		if o := &x.effects[n].intent; o.Instrument == in.Instrument && o.Side == in.Side && o.Type != market.Stop {
			room -= o.Qty
		}
	}
	return in.Qty > room
}

// interferes reports whether a request of the user touches what a goal or a bracket manages.
func (x *exec) interferes(e *effect) bool {
	if e.amends() {
		return x.managed(e.amended())
	}
	i, side := e.intent.Instrument, e.intent.Side
	return !e.beside && (x.goalHasOrder(i, side) || x.brackets.hasExits(i, side))
}

// goalHasOrder reports whether Target or Rest has a working or pending order on side.
func (x *exec) goalHasOrder(i market.Instrument, side market.Side) bool {
	return x.otherGoalHasOrder(&goalState{key: goalKey{instrument: i}}, side)
}

// flush submits the stop orders that brackets have lost, the buffered requests, and then the orders
// of the brackets that are due for a review.
func (x *exec) flush() {
	x.pairs.endCall()
	x.queue.endCall()
	x.opening.endCall()
	x.sendFirstOrders()
	if x.brackets.hasLost() && len(x.effects) > 0 {
		others := x.effects
		x.effects = nil
		x.brackets.restoreLost()
		x.effects = append(x.effects, others...)
	}
	x.submitAll()
	x.sendLevels()
	for x.brackets.hasDue() && x.run.Startup.Ready() {
		x.brackets.advanceDue()
		x.submitAll()
	}
}

// submitAll submits the buffered requests in order. Any that the order manager's mailbox rejects
// are refused.
func (x *exec) submitAll() {
	if len(x.effects) == 0 {
		return
	}
	effects := x.effects
	x.effects, x.spare = x.spare[:0], nil
	for n := range effects {
		if err := x.submit(&effects[n]); err != nil {
			x.refuse(effects[n], reasonOf(err))
		}
	}
	x.report.decided(len(effects))
	x.spare = effects[:0]
}

// submit passes one request to the order manager and records it in the blotter.
func (x *exec) submit(e *effect) error {
	to := x.run.Route(x.instrumentFor(e))
	in := e.intent
	x.complete(&in, e.decision, to.Account)
	if x.run.Startup.CatchingUp() && x.keyState(e.decision) == keyFree { // a repeat sells nothing
		x.downtime.noteOrder(e, &in)
	}
	if x.run.CommitsState() {
		x.noteOrder(e)
	}
	if e.amends() {
		err := to.Desk.Place(in)
		if w := x.run.Blotter.Order(e.amended()); w != nil && err == nil {
			w.Replacing++
			x.run.NoteSubmitted(w.Decision)
		}
		return err
	}
	if e.exits != (orders.Exits{}) {
		if err := x.brackets.open(e); err != nil {
			return err
		}
	}
	in.LiftStops = in.LiftStops || x.liftsStops(e)
	if e.goal != nil {
		e.goal.sentAt = x.run.Instant
		e.goal.lifts, in.Trim = in.LiftStops, e.goal.pace.weighted && in.TIF == market.IOC && !in.ReduceOnly
	}
	in.Paced = in.Paced || in.ReduceOnly && e.goal != nil && e.goal.stands() && x.run.RetriesRejections()
	x.run.NoteSubmitted(e.decision)
	added := x.run.Blotter.Add(blotter.Working{
		Decision: e.decision, Instrument: in.Instrument, Side: in.Side, Qty: in.Qty, Leaves: in.Qty, Price: in.Price, StopPrice: in.StopPrice,
	})
	in.Repeat = !added && x.run.ReusesUnsentKeys()
	if added && x.exitsBesideBrackets(e) && x.brackets.makeWay(in.Instrument) {
		in.LiftStops = true // so the order manager waits for those cancels
		in.ReduceOnly = true
	}
	x.shell.submitting(in.Cause)
	err := x.placeWhenPriced(to.Desk, e, &in)
	if err != nil && added {
		x.run.Blotter.Remove(e.decision)
	}
	if err != nil {
		return err
	}
	if len(x.run.Config.Others) > 0 {
		x.usedKeys.add(e, to.Account)
	}
	x.spendKey(e)
	return nil
}

// complete fills in the fields that the runtime sets, and caps the TTL at the account's.
func (x *exec) complete(in *risk.Intent, d risk.Cause, account market.Account) {
	in.Cause, in.Account, in.Strategy = d, account, x.run.Config.Name
	in.Decided = min(cmp.Or(in.Decided, x.run.Instant), x.run.Instant) // a later time would extend the TTL
	in.Read, in.DecidedWall = cmp.Or(in.Read, x.run.TriggeredAt()), cmp.Or(in.DecidedWall, market.StampOf(x.run.Now))
	if in.TTL <= 0 || in.TTL > x.cfg.TTL {
		in.TTL = x.cfg.TTL
	}
}

// refuse rejects a request locally.
func (x *exec) refuse(e effect, reason string) {
	delete(x.secondLegs, e.decision)
	if x.run.Startup.Rebuilding() {
		x.events.addRepeated(&e, reason)
		return
	}
	if e.waited && x.opening.refused(&e, reason) {
		return
	}
	if e.exit > 0 && x.run.FollowsExits() && x.refuseExit(&e, reason) {
		x.brackets.refused(e.intent.Instrument, e.decision, reason)
		return
	}
	x.countRefusal(e.intent.Instrument, reason)
	x.pairs.noteEnd(e.intent.Instrument, e.decision, reason, "")
	if reason == endedLate && e.goal == nil {
		x.report.recordLapse(e.intent.Instrument, e.intent.Side, e.intent.Qty, reason)
	}
	if a := e.goal; a != nil && a.order == e.decision {
		withdrawn := a.releaseOrder()
		switch {
		case x.requeue(a, reason):
		case a.stands():
			x.refuseStanding(a, &e, reason, withdrawn)
		default:
			a.goal.end(false, x.situation(a))
			x.track(a)
		}
	}
	x.brackets.refused(e.intent.Instrument, e.decision, reason)
	if e.amends() && reason != reasonMixed {
		x.replaceEnded(e.intent.Instrument, e.amended(), orders.EventRefused)
	}
	x.events.addRefusal(localEvent{
		Kind: kindRefused, Decision: e.decision, Instrument: e.intent.Instrument, Side: e.intent.Side,
		Qty: e.intent.Qty, Price: e.intent.Price, Reason: reason,
	})
	x.refuseLegsAfter(e.decision)
}

func (x *exec) countRefusal(i market.Instrument, reason string) {
	if reason == endedLate && x.run.BoundsLateEntries() {
		x.countLate(i)
		return
	}
	x.run.Flood.Add(x.run.Instant)
	x.report.refused(reason)
}

// onRefusalsDue delivers throttled refusals.
func (x *exec) onRefusalsDue(key refusalKey) error {
	if !x.events.throttles(key) {
		return nil
	}
	return x.shell.handleStep(orderkey.MomentRoot(x.run.Config.Incarnation, orderkey.OfRefusals, key.reason+" "+key.instrument.String(), x.run.Instant), func() {
		x.events.release(key)
	})
}

// reasonOf maps an OrderRouter error to an OrderEvent.Reason.
func reasonOf(err error) string {
	switch {
	case errors.Is(err, mailbox.ErrFull):
		return reasonFull
	case errors.Is(err, actors.ErrFenced):
		return reasonFenced
	default:
		return reasonSuspended
	}
}

// instrumentFor returns the instrument of a request. A replace may leave it to the order.
func (x *exec) instrumentFor(e *effect) market.Instrument {
	if e.amends() {
		if w := x.run.Blotter.Order(e.amended()); w != nil {
			return w.Instrument
		}
	}
	return e.intent.Instrument
}

// warnIfDropped explains a single order that e ends although a backtest would have filled it: one that
// kept a stop away, or was not sent while its market is closed.
func (x *exec) warnIfDropped(e *orders.Event) {
	if e.Kind == orders.EventCancelled && e.Reason == orders.ReasonWashTrade {
		x.run.Log.Warn("an order was cancelled because it did not fill in time, and the venue allows no stop beside it",
			"instrument", e.Instrument.String(), "reason", e.Reason)
	}
	if e.Kind != orders.EventRefused && e.Kind != orders.EventUnsent || x.run.OnHistory() || x.brackets.hasExits(e.Instrument, e.Side) {
		return
	}
	if _, open := x.run.Config.Calendars[e.Instrument].Trading(x.run.Now); !open && x.run.FirstWarning("closed "+x.run.Now.Format(time.DateOnly)) {
		x.run.Log.Warn("an order was not sent while the market is closed; only exits, targets and the orders of a session's last bar wait for the open",
			"instrument", e.Instrument.String(), "reason", e.Reason)
	}
}
