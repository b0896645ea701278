package strategy

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file holds the rules for the exits among the waiting orders. An exit waits as a quantity. A
// repeat takes its place, and any other exit adds to it. Together they never trade more than the
// position, nor a position that was opened after their call.

// maxWaiting is the number of orders that can wait in one instrument.
const maxWaiting = 256

func (op *waitingOrders) hasRoom(i market.Instrument) bool {
	return !op.run.KeepsExits() || len(op.in(i)) < maxWaiting
}

// isExit reports whether o is a market or limit order that reduces the position.
func (o *openingOrder) isExit() bool { return o.closes > 0 && o.Intent.Type != market.Stop }

// isUnderWay reports whether o is an immediate exit whose attempt has no outcome yet.
func (o *openingOrder) isUnderWay() bool {
	return o.state == orderSent && o.isExit() && request.IsImmediate(&o.Order)
}

// endKind returns the kind of the event that reports the end of the waiting order o. An exit from
// trading hours ends like any order that the node does not send, which is what its strategy expects.
func (op *waitingOrders) endKind(o *openingOrder) string {
	if op.run.KeepsExits() && o.isExit() && !op.closedAt(o.Intent.Instrument, o.since) {
		return request.KindRefused
	}
	return request.KindLapsed
}

// repeats reports whether two requests in one instrument ask for the same.
func repeats(a, b *request.Order) bool {
	x, y := &a.Intent, &b.Intent
	return x.Side == y.Side && x.Type == y.Type && x.Qty == y.Qty && x.Price == y.Price
}

// exitAwaitsOpen reports whether e is a market exit that follows from a session's last bar, such as one
// from a call or a signal. Later in the night it is tried first, like the order of a target.
func (op *waitingOrders) exitAwaitsOpen(e *request.Order) bool {
	in := &e.Intent
	cal := op.run.Config.Calendars[in.Instrument]
	if cal == nil || e.Exit != in.Qty || in.Type != market.Market || e.OneAttempt || !orderkey.IsZero(e.After) {
		return false
	}
	if !op.run.OrdersAwaitOpen() || !op.run.Trading() || !op.closedAt(in.Instrument, market.StampOf(op.run.Now)) {
		return false
	}
	_, inBreak := cal.At(op.run.Now)
	return inBreak || op.run.Now.Sub(cal.Previous(op.run.Now).Close) <= run.ClosingGrace
}

// queuesBehind reports whether the request e has to wait because of o, so that the two cannot trade the
// same quantity twice.
func (op *waitingOrders) queuesBehind(e *request.Order, o *openingOrder) bool {
	switch {
	case o.Intent.Side != e.Intent.Side || o.guards():
		return false
	case !op.run.KeepsExits() || !o.isExit():
		return o.state == orderWaits
	case e.OneAttempt && !op.closedAt(e.Intent.Instrument, market.StampOf(op.run.Now)):
		return false
	}
	return o.state == orderWaits || o.isUnderWay()
}

// repeatsAttempt reports whether e repeats an exit of an earlier handler that may be filling. One that
// has been withdrawn does not count: if it fails, it neither waits again nor pages.
func (op *waitingOrders) repeatsAttempt(e *request.Order) bool {
	return op.run.KeepsExits() && slices.ContainsFunc(op.in(e.Intent.Instrument), func(o *openingOrder) bool {
		return o.call != op.run.Calls && o.isUnderWay() && o.final == "" && repeats(&o.Order, e)
	})
}

// adopt makes an exit wait that was not sent for the given reason. An entry gets one attempt, so that
// part of a reversal ends.
func (op *waitingOrders) adopt(s *sentExit, reason string) {
	o := &openingOrder{Order: s.Order, closes: s.Exit, since: op.run.WallOf(s.requested), requested: s.requested, call: s.call}
	if o.opens() > 0 {
		o.noEntry = reason
	}
	o.postpone(reason, op.run.Instant)
	op.succeed(o)
	op.hold(o, o.refusal)
	op.noteChange(o.Intent.Instrument)
	op.capExit(o, op.run.Blotter.Position(o.Intent.Instrument))
}

// succeed inserts o in the place of the orders that it replaces. A repeat continues their wait, so
// that a strategy which retries on every tick neither hastens the attempts nor postpones the page.
func (op *waitingOrders) succeed(o *openingOrder) {
	if in := &o.Intent; o.guards() {
		if !op.fitsBesideWaiting(in) {
			op.replace(in.Instrument, in.Side, true)
		}
		op.insert(o)
		return
	}
	held := ""
	for _, old := range op.in(o.Intent.Instrument) {
		if op.run.KeepsExits() && old.call != o.call && old.state == orderWaits && old.isExit() && repeats(&old.Order, &o.Order) {
			o.backoff = old.backoff
			o.refusal = old.refusal
			held = old.held
		}
	}
	op.insert(o)
	op.yieldTo(&o.Order, o.call)
	if held != "" {
		op.hold(o, held)
	}
}

// yieldTo withdraws what the order e of the given handler call replaces on its side: the entries of
// other calls, and the exits that it repeats.
func (op *waitingOrders) yieldTo(e *request.Order, call uint64) {
	for _, o := range op.in(e.Intent.Instrument) {
		switch {
		case o.call == call, o.Intent.Side != e.Intent.Side, o.guards():
		case !op.run.KeepsExits(), !o.isExit(), repeats(&o.Order, e):
			op.withdraw(o, request.EndedReplaced)
		case o.opens() > 0 && o.noEntry == "":
			o.noEntry = request.EndedReplaced
			op.noteChange(o.Intent.Instrument)
		}
	}
}

// capExit cuts the waiting exit o to the position that a fill has left.
func (op *waitingOrders) capExit(o *openingOrder, position market.Qty) {
	in := &o.Intent
	room := op.run.Contract(in.Instrument).ToLot(max(0, position*market.Qty(-in.Side.Sign())))
	switch {
	case !op.run.KeepsExits() || o.state != orderWaits || !o.isExit() || room >= o.closes:
	case o.opens() == 0 && isDust(op.run, in, room):
		op.end(o, request.EndedFlat)
	default:
		in.Qty -= o.closes - room
		o.closes = room
	}
}

// takenBy returns how much of the position the order other, which has waited on the same side, leaves
// out of the exit o. Immediate exits come first, because a resting one may never fill.
func (op *waitingOrders) takenBy(other, o *openingOrder) market.Qty {
	w := op.run.Blotter.Order(other.Key)
	switch {
	case op.run.KeepsExits() && request.IsImmediate(&o.Order) && !request.IsImmediate(&other.Order):
	case w != nil && w.StopPrice == 0:
		return w.Leaves
	case op.run.KeepsExits() && other.state == orderWaits && request.IsImmediate(&other.Order) && !request.IsImmediate(&o.Order):
		return other.closes
	}
	return 0
}

// exiting returns the quantity of the immediate exits on one side of i that wait or have waited, and
// optionally that of the resting ones that still wait.
func (op *waitingOrders) exiting(i market.Instrument, side market.Side, resting bool) (sum market.Qty) {
	for _, o := range op.in(i) {
		k := kindOf(&o.Order)
		if o.Intent.Side == side && (k == immediateExit || resting && k == restingExit && o.state == orderWaits) {
			sum += o.closes
		}
	}
	return sum
}

// takeExits withdraws the waiting orders on the side of e, and returns the exits that e does not repeat.
func (op *waitingOrders) takeExits(e *request.Order) (exits []sentExit) {
	if op.findIn(e.Intent.Instrument, e.Key) != nil {
		return nil
	}
	for _, o := range op.in(e.Intent.Instrument) {
		if op.run.KeepsExits() && o.state == orderWaits && o.isExit() && o.Intent.Side == e.Intent.Side && !repeats(&o.Order, e) {
			s := sentExit{Order: o.Order, requested: o.requested}
			s.Exit = o.closes
			s.Intent.Qty = o.closes
			exits = append(exits, s)
		}
	}
	op.replace(e.Intent.Instrument, e.Intent.Side, false)
	return exits
}
