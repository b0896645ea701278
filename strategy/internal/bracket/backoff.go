package bracket

import (
	"time"

	"github.com/failshut/failshut/internal/retry"
	"github.com/failshut/failshut/internal/util/stoprule"
	"github.com/failshut/failshut/orders"
)

// This file sets the delay before a bracket's next attempt. An exitGoal (exits.go) has a backoff
// for each kind of request: resting for the order that waits at the venue, closing for immediate
// orders, and cancels. Each counts the Failures in a row, and allows no attempt before Until. ended
// and replaceEnded update them, and retryAt gives the time for the next review.

// backoff spaces the attempts to send one kind of order.
type backoff struct{ retry.Backoff }

// failUnsent is Fail for an order that passed the gate and then waited too long, as for a standby
// that has just been dropped. The next attempt follows at once, unless that has failed before.
func (b *backoff) failUnsent(now int64, limit time.Duration) {
	b.Fail(now, limit)
	if b.Failures == 1 {
		b.Until = now
	}
}

// Longest delays between attempts.
const (
	maxRestingDelay   = stoprule.MaxDelay
	maxIdleDelay      = stoprule.MaxIdleDelay // for a resting order outside trading hours, and on history files
	maxTransientDelay = 500 * time.Millisecond
	maxClosingDelay   = 2 * time.Second
)

// exitEnd is the way in which an exit order ended.
type exitEnd uint8

const (
	endFilled    exitEnd = iota + 1 // in whole or part
	endMissed                       // an immediate order filled nothing
	endRequested                    // the goal cancelled it
	endLost                         // the venue, the node or an operator cancelled it, or it expired
	endDelayed                      // it was refused for a reason that passes by itself
	endLapsed                       // like endDelayed, because its permit expired before it could be sent
	endPostponed                    // like endDelayed, for an immediate order
	endRefused                      // it was refused for another reason, or the venue rejected it
)

// ended takes the end or refusal of an order, and sets the backoff of the next one.
func (g *exitGoal) ended(how exitEnd, now int64, history bool) {
	g.resend, g.cancels, g.delayed = false, backoff{}, false
	switch {
	case how == endFilled:
		g.resting, g.closing = backoff{}, backoff{}
	case how == endMissed:
		g.closing.Fail(now, maxClosingDelay)
	case how == endPostponed:
		g.closing.Fail(now, maxTransientDelay)
	case how == endRequested:
	case how == endRefused || history:
		g.resting.Fail(now, g.restingLimit(history))
	case how == endLost:
		g.noteLoss(now)
	case g.last.closed: // outside trading hours
		g.resting.Fail(now, maxIdleDelay)
	case how == endLapsed:
		g.delayed = true
		g.resting.failUnsent(now, maxTransientDelay)
	default:
		g.delayed = true
		g.resting.Fail(now, maxTransientDelay)
	}
}

// noteLoss lets the next order follow at once, unless the venue keeps cancelling them.
func (g *exitGoal) noteLoss(now int64) {
	// Losses count as a series while they are less than twice the longest delay apart.
	if limit := g.restingLimit(false); g.lostAt != 0 && now-g.lostAt < 2*int64(limit) {
		g.losses.Fail(now, limit)
	} else {
		g.losses = backoff{}
	}
	g.resting.Until, g.lostAt = g.losses.Until, now
}

// restingLimit returns the longest delay between attempts to place the resting order.
func (g *exitGoal) restingLimit(history bool) time.Duration {
	if history || g.last.closed {
		return maxIdleDelay
	}
	return maxRestingDelay
}

// replaceEnded takes the outcome of a replace. After a refusal the old order stays, because the
// gate would refuse a new one too.
func (g *exitGoal) replaceEnded(outcome orders.EventKind, now int64, history bool) {
	switch outcome {
	case orders.EventReplaced:
		g.resting = backoff{}
	case orders.EventReplaceRejected:
		g.resend = true
	case orders.EventUnsent:
		g.resting.failUnsent(now, g.restingLimit(history))
	default:
		g.resting.Fail(now, g.restingLimit(history))
	}
}

// timedRetries is the number of failures after which, on history files, only market data prompts
// another attempt.
const timedRetries = 8

// retryAt returns when a delayed attempt falls due, or 0.
func (g *exitGoal) retryAt(now int64, history bool) (at int64) {
	for _, b := range [...]backoff{g.resting, g.closing, g.cancels} {
		if b.Until > now && (!history || b.Failures <= timedRetries) && (at == 0 || b.Until < at) {
			at = b.Until
		}
	}
	return at
}
