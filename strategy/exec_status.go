package strategy

import (
	"cmp"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/signed"
)

const (
	// showAfter is the age from which a target with a working or queued order counts as waiting.
	showAfter = time.Second
	// repeatAlertAfter is how long the same end of an instrument's targets is reported only once.
	repeatAlertAfter = int64(time.Minute)
)

// targetReports is what operators have been told of an instrument's targets.
type targetReports struct {
	shown   targetStatus // zero unless it is shown as waiting
	ended   targetStatus // the latest that was unreached
	endedAt int64
}

func (x *exec) statusOf(a *goalState, state targetProgress, reason string) targetStatus {
	w := a.target()
	if a.reports == nil {
		a.reports = &targetReports{}
	}
	held, need := positionOf(x.run, a), needOf(x.run, a)
	return targetStatus{
		Text:       x.rejectionText(a, reason),
		Instrument: a.key.instrument, State: state, Qty: w.qty, Remainder: need, Weight: w.weight, Reason: reason,
		Hedge: x.endsUnhedged(a) || w.switches && reason == endedLate,
		Since: cmp.Or(w.since, market.StampOf(x.run.Now)).Time(),
		Exit:  signed.Abs(held) >= max(1, x.run.Contract(a.key.instrument).Lot) && (w.weight != 0 || signed.Side(need) != signed.Side(held)),
	}
}

// rejectionText returns the venue's own words, if the reason of the target a is a rejection.
func (x *exec) rejectionText(a *goalState, reason string) string {
	b := x.setbacks.current(setbackKey{a.key.instrument, signed.Side(needOf(x.run, a))}, x.run.Instant)
	if b == nil || reason != heldRejected {
		return ""
	}
	return b.text
}

func (x *exec) publish(t targetStatus) {
	x.report.status(t)
}

// reportWaiting publishes the status of the active target a if it has changed.
func (x *exec) reportWaiting(a *goalState) {
	w := a.target()
	t := x.statusOf(a, targetWaiting, x.waitingReason(a))
	shown := &a.reports.shown
	if (a.hasOrder() || w.held == heldQueued) && shown.State == 0 && x.run.Now.Sub(t.Since) < showAfter {
		return
	}
	if at := w.deadline(x.run.Config.Calendars[t.Instrument]); at != 0 && !t.Exit {
		t.Deadline = at.Time()
	}
	if t != *shown {
		*shown = t
		x.publish(t)
	}
}

// waitingReason returns why the active target a waits. While its orders keep failing, the latest failure
// stays the reason through the steps of each attempt.
func (x *exec) waitingReason(a *goalState) string {
	w := a.target()
	attempting := w.held == "" || w.held == heldQueued || w.held == heldClosing || w.held == w.failure
	b := x.setbacks.current(setbackKey{a.key.instrument, signed.Side(needOf(x.run, a))}, x.run.Instant)
	switch {
	case !attempting:
	case b != nil && b.text != "":
		return heldRejected
	case w.failures > 0 && w.failure != "" && !x.hasPlacedOrder(a):
		return w.failure
	}
	return cmp.Or(w.held, heldWorking)
}

// hasPlacedOrder reports whether a has an order that the order manager has placed.
func (x *exec) hasPlacedOrder(a *goalState) bool {
	if !a.hasOrder() {
		return false
	}
	o := orderOf(x.run, a)
	return o != nil && o.Order != ""
}

// reportEnd publishes that the target a no longer waits.
func (x *exec) reportEnd(a *goalState) {
	if a.reports != nil && a.reports.shown.State != 0 {
		a.reports.shown = targetStatus{}
		x.publish(x.statusOf(a, targetEnded, ""))
	}
}

// lapse reports that the goal a has ended unreached.
func (x *exec) lapse(a *goalState, reason string) {
	e := localEvent{Kind: kindLapsed, Instrument: a.key.instrument, Reason: reason, Count: 1}
	chosen := reason == endedCancelled || reason == endedExpired || reason == endedRepeated
	if reason == heldExited && a.target().overtaken && x.run.KeepsExits() { // the stop has closed what it was to close
		chosen = true
	}
	counts, held := !chosen, reason != heldExited
	if a.stands() {
		w, need := a.target(), needOf(x.run, a)
		if reason == reasonCash {
			x.reportCut(a, need)
			return
		}
		e.Side, e.Qty = signed.Side(need), signed.Abs(need)
		x.pairs.noteEnd(e.Instrument, risk.Cause{}, reason, x.rejectionText(a, reason))
		counts, held = counts && !w.refused, reason == w.held && reason != w.failure
	}
	x.events.add(e)
	if !chosen {
		x.recordGoalLapse(a, reason)
	}
	if reason == endedLate && x.run.BoundsLateEntries() {
		x.countLate(e.Instrument)
	}
	if a.key.side == 0 && !chosen {
		t := x.statusOf(a, targetUnreached, reason)
		lasts := x.run.CommitsState() && !x.late.unbalanced.awaitsExit(t.Instrument)
		t.Unbalanced = a.target().switches && reason == endedLate && !t.Exit && lasts
		x.alert(a, t)
	}
	if counts && !held {
		x.report.held(reason)
	}
	if counts {
		x.report.lapsed()
	}
}

// reportMiss alerts operators if e has ended the one attempt of a target that does not stand. The strategy
// has seen e itself.
func (x *exec) reportMiss(a *goalState, e *orders.Event) {
	if a.key.side != 0 || a.target().active || a.target().final != "" || needOf(x.run, a) == 0 {
		return
	}
	switch {
	case e.Kind == orders.EventRefused, e.Kind == orders.EventUnsent:
		x.alert(a, x.statusOf(a, targetUnreached, string(e.Reason)))
	case e.Status == orders.StatusRejected:
		x.alert(a, x.statusOf(a, targetUnreached, heldRejected))
	case e.Kind == orders.EventClosed && a.target().price == 0 && (!a.pace.weighted || !x.run.OnHistory()):
		x.alert(a, x.statusOf(a, targetUnreached, heldUnfilled))
	}
}

// reportCut reports that the cash does not cover the signed quantity cut of a target by weight. Fees
// and gaps often cost a little, so only the loss of a tenth of the position alerts.
func (x *exec) reportCut(a *goalState, cut market.Qty) {
	x.pairs.noteEnd(a.key.instrument, risk.Cause{}, reasonCash, "")
	x.events.addRefusal(localEvent{Kind: kindRemainder, Instrument: a.key.instrument, Side: signed.Side(cut), Qty: signed.Abs(cut), Reason: reasonCash})
	if signed.Abs(cut) > signed.Abs(a.target().qty)/10 {
		t := x.statusOf(a, targetUnreached, reasonCash)
		t.Remainder = cut
		x.alert(a, t)
	}
}

// alert logs and publishes an unreached target. A strategy may repeat it on every tick.
func (x *exec) alert(a *goalState, t targetStatus) {
	r := a.reports
	same := r.ended.Reason == t.Reason && r.ended.Exit == t.Exit && r.ended.Hedge == t.Hedge
	repeated := same && x.run.Instant-r.endedAt < repeatAlertAfter
	if t.Unbalanced { // its call has ended the previous report
		x.late.unbalanced.add(x.run, &t)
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
	x.run.Log.Warn("a target ended before it was reached", "event", "target", "instrument", t.Instrument.String(), "target", t.Qty.String(),
		"remainder", t.Remainder.String(), "reason", t.Reason, "exit", t.Exit, "hedge", t.Hedge)
	if t.Reason == heldClosed && x.run.Config.Calendars[t.Instrument] == nil && x.run.FirstWarning(heldClosed) {
		x.run.Log.Warn("an entry waits overnight only if its instrument has a calendar; set instruments[].calendar", "instrument", t.Instrument.String())
	}
}

func (x *exec) keepReported(t *targetStatus) { x.missed.keepReported(t) }

// reportUnreached passes the targets that are still under way, or that failed, to Events.Unreached.
// It logs those under way if no later run resumes them.
func (x *exec) reportUnreached() {
	var dropped []market.Instrument
	for _, i := range x.run.Instruments {
		if a := x.goalsOf(i)[0]; a != nil {
			w, position := a.target(), x.run.Blotter.Position(i)
			short := w.qty != position || w.weight != 0
			if short && w.active {
				dropped = append(dropped, i)
			}
			if short && (w.active || w.failed()) {
				x.report.unreached(i, w.qty, position)
			}
		}
	}
	if len(dropped) > 0 && !x.run.CommitsState() && x.run.LogsUnreached() {
		x.run.Log.Warn("the strategy exited before its targets were reached; they are dropped unless its next run sets them again",
			"targets", len(dropped), "first", dropped[0].String())
	}
}
