package strategy

import "time"

// wakeup is the kind of a message that a component schedules for itself. Recordings store these messages.
type wakeup uint8

const (
	// wakeReview queues a message behind the market data. It closes the bars that have ended, fires the session
	// timers, and reviews the orders that wait. It has no payload.
	wakeReview   wakeup = iota + 1
	wakeTimer           // a timer of the strategy
	wakeGoal            // a target, a resting order, the brackets of an instrument or the queue of targets
	wakeRefusals        // refusals that were throttled
)

// scheduler sets the timers of the strategy's actor. A key has at most one, so setting it again replaces it.
type scheduler interface {
	Wake(key any, d time.Duration, kind wakeup, payload any)
	Cancel(key any)
}
