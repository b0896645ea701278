package strategy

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
)

// This file collects the inputs of the state machines of Target and Rest, and carries out their moves.

// orderOf returns the goal's order. The cached pointer must be checked because the blotter reuses
// the entries of ended orders.
func orderOf(s *run.State, a *goalState) *blotter.Working {
	if a.cached == nil || a.cached.Decision != a.order {
		a.cached = s.Blotter.Order(a.order)
	}
	return a.cached
}

// workingOf describes the goal's order. An order that is not in the blotter yet is reported as
// closing, which makes the goal wait.
func (x *exec) workingOf(a *goalState) working {
	w := orderOf(x.run, a)
	if w == nil {
		return working{closing: true, present: true}
	}
	price := w.Price
	if wanted := a.goal.limit(); wanted != price && wanted != 0 && x.sentAs(w, wanted) {
		price = wanted
	}
	return working{
		side: w.Side, qty: w.Qty, leaves: w.Leaves, price: price, kept: a.orderKind != orderPlain, closing: w.Closing, present: true,
		replacing: a.orderState == orderAmending || w.Replacing > 0,
	}
}

// sentAs reports whether the limit of w is wanted, on the venue's increment, and is to stay.
func (x *exec) sentAs(w *blotter.Working, wanted market.Price) bool {
	return !w.Closing && w.Replacing == 0 && x.run.KeepsExits() && x.run.ExitTerms(w.Instrument).SentAs(w.Side, wanted, w.Price, false)
}

// situation collects the inputs for the goal's next step.
func (x *exec) situation(a *goalState) (now situation) {
	now.now, now.ttl, now.position = x.run.Instant, int64(x.cfg.TTL), x.run.Blotter.Position(a.key.Instrument)
	if a.hasOrder() {
		now.order = x.workingOf(a)
	}
	q, known := x.run.Config.Quotes.Quote(a.key.Instrument)
	x.run.NoteQuote(a.key.Instrument, &q)
	gate := x.run.Config.Gate(a.key.Instrument)
	mode := gate.Mode
	if a.stands() {
		x.readConditions(a, &now, &q, &gate)
	}
	now.touch = touch{q.Bid.Price, q.Ask.Price, q.Status}
	now.bought, now.sold = x.otherGoalHasOrder(a, market.Buy), x.otherGoalHasOrder(a, market.Sell)
	now.holdReason = x.holdReason(a, q, known, mode)
	hasBrackets := x.brackets.ActiveIn(a.key.Instrument)
	if i := a.key.Instrument; hasBrackets {
		now.exitSide, now.exits = x.brackets.WorkingExits(i)
		now.mayLift = x.mayLiftStops(i, now.exitSide)
	}
	if a.key.Side == 0 && !a.hasOrder() {
		now.doubt = x.run.DoubtIn(a.key.Instrument)
		now.staying = x.stayingStops(a, now.position)
		if a.stands() {
			now.entering = x.entryUnderWay(a.key.Instrument)
			now.stops = x.stopsToLift(a.key.Instrument)
		}
		now.size = x.run.SizingOf(a.key.Instrument, now.position)
		now.canExit = known && !x.run.HasGap(a.key.Instrument) && run.PricesExit(q, now.position)
		now.unpriced, now.queued = x.run.FillsAtNextRow(), x.queue.awaitsTurn(a, hasBrackets)
		now.rechecks = x.run.NetsFees()
		now.mayReverse = now.unpriced && now.position != 0 && mode == risk.Open
	}
	return now
}

// holdReason returns the first reason why the goal cannot send an order, or "" if it can.
func (x *exec) holdReason(a *goalState, q feeds.Quote, known bool, mode risk.Mode) string {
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
func (x *exec) closing(a *goalState) bool {
	for _, w := range x.run.Blotter.In(a.key.Instrument) {
		own := a.hasOrder() && a.order == w.Decision
		if w.Closing && !own && !x.run.InDoubt(&w.Working) && (a.key.Side == 0 || a.key.Side == w.Side) {
			return true
		}
	}
	return false
}

// otherGoalHasOrder reports whether another goal of the instrument has a working or pending order
// on side.
func (x *exec) otherGoalHasOrder(a *goalState, side market.Side) bool {
	for _, b := range x.goalsOf(a.key.Instrument) {
		if b != nil && b != a && x.has(b, side) {
			return true
		}
	}
	return false
}

// has reports whether the goal has a working or pending order on side.
func (x *exec) has(a *goalState, side market.Side) bool {
	if !a.hasOrder() {
		return a.pace.phase == queued && signed.Side(needOf(x.run, a)) == side
	}
	if w := x.run.Blotter.Order(a.order); w != nil {
		return w.Side == side && !x.isCompletedBy(a, w)
	}
	return slices.ContainsFunc(x.effects, func(e request.Order) bool { return e.Goal == a && e.Intent.Side == side })
}

// hasMarketTarget reports whether a target without a price has yet to trade on side.
func (x *exec) hasMarketTarget(i market.Instrument, side market.Side) bool {
	a := x.goalsOf(i)[0]
	return x.hasTarget(i) && a.target().price == 0 && needOf(x.run, a)*market.Qty(side.Sign()) > 0
}

// isCompletedBy reports whether the last fill of its order w has reached the target a. OnFill runs before
// the event that closes w.
func (x *exec) isCompletedBy(a *goalState, w *blotter.Working) bool {
	if w.Leaves != 0 || a.key.Side != 0 || a.target().weight != 0 || !x.run.KeepsExits() {
		return false
	}
	return signed.Abs(needOf(x.run, a)) < max(1, x.run.Contract(w.Instrument).Lot)
}

// execute performs the action that a goal has chosen.
func (x *exec) execute(a *goalState, m move) {
	i := a.key.Instrument
	if a.key.Side == 0 {
		x.brackets.Review(i) // exits make way for a Target, and return when it ends
	}
	switch m.kind {
	case amend:
		x.amendRest(a, m)
	case send:
		x.sendLeg(a, m)
	case cancelIt:
		a.withdrawOrder()
		x.Cancel(a.order)
	case hold:
		if m.reason == request.HeldQueued {
			break
		}
		if !a.stands() {
			x.run.Scheduler.Wake(a.key, x.cfg.TTL+1, run.WakeGoal, a.key)
		}
		x.events.AddHeld(i, m.reason)
		x.report.Held(m.reason)
	case lapse:
		x.lapse(a, m.reason)
	case remainder:
		x.events.AddRemainder(i, m.side, m.qty)
		x.parkRemainder(a)
	case absorb:
		x.report.Absorbed()
	case nothing, backOff:
	}
	if a.stands() {
		x.follow(a, &m)
	}
	x.track(a)
}

// track updates the queue and the next commit after anything that may have changed the goal a, which
// may be nil.
func (x *exec) track(a *goalState) {
	if a != nil {
		x.queue.track(a)
	}
	if x.run.CommitsState() {
		x.noteChange(a)
	}
}

// trackEvent updates the queue after an order event.
func (x *exec) trackEvent(e *orders.Event) {
	if x.queue.size() > 0 {
		a := x.goalsOf(e.Instrument)[0]
		x.queue.onOrder(a, e)
		x.track(a)
	}
}

// requeue reports whether the queue has taken back the goal a, whose order was refused.
func (x *exec) requeue(a *goalState, reason string) bool {
	if !x.queue.requeue(a, reason) {
		return false
	}
	x.track(a)
	return true
}

// recall takes back the order that the current handler call has requested for the target a, which has
// since joined the queue.
func (x *exec) recall(a *goalState) {
	w := a.target()
	if at := slices.IndexFunc(x.effects, func(e request.Order) bool { return e.Goal == a }); at >= 0 {
		x.effects = slices.Delete(x.effects, at, at+1)
		a.releaseOrder()
		w.split = false
		w.progress = sentNothing
		w.first = 0
	}
	w.liftBy = 0
	x.execute(a, w.next(x.situation(a)))
}

// drop ends the queued target a, for a reason that the queue has reported.
func (x *exec) drop(a *goalState, reason string) {
	w := a.target()
	w.held = reason
	w.failure = ""
	x.lapse(a, w.abandon(reason, &situation{now: x.run.Instant}).reason)
	x.reportEnd(a)
	x.track(a)
}

func (x *exec) settle() error { return x.shell.settle() }

// drainQueue runs after each message while there are queued targets.
func (x *exec) drainQueue() error { return x.queue.drain() }

// sendLeg requests a goal's order: a day limit order at the goal's price, or a marketable IOC limit
// order for a Target without a price.
func (x *exec) sendLeg(a *goalState, m move) {
	d := x.run.NextKey()
	kind := orderPlain
	if m.price != 0 && a.stands() {
		kind = orderResting
	}
	a.follow(d, kind)
	i := a.key.Instrument
	var e request.Order // a composite literal would be copied
	e.Key, e.Goal = d, a
	in := &e.Intent
	in.Instrument, in.Side, in.Type, in.TIF = i, m.side, market.Limit, x.run.RestingTIF(i, market.Day)
	in.Qty, in.Price, in.ReduceOnly, in.PostOnly = m.qty, m.price, m.reduce, a.postOnly
	if m.price == 0 && a.key.Side == 0 {
		q, _ := x.run.Config.Quotes.Quote(i)
		price, err := request.FarTouch(x.run, i, q, m.side)
		if err != nil {
			x.refuse(e, request.ReasonBadIntent)
			return
		}
		in.TIF, in.Price, in.Marketable = market.IOC, price, true
		if !m.reduce {
			x.boundEntry(a.target(), in, m.worst, request.TouchOf(&q, m.side))
		}
	}
	if a.key.Side == 0 && !x.protectEntry(in, a.target().stop) {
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
func (x *exec) timeLeft(w *targetGoal, i market.Instrument) time.Duration {
	if !w.stands {
		return x.cfg.TTL
	}
	return max(1, time.Duration(w.deadline(x.run.Config.Calendars[i])-market.StampOf(x.run.Now)))
}

// boundEntry keeps the marketable order in within the price worst, unless that is 0. If no tick lies
// between worst and quote, the default bound gives way to the next tick, and that of Within holds.
func (x *exec) boundEntry(w *targetGoal, in *risk.Intent, worst, quote market.Price) {
	if worst != 0 && (x.run.OnHistory() || request.AtOrPast(in.Side, in.Price, worst)) {
		c := x.run.Contract(in.Instrument)
		in.Price, _ = c.ToTick(worst, in.Side == market.Sell) // the gate refuses a price of 0
		in.Marketable = !x.run.OnHistory()                    // there, the venue would ignore its limit
		if in.Marketable && w.within.time == 0 && !c.OnTick(quote) && x.run.KeepsExits() {
			in.Price = ordersize.MarketableOn(c, in.Side, worst, quote)
		}
	}
	if w.first == 0 || !w.partial && x.run.BoundsByFirstFill() {
		w.first = in.Price
	}
}
