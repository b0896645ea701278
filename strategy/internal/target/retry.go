package target

import (
	"cmp"
	"time"

	"github.com/failshut/failshut/internal/retry"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy/internal/request"
)

// This file decides what a standing target does when its order ends: it continues, retries after a
// backoff, or ends. The decision is left in these fields, for the next call of Next:
//
//	Final        why the target ends, or "" if it continues
//	RetryAt      when its backoff ends, or 0 if it has none
//	eager        a change of the quote ends that backoff early
//	AwaitsSales  it waits for the proceeds of a sale
//	started      the time from which the deadline of an entry counts, or 0 while that is suspended
//
// A target with a Price rests at that limit. One without sends marketable orders.
//
// With Situation.RetriesRejections, no number of rejections ends a target. It is set except on
// history and in the replay of a recording before version 3.

const (
	// recordedRejects is how many rejections end a target in a recording before version 3.
	recordedRejects = 3

	// maxHistoryDelay replaces retry.Max on history files, where the next price prompts an attempt.
	maxHistoryDelay = 365 * 24 * time.Hour

	// eagerRetries is how many unfilled orders in a row are retried as soon as the quote changes.
	// That does not apply if a stop was cancelled to send the order.
	eagerRetries = 3
)

// OrderEnd is how the order of a target ended.
type OrderEnd struct {
	Kind      orders.EventKind
	Status    orders.Status
	Transient bool // waiting can resolve its reason
	Reason    string
	Qty, Cum  market.Qty // ordered and filled
	Entry     bool       // it added risk
	Weighted  bool       // it was a purchase or a short sale by weight
	Lifted    bool       // a stop order was lifted for it
	Aged      bool       // it was priced before it waited for the cancel of that stop
	Resold    bool       // a sale has ended since it was sent, so there may be new cash for it
}

// Conclude takes the end or refusal of the order of a standing target. The next call of Next acts
// on it. If Conclude returns true, the caller must record the failure in request.Setbacks, which
// then decides when the next order is due.
func (w *Target) Conclude(e OrderEnd, s *Situation) (isSetback bool) {
	filled := e.Kind == orders.EventClosed && e.Cum >= e.Qty && e.Qty != 0
	w.noteEnd(filled, s.Now)
	w.LiftBy = 0 // it no longer waits for the cancel of a stop
	w.RetryAt = 0
	if e.Cum > 0 { // any fill resets the backoff
		w.Failures = 0
		w.unsent = 0
		w.rejects = 0
	}
	if filled {
		// The wait for the next price of a backtest, or at the limit, does not use up the deadline.
		if s.History || w.Price != 0 {
			w.started = s.Wall
		}
		return false
	}
	w.AwaitsSales = false
	if w.Final == "" {
		w.Final = w.planRetry(&e, s)
		w.Refused = w.Final != ""
	}
	// Adjust the backoff that planRetry has set.
	switch {
	case s.History: // a backtest keeps it
	case e.Aged && w.Failure == request.HeldUnfilled && w.misses() == 1 && e.Cum == 0:
		w.RetryAt = 0 // the price was out of date, so try a current one at once
	case s.RetriesRejections &&
		(e.Status == orders.StatusRejected && w.Failure == request.HeldRejected || e.Lifted && !e.Entry):
		// The venue has rejected the order, or an exit has failed after lifting a stop. The backoff
		// in request.Setbacks outlasts this target, and replaces its own.
		w.RetryAt = 0
		return true
	case e.Lifted: // the stops need time to return before they are lifted again
		w.RetryAt = max(w.RetryAt, s.Now+int64(retry.Delay(max(w.Failures, 1)+request.LiftFailures, retry.Max)))
		w.eager = false
	}
	return false
}

// planRetry schedules the attempt after a failed order, or returns why there is none.
func (w *Target) planRetry(e *OrderEnd, s *Situation) (final string) {
	refused := e.Kind == orders.EventRefused
	// unfunded is set if the cash did not suffice. On history files, it is the venue that keeps
	// purchases within the cash, by cutting or rejecting them. One that lacks volume expires.
	unfunded := e.Weighted && s.History && e.Kind == orders.EventClosed && w.Price == 0 &&
		(e.Cum > 0 && e.Status != orders.StatusExpired || e.Status == orders.StatusRejected)
	switch {
	case e.Kind == orders.EventRepeated:
		// After a crash, a handler has set the target again for the same event. The order from
		// before the crash has ended, and another one could trade twice.
		return request.EndedRepeated
	case refused && e.Entry && w.NoEntry != "": // the target may now only reduce
		return w.NoEntry
	case (unfunded || e.Weighted && refused && request.IsExposure(e.Reason)) && (s.Selling || e.Resold):
		// The proceeds of a sale may pay for the rest. If one has already ended, there is no need
		// to wait. The deadline does not run meanwhile.
		w.AwaitsSales, w.SalesEnded, w.started = !e.Resold, s.SalesEnded, 0
	case refused && e.Entry && s.EntryBan != "":
		return s.EntryBan
	case unfunded:
		return request.ReasonCash
	case refused && !e.Transient:
		return e.Reason
	case refused, e.Kind == orders.EventUnsent, e.Reason == string(orders.ReasonAbsent):
		// The order never reached the venue, for a reason that can pass.
		w.delayUnsent(cmp.Or(e.Reason, string(orders.ReasonUnsent)), s)
	case e.Status == orders.StatusRejected:
		if !s.RetriesRejections {
			w.rejects++
			if w.rejects == recordedRejects || s.History {
				return request.HeldRejected
			}
		}
		w.delay(request.HeldRejected, s)
	case w.Price != 0 && w.Renews: // the strategy has set the target again since this order
		w.started = s.Wall
	case w.Price != 0 && (e.Status != orders.StatusCanceled || s.History || s.Market == request.HeldClosed):
		// A resting order has run out, or was cancelled at the close. It is not placed again.
		return request.EndedExpired
	case w.Price != 0: // it was cancelled while the market was open, so place it again
		w.started = s.Wall
		w.delay(request.HeldUnfilled, s)
	default: // a marketable order has missed, or filled in part
		w.Partial = w.Partial || e.Entry && e.Cum > 0
		w.delay(whyUnfilled(e.Reason), s)
		w.eager = s.History || w.misses() <= eagerRetries
	}
	return ""
}

// whyUnfilled returns the hold reason of a target, given why its latest order ended unfilled.
func whyUnfilled(reason string) string {
	if reason == string(orders.ReasonWashTrade) { // kept, so that the status names the conflict
		return reason
	}
	return request.HeldUnfilled
}

// misses returns how many orders the venue has ended since the last fill.
func (w *Target) misses() int { return w.Failures - w.unsent }

// delay doubles the wait before the next attempt, after an order that the venue has ended.
func (w *Target) delay(reason string, s *Situation) {
	w.Failures++
	w.backOff(reason, w.misses(), retry.Max, s)
}

// delayUnsent is delay for an order that never reached the venue. A long wait for the gate, or for
// another strategy's order, says nothing about the venue, so it must not slow the retries there.
func (w *Target) delayUnsent(reason string, s *Situation) {
	w.Failures++
	if s.RetriesRejections {
		w.unsent++
	}
	w.backOff(reason, w.Failures, request.MaxRefusalDelay, s)
}

// backOff delays the next order by the wait after that many failures, at most limit.
func (w *Target) backOff(reason string, failures int, limit time.Duration, s *Situation) {
	if s.History {
		limit = maxHistoryDelay
	}
	w.RetryAt = s.Now + int64(retry.Delay(failures, limit))
	w.Failure, w.Held, w.LiftBy, w.eager, w.OffHours = reason, reason, 0, s.History, false
}
