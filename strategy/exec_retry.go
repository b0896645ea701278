package strategy

import (
	"cmp"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/retry"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// This file decides what a standing target does when its order ends.

const (
	// recordedRejects is the rejection that ends a target in a recording before version 3.
	recordedRejects = 3

	// maxHistoryDelay replaces retry.Max on history files, where the next price prompts an attempt.
	maxHistoryDelay = 365 * 24 * time.Hour

	// eagerRetries is how many misses in a row are retried as soon as the quote changes.
	eagerRetries = 3
)

// orderEnd is how the order of a target ended.
type orderEnd struct {
	kind      orders.EventKind
	status    orders.Status
	transient bool // waiting can resolve its reason
	reason    string
	qty, cum  market.Qty
	entry     bool
	weighted  bool // it was a purchase or a short sale by weight
	lifted    bool // a stop order made way for it
	aged      bool // it was priced before it waited for the cancel of that stop
	resold    bool // a sale has ended since it was sent, but not at the same open
}

// conclude takes the end or refusal of the order. The next call of next acts on it. It reports whether
// the failure is a setback, which then decides when the next order is due.
func (w *targetGoal) conclude(e orderEnd, s *situation) (isSetback bool) {
	filled := e.kind == orders.EventClosed && e.cum >= e.qty && e.qty != 0
	w.noteEnd(filled, s.now)
	w.liftBy = 0
	w.resume = 0
	if e.cum > 0 {
		w.failures = 0
		w.unsent = 0
		w.rejects = 0
	}
	if filled {
		if s.history || w.price != 0 { // the wait for the next row, or for the limit, does not count
			w.started = s.wall
		}
		return false
	}
	w.awaitsSales = false
	if w.final == "" {
		w.final = w.planRetry(&e, s)
		w.refused = w.final != ""
	}
	switch {
	case s.history:
	case e.aged && w.failure == request.HeldUnfilled && w.misses() == 1 && e.cum == 0: // the attempt gets a current price
		w.resume = 0
	case s.retriesRejections && (e.status == orders.StatusRejected && w.failure == request.HeldRejected || e.lifted && !e.entry):
		w.resume = 0
		return true
	case e.lifted:
		w.resume = max(w.resume, s.now+int64(retry.Delay(max(w.failures, 1)+request.LiftFailures, retry.Max)))
		w.eager = false
	}
	return false
}

// planRetry schedules the attempt after a failed order, or returns why there is none.
func (w *targetGoal) planRetry(e *orderEnd, s *situation) (final string) {
	refused := e.kind == orders.EventRefused
	// On history files, it is the venue that keeps purchases within the cash.
	unfunded := e.weighted && s.history && e.kind == orders.EventClosed && w.price == 0 && (e.cum > 0 || e.status == orders.StatusRejected)
	switch {
	case e.kind == orders.EventRepeated: // another order could double a relative target
		return request.EndedRepeated
	case refused && e.entry && w.noEntry != "":
		return w.noEntry
	case (unfunded || e.weighted && refused && request.IsExposure(e.reason)) && (s.selling || e.resold):
		w.awaitsSales, w.salesEnded, w.started = !e.resold, s.salesEnded, 0
	case unfunded:
		return request.ReasonCash
	case refused && !e.transient:
		return e.reason
	case refused, e.kind == orders.EventUnsent, e.reason == string(orders.ReasonAbsent):
		w.delayUnsent(cmp.Or(e.reason, string(orders.ReasonUnsent)), s)
	case e.status == orders.StatusRejected:
		if !s.retriesRejections {
			w.rejects++
			if w.rejects == recordedRejects || s.history {
				return request.HeldRejected
			}
		}
		w.delay(request.HeldRejected, s)
	case w.price != 0 && w.renews:
		w.started = s.wall
	case w.price != 0 && (e.status != orders.StatusCanceled || s.history || s.market == request.HeldClosed):
		return request.EndedExpired
	case w.price != 0: // a failure has cancelled the resting order
		w.started = s.wall
		w.delay(request.HeldUnfilled, s)
	default:
		w.partial = w.partial || e.entry && e.cum > 0
		w.delay(whyUnfilled(e.reason), s)
		w.eager = s.history || w.misses() <= eagerRetries
	}
	return ""
}

// whyUnfilled returns the reason of a target whose orders do not fill, given how the latest one ended.
func whyUnfilled(reason string) string {
	if reason == string(orders.ReasonWashTrade) { // they must give way to a stop
		return reason
	}
	return request.HeldUnfilled
}

// misses returns how many orders the venue has ended since the last fill.
func (w *targetGoal) misses() int { return w.failures - w.unsent }

// delay doubles the wait before the next attempt, after an order that the venue has ended.
func (w *targetGoal) delay(reason string, s *situation) {
	w.failures++
	w.backOff(reason, w.misses(), retry.Max, s)
}

// delayUnsent is delay for an order that never reached the venue. A long wait for the gate, or for
// another strategy's order, says nothing about the venue, so it must not slow the retries there.
func (w *targetGoal) delayUnsent(reason string, s *situation) {
	w.failures++
	if s.retriesRejections {
		w.unsent++
	}
	w.backOff(reason, w.failures, request.MaxRefusalDelay, s)
}

func (w *targetGoal) backOff(reason string, failures int, limit time.Duration, s *situation) {
	if s.history {
		limit = maxHistoryDelay
	}
	w.resume = s.now + int64(retry.Delay(failures, limit))
	w.failure, w.held, w.liftBy, w.eager, w.offHours = reason, reason, 0, s.history, false
}

// orderIsEnding reports whether the order of a has ended or is about to, as a day order is at the close.
func (x *exec) orderIsEnding(a *goalState) bool {
	o := orderOf(x.run, a)
	if o == nil {
		return !slices.ContainsFunc(x.effects, func(e request.Order) bool { return e.Goal == a })
	}
	if cal := x.run.Config.Calendars[a.key.Instrument]; a.orderKind == orderResting && cal != nil && !x.run.OnHistory() {
		if x.run.Now.Sub(cal.Previous(x.run.Now).Close) < run.ClosingGrace {
			return true
		}
	}
	return o.Closing || o.Leaves == 0
}

// concludeOrder passes the end or refusal of its order to the standing target a.
func (x *exec) concludeOrder(a *goalState, e *orders.Event) {
	w, s := a.target(), x.situation(a)
	entry := s.position == 0 || signed.Side(s.position) == e.Side
	lifted := a.lifts || s.exitSide == e.Side
	isSetback := w.conclude(orderEnd{
		kind: e.Kind, status: e.Status, reason: string(e.Reason), qty: e.Qty, cum: e.Cum, entry: entry, weighted: entry && a.pace.weighted,
		transient: request.IsTransient(x.run, string(e.Reason)),
		aged:      a.lifts, lifted: lifted, resold: w.salesEnded != s.salesEnded && (!x.queue.saleJustEnded() || e.Kind == orders.EventRefused),
	}, &s)
	if w.outcome == outcomeMissed {
		x.queue.rejoin(a)
	}
	if !isSetback {
		return
	}
	k := request.SetbackKey{Instrument: a.key.Instrument, Side: e.Side}
	if !lifted || entry {
		x.setbacks.Failed(k, w.failure, 0, x.run.Instant)
		return
	}
	x.setbacks.Failed(k, w.failure, request.LiftedSince(e, a.sentAt, x.run.Instant), x.run.Instant)
	x.brackets.FollowExit(k)
}

// retriesEntry reports whether a target of qty would repeat an entry that the venue has rejected. The
// queue keeps such orders within max_repeat_rejects.
func (x *exec) retriesEntry(a *goalState, qty market.Qty) bool {
	if len(x.setbacks.Of) == 0 || !x.run.Trading() || !x.run.TargetsStand() {
		return false
	}
	held := positionOf(x.run, a)
	side := signed.Side(qty - held)
	b := x.setbacks.Current(request.SetbackKey{Instrument: a.key.Instrument, Side: side}, x.run.Instant)
	return b != nil && b.Failures > 0 && (held == 0 || side == signed.Side(held))
}

// refuseStanding takes the local refusal of the order e of a standing target. No order can be sent from
// here, so a review takes the next step.
func (x *exec) refuseStanding(a *goalState, e *request.Order, reason string, withdrawn bool) {
	if !withdrawn {
		x.concludeOrder(a, &orders.Event{Kind: orders.EventRefused, Reason: orders.Reason(reason), Side: e.Intent.Side})
	}
	if final := a.target().final; final != "" {
		x.finish(a.key.Instrument, final)
	}
	x.review(a, 0)
	x.track(a)
}
