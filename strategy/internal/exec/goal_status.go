package exec

import (
	"cmp"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// This file reports goals that wait or have ended unreached: to the strategy as events, and to
// operators as a request.Status. An unreached status pages.
//
// A review calls reportWaiting for each target that waits, and reportEnd withdraws that status. A
// goal that ends unreached goes through lapse, a failed single attempt through reportMiss, and a
// purchase that the cash limits through reportCut. Those three page through alert, which drops
// repeats.
//
// A target with Switches belongs to a Rebalance that replaces holdings. If its event is late, the
// sales trade but the purchases do not. Such a purchase is reported as a hedge, and as Unbalanced,
// which late_shortfalls.go keeps across restarts.

const (
	// repeatAlertAfter is how long the same end of an instrument's targets is reported only once.
	repeatAlertAfter = int64(time.Minute)
)

// targetReports holds the latest statuses of an instrument's targets, so that they are not
// repeated.
type targetReports struct {
	waiting request.Status // zero unless the published status is Waiting
	ended   request.Status // the latest that was unreached
	endedAt int64
}

// statusOf describes the target a, and creates a.reports if need be. The target counts as an exit
// if it has a position of at least a lot, and either reduces that or is a weight that may do so.
func (x *Executor) statusOf(a *goalState, state request.State, reason string) request.Status {
	w := a.target()
	if a.reports == nil {
		a.reports = &targetReports{}
	}
	held, need := positionOf(x.run, a), remainingQty(x.run, a)
	return request.Status{
		Text:       x.rejectionText(a, reason),
		Instrument: a.key.Instrument, State: state, Qty: w.Qty, Remainder: need, Weight: w.Weight, Reason: reason,
		Hedge: x.endsUnhedged(a) || w.Switches && reason == request.EndedLate,
		Since: cmp.Or(w.Since, market.StampOf(x.run.Now)).Time(),
		Exit: signed.Abs(held) >= max(1, x.run.Contract(a.key.Instrument).Lot) &&
			(w.Weight != 0 || signed.Side(need) != signed.Side(held)),
	}
}

// rejectionText returns the venue's own words, if the reason of the target a is a rejection.
func (x *Executor) rejectionText(a *goalState, reason string) string {
	b := x.setbacks.Current(request.SetbackKey{
		Instrument: a.key.Instrument, Side: signed.Side(remainingQty(x.run, a)),
	}, x.run.Instant)
	if b == nil || reason != request.HeldRejected {
		return ""
	}
	return b.Text
}

func (x *Executor) publish(t request.Status) {
	x.report.Status(t)
}

// reportWaiting publishes the status of the active target a if it has changed.
func (x *Executor) reportWaiting(a *goalState) {
	w := a.target()
	t := x.statusOf(a, request.Waiting, x.waitingReason(a))
	shown := &a.reports.waiting
	// Most orders and turns take less than request.ShowAfter, and are not worth a status.
	if (a.hasOrder() || w.Held == request.HeldQueued) && shown.State == 0 && x.run.Now.Sub(t.Since) < request.ShowAfter {
		return
	}
	if at := w.Deadline(x.run.Config.Calendars[t.Instrument]); at != 0 && !t.Exit {
		t.Deadline = at.Time()
	}
	if t != *shown {
		*shown = t
		x.publish(t)
	}
}

// waitingReason returns why the active target a waits. While its orders keep failing, the latest
// failure stays the reason through the steps of each attempt.
func (x *Executor) waitingReason(a *goalState) string {
	w := a.target()
	attempting := w.Held == "" || w.Held == request.HeldQueued || w.Held == request.HeldClosing || w.Held == w.Failure
	b := x.setbacks.Current(request.SetbackKey{
		Instrument: a.key.Instrument, Side: signed.Side(remainingQty(x.run, a)),
	}, x.run.Instant)
	switch {
	case !attempting:
	case b != nil && b.Text != "":
		return request.HeldRejected
	case w.Failures > 0 && w.Failure != "" && !x.hasPlacedOrder(a):
		return w.Failure
	case w.Held == request.HeldQueued:
		return x.queue.waitingReason()
	}
	return cmp.Or(w.Held, request.HeldWorking)
}

// hasPlacedOrder reports whether a has an order that the order manager has placed.
func (x *Executor) hasPlacedOrder(a *goalState) bool {
	if !a.hasOrder() {
		return false
	}
	o := orderOf(x.run, a)
	return o != nil && o.Order != ""
}

// reportEnd publishes that the target a no longer waits.
func (x *Executor) reportEnd(a *goalState) {
	if a.reports != nil && a.reports.waiting.State != 0 {
		a.reports.waiting = request.Status{}
		x.publish(x.statusOf(a, request.Ended, ""))
	}
}

// lapse reports that the goal a has ended unreached.
func (x *Executor) lapse(a *goalState, reason string) {
	e := request.Event{Kind: request.KindLapsed, Instrument: a.key.Instrument, Reason: reason, Count: 1}
	// An end that the strategy has chosen is no loss, so it is neither counted nor paged.
	intended := reason == request.EndedCancelled || reason == request.EndedExpired || reason == request.EndedRepeated
	// The stop has closed what it was to close.
	if reason == request.EndedExited && a.target().Overtaken && x.run.KeepsExits() {
		intended = true
	}
	if reason == request.EndedPassed && x.repeatsFilledLevel(a) {
		intended = true
	}
	// counts is true if the metrics count a lapse, and held if they must not count its reason as a
	// hold too.
	counts, held := !intended, reason != request.EndedExited
	if a.stands() {
		w, need := a.target(), remainingQty(x.run, a)
		if reason == request.ReasonCash {
			x.reportCut(a, need)
			return
		}
		e.Side, e.Qty = signed.Side(need), signed.Abs(need)
		x.pairs.NoteEnd(e.Instrument, risk.Cause{}, reason, x.rejectionText(a, reason))
		// The refusal of its order has been counted already, and so has a reason for which it was
		// held.
		counts, held = counts && !w.Refused, reason == w.Held && reason != w.Failure
	}
	x.events.Add(e)
	if !intended {
		x.recordGoalLapse(a, reason)
	}
	if reason == request.EndedLate && x.run.BoundsLateEntries() {
		x.countLate(e.Instrument)
	}
	if a.isTarget() && !intended {
		t := x.statusOf(a, request.Unreached, reason)
		lasts := x.run.CommitsState() && !x.late.shortfalls.awaitsExit(t.Instrument)
		t.Unbalanced = a.target().Switches && reason == request.EndedLate && !t.Exit && lasts
		x.alert(a, t)
	}
	if counts && !held {
		x.report.Held(reason)
	}
	if counts {
		x.report.Lapsed()
	}
}

// reportMiss alerts operators if e has ended the one attempt of a target that does not stand. The
// strategy has seen e itself.
func (x *Executor) reportMiss(a *goalState, e *orders.Event) {
	if !a.isTarget() || a.target().Active || a.target().Final != "" || remainingQty(x.run, a) == 0 {
		return
	}
	switch {
	case e.Kind == orders.EventRefused, e.Kind == orders.EventUnsent:
		x.alert(a, x.statusOf(a, request.Unreached, string(e.Reason)))
	case e.Status == orders.StatusRejected:
		x.alert(a, x.statusOf(a, request.Unreached, request.HeldRejected))
	case e.Kind == orders.EventClosed && a.target().Price == 0 && (!a.pace.weighted || !x.run.OnHistory()):
		x.alert(a, x.statusOf(a, request.Unreached, request.HeldUnfilled))
	}
}

// reportCut reports that the cash does not cover the signed quantity cut of a target by weight.
// Fees and gaps often cost a little, so only the loss of a tenth of the position alerts.
func (x *Executor) reportCut(a *goalState, cut market.Qty) {
	x.pairs.NoteEnd(a.key.Instrument, risk.Cause{}, request.ReasonCash, "")
	x.events.AddRefusal(request.Event{
		Kind: request.KindRemainder, Instrument: a.key.Instrument,
		Side: signed.Side(cut), Qty: signed.Abs(cut), Reason: request.ReasonCash,
	})
	if signed.Abs(cut) > signed.Abs(a.target().Qty)/10 {
		t := x.statusOf(a, request.Unreached, request.ReasonCash)
		t.Remainder = cut
		x.alert(a, t)
	}
}

// alert logs and publishes an unreached target. A strategy may repeat it on every tick.
func (x *Executor) alert(a *goalState, t request.Status) {
	r := a.reports
	same := r.ended.Reason == t.Reason && r.ended.Exit == t.Exit && r.ended.Hedge == t.Hedge
	repeated := same && x.run.Instant-r.endedAt < repeatAlertAfter
	if t.Unbalanced { // its call has ended the previous report
		x.late.shortfalls.add(x.run, &t)
	}
	if t.Unbalanced || !repeated {
		x.publish(t)
	}
	if repeated {
		return
	}
	*r = targetReports{ended: t, endedAt: x.run.Instant}
	x.keepReported(&t)
	if !x.run.LogsUnreached() {
		return
	}
	x.run.Log.Warn("a target ended before it was reached", "event", "target", "instrument", t.Instrument.String(),
		"target", t.Qty.String(), "remainder", t.Remainder.String(),
		"reason", t.Reason, "exit", t.Exit, "hedge", t.Hedge)
	if t.Reason == request.HeldClosed && x.run.Config.Calendars[t.Instrument] == nil &&
		x.run.FirstWarning(request.HeldClosed) {
		x.run.Log.Warn("an entry waits overnight only if its instrument has a calendar; set instruments[].calendar",
			"instrument", t.Instrument.String())
	}
}

// rearmAlert follows a fill in i, which may have ended the page of its target. The next end is then no
// repeat.
func (x *Executor) rearmAlert(i market.Instrument) {
	if a := x.goalsOf(i)[targetSlot]; a != nil && a.reports != nil && (a.reports.ended.Exit || a.reports.ended.Hedge) {
		a.reports.ended = request.Status{}
	}
}

// keepReported stores an unreached exit that has just been published, so that a restart cannot lose
// its page.
func (x *Executor) keepReported(t *request.Status) { x.failedExits.keepReported(t) }

// ReportUnreached passes the targets that are still under way, or that failed, to Events.Unreached.
// It logs those under way if no later run resumes them. The shell calls it when the run ends.
func (x *Executor) ReportUnreached() {
	var dropped []market.Instrument
	for _, i := range x.run.Instruments {
		if a := x.goalsOf(i)[targetSlot]; a != nil {
			w, position := a.target(), x.run.Blotter.Position(i)
			short := w.Qty != position || w.Weight != 0
			if short && w.Active {
				dropped = append(dropped, i)
			}
			if short && (w.Active || w.Failed()) {
				x.report.Unreached(i, w.Qty, position)
			}
		}
	}
	if len(dropped) > 0 && !x.run.CommitsState() && x.run.LogsUnreached() {
		x.run.Log.Warn("the strategy exited before its targets were reached; they are dropped unless its next run sets them again",
			"targets", len(dropped), "first", dropped[0].String())
	}
}
