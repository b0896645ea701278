package run

import "time"

// This file holds the pure rule for what an event may do when it is handled later than it happened.
// docs/guides/late-events.md describes it, and package exec applies it to each request.

// FreshFor is how long an event may cause an entry at any price.
const FreshFor = 5 * time.Second

// MaxHaste bounds how much a backlog may shorten the time between an order and a later event. If
// the event is handled sooner after the order by more than this, a strategy without a backlog would
// probably have had the order's fill first.
const MaxHaste = 100 * time.Millisecond

// eventKind selects the bounds of an event.
type eventKind uint8

// The kinds of event.
const (
	undatedEvent eventKind = iota // it counts as current, like a fill or a change of the gate
	QueuedEvent                   // a tick, signal, call result or message
	BarEvent
	TimerEvent
)

// Permission is what a handler may do in one instrument. A higher value includes the lower ones.
type Permission uint8

// The permissions, from the least to the most.
const (
	mayNothing Permission = iota
	MayReduce
	MayEnterNear // close to the price of its event
	MayEnter
)

// EventFacts are the inputs of Permit.
type EventFacts struct {
	Source Source
	Kind   eventKind
	Age    time.Duration // including the delay of the feed

	Expired bool // the next bar has ended, or the session of a timer
	Voided  bool // a later fill has changed the position that the event belongs to, or is about to

	Bounded bool // the request has the option Within
	Overdue bool // the time of that option has passed since the event
}

// Permit returns what the handler of an event may do.
func Permit(f EventFacts) Permission {
	switch {
	case f.Source != SourceLive && f.Source != SourceMissed:
		return mayNothing
	case f.Voided, f.Expired && f.Kind != BarEvent: // an expired bar can still be fresh, or bounded
		return MayReduce
	case f.Bounded && !f.Overdue: // the strategy's own bounds replace those below
		return MayEnter
	case f.Bounded, f.Source == SourceMissed:
		return MayReduce
	case f.Age <= FreshFor, f.Kind == TimerEvent: // a timer has no price that could be out of date
		return MayEnter
	case f.Kind == BarEvent && !f.Expired:
		return MayEnterNear
	}
	return MayReduce
}
