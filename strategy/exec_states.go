package strategy

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// This file names the states of a target, and has the methods that enter them.
//
// A target is active from the call that sets it (begin) until it ends in one of five ways:
//
//	reach     the position equals it
//	leave     the rest is too small to trade; a reduction is parked until the price allows it
//	yield     it would trade back what an exit has closed
//	abandon   a rule or the strategy has ended it
//	expire    it does not stand and its TTL is over, or its quantity overflows
//
// One that does not stand also ends with an order that does not fill; see targetGoal.end.
//
// Four more states change independently of that, because an order can outlast its target and serve
// the next one: the outcome of the latest order, how far the target has got, the state of its
// working order, and its phase in the queue (see targetQueue).

// outcome is the result of a target so far.
type outcome uint8

const (
	outcomeNone      outcome = iota // none of its orders has ended
	outcomeFilled                   // its latest order filled completely, or it was reached after all
	outcomeMissed                   // that order did not, or a repeat of the call would fail in the same way
	outcomeWithdrawn                // it ended unreached, but a repeat may succeed at once
)

// tried reports whether a repeat of the call has to wait for retryAfter or another quote.
func (o outcome) tried() bool { return o == outcomeFilled || o == outcomeMissed }

// short reports whether the target or its latest order fell short.
func (o outcome) short() bool { return o == outcomeMissed || o == outcomeWithdrawn }

// progress is what a standing target has sent since it was set.
type progress uint8

const (
	sentNothing progress = iota
	sentReduction
	sentEntry
)

// begin makes w a new, active target. It keeps only the options of the call.
func (w *targetGoal) begin(qty market.Qty, price market.Price, s *situation) {
	call := w.targetCall
	*w = targetGoal{qty: qty, price: price, requested: s.now, active: true, touch: s.touch}
	w.targetCall = call
}

// noteEnd takes the end or refusal of the target's order.
func (w *targetGoal) noteEnd(filled bool, now int64) {
	w.outcome = outcomeMissed
	if filled {
		w.outcome = outcomeFilled
	}
	w.ended = now
}

// reach ends a target that the position equals. For one that stands, earlier misses no longer count.
func (w *targetGoal) reach() move {
	w.active = false
	w.held = ""
	switch {
	case !w.stands:
	case w.outcome.tried():
		w.outcome = outcomeFilled
	default:
		w.outcome = outcomeNone
	}
	return move{kind: nothing}
}

// leave ends a target whose signed rest is too small to trade.
func (w *targetGoal) leave(rest market.Qty, side market.Side) move {
	w.active = false
	w.left = rest
	return move{kind: remainder, side: side, qty: signed.Abs(rest)}
}

// unpark makes a target active again that has left a remainder. It keeps the time of its call, so a kill
// switch or an operator's cancel since then still ends it.
func (w *targetGoal) unpark() {
	w.active = true
	w.parked = false
	w.left = 0
}

// yield ends the target in favour of an exit.
func (w *targetGoal) yield() move {
	w.fail(w.outcome.tried())
	return move{kind: lapse, reason: request.HeldExited}
}

// abandon ends the target unreached. A repeat that would fail in the same way is then ignored for a
// moment, so that a strategy which answers each end with a new call cannot spin.
func (w *targetGoal) abandon(reason string, s *situation) move {
	withdrawn := reason == request.EndedCancelled || reason == request.EndedByOrder || reason == request.EndedExpired
	w.fail(!w.stands || !withdrawn && (w.refused || w.requested == s.now))
	w.ended = s.now
	return move{kind: lapse, reason: reason}
}

func (w *targetGoal) fail(delaysRepeat bool) {
	w.active = false
	w.outcome = outcomeWithdrawn
	if delaysRepeat {
		w.outcome = outcomeMissed
	}
}

// expire ends a target that can send no order, and keeps the outcome of its latest one.
func (w *targetGoal) expire(reason string) move {
	w.active = false
	return move{kind: lapse, reason: reason}
}

// failed reports whether an inactive target ended because it missed, was refused or lapsed.
func (w *targetGoal) failed() bool { return w.outcome.short() || w.held != "" }

// orderState is the state of a goal's working order.
type orderState uint8

const (
	orderNone      orderState = iota
	orderWanted               // it is open or about to be sent, and its end is the goal's outcome
	orderWithdrawn            // the goal has cancelled it or moved on, so its end only prompts the next step
	orderAmending             // the same, until the replace of a Rest has succeeded
)

// orderKind is where a goal's working order came from.
type orderKind uint8

const (
	orderPlain   orderKind = iota
	orderResting           // a standing target with At sent it
	orderAdopted           // it was placed before the last restart
)

func (a *goalState) hasOrder() bool { return a.orderState != orderNone }

// cancelling reports whether the goal itself has asked for the end or the replace of its order.
func (a *goalState) cancelling() bool {
	return a.orderState == orderWithdrawn || a.orderState == orderAmending
}

// follow makes d the goal's working order.
func (a *goalState) follow(d risk.Cause, kind orderKind) {
	if !orderkey.IsZero(a.order) {
		a.past = append(a.past, a.order)
		a.past = a.past[max(0, len(a.past)-request.PastOrders):]
	}
	a.order = d
	a.orderKind = kind
	a.wantOrder()
}

// wantOrder lets the end of the goal's latest order count as its outcome.
func (a *goalState) wantOrder() { a.orderState = orderWanted }

// withdrawOrder undoes that. A replace that is under way still gets its outcome.
func (a *goalState) withdrawOrder() {
	if a.orderState == orderWanted {
		a.orderState = orderWithdrawn
	}
}

func (a *goalState) beginAmend() { a.orderState = orderAmending }

// endAmend takes the outcome of a replace, and reports whether the goal was waiting for one.
func (a *goalState) endAmend() bool {
	if a.orderState != orderAmending {
		return false
	}
	a.orderState = orderWithdrawn
	return true
}

// releaseOrder takes the end or refusal of the order, and reports whether the goal had withdrawn it.
func (a *goalState) releaseOrder() (withdrawn bool) {
	withdrawn = a.cancelling()
	a.orderState = orderNone
	return withdrawn
}
