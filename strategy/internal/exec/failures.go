package exec

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/signed"
	"github.com/failshut/failshut/strategy/internal/target"
)

// orderIsEnding reports whether the order of a has ended or is about to, as a day order is at the close.
func (x *Executor) orderIsEnding(a *goalState) bool {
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
func (x *Executor) concludeOrder(a *goalState, e *orders.Event) {
	w, s := a.target(), x.situation(a)
	entry := s.Position == 0 || signed.Side(s.Position) == e.Side
	lifted := a.lifts || s.ExitSide == e.Side
	isSetback := w.Conclude(target.OrderEnd{
		Kind: e.Kind, Status: e.Status, Reason: string(e.Reason), Qty: e.Qty, Cum: e.Cum, Entry: entry, Weighted: entry && a.pace.weighted,
		Transient: request.IsTransient(x.run, string(e.Reason)),
		Aged:      a.lifts, Lifted: lifted, Resold: w.SalesEnded != s.SalesEnded && (!x.queue.saleJustEnded() || e.Kind == orders.EventRefused),
	}, &s)
	if w.Outcome == target.OutcomeMissed {
		x.queue.rejoin(a)
	}
	if !isSetback {
		return
	}
	k := request.SetbackKey{Instrument: a.key.Instrument, Side: e.Side}
	if !lifted || entry {
		x.setbacks.Failed(k, w.Failure, 0, x.run.Instant)
		return
	}
	x.setbacks.Failed(k, w.Failure, request.LiftedSince(e, a.sentAt, x.run.Instant), x.run.Instant)
	x.brackets.FollowExit(k)
}

// retriesEntry reports whether a target of qty would repeat an entry that the venue has rejected. The
// queue keeps such orders within max_repeat_rejects.
func (x *Executor) retriesEntry(a *goalState, qty market.Qty) bool {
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
func (x *Executor) refuseStanding(a *goalState, e *request.Order, reason string, withdrawn bool) {
	if !withdrawn {
		x.concludeOrder(a, &orders.Event{Kind: orders.EventRefused, Reason: orders.Reason(reason), Side: e.Intent.Side})
	}
	if final := a.target().Final; final != "" {
		x.finish(a.key.Instrument, final)
	}
	x.review(a, 0)
	x.track(a)
}
