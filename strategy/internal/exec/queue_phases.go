package exec

import (
	"container/list"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/signed"
	"github.com/failshut/failshut/strategy/internal/target"
)

// This file derives the lane and the phase of each paced target from the target and its order, and
// keeps the queue's lists and counters consistent with them. A sale here is a reduction or a short
// sale.

// lane is a part of the queue. Earlier lanes go first, because they free what later ones need.
type lane uint8

const (
	reducing lane = iota
	shorting
	buying
	lanes
)

// phase is the progress of a target that is paced by the queue.
type phase uint8

const (
	unpaced  phase = iota
	queued         // it waits for its turn
	blocked        // it is held like any target, and is queued when that ends
	starting       // the venue has not answered its order, or a stop order is making way for that
	filling        // its order is open and about to fill
	resting        // its order is open and may stay so
	inDoubt        // an UNKNOWN order holds it up, its own or another
	phases
)

// access is what the queue allows a target.
type access uint8

const (
	unqueued  access = iota // it sends its orders at once
	needsTurn               // its next order has to wait for a turn
	hasTurn                 // it may send one order
)

// pace is the queue's state for one target. Only the queue and its budget change it.
type pace struct {
	access   access
	phase    phase
	lane     lane
	weighted bool             // it was sized by weight, so it waits for the earlier lanes to finish
	served   bool             // it has had a turn since it was set or its order failed
	retries  int              // refusals in a row for which it was requeued
	at       *list.Element    // while it is queued
	since    market.Timestamp // when it was set or released; on bars, it fills at a later open
	queuedAt int64            // when a standing target last entered the phase queued
	funds    funds            // its part of the cash budget
}

// paced reports whether the target's orders go through the queue.
func (p *pace) paced() bool { return p.access != unqueued }

// track moves the goal a to the phase and lane that follow from its state.
func (q *targetQueue) track(a *goalState) {
	if q.isPortfolio() {
		q.countImmediate(a)
	}
	p := &a.pace
	if !p.paced() && p.phase == unpaced {
		return
	}
	// A turn lasts for one step, unless the order has to wait for the cancel of another.
	if p.access == hasTurn && (a.hasOrder() || a.target().Held != request.HeldClosing) {
		p.access = needsTurn
	}
	from, to := p.phase, q.phaseOf(a)
	lane := p.lane
	if !a.hasOrder() || from == unpaced { // an order keeps its lane until it has ended
		lane = q.laneOf(a)
	}
	if !a.hasOrder() || to == unpaced {
		q.budget.release(a)
	}
	if to != unpaced && to == from && lane == p.lane {
		return
	}

	if from != unpaced {
		q.leave(p)
		// A sale has ended if its target leaves the queue or, as in a reversal, its lane.
		if p.lane != buying && (to == unpaced || lane != p.lane) {
			q.endSale()
		}
	}
	p.lane = lane
	q.moved[lane] = q.run.Instant
	switch to {
	case unpaced:
		*p = pace{}
	case queued:
		q.enqueue(a, from)
	default:
		q.enter(p, to)
	}
}

func (q *targetQueue) phaseOf(a *goalState) phase {
	w := a.target()
	switch {
	case !a.pace.paced(), !a.hasOrder() && !w.Active:
		return unpaced
	case !a.hasOrder() && w.Held == request.HeldQueued:
		return queued
	case q.awaitsUnknown(a):
		return inDoubt
	case !a.hasOrder() && a.pace.access != hasTurn:
		return blocked
	// It has its turn but no order yet, or the order has no ID yet.
	case !a.hasOrder() || orderOf(q.run, a) == nil || orderOf(q.run, a).Order == "":
		return starting
	case w.Price != 0 && !q.run.FillsAtNextOpen():
		return resting
	}
	return filling
}

// awaitsUnknown reports whether an order in the state UNKNOWN holds up a; see the phase inDoubt.
func (q *targetQueue) awaitsUnknown(a *goalState) bool {
	if !a.hasOrder() {
		return a.target().Held == request.HeldUnknown && q.run.ExitsBesideUnknown()
	}
	o := orderOf(q.run, a)
	return o != nil && q.run.InDoubt(o)
}

// laneOf returns the lane of the next order of a. A reversal begins as a reduction.
func (q *targetQueue) laneOf(a *goalState) lane {
	switch held, side := q.run.Blotter.Position(a.key.Instrument), signed.Side(remainingQty(q.run, a)); {
	case held != 0 && side != signed.Side(held):
		return reducing
	case side == market.Sell:
		return shorting
	}
	return buying
}

// leave removes p from its phase.
func (q *targetQueue) leave(p *pace) {
	switch p.phase {
	case queued:
		q.waiting[p.lane].Remove(p.at)
		p.at = nil
	case filling: // the end of an order frees what a refused one lacked
		q.progress = q.run.Instant
		q.awaits = ""
	default:
	}
	q.count(p, -1)
}

// enter puts p into a phase of its lane.
func (q *targetQueue) enter(p *pace, to phase) {
	if to == filling || to == resting { // the venue has accepted its order
		q.progress = q.run.Instant
	}
	p.phase = to
	q.count(p, 1)
	q.large = q.large || q.size() > smallQueue
}

// enqueue is enter for the phase queued.
func (q *targetQueue) enqueue(a *goalState, from phase) {
	p, w := &a.pace, a.target()
	if w.Stands {
		p.queuedAt = q.run.Instant
		if from == blocked || from == inDoubt {
			p.since = market.StampOf(q.run.Now) // its order must not fill at an earlier open
			q.changed = true
		}
		if !q.hasQueued() && p.retries == 0 {
			q.progress = q.run.Instant
		}
	}
	// A target that has begun finishes before another begins, and a hedge follows one that has.
	begun := p.served || w.Progress != target.SentNothing || w.Stands && w.Hedge && !p.weighted
	if begun && p.retries == 0 {
		p.at = q.waiting[p.lane].PushFront(a)
	} else {
		p.at = q.waiting[p.lane].PushBack(a)
	}
	q.enter(p, queued)
}

// count adds n to the counters of the phase and lane of p.
func (q *targetQueue) count(p *pace, n int) {
	q.inPhase[p.phase] += n
	q.inLane[p.lane] += n
	if p.phase == starting || p.phase == filling {
		q.underway[p.lane] += n
	}
	if p.phase == inDoubt {
		q.inDoubt[p.lane] += n
	}
}

// endSale handles the end of a reduction or a short sale, and has the purchases reviewed that may
// have waited for it. On bars they must not miss the next open.
func (q *targetQueue) endSale() {
	q.salesEnded++
	q.soldAt = q.run.Instant
	q.budget.reestimate()
	switch {
	case q.inPhase[blocked]+q.inPhase[inDoubt] == 0:
	case q.run.OnHistory():
		q.exec.reviewAll(0)
	default:
		q.exec.reviewAll(request.FirstReview)
	}
}

// selling reports whether the target a follows sales that have not ended.
func (q *targetQueue) selling(a *goalState) bool {
	l := a.pace.lane
	return l > reducing && q.inLane[reducing] > 0 || l > shorting && q.inLane[shorting] > 0
}

// endedSales returns a number that changes whenever a sale ends.
func (q *targetQueue) endedSales() uint64 { return q.salesEnded }

// saleJustEnded reports whether the latest sale ended at the current instant.
func (q *targetQueue) saleJustEnded() bool { return q.soldAt == q.run.Instant }
