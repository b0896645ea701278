package exec

import (
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// This file decides whether a target's order leaves at once or waits for a turn, and counts those
// that have left at once. The counts span handler calls, so the targets that OnBar sets for hundreds
// of instruments are paced like those of one Rebalance.

// immediateOrders counts the orders that have left without a turn.
type immediateOrders struct {
	all     int // that are expected to end soon
	entries int // of those

	recent      int   // in the present repeat window, whether or not they have ended
	recentUntil int64 // the end of that window
}

// noteSent counts a new order as recent.
func (m *immediateOrders) noteSent(now int64, window time.Duration) {
	if now >= m.recentUntil {
		m.recent = 0
		m.recentUntil = now + int64(window)
	}
	m.recent++
}

// immediateOrder is one target's part of those counts.
type immediateOrder struct {
	phase phase // starting, filling, or else unpaced
	entry bool
}

// admit decides whether the target a, which the handler is about to set to qty, has to wait for a
// turn. repeated is true if the call does not change the target, and full if the handler call has
// no room for another order.
func (q *targetQueue) admit(a *goalState, qty market.Qty, repeated, full bool) {
	switch {
	// Nothing changes for a target that is already under way.
	case repeated && a.hasOrder() && !q.batch, repeated && a.pace.paced(), !q.run.Trading():
	case q.batch:
		q.join(a)
	case slices.Contains(q.called, a):
	case len(q.called) == smallQueue || full:
		q.beginBatch()
		q.join(a)
	default:
		a.pace.access = unqueued
		a.churns = a.sentAt != 0 && q.run.Instant-a.sentAt < int64(q.limits.RepeatWindow)
		q.admitOrder(a, qty)
		if !q.batch {
			q.called = append(q.called, a)
		}
	}
}

// admitOrder makes the next order of the target a, towards qty, wait for a turn if a limit is near.
// It leaves a target that churns to the gate, whose kill switch must stop a runaway strategy.
func (q *targetQueue) admitOrder(a *goalState, qty market.Qty) {
	// A few entries can use up a venue's rate, and their stops must not wait for it.
	mayDelayStop := q.immediate.all > 0 && q.needsStop(a, qty)
	if !q.isBusy() && !mayDelayStop || a.churns || a.pace.paced() || !q.nearsLimit(a, qty) {
		return
	}
	q.beginBatch()
	q.join(a)
	q.defers = true
	q.large = true
}

// isBusy reports whether the targets that have needed no turn are more than a small queue.
func (q *targetQueue) isBusy() bool {
	m := &q.immediate
	return m.all >= smallQueue || m.recent >= smallQueue && q.run.Instant < m.recentUntil || q.defers && q.hasQueued()
}

// nearsLimit reports whether an order of a towards qty could trip a kill switch or use up a rate. The
// other limits merely refuse an order, which then joins the queue.
func (q *targetQueue) nearsLimit(a *goalState, qty market.Qty) bool {
	held := positionOf(q.run, a)
	if qty == held || q.limits.Throttles == nil {
		return false
	}
	t, ok := q.limits.Throttles(a.key.Instrument, q.run.Instant)
	if !ok {
		return false
	}
	q.reserveStops(&t, a, qty)
	history := q.run.OnHistory()
	usedUp := func(t risk.Throttle, more int) bool {
		if history { // a backtest keeps no reserve, because a wait can cost a whole bar
			return t.Used+int64(more) >= t.Limit
		}
		return exhausted(t, int64(more))
	}
	for _, rate := range t.Rates {
		if usedUp(rate, q.inPhase[starting]) {
			return true
		}
	}
	entries := q.immediate.entries + q.underway[shorting] + q.underway[buying]
	return enters(held, qty) && (usedUp(t.Executions, entries) || !history && usedUp(t.Rejects, q.inFlight()))
}

// enters reports whether the way from the position held to qty opens or enlarges a position.
func enters(held, qty market.Qty) bool {
	return qty != 0 && (signed.Side(qty) != signed.Side(held) || signed.Abs(qty) > signed.Abs(held))
}

// isPortfolio reports whether the strategy can have more targets than a small queue.
func (q *targetQueue) isPortfolio() bool { return len(q.run.Instruments) > smallQueue }

// countImmediate updates the counts for the goal a, after anything that may have changed its order.
func (q *targetQueue) countImmediate(a *goalState) {
	var now immediateOrder
	if a.hasOrder() && a.isTarget() && !a.pace.paced() {
		now.entry = enters(positionOf(q.run, a), a.target().Qty)
		switch o := orderOf(q.run, a); {
		case o == nil || o.Order == "":
			now.phase = starting
		case a.target().Price == 0 && !q.run.InDoubt(o):
			now.phase = filling
		}
	}
	if now.phase == a.immediate.phase {
		return
	}
	if a.immediate.phase == filling { // the end of an order frees what a refused one lacked
		q.awaits = ""
		if q.run.OnHistory() { // the queue has waited for this fill, perhaps for days
			q.progress = q.run.Instant
		}
	}
	if now.phase == starting {
		q.immediate.noteSent(q.run.Instant, q.limits.RepeatWindow)
	}
	q.addImmediate(a.immediate, -1)
	q.addImmediate(now, 1)
	a.immediate = now
}

func (q *targetQueue) addImmediate(o immediateOrder, n int) {
	if o.phase == unpaced {
		return
	}
	q.inPhase[o.phase] += n
	q.immediate.all += n
	if o.entry {
		q.immediate.entries += n
	}
}
