package exec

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
	"github.com/failshut/failshut/strategy/internal/opening"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file sends the orders that wait for the open. Like targets, they poll. Each review collects
// an opening.View for an order, from which opening.Order.Next decides its step.
//
// Reviews use the message that closes bars, which waits behind market data and delivers session
// timers first. The first review with a usable quote sends nothing, because that quote may not be
// in the mailbox yet, and its handler may replace the orders.
//
// review calls advance for each instrument. That calls view and then execute for each order, which
// holds, ends or sends it. A reason to wait is one of the strings request.Held*, and "" means none.
// In a View, Market is such a reason in the market, and Obstacle any other. Closable is how much of
// the position the order may reduce. Liftable is the quantity of the plain stops that could make
// way for it, and Reserved that of the other open orders on its side.

// openingQuoteWait is how long after the open an order waits for a new quote, although heartbeats
// keep an earlier one current.
const openingQuoteWait = time.Minute

type openingKey struct{}

// wake makes sure that the orders are reviewed within d.
func (op *waitingOrders) wake(d time.Duration) {
	if due := max(1, op.run.Instant+int64(d)); len(op.of) > 0 && (op.due == 0 || due < op.due) {
		op.due = due
		op.run.Scheduler.Wake(openingKey{}, d, run.WakeReview, nil)
	}
}

// review advances the orders, if that is due. timersDue is true if a session timer has yet to run.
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
		op.publishStatus(i, q)
		if len(q.orders)+len(q.cancels) == 0 {
			delete(op.of, i)
		} else if len(q.cancels) > 0 || slices.ContainsFunc(q.orders, (*opening.Order).Pending) {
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
	// While the market is closed, wake for the open or for the next cancel that is held back.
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
	// Poll twice within the age limit of a quote, so that a review finds it while it is usable.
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
	// The handlers see the first quote and the session timers before that, and may replace the
	// orders.
	trading := time.Duration(op.run.Instant - q.tradable)
	handlersFirst := timersDue || trading < request.FirstReview
	op.sendCancels(i, state)
	for _, o := range q.orders {
		// A new stop waits until the cancel of the old one has been sent.
		if !o.Pending() || o.MayReplaceStop() && op.hasOldStop(&o.Intent) {
			continue
		}
		v := op.view(o, state, &quote)
		if o.State == opening.Grows {
			op.grow(o, &v)
			continue
		}
		switch {
		case v.Obstacle != "":
		case handlersFirst:
			v.Obstacle = cmp.Or(o.Held, request.HeldWorking)
		// An entry may need the proceeds of the exits.
		case selling && o.Closes == 0 && trading < salesTimeout:
			v.Obstacle = request.HeldSales
		}
		op.execute(o, &v)
	}
	op.watchClose(i, q)
	op.exec.reportLostWait(i)
}

// execute takes the next step of o, for the inputs v.
func (op *waitingOrders) execute(o *opening.Order, v *opening.View) {
	anchor, noEntry := o.Anchor, o.NoEntry
	step := o.Next(v)
	// Next may set these fields, which are stored. Anchor is the first price at which o could
	// trade.
	if o.Anchor != anchor || o.NoEntry != noEntry {
		op.noteChange(o.Intent.Instrument)
	}
	switch step.Action {
	case opening.Hold:
		op.hold(o, step.Reason)
		op.cover(o)
	case opening.End:
		op.end(o, step.Reason)
	// Report the entry of a reversal as lapsed, and keep its exit.
	case opening.DropEntry:
		entry := *o
		entry.Intent.Qty, entry.Closes = o.Opens(), 0
		op.lapse(&entry, step.Reason)
		o.Intent.Qty, o.Exits = o.Closes, orders.Exits{}
		op.noteChange(o.Intent.Instrument)
	case opening.Send:
		if op.awaitsPair(o) {
			op.holdEntry(o, v)
		} else {
			op.send(o, v)
		}
	}
}

// send submits an attempt of o.
func (op *waitingOrders) send(o *opening.Order, v *opening.View) {
	e := o.Request(v)
	if reason := op.exec.prepareExits(&e); reason != "" { // before the limit, which is not the expected price
		op.end(o, reason)
		return
	}
	o.Bound(&e.Intent, v)
	o.State, o.Lifted = opening.Sent, e.Intent.LiftStops
	op.noteChange(o.Intent.Instrument)
	protects := e.Intent.Type == market.Stop && e.Intent.Qty <= v.Position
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
	// The quote is too old, or is from before an open that has only just happened.
	case limit > 0 && age > limit, q.Recv != 0 && q.Recv < market.StampOf(opened) && sinceOpen < openingQuoteWait:
		return request.HeldQuiet
	}
	return ""
}

// view collects the inputs for the next step of o. state is the result of marketState.
func (op *waitingOrders) view(o *opening.Order, state string, q *feeds.Quote) opening.View {
	in := &o.Intent
	i, gate := in.Instrument, op.run.Config.Gate(in.Instrument)
	v := opening.View{
		Now: op.run.Instant, Wall: market.StampOf(op.run.Now), Calendar: op.run.Config.Calendars[i],
		Contract: op.run.Contract(i), Allowed: risk.Open, Market: state, Position: max(0, op.reducible(in)),
		FirstLeg: !orderkey.IsZero(o.After) && op.find(o.After) != nil,
	}
	// A kill switch since the request counts even if it has been reset.
	if op.run.Config.Intervention != nil {
		v.Allowed, v.Ban = op.run.Config.Intervention(i, o.Requested)
	} else if gate.Why == risk.CodeTripped {
		v.Allowed, v.Ban = gate.Mode, string(gate.Why)
	}
	if ban := gate.EntryBan(); ban != "" && v.Allowed == risk.Open && state == "" { // the gate would refuse it now
		v.Allowed, v.Ban = risk.ReduceOnly, ban
	}
	// An exit needs only a price on its side, but an entry needs a tradable quote.
	if state == "" {
		v.Price = op.run.TradablePrice(i, in.Side)
		if v.Price == 0 || o.Opens() > 0 && !run.Tradable(q) {
			v.Market, v.Price = request.HeldBook, 0
		} else if mid, ok := run.MidOf(q); ok {
			v.Mid = mid.Price
		}
	}
	if v.Market == "" && o.Opens() > 0 && op.run.KeepsExits() {
		v.Mark = opening.EntryMark(q, in.Side)
	}
	op.viewQueue(o, &v)
	op.viewBlotter(o, &v)
	v.AwaitsFill = v.AwaitsFill || op.awaitsTarget(o)
	// What is left to close may be too little for an order.
	if o.IsExit() && op.run.KeepsExits() && v.Closable < o.Closes && isDust(op.run, in, v.Closable) {
		v.Closable = 0
	}
	if o.IsExit() {
		v.Obstacle = cmp.Or(v.Obstacle, op.exec.exitObstacle(&o.Order))
	}
	switch {
	case op.run.Warming(), (op.run.Startup.ReducesOnly() || op.run.LacksBars(i)) && o.Opens() > 0:
		v.Obstacle = request.ReasonWarmingUp
	case gate.Mode != risk.Open && (gate.Mode != risk.ReduceOnly || o.Opens() > 0):
		v.Obstacle = request.HeldGate
	case op.run.UnknownBlocks(i, in.Side), o.Opens() > 0 && op.run.Blotter.Uncertain(i):
		v.Obstacle = request.HeldUnknown
	case v.Obstacle == "" && o.Request(&v).Intent.LiftStops && !op.exec.mayLiftStops(i, in.Side):
		v.Obstacle = request.HeldBook
	}
	return v
}

// viewQueue adds what follows from the other orders that have waited with o.
func (op *waitingOrders) viewQueue(o *opening.Order, v *opening.View) {
	in := &o.Intent
	v.Closable = op.reducible(in)
	if o.IsProtectiveStop() {
		v.Closable = op.uncovered(in)
	}
	for _, other := range op.in(in.Instrument) {
		w, opposite := op.run.Blotter.Order(other.Key), other.Intent.Side != in.Side
		switch {
		// other is a stop for the position that o would open.
		case opposite && other.IsProtectiveStop() && in.Type != market.Stop:
			v.Stops = append(v.Stops, other.Intent.StopPrice)
		// o is a stop for the position that other would open.
		case opposite && o.IsProtectiveStop() && other.Intent.Type != market.Stop:
			v.AwaitsEntry = true
			if w == nil || w.Leaves == w.Qty || request.IsImmediate(&other.Order) {
				v.AwaitsFill = true
			} else { // a resting order may never fill completely
				v.Closable += w.Leaves
			}
		case !opposite && !o.IsProtectiveStop():
			v.Closable -= op.takenBy(other, o)
		}
	}
	if v.Closable < o.Closes {
		v.Closable = op.run.SizingOf(in.Instrument, op.run.Blotter.Position(in.Instrument)).Round(max(0, v.Closable))
	}
}

// viewBlotter adds what follows from the open orders. The order o waits for those that are about to
// change the position: one that is being cancelled, and for a while a stop that is about to fill.
func (op *waitingOrders) viewBlotter(o *opening.Order, v *opening.View) {
	for _, open := range op.run.Blotter.In(o.Intent.Instrument) {
		w := &open.Working
		protects := op.run.Blotter.Protects(w)
		switch {
		case op.run.Blotter.IsAbandoned(w.Key):
			continue
		case w.Unknown:
		case w.Closing:
			v.Obstacle = request.HeldClosing
		case protects && op.isAboutToFill(w, v.Mid) && op.run.Now.Before(o.Deadline(v.Calendar)):
			v.Obstacle = cmp.Or(v.Obstacle, request.HeldWorking)
		}
		switch {
		case w.Side != o.Intent.Side:
		case protects && !op.exec.isBracketExit(w):
			v.Liftable += w.Leaves
		default:
			v.Reserved += w.Leaves
		}
	}
}

// isAboutToFill reports whether the market has passed the stop w, and not its limit.
func (op *waitingOrders) isAboutToFill(w *blotter.Working, mid market.Price) bool {
	if mid == 0 || !request.AtOrPast(w.Side, mid, w.StopPrice) {
		return false
	}
	return !op.run.KeepsExits() || w.Price == 0 ||
		request.AtOrPast(w.Side, w.Price, op.run.TradablePrice(w.Instrument, w.Side))
}

// selling reports whether an immediate exit is under way in a market that is open. Entries may need
// its proceeds, or its room within the limits.
func (op *waitingOrders) selling() bool {
	for i, q := range op.of {
		exits := slices.ContainsFunc(q.orders, func(o *opening.Order) bool {
			return o.Closes > 0 && orderkey.IsZero(o.After) && request.IsImmediate(&o.Order)
		})
		if exits && !op.closedAt(i, market.StampOf(op.run.Now)) {
			return true
		}
	}
	return false
}
