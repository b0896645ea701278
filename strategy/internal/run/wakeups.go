package run

import "time"

// Wakeup is the kind of a message that a component schedules for itself. Recordings store these
// messages.
type Wakeup uint8

// The kinds of wake-up.
const (
	// WakeReview queues a message behind the market data. It closes the bars that have ended, fires
	// the session timers, and reviews the orders that wait. It has no payload.
	WakeReview   Wakeup = iota + 1
	WakeTimer           // a timer of the strategy
	WakeGoal            // a target, a resting order, the brackets of an instrument or the queue of targets
	WakeRefusals        // refusals that were throttled
)

// scheduler sets the timers of the strategy's actor. A key has at most one, so setting it again
// replaces it.
type scheduler interface {
	Wake(key any, d time.Duration, kind Wakeup, payload any)
	Cancel(key any)
}
