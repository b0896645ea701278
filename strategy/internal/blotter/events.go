package blotter

import (
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/orderkey"
)

// This file classifies the order manager's events.

// Unprocessed is an order event that no handler has processed yet, with its sequence number. It has
// the fields of strategy.Untold.
type Unprocessed struct {
	N     uint64
	Event orders.Event
}

// AboutRequest reports whether e concerns a follow-up request, such as an unsent cancel, rather
// than the order itself.
func AboutRequest(e *orders.Event) bool {
	return e.Order != "" && e.Request != "" && e.Request != e.Order
}

// ReplaceOutcome reports whether e is the outcome of a replace, and returns the key of the order
// that was to be replaced. unsent is true if the replace never left. Such an event has the key of
// the replace, and names the order in its field Of.
func ReplaceOutcome(e *orders.Event) (order risk.Cause, unsent, ok bool) {
	if isUnsentReplace(e) {
		return e.Of, true, true
	}
	return e.Cause, false, EndsReplace(e)
}

func isUnsentReplace(e *orders.Event) bool {
	return !orderkey.IsZero(e.Of) && e.Kind != orders.EventReopened
}

// EndsReplace reports whether e is the outcome of a replace, successful or not.
func EndsReplace(e *orders.Event) bool {
	return isUnsentReplace(e) || e.Kind == orders.EventReplaced ||
		e.Kind == orders.EventReplaceRejected || e.Kind == orders.EventReplaceLost
}

// ChangesPosition reports whether e is a fill, a bust or a correction.
func ChangesPosition(e *orders.Event) bool {
	return e.Kind == orders.EventFill || e.Kind == orders.EventBusted || e.Kind == orders.EventCorrected
}
