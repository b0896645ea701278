package exec

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/target"
)

// This file decides when the next queued target gets its turn. An obstacle is a reason why it
// cannot: a limit of the risk gate that is nearly used up, or sales whose proceeds it needs. The
// queue reads the gate's own counters, so it also sees other strategies, manual orders and its
// previous run. The gate still decides, and a refusal by a rate or a count is retried.
//
// drain asks obstacle about the first target, and calls waitFor if there is one. A risk.Throttle is
// the usage and the limit of one counter: an order rate, the open orders, or the repeated
// executions or rejections within the repeat window. The gate may not have counted the orders that
// are unanswered (phase starting), so the checks add them. The result passes is true if time alone
// can remove the obstacle, so that the queue has to poll.

const (
	// maxUnanswered bounds the queue's share of the order manager's mailbox.
	maxUnanswered = 64
	// queuePoll is the interval at which the queue checks a limit that time resolves.
	queuePoll = 20 * time.Millisecond
	// salesTimeout is how long purchases wait for sales that make no progress. In a history file, a
	// sale has to wait for the next row of its symbol, so historySalesTimeout applies.
	salesTimeout        = 10 * time.Second
	historySalesTimeout = 24 * time.Hour
	// slowSalesTimeout applies while the order of a sale is open. Fills at an open can take
	// minutes.
	slowSalesTimeout = 3 * time.Minute
	// stallTimeout, plus the repeat window, is how long the queue outlasts its last progress. For
	// standing targets on a live node it is request.EntryTime.
	stallTimeout = 20 * time.Second
)

// Reasons for which the queue waits, besides the codes of the limits.
const (
	heldAnswers = "answers"
	heldCash    = "cash" // the cash is unknown
)

// unlimited stands for a limit that does not apply.
var unlimited = risk.Throttle{Limit: math.MaxInt32}

// obstacle returns why the queued target a cannot have its turn now, or "". If passes is false,
// only an order event can change that.
func (q *targetQueue) obstacle(a *goalState) (why string, passes bool) {
	switch {
	case q.run.Instant < q.resume:
		return q.refusal, true
	case q.awaits != "" && q.inFlight() > 0:
		return q.awaits, false
	case q.inPhase[starting] >= maxUnanswered && !q.run.OnHistory():
		return heldAnswers, false
	}
	if q.changed {
		q.changed = false
		q.fits = q.run.OnHistory() && q.fitsUnpaced(a)
	}
	if !q.run.FillsAtNextOpen() {
		q.budget.plan(q.batches) // before the first sale, because one that fails must not turn into credit
	}
	if a.pace.weighted && !q.run.FillsAtNextOpen() {
		if why := q.fundingObstacle(a); why != "" {
			return why, why == heldCash
		}
	}
	if t, ok := q.throttles(a); ok {
		// Only entries count as executions. On history, one order can reverse a position.
		if a.pace.lane == reducing && (!q.run.OnHistory() || !enters(positionOf(q.run, a), a.target().Qty)) {
			t.Executions = unlimited
		}
		q.reserveStops(&t, a, a.target().Qty)
		return q.throttled(&t, a.pace.lane == reducing && a.target().Price == 0, q.run.OnHistory())
	}
	return "", false
}

// fundingObstacle is obstacle for the money of a weighted target.
func (q *targetQueue) fundingObstacle(a *goalState) string {
	for earlier := range a.pace.lane {
		if q.awaitsLane(a, earlier) {
			return request.HeldSales
		}
	}
	if !q.budget.bounds(a) {
		return ""
	}
	switch need, most, _, err := q.budget.affordable(a, remainingQty(q.run, a)); {
	case err != nil:
		return heldCash
	case most < need && q.budget.hasReserved() && q.inFlight() > 0 && q.awaitsLane(a, buying):
		return request.HeldSales // the open purchases may cost less than their limits
	}
	return ""
}

// budgetAtOpen implements Executor.BudgetAtOpen.
func (q *targetQueue) budgetAtOpen() (free market.Notional, ok bool) {
	if !q.run.FillsAtNextOpen() || q.inFlight() == q.immediate.all {
		return free, false
	}
	q.budget.plan(q.batches)
	free, err := q.budget.freeCash()
	return free, err == nil
}

// awaitsLane reports whether a waits for the targets of a lane because they are making progress,
// and then sets the timer for their deadline.
func (q *targetQueue) awaitsLane(a *goalState, l lane) bool {
	// The wait ends at a timeout after since, which is by default the lane's last change.
	left, since := salesTimeout, q.moved[l]
	switch {
	case q.run.OnHistory():
		left = historySalesTimeout
	case !a.stands() || l == buying:
	case q.inDoubt[l] == q.inLane[l]: // that may take an operator, so no later purchase waits again
	case q.underway[l] > 0:
		left = slowSalesTimeout
	default: // a sale that keeps retrying makes no progress
		since = max(a.pace.queuedAt, q.soldAt)
	}
	left -= time.Duration(q.run.Instant - since)
	if left <= 0 || q.inLane[l] == 0 {
		return false
	}
	q.wakeWithin(left)
	return true
}

// throttles returns the limits that pace a. In a small queue, those are only the limits that a
// retry could trip, because the others merely refuse it.
func (q *targetQueue) throttles(a *goalState) (risk.Throttles, bool) {
	retries := a.target().Progress != target.SentNothing ||
		q.run.RetriesRejections() && q.exec.retriesEntry(a, a.target().Qty)
	if !q.large && !retries || q.limits.Throttles == nil {
		return risk.Throttles{}, false
	}
	t, ok := q.limits.Throttles(a.key.Instrument, q.run.Instant)
	if a.pace.lane == reducing && a.stands() && q.run.RetriesRejections() { // see risk.Intent.Paced
		t.Rejects = unlimited
	}
	if !q.large {
		t.Rates = [...]risk.Throttle{unlimited, unlimited, unlimited}
		t.OpenOrders = unlimited
	}
	return t, ok
}

// needsStop reports whether a stop has to follow the next order of a towards qty, on a live node.
func (q *targetQueue) needsStop(a *goalState, qty market.Qty) bool {
	return a.target().Stop > 0 && !q.run.OnHistory() && enters(positionOf(q.run, a), qty)
}

// reserveStops adds to the rates in t a stop for each order in flight, if a needs one. Otherwise a
// burst of entries would leave no room for their own stops.
func (q *targetQueue) reserveStops(t *risk.Throttles, a *goalState, qty market.Qty) {
	if !q.needsStop(a, qty) {
		return
	}
	for n := range t.Rates {
		t.Rates[n].Used += int64(q.inFlight())
	}
}

// fitsUnpaced reports whether the limits allow an order for every queued target at once. A backtest
// then keeps no reserve, which could delay some of them by a whole bar.
func (q *targetQueue) fitsUnpaced(a *goalState) bool {
	t, ok := q.throttles(a)
	n := int64(q.inPhase[queued] + q.inPhase[starting])
	open := max(t.OpenOrders.Used, int64(q.inFlight())) // the gate may have counted the unanswered ones
	return ok && open+int64(q.inPhase[queued]) <= t.OpenOrders.Limit &&
		t.Executions.Used+n+int64(q.inPhase[filling]) <= t.Executions.Limit
}

// throttled is obstacle for the account's limits. An exit, which is a marketable reduction, may use
// all of the limit on open orders and may always try alone, because it ends the stops that fill it.
func (q *targetQueue) throttled(t *risk.Throttles, exit, history bool) (why string, passes bool) {
	unanswered := int64(q.inPhase[starting])
	underway, rejectable := unanswered+int64(q.inPhase[filling]), unanswered
	if !history { // some venues reject an order that they have acknowledged
		rejectable = underway
	}
	switch {
	case slices.ContainsFunc(t.Rates[:], func(r risk.Throttle) bool { return exhausted(r, unanswered) }):
		return string(risk.CodeRate), true
	// Even if the venue rejected every order that it still can, the limit must not trip. One order
	// may always go if there are no rejections and no such orders.
	case exhausted(t.Rejects, rejectable) && t.Rejects.Used+rejectable > 0:
		if t.Rejects.Used == 0 {
			return heldAnswers, false
		}
		return string(risk.CodeRepeatReject), true
	// A backtest whose orders all fit keeps no reserve of the two limits below.
	case q.fits:
	case exit && unanswered > 0 && t.OpenOrders.Used+unanswered >= t.OpenOrders.Limit,
		!exit && exhausted(t.OpenOrders, unanswered):
		return string(risk.CodeOpenOrders), underway == 0 || !history
	case exhausted(t.Executions, underway):
		return string(risk.CodeRepeatExecution), t.Executions.Used > 0
	}
	return "", false
}

// exhausted reports whether the queue has used its share of a limit, counting more orders. It
// leaves a quarter for stops, single orders and other strategies.
func exhausted(t risk.Throttle, more int64) bool { return t.Used+more >= t.Limit-(t.Limit+2)/4 }

// waitFor schedules the next attempt of a queue that is held up, or ends its targets if waiting is
// of no use.
func (q *targetQueue) waitFor(why string, passes bool) error {
	q.reportWait(why)
	underway := q.inFlight()
	awaitsRow := q.run.OnHistory() && underway > 0 // which may be days away
	if awaitsRow {
		q.progress = q.run.Instant
	}
	// The queue polls until it has made no progress for the timeout plus the repeat window, in
	// which the gate's counters expire. It then drops the targets of the lane from and the later
	// ones.
	stalled := time.Duration(q.run.Instant - q.progress)
	timeout, poll := stallTimeout, queuePoll
	from := reducing
	if q.run.WaitsOutOutages() { // reductions stay
		timeout = request.EntryTime
		poll = min(max(queuePoll, stalled/64), request.ReviewEvery)
		from = shorting
	}
	left := timeout + q.limits.RepeatWindow - stalled
	switch {
	case why == request.HeldSales: // awaitsLane has set the timer
		return nil
	// The venue rejects everything.
	case why == string(risk.CodeRepeatReject) && underway == 0 && q.rejects > smallQueue && from == reducing:
	case !passes && awaitsRow:
		return nil
	case left > 0 && passes:
		q.wakeWithin(poll)
		return nil
	case left > 0:
		q.wakeWithin(left)
		return nil
	}
	// The queue has stalled.
	n := q.drop(why, from)
	if q.hasQueued() {
		q.wakeWithin(poll)
	}
	if n == 0 {
		return nil
	}
	q.run.Log.Warn("queued targets were dropped because they made no progress", "targets", n, "reason", why)
	q.report.Held(why)
	q.beginEvent()
	return q.exec.settle()
}

// waitingReason returns the code of the limit that the queued targets wait for, or else
// request.HeldQueued.
func (q *targetQueue) waitingReason() string { return cmp.Or(q.limit, request.HeldQueued) }

// reportWait notes the limit that holds up the queue for the statuses, and counts each limit once.
func (q *targetQueue) reportWait(why string) {
	switch why {
	case heldAnswers: // that passes in a moment
	case request.HeldSales, heldCash:
		q.limit = ""
	default:
		q.limit = why
		if !slices.Contains(q.reported, why) {
			q.reported = append(q.reported, why)
			q.report.Held(why)
		}
	}
}
