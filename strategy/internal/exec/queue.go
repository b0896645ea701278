package exec

import (
	"container/list"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/target"
)

// This file holds the queue of targets. A turn is the permission to send one order, and a paced
// target is one whose orders need a turn. queue_phases.go defines lanes and phases, and
// queue_pacing.go the obstacles.
//
// A lane groups the targets by what their next order does: reduce, sell short or buy. A phase is
// how far that order has come. A sale is a reduction or a short sale. The queue's state for the
// target a is a.pace.

// smallQueue is the number of targets that may use the share of a limit which a larger number has
// to leave.
const smallQueue = 8

// targetQueue paces the orders of targets, so that a portfolio trips no limit and buys with the
// cash that its sales have raised. It holds targets, not orders: an order is priced at its turn.
//
// Every target passes admit, and the queue counts its order. It sends that order at once, unless a
// limit is near (queue_admission.go). It joins the queue then, and also if it is sized by weight, if
// its handler call sets more than smallQueue (a batch), or once it has had to wait or retry. It then
// sends an order only when it has a turn:
//
//  1. The Executor calls track after every change of a target. That derives the target's phase and
//     lane, and keeps those that lack only a turn in one list for each lane.
//  2. The shell calls drain after every message. That takes the first target of the first lane that
//     has one, so reductions go before short sales, and those before purchases.
//  3. obstacle checks that target against the account's limits and, for a weight, against the sales
//     that pay for it. An obstacle holds up the whole queue: waitFor sets a timer, or ends the
//     targets if the queue has made no progress for too long.
//  4. Otherwise fund reserves the order's cost in the budget, and the Executor takes the target's
//     next step.
//
// A target whose order is refused for a rate or a capacity returns to the end of its lane
// (requeue). It leaves the queue when it has ended and has no order.
type targetQueue struct {
	run    *run.State
	report *request.Reporter
	limits *Pacing
	exec   queueHost
	budget *cashBudget

	called  []*goalState // the targets that the current handler call has set before its batch
	batch   bool         // the current handler call queues its targets
	batches uint64       // number of such calls

	immediate immediateOrders

	waiting    [lanes]list.List // of *goalState
	inPhase    [phases]int      // number of targets; always 0 for unpaced
	inLane     [lanes]int       // number of paced targets
	moved      [lanes]int64     // when a target of the lane last changed its phase
	underway   [lanes]int       // targets that are starting or filling
	inDoubt    [lanes]int       // targets that an UNKNOWN order holds up
	salesEnded uint64           // number of sales that have ended
	soldAt     int64            // when the last one did
	episode
}

// queueHost is what targetQueue needs of the Executor.
type queueHost interface {
	situation(a *goalState) target.Situation
	step(a *goalState, next func(target.Situation) target.Move) error
	recall(a *goalState)
	retriesEntry(a *goalState, qty market.Qty) bool
	drop(a *goalState, reason string)
	reportCut(a *goalState, cut market.Qty)
	reviewAll(d time.Duration)
	settle() error
}

// episode is the state that lasts from the first paced target until the queue is empty.
type episode struct {
	large    bool     // the queue has held more than smallQueue at once, or defers is set
	defers   bool     // a target has joined because a limit was near
	limit    string   // the code of the limit that has held up the queue last, or ""
	changed  bool     // targets were set or released, so fits is out of date
	fits     bool     // on history, all queued targets are within the limits without pacing
	progress int64    // when a target was last set, begun, accepted or finished
	resume   int64    // no turn comes before this instant
	awaits   string   // the refusal after which no turn comes until an order ends, or ""
	refusal  string   // the latest refusal that was retried
	rejects  int      // by the venue, since it last accepted an order
	wake     int64    // when the queue's timer fires
	turnsAt  int64    // the instant of the latest turn
	turns    int      // number of turns at that instant
	reported []string // reasons for waiting that the metrics have counted
}

func newTargetQueue(
	rs *run.State, report *request.Reporter, limits *Pacing, exec queueHost, budget *cashBudget,
) targetQueue {
	return targetQueue{run: rs, report: report, limits: limits, exec: exec, budget: budget}
}

// size returns the number of paced targets.
func (q *targetQueue) size() int { return q.inLane[reducing] + q.inLane[shorting] + q.inLane[buying] }

// hasQueued reports whether a target lacks only a turn.
func (q *targetQueue) hasQueued() bool { return q.inPhase[queued] > 0 }

// inFlight returns the number of orders that are expected to end soon.
func (q *targetQueue) inFlight() int { return q.inPhase[starting] + q.inPhase[filling] }

// beginBatch makes the current handler call queue its targets, including those that it has set.
func (q *targetQueue) beginBatch() {
	if q.batch {
		return
	}
	q.beginEpisode()
	q.batch = true
	q.batches++
	q.changed = true
	q.awaits = ""
	if !q.hasQueued() {
		q.progress = q.run.Instant
	}
	for _, a := range q.called {
		q.join(a)
		q.exec.recall(a)
	}
}

// endCall ends the batch of the current handler call.
func (q *targetQueue) endCall() {
	q.called = q.called[:0]
	q.batch = false
}

// beginEpisode forgets what held up earlier targets, if none of them is left.
func (q *targetQueue) beginEpisode() {
	if q.size() == 0 {
		q.episode = episode{}
	}
}

// join makes a wait for a turn as a new request. A turn that it has already stays valid.
func (q *targetQueue) join(a *goalState) {
	a.batch = q.batches
	p := &a.pace
	if !p.paced() {
		p.access = needsTurn
	}
	p.weighted = false
	p.served = false
	p.retries = 0
	p.since = market.StampOf(q.run.Now)
}

// enlist sends the next orders of a through the queue, so that targets which wake together or keep
// retrying trip no limit.
func (q *targetQueue) enlist(a *goalState) {
	if !a.pace.paced() {
		q.beginEpisode()
		q.join(a)
	}
}

// rejoin is enlist for a target whose order has failed.
func (q *targetQueue) rejoin(a *goalState) {
	a.pace.since = market.StampOf(q.run.Now) // the next order must not fill at an earlier open
	a.pace.served = false
	q.enlist(a)
}

// restore is enlist for a target of an earlier run.
func (q *targetQueue) restore(a *goalState, weighted bool) {
	q.enlist(a)
	a.pace.weighted = weighted
}

// markWeighted notes that the target a, which a batch has just set, was sized by weight.
func (q *targetQueue) markWeighted(a *goalState) {
	if a.pace.paced() {
		a.pace.weighted = true
		q.budget.replan()
	}
}

// awaitsTurn reports whether a may send no order until it gets a turn. An exit for which a
// bracket's stop has made way continues without another, because the position is unprotected.
func (q *targetQueue) awaitsTurn(a *goalState, hasBrackets bool) bool {
	continues := a.pace.served && hasBrackets && q.laneOf(a) == reducing
	return a.pace.access == needsTurn && !continues
}

// onOrder handles an order event in the instrument of the target a, which may be nil.
func (q *targetQueue) onOrder(a *goalState, e *orders.Event) {
	if a == nil || !a.pace.paced() || a.order != e.Cause {
		return
	}
	switch {
	case e.Kind == orders.EventRejected:
		q.rejects++
	case e.Kind == orders.EventFill && a.stands():
		q.budget.spend(a, e)
	case e.Kind == orders.EventAccepted:
		q.rejects = 0
		a.pace.retries = 0
	}
}

// requeue lets a paced target wait for another turn if that may resolve the refusal of its order,
// and reports whether it did. The caller must then track it.
func (q *targetQueue) requeue(a *goalState, reason string) bool {
	p := &a.pace
	if !p.paced() || !a.target().Active || p.retries == target.MaxRetries {
		return false
	}
	if a.stands() && !q.large && !q.run.OnHistory() { // its own backoff is enough
		return false
	}
	// A rate or a full mailbox recovers with time. Other limits recover when one of the queue's own
	// orders ends. The refused order still counts as in flight, so others means a second one. On
	// bars, a weight that exceeds an exposure limit waits for the reductions.
	code, others := risk.Code(reason), q.inFlight() > 1
	switch {
	case code == risk.CodeRate, code == risk.CodeNoCapacity, reason == request.ReasonFull,
		code == risk.CodeOpenOrders && !others:
		q.resume = q.run.Instant + target.RetryAfter
	case others && (code == risk.CodeOpenOrders || code == risk.CodeLiveValue),
		request.IsExposure(reason) && q.run.FillsAtNextOpen() && p.weighted && p.lane != reducing &&
			q.inLane[reducing] > 0:
		q.awaits = reason
	default:
		return false
	}
	q.refusal = reason
	a.target().Held = request.HeldQueued
	p.retries++
	return true
}

// head returns the target whose turn is next, or nil.
func (q *targetQueue) head() *goalState {
	for n := range q.waiting {
		if e := q.waiting[n].Front(); e != nil {
			return e.Value.(*goalState)
		}
	}
	return nil
}

// drain gives the queued targets their turns, as far as the limits allow.
func (q *targetQueue) drain() error {
	if q.turnsAt != q.run.Instant {
		q.turnsAt = q.run.Instant
		q.turns = 0
	}
	for a, first := q.head(), true; a != nil; a, first = q.head(), false {
		if q.turns == request.MaxPerCall { // in virtual time, the other actors catch up first
			q.wakeWithin(1)
			return nil
		}
		if why, passes := q.obstacle(a); why != "" {
			return q.waitFor(why, passes)
		}
		if first { // so that the keys of a handler's own orders do not depend on the queue
			q.beginEvent()
			q.run.LeaveMarketData()
		}
		if err := q.giveTurn(a); err != nil {
			return err
		}
	}
	return nil
}

// beginEvent gives the next requests the keys of the queue.
func (q *targetQueue) beginEvent() { q.run.BeginRuntimeEvent(request.HeldQueued) }

// giveTurn lets the queued target a take its next step.
func (q *targetQueue) giveTurn(a *goalState) error {
	p, w := &a.pace, a.target()
	q.turns++
	if p.retries == 0 {
		q.progress = q.run.Instant
	}
	if q.fund(a) {
		p.access = hasTurn
	} else {
		p.access = needsTurn
	}
	p.served = true
	w.Held = ""
	if !w.Stands { // its TTL starts at its turn
		w.Requested = q.run.Instant
	}
	return q.exec.step(a, w.Next)
}

// fund reserves the cash for the turn of a, and lowers the target to what that buys. While a sale
// is outstanding, it lowers only the next order. It returns false if a cannot use its turn.
func (q *targetQueue) fund(a *goalState) bool {
	if !q.budget.bounds(a) {
		return true
	}
	w, share := a.target(), remainingQty(q.run, a)
	if w.Stands {
		trial, now := *w, q.exec.situation(a)
		now.Queued = false
		if trial.Next(now).Kind != target.Send { // a price at which it does not trade must not shrink it
			return false
		}
		share = q.budget.share(a)
	}
	// need is what a has to buy, and most what the cash pays for. If that is less while a sale may
	// bring more, Funded caps the next order and the rest waits.
	need, most := q.budget.reserve(a, share)
	switch {
	case most == need:
	case w.Stands && q.selling(a):
		w.Funded = most
		w.AwaitsSales = true
		w.SalesEnded = q.salesEnded
	default:
		q.cut(a, need, most)
	}
	return true
}

// cut lowers the target a, which has yet to buy need, so that it buys only most.
func (q *targetQueue) cut(a *goalState, need, most market.Qty) {
	i := a.key.Instrument
	q.exec.reportCut(a, need-most)
	a.target().Qty = q.run.Blotter.Position(i) + most
	q.report.Held(request.ReasonCash)
	if q.run.FirstWarning(request.ReasonCash) {
		q.run.Log.Warn("a purchase by weight was reduced to the available cash",
			"instrument", i.String(), "wanted", need.String(), "qty", most.String())
	}
}

// wakeWithin makes sure that a message arrives within d.
func (q *targetQueue) wakeWithin(d time.Duration) {
	if due := q.run.Instant + int64(d); q.wake <= q.run.Instant || q.wake > due {
		q.wake = due
		q.run.Scheduler.Wake(request.GoalKey{}, d, run.WakeGoal, request.GoalKey{})
	}
}

// onTimer handles the message of wakeWithin, which can arrive before the actor's clock shows its
// time.
func (q *targetQueue) onTimer() { q.wake = 0 }

// drop ends the targets that wait for a turn in the given lane or a later one, and returns their
// number. Unless it ends all lanes, it keeps the entries that Within gives more time.
func (q *targetQueue) drop(reason string, from lane) (n int) {
	for l := from; l < lanes; l++ {
		for next := q.waiting[l].Front(); next != nil; {
			a := next.Value.(*goalState)
			next = next.Next()
			w := a.target()
			if from != reducing && w.Within.Time != 0 &&
				market.StampOf(q.run.Now) < w.Deadline(q.run.Config.Calendars[a.key.Instrument]) {
				continue
			}
			n++
			q.exec.drop(a, reason)
		}
	}
	return n
}
