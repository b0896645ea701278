package run

import (
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/orderkey"
)

// This file describes the event that is being handled: its source, its origin and the keys of its
// orders. eventtime.go has its time.

// Source is where the current event comes from. Only the orders of SourceLive are sent as they are
// requested. The exits of SourceMissed are carried out after the catch-up.
type Source uint8

// The sources of an event. Replayed depends on their order.
const (
	SourceLive       Source = iota
	SourcePast              // outside the replay, but from before WarmupUntil or the start
	SourcePastSignal        // a retained or warm-up signal, which cannot cancel either
	SourceWarmup            // replayed data
	SourceMissed            // replayed data that was due while the strategy was down
)

// Replayed reports whether the event is part of the start's replay.
func (from Source) Replayed() bool { return from >= SourceWarmup }

// OrPast returns from, but SourcePast in place of SourceLive if past is true.
func (from Source) OrPast(past bool) Source {
	if past && from == SourceLive {
		return SourcePast
	}
	return from
}

// Origin is the kind of handler that is running, as far as it matters to a target.
type Origin uint8

// The origins of an event. Their order matters: a target from FromSessionTimer or a later origin
// never counts as set outside trading hours.
const (
	FromOther        Origin = iota
	FromFill                // OnFill, whose targets are hedges
	FromSessionTimer        // a timer that is set relative to a trading session
	FromNewAction           // a corporate action that no earlier run has handled
	FromExpired             // an event that may only reduce, such as a timer whose session has closed
)

// handlerReads records what the handlers have looked at. Position and Working are the values of
// State.Calls when a position and the open orders were last read, so nothing needs to be reset
// between calls.
type handlerReads struct {
	Position, Working uint64
	quote             SeenQuote
}

// ReliesOnPosition reports whether the current handler has read a position, but no open orders.
func (s *State) ReliesOnPosition() bool {
	return s.Reads.Position == s.Calls && s.Reads.Working != s.Calls
}

// EnterSource sets the source of the events that follow, and returns the previous one:
//
//	defer s.EnterSource(s.EnterSource(SourceWarmup))
func (s *State) EnterSource(from Source) (was Source) {
	was = s.Source
	s.Source = from
	return was
}

// EnterOrigin is EnterSource for the origin.
func (s *State) EnterOrigin(from Origin) (was Origin) {
	was = s.Origin
	s.Origin = from
	return was
}

// BeginRuntimeEvent begins an event of the runtime itself, so that requests which no handler has
// made get their own keys.
func (s *State) BeginRuntimeEvent(name string) {
	s.Root = s.Moment(orderkey.OfRuntime, name, s.Instant)
	s.Ordinal = 0
}

// LeaveMarketData keeps the next orders from counting as a reaction to the market data at hand.
func (s *State) LeaveMarketData() { s.ReadAt = 0 }

// NextKey returns the idempotency key for the current event's next request.
func (s *State) NextKey() risk.Cause {
	key := s.Root.Nth(s.Ordinal)
	s.Ordinal++
	if s.Config.StandIn {
		return orderkey.ForStandIn(key, s.Config.Incarnation, uint64(s.Epoch))
	}
	return key
}

// NoteSubmitted records an order of the current event.
func (s *State) NoteSubmitted(key risk.Cause) { s.Submitted = append(s.Submitted, key) }

// NextCall invalidates what was cached for the last handler call.
func (s *State) NextCall() { s.Calls++ }

// Repeating reports whether the handler has past data that an earlier run may have acted on.
func (s *State) Repeating() bool { return s.CommitsState() && s.Source == SourceWarmup }

// Warming reports whether the event is not live, or precedes the end of the configured warm-up. Its
// orders are then not sent as requested.
func (s *State) Warming() bool { return s.Source != SourceLive || s.Startup.Early() }

// Trading reports whether the handler acts on current data, between OnStart and OnStop.
func (s *State) Trading() bool { return !s.Stopping && !s.Startup.InOnStart() && !s.Warming() }

// TriggeredAt returns when the current event entered the process. Books that the feed resends to a
// starting strategy count from that start.
func (s *State) TriggeredAt() int64 {
	if s.ReadAt == 0 {
		return s.Instant
	}
	return max(s.ReadAt, s.Startup.ReadySince())
}

// Moment returns the root of an event that has only a type, a name and a monotonic time. The type
// is one of the Of constants of package orderkey.
func (s *State) Moment(of byte, name string, due int64) orderkey.Root {
	return s.moments.Next(s.Instant, s.Config.Incarnation, of, name, due)
}
