package strategy

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file reports the leg of a pair that is missing while the other side is held.

// aloneAfter is the time from a change of a leg to its review, in which OnOrder may repair the pair.
const aloneAfter = 2 * time.Second

// maxNamedLegs bounds the instruments in targetStatus.Unhedged.
const maxNamedLegs = 8

type pairsTimer struct{}

// wake makes sure that the pairs are reviewed within d. Its message also reviews the waiting orders.
func (ps *pairs) wake(d time.Duration) {
	if due := max(1, ps.run.Instant+int64(d)); len(ps.all) > 0 && (ps.due == 0 || due < ps.due) {
		ps.due = due
		ps.run.Scheduler.Wake(pairsTimer{}, d, run.WakeReview, nil)
	}
}

// onOrder takes an order event that the blotter includes, and that the handlers will see.
func (ps *pairs) onOrder(e *orders.Event) {
	if len(ps.all) == 0 {
		return
	}
	for p, l := range ps.legsIn(e.Instrument) {
		if ps.filled(l) > 0 {
			ps.enter(p, pairStarted)
		}
		l.settled = ps.filled(l) >= 1-legTolerance // so that a later exit is no failure
		ps.wake(aloneAfter)
	}
	switch d := e.Cause; {
	case orderkey.IsZero(d), blotter.AboutRequest(e), blotter.EndsReplace(e):
	case e.Kind == orders.EventRejected:
		ps.noteEnd(e.Instrument, d, heldRejected, e.Text)
	case e.Kind == orders.EventRepeated:
		ps.noteEnd(e.Instrument, d, endedRepeated, "")
	case e.Kind == orders.EventRefused, e.Kind == orders.EventUnsent:
		ps.noteEnd(e.Instrument, d, string(cmp.Or(e.Reason, orders.ReasonUnsent)), "")
	}
}

// review reports the missing legs and forgets the pairs that have ended, if that is due.
func (ps *pairs) review() {
	due := ps.due
	ps.due = 0
	if due > ps.run.Instant { // the message is for a bar, or the actor's clock is behind
		ps.wake(time.Duration(due - ps.run.Instant))
		return
	}
	if due == 0 || ps.run.Startup.BeforeCatchUp() { // resume sets the timer again
		return
	}
	for _, p := range ps.all {
		if p.phase == pairStarted && !ps.reviewPair(p) {
			p.phase = unpaired
		}
	}
	ps.prune()
	ps.noteChange()
}

// reviewPair reports whether p needs another review.
func (ps *pairs) reviewPair(p *pair) (open bool) {
	var held [market.Sell + 1]float64 // the largest filled share on each side
	for n := range p.legs {
		l := &p.legs[n]
		held[l.side] = max(held[l.side], ps.filled(l))
	}
	if max(held[market.Buy], held[market.Sell]) > 0 {
		p.filledAt = cmp.Or(p.filledAt, market.StampOf(ps.run.Now))
	}
	for n := range p.legs {
		if l := &p.legs[n]; !l.settled && ps.reviewLeg(p, l, held[l.side.Opposite()]) {
			open = true
		}
	}
	return open
}

// reviewLeg reports whether l may still trade, or has a page on its way. Other is the filled share
// of the other side.
func (ps *pairs) reviewLeg(p *pair, l *pairLeg, other float64) (open bool) {
	if l.reported != 0 {
		l.settled = !ps.awaits(l.reported.Time().Add(pageDelivery))
		return !l.settled
	}
	v := ps.exec.viewLeg(l)
	switch {
	case v.state == legWithdrawn, ps.filled(l) >= 1-legTolerance:
		l.settled = true
		return false
	case other-ps.filled(l) <= legTolerance:
		return v.state != legFailed
	case v.state == legFailed:
	case l.rests && v.state == legSent && v.reason == "":
		return true
	case v.reason == heldQueued: // a large portfolio takes its time
		ps.wake(entryTime)
		return true
	case ps.awaits(afterOpenTime(ps.run.Config.Calendars[l.instrument], p.filledAt.Time(), entryTime)):
		return true // but no longer, because a target that the strategy keeps repeating never ends
	}
	ps.page(p, l, cmp.Or(v.reason, heldUnfilled))
	l.reported = market.StampOf(ps.run.Now)
	ps.wake(pageDelivery)
	return true
}

// awaits reports whether t is in the future, and then schedules a review for it.
func (ps *pairs) awaits(t time.Time) bool {
	left := t.Sub(ps.run.Now)
	if left > 0 {
		ps.wake(left)
	}
	return left > 0
}

// page publishes the missing leg l as an unreached hedge, which pages.
func (ps *pairs) page(p *pair, l *pairLeg, reason string) {
	var names []string
	for n := range p.legs {
		o := &p.legs[n]
		if name := o.instrument.String(); o.side != l.side && ps.filled(o) > 0 && !slices.Contains(names, name) {
			names = append(names, name)
		}
		if len(names) > maxNamedLegs {
			names[maxNamedLegs] = "and more"
			break
		}
	}
	qty := l.onSide(max(l.from, l.to))
	t := targetStatus{
		Instrument: l.instrument, State: targetUnreached, Qty: qty, Remainder: qty - ps.run.Blotter.Position(l.instrument),
		Reason: reason, Text: l.text, Since: p.filledAt.Time(), Hedge: true, Unhedged: strings.Join(names, ", "),
	}
	ps.report.status(t)
	if ps.run.LogsUnreached() {
		ps.run.Log.Warn("one side of a pair has traded without the other", "event", "target", "held", t.Unhedged,
			"instrument", l.instrument.String(), "remainder", t.Remainder.String(), "reason", reason)
	}
}
