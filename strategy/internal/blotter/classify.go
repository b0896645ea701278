package blotter

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/orderkey"
)

// AboutRequest reports whether e concerns a follow-up request, such as an unsent cancel, rather
// than the order itself.
func AboutRequest(e *orders.Event) bool {
	return e.Order != "" && e.Request != "" && e.Request != e.Order
}

// ReplaceOutcome reports whether e is the outcome of a replace, and of which order.
func ReplaceOutcome(e *orders.Event) (order risk.Cause, unsent, ok bool) {
	if !orderkey.IsZero(e.Of) {
		return e.Of, true, true
	}
	return e.Cause, false, EndsReplace(e)
}

func EndsReplace(e *orders.Event) bool {
	return !orderkey.IsZero(e.Of) || e.Kind == orders.EventReplaced || e.Kind == orders.EventReplaceRejected || e.Kind == orders.EventReplaceLost
}

func ChangesPosition(e *orders.Event) bool {
	return e.Kind == orders.EventFill || e.Kind == orders.EventBusted || e.Kind == orders.EventCorrected
}

// MissedEvent is an order event that the blotter includes, with its place on the timeline.
type MissedEvent struct {
	Unprocessed
	At     market.Timestamp
	Silent bool // no handler is to receive it
}

// DatedAction is a corporate action and the time at which it took effect.
type DatedAction struct {
	market.CorporateAction
	At market.Timestamp
}
