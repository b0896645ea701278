package strategy

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// This file sends the orders that wait for the open, and reports their status. Like targets, they poll.

// openingQuoteWait is how long after the open an order waits for a new quote, although heartbeats keep an
// earlier one current.
const openingQuoteWait = time.Minute

type openingKey struct{}

// wake makes sure that the orders are reviewed within d. It uses the message that closes bars, which waits
// behind the market data and delivers the session timers first.
func (op *waitingOrders) wake(d time.Duration) {
	if due := max(1, op.run.Instant+int64(d)); len(op.of) > 0 && (op.due == 0 || due < op.due) {
		op.due = due
		op.run.Scheduler.Wake(openingKey{}, d, run.WakeReview, nil)
	}
}

// review advances the orders, if that is due. TimersDue is true if a session timer has yet to run.
func (op *waitingOrders) review(timersDue bool) error {
	due := op.due
	op.due = 0
	if due > op.run.Instant { // the message is for a bar, or the actor's clock is behind
		op.wake(time.Duration(due - op.run.Instant))
		return nil
	}
	if due == 0 || op.run.Startup.BeforeCatchUp() && !op.run.Startup.RunsWithoutBars() {
		return nil
	}
	op.run.BeginRuntimeEvent("open")
	op.run.LeaveMarketData()
	selling, next := op.selling(), time.Duration(math.MaxInt64)
	for _, i := range op.run.Instruments {
		q := op.of[i]
		if q == nil {
			continue
		}
		if err := op.exec.runStep(func() { op.advance(i, q, timersDue, selling) }); err != nil {
			return err
		}
		op.show(i, q)
		if len(q.orders)+len(q.cancels) == 0 {
			delete(op.of, i)
		} else if len(q.cancels) > 0 || slices.ContainsFunc(q.orders, (*openingOrder).pending) {
			next = min(next, op.nextReview(i, q))
		}
	}
	if next != math.MaxInt64 {
		op.wake(next)
	}
	return nil
}

// nextReview returns how long the waiting orders in i can go without a review.
func (op *waitingOrders) nextReview(i market.Instrument, q *openingQueue) time.Duration {
	if night := request.AfterOpenTime(op.run.Config.Calendars[i], op.run.Now, 0).Sub(op.run.Now); night > 0 {
		for _, c := range q.cancels {
			if wait := c.due.Time().Sub(op.run.Now); wait > 0 {
				night = min(night, wait)
			}
		}
		return min(night, request.NightReview)
	}
	if q.tradable != 0 && time.Duration(op.run.Instant-q.tradable) < request.FirstReview {
		return request.FirstReview
	}
	return max(request.FirstReview, min(request.ReviewEvery, cmp.Or(op.run.Config.MaxQuoteAge/2, request.ReviewEvery)))
}

// advance takes the next step of each waiting order in i.
func (op *waitingOrders) advance(i market.Instrument, q *openingQueue, timersDue, selling bool) {
	quote, _ := op.run.Config.Quotes.Quote(i)
	state := op.marketState(i, &quote)
	switch state {
	case "":
		q.tradable = cmp.Or(q.tradable, op.run.Instant)
	case request.HeldClosed:
		q.tradable = 0
	}
	// The handlers see the first quote and the session timers before that, and may replace the orders.
	trading := time.Duration(op.run.Instant - q.tradable)
	handlersFirst := timersDue || trading < request.FirstReview
	op.sendCancels(i, state)
	for _, o := range q.orders {
		if !o.pending() || o.maySucceed() && op.hasOldStop(&o.Intent) {
			continue
		}
		v := op.view(o, state, &quote)
		if o.state == orderGrows {
			op.grow(o, &v)
			continue
		}
		switch {
		case v.obstacle != "":
		case handlersFirst:
			v.obstacle = cmp.Or(o.held, request.HeldWorking)
		case selling && o.closes == 0 && trading < salesTimeout:
			v.obstacle = request.HeldSales
		}
		op.execute(o, &v)
	}
}

func (op *waitingOrders) execute(o *openingOrder, v *openingView) {
	anchor, noEntry := o.anchor, o.noEntry
	step := o.next(v)
	if o.anchor != anchor || o.noEntry != noEntry {
		op.noteChange(o.Intent.Instrument)
	}
	switch step.action {
	case openingHold:
		op.hold(o, step.reason)
		op.cover(o)
	case openingEnd:
		op.end(o, step.reason)
	case openingDropEntry:
		entry := *o
		entry.Intent.Qty, entry.closes = o.opens(), 0
		op.lapse(&entry, step.reason)
		o.Intent.Qty, o.Exits = o.closes, orders.Exits{}
		op.noteChange(o.Intent.Instrument)
	case openingSend:
		if op.awaitsPair(o) {
			op.holdEntry(o, v)
		} else {
			op.send(o, v)
		}
	}
}

func (op *waitingOrders) send(o *openingOrder, v *openingView) {
	e := o.request(v)
	if reason := op.exec.prepareExits(&e); reason != "" { // before the limit, which is not the expected price
		op.end(o, reason)
		return
	}
	o.bound(&e.Intent, v)
	o.state, o.lifted = orderSent, e.Intent.LiftStops
	op.noteChange(o.Intent.Instrument)
	protects := e.Intent.Type == market.Stop && e.Intent.Qty <= v.position
	// Many exits leave at the same moment. Their rejections must not set a kill switch, which would
	// keep the lifted stops from returning.
	e.Intent.Paced = protects || e.Intent.ReduceOnly
	if protects { // the order manager keeps it, or else it is adopted again
		op.remove(o)
		e.Exit = e.Intent.Qty
	}
	op.exec.sendNow(&e)
}

// marketState returns what in the market keeps the orders in i from trading, or "".
func (op *waitingOrders) marketState(i market.Instrument, q *feeds.Quote) string {
	opened, open := op.run.Config.Calendars[i].Trading(op.run.Now)
	age, sinceOpen := time.Duration(op.run.Instant-q.Mono), op.run.Now.Sub(opened)
	switch limit := op.run.Config.MaxQuoteAge; {
	case !open:
		return request.HeldClosed
	case q.State != feeds.Live || op.run.HasGap(i):
		return request.HeldBook
	case q.Status == market.StatusClosed, q.Status == market.StatusPreOpen:
		return request.HeldClosed
	case q.Status == market.StatusAuction:
		return request.HeldAuction
	case !q.Status.Continuous():
		return request.HeldHalted
	case limit > 0 && age > limit, q.Recv != 0 && q.Recv < market.StampOf(opened) && sinceOpen < openingQuoteWait:
		return request.HeldQuiet
	}
	return ""
}

// view collects the inputs for the next step of o. State is the result of marketState.
func (op *waitingOrders) view(o *openingOrder, state string, q *feeds.Quote) openingView {
	in := &o.Intent
	i, gate := in.Instrument, op.run.Config.Gate(in.Instrument)
	v := openingView{
		now: op.run.Instant, wall: market.StampOf(op.run.Now), calendar: op.run.Config.Calendars[i], contract: op.run.Contract(i),
		allowed: risk.Open, market: state, position: max(0, op.reducible(in)), firstLeg: !orderkey.IsZero(o.After) && op.find(o.After) != nil,
	}
	if op.run.Config.Intervention != nil {
		v.allowed, v.ban = op.run.Config.Intervention(i, o.requested)
	} else if gate.Why == risk.CodeTripped {
		v.allowed, v.ban = gate.Mode, string(gate.Why)
	}
	if state == "" {
		v.price = op.run.TradablePrice(i, in.Side)
		if v.price == 0 || o.opens() > 0 && !run.Tradable(q) {
			v.market, v.price = request.HeldBook, 0
		} else if mid, ok := run.MidOf(q); ok {
			v.mid = mid.Price
		}
	}
	if v.market == "" && o.opens() > 0 && op.run.KeepsExits() {
		v.mark = entryMark(q, in.Side)
	}
	op.viewQueue(o, &v)
	op.viewBlotter(o, &v)
	v.awaitsFill = v.awaitsFill || op.awaitsTarget(o)
	if o.isExit() && op.run.KeepsExits() && v.closable < o.closes && isDust(op.run, in, v.closable) {
		v.closable = 0
	}
	if o.isExit() {
		v.obstacle = cmp.Or(v.obstacle, op.exec.exitObstacle(&o.Order))
	}
	switch {
	case op.run.Warming(), (op.run.Startup.ReducesOnly() || op.run.LacksBars(i)) && o.opens() > 0:
		v.obstacle = request.ReasonWarmingUp
	case gate.Mode != risk.Open && (gate.Mode != risk.ReduceOnly || o.opens() > 0):
		v.obstacle = request.HeldGate
	case op.run.UnknownBlocks(i, in.Side), o.opens() > 0 && op.run.Blotter.Uncertain(i):
		v.obstacle = request.HeldUnknown
	case v.obstacle == "" && o.request(&v).Intent.LiftStops && !op.exec.mayLiftStops(i, in.Side):
		v.obstacle = request.HeldBook
	}
	return v
}

// viewQueue adds what follows from the other orders that have waited with o.
func (op *waitingOrders) viewQueue(o *openingOrder, v *openingView) {
	in := &o.Intent
	v.closable = op.reducible(in)
	if o.guards() {
		v.closable = op.uncovered(in)
	}
	for _, other := range op.in(in.Instrument) {
		w, opposite := op.run.Blotter.Order(other.Key), other.Intent.Side != in.Side
		switch {
		case opposite && other.guards() && in.Type != market.Stop:
			v.stops = append(v.stops, other.Intent.StopPrice)
		case opposite && o.guards() && other.Intent.Type != market.Stop:
			v.awaitsEntry = true
			if w == nil || w.Leaves == w.Qty || request.IsImmediate(&other.Order) {
				v.awaitsFill = true
			} else { // a resting order may never fill completely
				v.closable += w.Leaves
			}
		case !opposite && !o.guards():
			v.closable -= op.takenBy(other, o)
		}
	}
	if v.closable < o.closes {
		v.closable = op.run.SizingOf(in.Instrument, op.run.Blotter.Position(in.Instrument)).Round(max(0, v.closable))
	}
}

// viewBlotter adds what follows from the open orders. O waits for those that are about to change the
// position: one that is being cancelled, and for a while a stop that is about to fill.
func (op *waitingOrders) viewBlotter(o *openingOrder, v *openingView) {
	for _, open := range op.run.Blotter.In(o.Intent.Instrument) {
		w := &open.Working
		protects := op.run.Blotter.Protects(w)
		switch {
		case op.run.Blotter.IsAbandoned(w.Decision):
			continue
		case w.Unknown:
		case w.Closing:
			v.obstacle = request.HeldClosing
		case protects && op.isAboutToFill(w, v.mid) && op.run.Now.Before(o.deadline(v.calendar)):
			v.obstacle = cmp.Or(v.obstacle, request.HeldWorking)
		}
		switch {
		case w.Side != o.Intent.Side:
		case protects && !op.exec.isBracketExit(w):
			v.liftable += w.Leaves
		default:
			v.reserved += w.Leaves
		}
	}
}

// isAboutToFill reports whether the market has passed the stop w, and not its limit.
func (op *waitingOrders) isAboutToFill(w *blotter.Working, mid market.Price) bool {
	if mid == 0 || !request.AtOrPast(w.Side, mid, w.StopPrice) {
		return false
	}
	return !op.run.KeepsExits() || w.Price == 0 || request.AtOrPast(w.Side, w.Price, op.run.TradablePrice(w.Instrument, w.Side))
}

// selling reports whether an immediate exit is under way in a market that is open. Entries may need its
// proceeds, or its room within the limits.
func (op *waitingOrders) selling() bool {
	for i, q := range op.of {
		exits := slices.ContainsFunc(q.orders, func(o *openingOrder) bool {
			return o.closes > 0 && orderkey.IsZero(o.After) && request.IsImmediate(&o.Order)
		})
		if exits && !op.closedAt(i, market.StampOf(op.run.Now)) {
			return true
		}
	}
	return false
}

// notify queues an event about o for OnOrder.
func (op *waitingOrders) notify(o *openingOrder, kind, reason string) {
	if partOf(o.Key) == restPart && kind != orders.EventReplaced.String() { // the first order has the events
		return
	}
	in := &o.Intent
	e := request.Event{
		Kind: kind, Key: o.Key, Instrument: in.Instrument, Side: in.Side, Qty: in.Qty, Price: in.Price, Reason: reason, Count: 1,
	}
	if kind != request.KindLapsed && kind != request.KindRefused {
		e.Leaves = in.Qty
	}
	op.events.Add(e)
}

// hold reports what o waits for, unless that is unchanged.
func (op *waitingOrders) hold(o *openingOrder, reason string) {
	if o.held == reason {
		return
	}
	o.held = reason
	op.notify(o, request.KindHeld, reason)
	op.report.Held(reason)
}

// end removes a waiting order that will not be sent.
func (op *waitingOrders) end(o *openingOrder, reason string) {
	op.remove(o)
	op.lapse(o, reason)
	if i := o.Intent.Instrument; op.subject(i) == nil { // at once, because a target may take over the status
		op.show(i, op.of[i])
	}
}

// lapse reports such an end to the strategy, and to operators unless nothing is lost.
func (op *waitingOrders) lapse(o *openingOrder, reason string) {
	op.notify(o, op.endKind(o), reason)
	op.pairs.NoteEnd(o.Intent.Instrument, o.Key, reason, "")
	if reason == request.EndedCancelled || reason == request.EndedReplaced || reason == request.EndedFlat || o.guards() && op.reducible(&o.Intent) <= 0 {
		return
	}
	op.alert(o, reason, "", o.Intent.Qty)
	op.report.RecordLapse(o.Intent.Instrument, o.Intent.Side, o.Intent.Qty, reason)
	op.report.Lapsed()
}

// alert logs and publishes that o has ended with the quantity left untraded, unless reason is "". Text is
// the venue's, if it has rejected o.
func (op *waitingOrders) alert(o *openingOrder, reason, text string, left market.Qty) {
	if reason == "" {
		return
	}
	t := op.statusOf(o, request.Unreached, reason, left)
	t.Text = text
	op.of[t.Instrument].shown = request.Status{}
	op.publish(t)
	op.exec.keepReported(&t)
	if op.run.LogsUnreached() {
		op.run.Log.Warn("a waiting order ended before it had filled", "event", "target", "instrument", t.Instrument.String(),
			"side", o.Intent.Side.String(), "remainder", left.String(), "reason", reason, "exit", t.Exit)
	}
}

// subject returns the order that the status of i describes, or nil. An exit matters most.
func (op *waitingOrders) subject(i market.Instrument) (first *openingOrder) {
	for _, o := range op.in(i) {
		switch {
		case o.guards(), o.state == orderSent && !request.IsImmediate(&o.Order):
		case o.closes > 0:
			return o
		case first == nil:
			first = o
		}
	}
	return first
}

// show publishes the status of i if it has changed. Operators see the orders as a waiting target.
func (op *waitingOrders) show(i market.Instrument, q *openingQueue) {
	o := op.subject(i)
	if o == nil {
		if t := q.shown; t.State != 0 {
			q.shown = request.Status{}
			op.publish(endOfStatus(t, op.run.Blotter.Position(i)))
		}
		return
	}
	reason, left := cmp.Or(o.held, request.HeldClosed), o.Intent.Qty
	if w := op.run.Blotter.Order(o.Key); w != nil {
		reason, left = request.HeldWorking, w.Leaves
	}
	t := op.statusOf(o, request.Waiting, reason, left)
	if !t.Exit && o.state == orderWaits {
		t.Deadline = o.deadline(op.run.Config.Calendars[i])
	}
	if t != q.shown {
		q.shown = t
		op.publish(t)
	}
}

// endOfStatus returns the status that follows t once no order waits. It keeps what has not been traded,
// so that an exit which is cancelled and requested again continues its wait, and still pages.
func endOfStatus(t request.Status, position market.Qty) request.Status {
	end := request.Status{Instrument: t.Instrument, State: request.Ended, Qty: position, Since: t.Since, Exit: t.Exit}
	if left := t.Qty - position; t.Exit && signed.Side(left) == signed.Side(t.Remainder) {
		end.Qty = t.Qty
		end.Remainder = left
	}
	return end
}

func (op *waitingOrders) statusOf(o *openingOrder, state request.State, reason string, left market.Qty) request.Status {
	i, remainder := o.Intent.Instrument, left*market.Qty(o.Intent.Side.Sign())
	return request.Status{
		Instrument: i, State: state, Qty: op.run.Blotter.Position(i) + remainder, Remainder: remainder, Reason: reason,
		Since: o.since.Time(), Exit: o.closes > 0,
	}
}

func (op *waitingOrders) publish(t request.Status) {
	op.report.Status(t)
}
