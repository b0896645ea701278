package exec

import (
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/ordersize"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/signed"
	"github.com/failshut/failshut/strategy/internal/target"
)

// This file collects the inputs of the state machines of Target and Rest, and carries out their moves.

// orderOf returns the goal's order. The cached pointer must be checked because the blotter reuses
// the entries of ended orders.
func orderOf(s *run.State, a *goalState) *blotter.Working {
	if a.cached == nil || a.cached.Key != a.order {
		a.cached = s.Blotter.Order(a.order)
	}
	return a.cached
}

// workingOf describes the goal's order. An order that is not in the blotter yet is reported as
// closing, which makes the goal wait.
func (x *Executor) workingOf(a *goalState) target.WorkingOrder {
	w := orderOf(x.run, a)
	if w == nil {
		return target.WorkingOrder{Closing: true, Present: true}
	}
	price := w.Price
	if wanted := a.goal.Limit(); wanted != price && wanted != 0 && x.sentAs(w, wanted) {
		price = wanted
	}
	return target.WorkingOrder{
		Side: w.Side, Qty: w.Qty, Leaves: w.Leaves, Price: price, Kept: a.orderKind != orderPlain, Closing: w.Closing, Present: true,
		Replacing: a.orderState == orderAmending || w.Replacing > 0,
	}
}

// sentAs reports whether the limit of w is wanted, on the venue's increment, and is to stay.
func (x *Executor) sentAs(w *blotter.Working, wanted market.Price) bool {
	return !w.Closing && w.Replacing == 0 && x.run.KeepsExits() && x.run.ExitTerms(w.Instrument).SentAs(w.Side, wanted, w.Price, false)
}

// situation collects the inputs for the goal's next step.
func (x *Executor) situation(a *goalState) (now target.Situation) {
	now.Now, now.Ttl, now.Position = x.run.Instant, int64(x.cfg.TTL), x.run.Blotter.Position(a.key.Instrument)
	if a.hasOrder() {
		now.Order = x.workingOf(a)
	}
	q, known := x.run.Config.Quotes.Quote(a.key.Instrument)
	x.run.NoteQuote(a.key.Instrument, &q)
	gate := x.run.Config.Gate(a.key.Instrument)
	mode := gate.Mode
	if a.stands() {
		x.readConditions(a, &now, &q, &gate)
	}
	now.Touch = target.Touch{Bid: q.Bid.Price, Ask: q.Ask.Price, Status: q.Status}
	now.Bought, now.Sold = x.otherGoalHasOrder(a, market.Buy), x.otherGoalHasOrder(a, market.Sell)
	now.HoldReason = x.holdReason(a, q, known, mode)
	hasBrackets := x.brackets.ActiveIn(a.key.Instrument)
	if i := a.key.Instrument; hasBrackets {
		now.ExitSide, now.Exits = x.brackets.WorkingExits(i)
		now.MayLift = x.mayLiftStops(i, now.ExitSide)
	}
	if a.key.Side == 0 && !a.hasOrder() {
		now.Doubt = x.run.DoubtIn(a.key.Instrument)
		now.Staying = x.stayingStops(a, now.Position)
		if a.stands() {
			now.Entering = x.entryUnderWay(a.key.Instrument)
			now.Stops = x.stopsToLift(a.key.Instrument)
		}
		now.Size = x.run.SizingOf(a.key.Instrument, now.Position)
		now.CanExit = known && !x.run.HasGap(a.key.Instrument) && run.PricesExit(q, now.Position)
		now.Unpriced, now.Queued = x.run.FillsAtNextRow(), x.queue.awaitsTurn(a, hasBrackets)
		now.Rechecks = x.run.NetsFees()
		now.MayReverse = now.Unpriced && now.Position != 0 && mode == risk.Open
	}
	return now
}

// holdReason returns the first reason why the goal cannot send an order, or "" if it can.
func (x *Executor) holdReason(a *goalState, q feeds.Quote, known bool, mode risk.Mode) string {
	i := a.key.Instrument
	switch {
	case unknownHolds(x.run, a.key):
		return request.HeldUnknown
	case mode != risk.Open && mode != risk.ReduceOnly:
		return request.HeldGate
	case x.closing(a):
		return request.HeldClosing
	case !known || x.run.HasGap(i) || !run.Tradable(&q):
		return request.HeldBook
	}
	return ""
}

// closing reports whether the goal must wait for another order that is being cancelled. Target
// waits for either side, because a late fill changes the position. Rest waits only for its own
// side.
func (x *Executor) closing(a *goalState) bool {
	for _, w := range x.run.Blotter.In(a.key.Instrument) {
		own := a.hasOrder() && a.order == w.Key
		if w.Closing && !own && !x.run.InDoubt(&w.Working) && (a.key.Side == 0 || a.key.Side == w.Side) {
			return true
		}
	}
	return false
}

// otherGoalHasOrder reports whether another goal of the instrument has a working or pending order
// on side.
func (x *Executor) otherGoalHasOrder(a *goalState, side market.Side) bool {
	for _, b := range x.goalsOf(a.key.Instrument) {
		if b != nil && b != a && x.has(b, side) {
			return true
		}
	}
	return false
}

// has reports whether the goal has a working or pending order on side.
func (x *Executor) has(a *goalState, side market.Side) bool {
	if !a.hasOrder() {
		return a.pace.phase == queued && signed.Side(needOf(x.run, a)) == side
	}
	if w := x.run.Blotter.Order(a.order); w != nil {
		return w.Side == side && !x.isCompletedBy(a, w)
	}
	return slices.ContainsFunc(x.effects, func(e request.Order) bool { return e.Goal == a && e.Intent.Side == side })
}

// hasMarketTarget reports whether a target without a price has yet to trade on side.
func (x *Executor) hasMarketTarget(i market.Instrument, side market.Side) bool {
	a := x.goalsOf(i)[0]
	return x.hasTarget(i) && a.target().Price == 0 && needOf(x.run, a)*market.Qty(side.Sign()) > 0
}

// isCompletedBy reports whether the last fill of its order w has reached the target a. OnFill runs before
// the event that closes w.
func (x *Executor) isCompletedBy(a *goalState, w *blotter.Working) bool {
	if w.Leaves != 0 || a.key.Side != 0 || a.target().Weight != 0 || !x.run.KeepsExits() {
		return false
	}
	return signed.Abs(needOf(x.run, a)) < max(1, x.run.Contract(w.Instrument).Lot)
}

// execute performs the action that a goal has chosen.
func (x *Executor) execute(a *goalState, m target.Move) {
	i := a.key.Instrument
	if a.key.Side == 0 {
		x.brackets.Review(i) // exits make way for a Target, and return when it ends
	}
	switch m.Kind {
	case target.Amend:
		x.amendRest(a, m)
	case target.Send:
		x.sendLeg(a, m)
	case target.Cancel:
		a.withdrawOrder()
		x.Cancel(a.order)
	case target.Hold:
		if m.Reason == request.HeldQueued {
			break
		}
		if !a.stands() {
			x.run.Scheduler.Wake(a.key, x.cfg.TTL+1, run.WakeGoal, a.key)
		}
		x.events.AddHeld(i, m.Reason)
		x.report.Held(m.Reason)
	case target.Lapse:
		x.lapse(a, m.Reason)
	case target.Remainder:
		x.events.AddRemainder(i, m.Side, m.Qty)
		x.parkRemainder(a)
	case target.Absorb:
		x.report.Absorbed()
	case target.Nothing, target.BackOff:
	}
	if a.stands() {
		x.follow(a, &m)
	}
	x.track(a)
}

// track updates the queue and the next commit after anything that may have changed the goal a, which
// may be nil.
func (x *Executor) track(a *goalState) {
	if a != nil {
		x.queue.track(a)
	}
	if x.run.CommitsState() {
		x.noteChange(a)
	}
}

// trackEvent updates the queue after an order event.
func (x *Executor) trackEvent(e *orders.Event) {
	if x.queue.size() > 0 {
		a := x.goalsOf(e.Instrument)[0]
		x.queue.onOrder(a, e)
		x.track(a)
	}
}

// requeue reports whether the queue has taken back the goal a, whose order was refused.
func (x *Executor) requeue(a *goalState, reason string) bool {
	if !x.queue.requeue(a, reason) {
		return false
	}
	x.track(a)
	return true
}

// recall takes back the order that the current handler call has requested for the target a, which has
// since joined the queue.
func (x *Executor) recall(a *goalState) {
	w := a.target()
	if at := slices.IndexFunc(x.effects, func(e request.Order) bool { return e.Goal == a }); at >= 0 {
		x.effects = slices.Delete(x.effects, at, at+1)
		a.releaseOrder()
		w.Split = false
		w.Progress = target.SentNothing
		w.First = 0
	}
	w.LiftBy = 0
	x.execute(a, w.Next(x.situation(a)))
}

// drop ends the queued target a, for a reason that the queue has reported.
func (x *Executor) drop(a *goalState, reason string) {
	w := a.target()
	w.Held = reason
	w.Failure = ""
	x.lapse(a, w.Abandon(reason, &target.Situation{Now: x.run.Instant}).Reason)
	x.reportEnd(a)
	x.track(a)
}

func (x *Executor) settle() error { return x.shell.Settle() }

// DrainQueue runs after each message while there are queued targets.
func (x *Executor) DrainQueue() error { return x.queue.drain() }

// sendLeg requests a goal's order: a day limit order at the goal's price, or a marketable IOC limit
// order for a Target without a price.
func (x *Executor) sendLeg(a *goalState, m target.Move) {
	d := x.run.NextKey()
	kind := orderPlain
	if m.Price != 0 && a.stands() {
		kind = orderResting
	}
	a.follow(d, kind)
	i := a.key.Instrument
	var e request.Order // a composite literal would be copied
	e.Key, e.Goal = d, a
	in := &e.Intent
	in.Instrument, in.Side, in.Type, in.TIF = i, m.Side, market.Limit, x.run.RestingTIF(i, market.Day)
	in.Qty, in.Price, in.ReduceOnly, in.PostOnly = m.Qty, m.Price, m.Reduce, a.postOnly
	if m.Price == 0 && a.key.Side == 0 {
		q, _ := x.run.Config.Quotes.Quote(i)
		price, err := request.FarTouch(x.run, i, q, m.Side)
		if err != nil {
			x.refuse(e, request.ReasonBadIntent)
			return
		}
		in.TIF, in.Price, in.Marketable = market.IOC, price, true
		if !m.Reduce {
			x.boundEntry(a.target(), in, m.Worst, request.TouchOf(&q, m.Side))
		}
	}
	if a.key.Side == 0 && !x.protectEntry(in, a.target().Stop) {
		x.refuse(e, request.ReasonBadProtect)
		return
	}
	if a.key.Side == 0 && !in.ReduceOnly && !x.run.OnHistory() {
		in.Bounds.Age = x.timeLeft(a.target(), i)
		e.Bounded = true
	}
	if x.run.FillsAtNextOpen() {
		in.DecidedWall = a.pace.since // the wait for a turn must not make it miss the open
	}
	x.request(&e)
}

// timeLeft returns how long the entry of the target w is still wanted, if its order is lost.
func (x *Executor) timeLeft(w *target.Target, i market.Instrument) time.Duration {
	if !w.Stands {
		return x.cfg.TTL
	}
	return max(1, time.Duration(w.Deadline(x.run.Config.Calendars[i])-market.StampOf(x.run.Now)))
}

// boundEntry keeps the marketable order in within the price worst, unless that is 0. If no tick lies
// between worst and quote, the default bound gives way to the next tick, and that of Within holds.
func (x *Executor) boundEntry(w *target.Target, in *risk.Intent, worst, quote market.Price) {
	if worst != 0 && (x.run.OnHistory() || request.AtOrPast(in.Side, in.Price, worst)) {
		c := x.run.Contract(in.Instrument)
		in.Price, _ = c.ToTick(worst, in.Side == market.Sell) // the gate refuses a price of 0
		in.Marketable = !x.run.OnHistory()                    // there, the venue would ignore its limit
		if in.Marketable && w.Within.Time == 0 && !c.OnTick(quote) && x.run.KeepsExits() {
			in.Price = ordersize.MarketableOn(c, in.Side, worst, quote)
		}
	}
	if w.First == 0 || !w.Partial && boundsByFirstFill(x.run) {
		w.First = in.Price
	}
}
