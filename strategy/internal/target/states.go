package target

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// This file names the states of a target, and has the methods that enter them.
//
// A target is active from the call that sets it (begin) until it ends in one of five ways:
//
//	Reach           the position equals it
//	leaveRemainder  what is left is too small to trade; an exit is parked until it is not
//	Yield           it would trade back what a stop or take-profit has closed
//	Abandon         a rule or the strategy has ended it
//	expire          it does not stand and its TTL is over, or its quantity overflows
//
// One that does not stand also ends with an order that does not fill; see Target.End.
//
// Four more states change independently of that, because an order can outlast its target and serve
// the next one. The outcome of the latest order and the target's progress are defined here. Package
// exec keeps the state of the working order and the target's phase in the queue.

// outcome is the result of a target so far.
type outcome uint8

// The outcomes of a target.
const (
	outcomeNone      outcome = iota // none of its orders has ended
	outcomeFilled                   // its latest order filled completely, or it was reached after all
	OutcomeMissed                   // that order did not, or a repeat of the call would fail in the same way
	outcomeWithdrawn                // it ended unreached, but a repeat may succeed at once
)

// Tried reports whether a repeat of the call has to wait for RetryAfter or another quote.
func (o outcome) Tried() bool { return o == outcomeFilled || o == OutcomeMissed }

// short reports whether the target or its latest order fell short.
func (o outcome) short() bool { return o == OutcomeMissed || o == outcomeWithdrawn }

// progress is what a standing target has sent since it was set.
type progress uint8

// The stages of progress, in ascending order.
const (
	SentNothing progress = iota
	sentReduction
	SentEntry
)

// begin makes w a new, active target. It keeps only the options of the call.
func (w *Target) begin(qty market.Qty, price market.Price, s *Situation) {
	call := w.Call
	*w = Target{Qty: qty, Price: price, Requested: s.Now, Active: true, touch: s.Touch}
	w.Call = call
}

// noteEnd takes the end or refusal of the target's order.
func (w *Target) noteEnd(filled bool, now int64) {
	w.Outcome = OutcomeMissed
	if filled {
		w.Outcome = outcomeFilled
	}
	w.ended = now
}

// Reach ends a target that the position equals. If it stands, earlier misses no longer count.
func (w *Target) Reach() Move {
	w.Active = false
	w.Held = ""
	switch {
	case !w.Stands:
	case w.Outcome.Tried():
		w.Outcome = outcomeFilled
	default:
		w.Outcome = outcomeNone
	}
	return Move{Kind: Nothing}
}

// leaveRemainder ends a target whose signed remainder, rest, is too small to trade.
func (w *Target) leaveRemainder(rest market.Qty, side market.Side) Move {
	w.Active = false
	w.Remainder = rest
	return Move{Kind: Remainder, Side: side, Qty: signed.Abs(rest)}
}

// Unpark reactivates a target that has left a remainder. It keeps the time of its call, so a kill
// switch or an operator's cancel since then still ends it.
func (w *Target) Unpark() {
	w.Active = true
	w.Parked = false
	w.Remainder = 0
}

// Yield ends the target in favour of a stop or take-profit that has filled.
func (w *Target) Yield() Move {
	w.fail(w.Outcome.Tried())
	return Move{Kind: Lapse, Reason: request.EndedExited}
}

// Abandon ends the target unreached. A repeat that would fail in the same way is then ignored for a
// moment, so that a strategy which answers each end with a new call cannot spin.
func (w *Target) Abandon(reason string, s *Situation) Move {
	// A standing target delays a repeat only if its order has ended it, or if it ended at the
	// instant of its call, and never for one of these reasons.
	withdrawn := reason == request.EndedCancelled || reason == request.EndedByOrder || reason == request.EndedExpired
	w.fail(!w.Stands || !withdrawn && (w.Refused || w.Requested == s.Now))
	w.ended = s.Now
	return Move{Kind: Lapse, Reason: reason}
}

// fail ends the target unreached. If delaysRepeat is true, Set absorbs an immediate repeat.
func (w *Target) fail(delaysRepeat bool) {
	w.Active = false
	w.Outcome = outcomeWithdrawn
	if delaysRepeat {
		w.Outcome = OutcomeMissed
	}
}

// expire ends a target that can send no order, and keeps the outcome of its latest one.
func (w *Target) expire(reason string) Move {
	w.Active = false
	return Move{Kind: Lapse, Reason: reason}
}

// Failed reports whether an inactive target ended because it missed, was refused or lapsed.
func (w *Target) Failed() bool { return w.Outcome.short() || w.Held != "" }

// OutlastsRun reports whether the target is stored for the next run.
func (w *Target) OutlastsRun() bool { return w.Stands && (w.Active || w.Parked) }
