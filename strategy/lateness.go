package strategy

import "time"

// This file holds the pure rule for what an event may do when it is handled later than it happened.
// docs/guides/late-events.md describes it, and exec_late.go applies it to each request.

// freshFor is how long an event may cause an entry at any price.
const freshFor = 5 * time.Second

// maxHaste is how much sooner after an order an event may be handled than it happened. Beyond that, a
// strategy without a backlog would probably have had the order's fill first.
const maxHaste = 100 * time.Millisecond

// eventKind selects the bounds of an event.
type eventKind uint8

const (
	undatedEvent eventKind = iota // it counts as current, like a fill or a change of the gate
	queuedEvent                   // a tick, signal, call result or message
	barEvent
	timerEvent
)

// permission is what a handler may do in one instrument. A higher value includes the lower ones.
type permission uint8

const (
	mayNothing permission = iota
	mayReduce
	mayEnterNear // close to the price of its event
	mayEnter
)

// eventFacts are the inputs of permit.
type eventFacts struct {
	source source
	kind   eventKind
	age    time.Duration

	expired bool // the next bar has ended, or the session of a timer
	voided  bool // a later fill has changed the position that the event belongs to, or is about to

	bounded bool // the request has Within
	overdue bool // the time of that option has passed since the event
}

// permit returns what the handler of an event may do.
func permit(f eventFacts) permission {
	switch {
	case f.source != sourceLive && f.source != sourceMissed:
		return mayNothing
	case f.voided, f.expired && f.kind != barEvent:
		return mayReduce
	case f.bounded && !f.overdue:
		return mayEnter
	case f.bounded, f.source == sourceMissed:
		return mayReduce
	case f.age <= freshFor, f.kind == timerEvent: // a timer has no price that could be out of date
		return mayEnter
	case f.kind == barEvent && !f.expired:
		return mayEnterNear
	}
	return mayReduce
}
