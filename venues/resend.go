package venues

import (
	"errors"
	"slices"

	"github.com/failshut/failshut/orders"
)

// With Traits.UniqueIDs, the order manager sends a lost order again under a renewed permit. Such a
// request passes every check of a first one. Its failure says nothing about the order, whose first
// request may still arrive, so the Session never reports it as unsent or rejected.

var (
	errNoResend  = errors.New("the venue may accept a client order ID twice")
	errUnderWay  = errors.New("an earlier request for the order is under way")
	errAppeared  = errors.New("the venue has reported the order")
	errCancelled = errors.New("the order has been cancelled")
)

// refusesResend returns why the order t must not be queued again, or nil. The caller holds mu.
func (l *line) refusesResend(t *tracked) error {
	switch {
	case !l.s.traits.UniqueIDs:
		return errNoResend
	case t.queued || t.inFlight:
		return errUnderWay
	case t.orderID != "":
		return errAppeared
	}
	return nil
}

// resent delivers the outcome of a resend. The caller holds mu.
func (c *connection) resent(j placeJob, out Outcome) {
	t, n := j.tracked, &j.order
	v := orders.Resent{ID: n.ID, Text: text(out.Err)}
	_, limited := errors.AsType[*RateLimitError](out.Err)
	if out.Result == Unsent || out.Result == Refused { // it cannot arrive, so it does not delay Traits.AbsentAfter
		t.sentAt = j.sentAt
		t.stamp = j.stamp
	}
	switch {
	case out.Result == Taken && out.Order.OrderID != "":
		// If the venue has taken the first request too, find returns a second order.
		if taken := c.tracker.find(n.ID, out.Order.OrderID, c.s.clock.mono()); !taken.ended() {
			c.acknowledge(taken, acknowledgement(n))
		}
	case t.orderID != "", out.Result == Unsent:
	case out.Result == Refused && (limited || errors.Is(out.Err, ErrCredentials) || errors.Is(out.Err, ErrClock)):
	case out.Result == Refused:
		v.Refused = true
		c.s.retries.reject(&t.attempt, c.s.clock.mono())
		c.query(t) // the first request may be the cause
	default: // including the refusal of a used ID
		c.query(t)
	}
	c.hand(v)
}

// withdrawResend removes a queued resend of t, if there is one. The caller holds mu.
func (c *connection) withdrawResend(t *tracked) {
	c.places = slices.DeleteFunc(c.places, func(j placeJob) bool { return j.tracked == t })
	c.dropOrder(t, orders.ReasonUnsent, errCancelled)
}
