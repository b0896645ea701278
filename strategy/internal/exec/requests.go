package exec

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
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
)

// Place implements Context.Place.
func (x *Executor) Place(in *risk.Intent, o *request.Options) risk.Cause {
	e := request.Order{Intent: *in, Key: x.run.NextKey(), Beside: o.Beside, Exits: o.Exits, After: o.After, BadOption: o.Bad}
	tif := cmp.Or(o.TIF, in.TIF)
	e.OneAttempt = tif == market.IOC || tif == market.FOK
	o.Apply(&e.Intent)
	x.identify(&e.Intent.Amends)
	x.run.WarnIfUnscaled(in.Instrument, in.Qty)
	if o.Once != "" {
		if x.cfg.Horizon {
			x.refuse(e, request.ReasonNoMemory)
			return e.Key
		}
		e.Key = orderkey.Once(o.Once)
		if x.repeatsExit(&e) {
			x.countRepeat()
			return e.Key
		}
	}
	if x.run.BoundsLateEntries() && !e.Amends() {
		x.noteRequest(in.Instrument, in.Side, !request.IsImmediate(&e))
		x.noteOrderLeg(&e)
	}
	x.request(&e)
	return e.Key
}

// request validates an order request and buffers it until the handler returns.
func (x *Executor) request(e *request.Order) {
	if x.run.Startup.CatchingUp() && !x.carryOrder(e) {
		return
	}
	e.Exit = x.exitPart(e)
	waits := x.opening.takes(e) && !x.isSpent(e)
	floods := len(x.effects)+x.opening.addedNow() >= request.MaxPerCall || waits && !x.opening.hasRoom(e.Intent.Instrument)
	switch missing, badField := missingField(e), x.fieldRefusal(e, waits); {
	case x.run.Warming():
		if x.run.Source != run.SourceMissed || !x.noteMissedOrder(e) {
			x.refuse(*e, request.ReasonWarmingUp)
		}
	case x.run.Stopping:
		x.refuse(*e, request.ReasonStopping)
	case !x.run.Startup.Ready():
		x.refuse(*e, request.ReasonNotReady)
	case floods && e.Exit == 0:
		x.refuseFlood(e)
	case missing != "":
		if x.run.FirstWarning(missing) {
			x.run.Log.Warn("order refused: a field is missing or invalid", "reason", request.ReasonBadIntent, "field", missing)
		}
		x.refuse(*e, request.ReasonBadIntent)
	case badField != "":
		x.refuse(*e, badField)
	case x.run.BarsOverdueIn(x.instrumentFor(e)) && x.addsRisk(e):
		x.refuse(*e, request.ReasonWarmingUp)
	case !x.admitLate(e):
		x.refuse(*e, request.EndedLate)
	case e.Goal == nil && x.interferes(e), x.run.Startup.CatchingUp() && x.downtime.blocks(e):
		x.refuse(*e, request.ReasonMixed)
	case e.Exit > 0 && x.refusesLift(e) != "":
		x.refuse(*e, x.refusesLift(e))
	case floods: // an exit then waits, so it has to pass the checks above
		x.finishTarget(e)
		x.refuseFlood(e)
	case waits:
		x.finishTarget(e)
		x.opening.add(e)
	case !orderkey.IsZero(e.After):
		x.awaitFirstLeg(*e)
	case e.Amends() && x.opening.waiting(e.Amended()) != nil:
		x.opening.amend(e)
	default:
		x.supersede(e)
		e.Intent.Paced = e.Intent.Paced || x.keepsPassedStop(e)
		x.followExit(e)
		x.buffer(e)
	}
}

func (x *Executor) refuseFlood(e *request.Order) {
	if x.run.FirstWarning(request.ReasonFlood) {
		x.run.Log.Warn("order refused: one handler call may place at most 64 orders; use Target or Rebalance, which queue theirs, "+
			"or spread the orders over timers", "reason", request.ReasonFlood)
	}
	x.refuse(*e, request.ReasonFlood)
}

// supersede ends what the order e takes the place of, unless it is a stop: the target in its instrument,
// and the orders on its side that have waited for the open.
func (x *Executor) supersede(e *request.Order) {
	if x.finishTarget(e) {
		x.opening.yieldToOrder(e)
	}
}

// finishTarget is the first part of supersede, and reports whether e is such an order.
func (x *Executor) finishTarget(e *request.Order) bool {
	plain := e.Goal == nil && !e.Amends() && e.Intent.Type != market.Stop && !x.isSpent(e)
	if plain {
		x.clearMet(e.Intent.Instrument)
		x.finish(e.Intent.Instrument, request.EndedByOrder)
	}
	return plain
}

// buffer keeps a valid request for the next flush.
func (x *Executor) buffer(e *request.Order) {
	x.effects = slices.Grow(x.effects, 1)[:len(x.effects)+1] // append would copy it twice
	last := &x.effects[len(x.effects)-1]
	*last = *e
	x.attribute(last)
	x.splitReversal(last)
}

// addsRisk reports whether e, unless it is a target's, does more than reduce the position. It cuts a stop
// order to the position, because the handler may have counted on a refused addition.
func (x *Executor) addsRisk(e *request.Order) bool {
	in := &e.Intent
	room := x.run.Blotter.Position(in.Instrument) * market.Qty(-in.Side.Sign())
	switch w := x.run.Blotter.Order(e.Amended()); {
	case e.Goal != nil && requesterOf(e).key.Side == 0:
		return false
	case e.Amends():
		return w != nil && in.Qty > max(w.Qty, room)
	case in.Type == market.Stop && room > 0:
		in.Qty = min(in.Qty, room)
		return false
	}
	for n := range x.effects {
		if o := &x.effects[n].Intent; o.Instrument == in.Instrument && o.Side == in.Side && o.Type != market.Stop {
			room -= o.Qty
		}
	}
	return in.Qty > room
}

// interferes reports whether a request of the user touches what a goal or a bracket manages.
func (x *Executor) interferes(e *request.Order) bool {
	if e.Amends() {
		return x.managed(e.Amended())
	}
	i, side := e.Intent.Instrument, e.Intent.Side
	return !e.Beside && (x.goalHasOrder(i, side) || x.brackets.HasExits(i, side))
}

// goalHasOrder reports whether Target or Rest has a working or pending order on side.
func (x *Executor) goalHasOrder(i market.Instrument, side market.Side) bool {
	return x.otherGoalHasOrder(&goalState{key: request.GoalKey{Instrument: i}}, side)
}

// Flush submits the stop orders that brackets have lost, the buffered requests, and then the orders
// of the brackets that are due for a review.
func (x *Executor) Flush() {
	x.pairs.EndCall()
	x.queue.endCall()
	x.opening.endCall()
	x.sendFirstOrders()
	if x.brackets.HasLost() && len(x.effects) > 0 {
		others := x.effects
		x.effects = nil
		x.brackets.RestoreLost()
		x.effects = append(x.effects, others...)
	}
	x.submitAll()
	x.sendLevels()
	for x.brackets.HasDue() && x.run.Startup.Ready() {
		x.brackets.AdvanceDue()
		x.submitAll()
	}
}

// submitAll submits the buffered requests in order. Any that the order manager's mailbox rejects
// are refused.
func (x *Executor) submitAll() {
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
	x.report.Decided(len(effects))
	x.spare = effects[:0]
}

// submit passes one request to the order manager and records it in the blotter.
func (x *Executor) submit(e *request.Order) error {
	to := x.run.Route(x.instrumentFor(e))
	in := e.Intent
	x.complete(&in, e.Key, to.Account)
	if x.run.Startup.CatchingUp() && x.keyState(e.Key) == keyFree { // a repeat sells nothing
		x.downtime.noteOrder(e, &in)
	}
	if x.run.CommitsState() {
		x.noteOrder(e)
	}
	if e.Amends() {
		err := to.Desk.Place(in)
		if w := x.run.Blotter.Order(e.Amended()); w != nil && err == nil {
			w.Replacing++
			x.run.NoteSubmitted(w.Key)
		}
		return err
	}
	if e.Exits != (orders.Exits{}) {
		if err := x.brackets.Open(e); err != nil {
			return err
		}
	}
	in.LiftStops = in.LiftStops || x.liftsStops(e)
	if e.Goal != nil {
		requesterOf(e).sentAt = x.run.Instant
		requesterOf(e).lifts, in.Trim = in.LiftStops, requesterOf(e).pace.weighted && in.TIF == market.IOC && !in.ReduceOnly
	}
	in.Paced = in.Paced || in.ReduceOnly && e.Goal != nil && requesterOf(e).stands() && x.run.RetriesRejections()
	x.run.NoteSubmitted(e.Key)
	added := x.run.Blotter.Add(blotter.Working{
		Key: e.Key, Instrument: in.Instrument, Side: in.Side, Qty: in.Qty, Leaves: in.Qty, Price: in.Price, StopPrice: in.StopPrice,
	})
	in.Repeat = !added && reusesUnsentKeys(x.run)
	if added && x.exitsBesideBrackets(e) && x.brackets.MakeWay(in.Instrument) {
		in.LiftStops = true // so the order manager waits for those cancels
		in.ReduceOnly = true
	}
	x.shell.Submitting(in.Cause)
	err := x.placeWhenPriced(to.Desk, e, &in)
	if err != nil && added {
		x.run.Blotter.Remove(e.Key)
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
func (x *Executor) complete(in *risk.Intent, d risk.Cause, account market.Account) {
	in.Cause, in.Account, in.Strategy = d, account, x.run.Config.Name
	in.Decided = min(cmp.Or(in.Decided, x.run.Instant), x.run.Instant) // a later time would extend the TTL
	in.Read, in.DecidedWall = cmp.Or(in.Read, x.run.TriggeredAt()), cmp.Or(in.DecidedWall, market.StampOf(x.run.Now))
	if in.TTL <= 0 || in.TTL > x.cfg.TTL {
		in.TTL = x.cfg.TTL
	}
}

// refuse rejects a request locally.
func (x *Executor) refuse(e request.Order, reason string) {
	delete(x.secondLegs, e.Key)
	if x.run.Startup.Rebuilding() {
		x.events.AddRepeated(&e, reason)
		return
	}
	if e.Waited && x.opening.refused(&e, reason) {
		return
	}
	if e.Exit > 0 && followsExits(x.run) && x.refuseExit(&e, reason) {
		x.brackets.Refused(e.Intent.Instrument, e.Key, reason)
		return
	}
	x.countRefusal(e.Intent.Instrument, reason)
	x.pairs.NoteEnd(e.Intent.Instrument, e.Key, reason, "")
	if reason == request.EndedLate && e.Goal == nil {
		x.report.RecordLapse(e.Intent.Instrument, e.Intent.Side, e.Intent.Qty, reason)
	}
	if a := requesterOf(&e); a != nil && a.order == e.Key {
		withdrawn := a.releaseOrder()
		switch {
		case x.requeue(a, reason):
		case a.stands():
			x.refuseStanding(a, &e, reason, withdrawn)
		default:
			a.goal.End(false, x.situation(a))
			x.track(a)
		}
	}
	x.brackets.Refused(e.Intent.Instrument, e.Key, reason)
	if e.Amends() && reason != request.ReasonMixed {
		x.replaceEnded(e.Intent.Instrument, e.Amended(), orders.EventRefused)
	}
	x.events.AddRefusal(request.Event{
		Kind: request.KindRefused, Key: e.Key, Instrument: e.Intent.Instrument, Side: e.Intent.Side,
		Qty: e.Intent.Qty, Price: e.Intent.Price, Reason: reason,
	})
	x.refuseLegsAfter(e.Key)
}

func (x *Executor) countRefusal(i market.Instrument, reason string) {
	if reason == request.EndedLate && x.run.BoundsLateEntries() {
		x.countLate(i)
		return
	}
	x.run.Flood.Add(x.run.Instant)
	x.report.Refused(reason)
}

// OnRefusalsDue delivers throttled refusals.
func (x *Executor) OnRefusalsDue(key request.RefusalKey) error {
	if !x.events.Throttles(key) {
		return nil
	}
	return x.shell.HandleStep(orderkey.MomentRoot(x.run.Config.Incarnation, orderkey.OfRefusals, key.Reason+" "+key.Instrument.String(), x.run.Instant), func() {
		x.events.Release(key)
	})
}

// reasonOf maps an OrderRouter error to an OrderEvent.Reason.
func reasonOf(err error) string {
	switch {
	case errors.Is(err, mailbox.ErrFull):
		return request.ReasonFull
	case errors.Is(err, actors.ErrFenced):
		return request.ReasonFenced
	default:
		return request.ReasonSuspended
	}
}

// instrumentFor returns the instrument of a request. A replace may leave it to the order.
func (x *Executor) instrumentFor(e *request.Order) market.Instrument {
	if e.Amends() {
		if w := x.run.Blotter.Order(e.Amended()); w != nil {
			return w.Instrument
		}
	}
	return e.Intent.Instrument
}

// warnIfDropped explains a single order that e ends although a backtest would have filled it: one that
// kept a stop away, or was not sent while its market is closed.
func (x *Executor) warnIfDropped(e *orders.Event) {
	if e.Kind == orders.EventCancelled && e.Reason == orders.ReasonWashTrade {
		x.run.Log.Warn("an order was cancelled because it did not fill in time, and the venue allows no stop beside it",
			"instrument", e.Instrument.String(), "reason", e.Reason)
	}
	if e.Kind != orders.EventRefused && e.Kind != orders.EventUnsent || x.run.OnHistory() || x.brackets.HasExits(e.Instrument, e.Side) {
		return
	}
	if _, open := x.run.Config.Calendars[e.Instrument].Trading(x.run.Now); !open && x.run.FirstWarning("closed "+x.run.Now.Format(time.DateOnly)) {
		x.run.Log.Warn("an order was not sent while the market is closed; only exits, targets and the orders of a session's last bar wait for the open",
			"instrument", e.Instrument.String(), "reason", e.Reason)
	}
}
