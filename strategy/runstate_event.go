package strategy

import (
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/orderkey"
)

// This file describes the event that is being handled. Components change it only through these methods.

// source is where the current event comes from. Every source but sourceLive suppresses orders.
type source uint8

const (
	sourceLive       source = iota
	sourcePast              // outside the replay, but from before Config.WarmupUntil or the start
	sourcePastSignal        // a retained or warm-up signal, which cannot cancel either
	sourceWarmup            // replayed data
	sourceMissed            // replayed data that was due while the strategy was down
)

// replayed reports whether the event is part of the start's replay.
func (from source) replayed() bool { return from >= sourceWarmup }

// orPast returns from, but sourcePast in place of sourceLive if past is true.
func (from source) orPast(past bool) source {
	if past && from == sourceLive {
		return sourcePast
	}
	return from
}

// origin is the kind of handler that is running, as far as it matters to a target.
type origin uint8

const (
	fromOther origin = iota
	fromFill
	fromSessionTimer
	fromNewAction // a corporate action that no earlier run has handled
	fromExpired   // it may only reduce, like a timer whose session has closed
)

// handlerReads has the numbers of the last handler calls that read the position and the open orders,
// and the last quote that a call has seen.
type handlerReads struct {
	position, working uint64
	quote             seenQuote
}

// reliesOnPosition reports whether the current handler has read a position, but no open orders.
func (s *runState) reliesOnPosition() bool {
	return s.reads.position == s.calls && s.reads.working != s.calls
}

// enterSource sets the source of the events that follow, and returns the previous one:
//
//	defer s.enterSource(s.enterSource(sourceWarmup))
func (s *runState) enterSource(from source) (was source) {
	was = s.source
	s.source = from
	return was
}

// enterOrigin is enterSource for the origin.
func (s *runState) enterOrigin(from origin) (was origin) {
	was = s.origin
	s.origin = from
	return was
}

// beginRuntimeEvent gives the next requests the Decisions of a step that no handler has asked for.
func (s *runState) beginRuntimeEvent(name string) {
	s.root = s.moment(orderkey.OfWant, name, s.instant)
	s.ordinal = 0
}

// leaveMarketData keeps the next orders from counting as a reaction to the market data at hand.
func (s *runState) leaveMarketData() { s.read = 0 }

// decision returns the Decision for the current event's next request.
func (s *runState) decision() risk.Cause {
	d := s.root.Nth(s.ordinal)
	s.ordinal++
	if s.cfg.StandIn {
		return orderkey.ForStandIn(d, s.cfg.Incarnation, uint64(s.epoch))
	}
	return d
}

// noteSubmitted records an order of the current event.
func (s *runState) noteSubmitted(d risk.Cause) { s.asked = append(s.asked, d) }

// nextCall invalidates what was cached for the last handler call.
func (s *runState) nextCall() { s.calls++ }

// repeating reports whether the handler has past data that an earlier run may have acted on.
func (s *runState) repeating() bool { return s.commitsState() && s.source == sourceWarmup }

// warming reports whether orders are suppressed.
func (s *runState) warming() bool { return s.source != sourceLive || s.startup.early() }

// trading reports whether the handler acts on current data, between OnStart and OnStop.
func (s *runState) trading() bool { return !s.stopping && !s.startup.inOnStart() && !s.warming() }

// triggeredAt returns when the current event entered the process. Books that the feed resends to a
// starting strategy count from that start.
func (s *runState) triggeredAt() int64 {
	if s.read == 0 {
		return s.instant
	}
	return max(s.read, s.startup.readySince())
}

// moment returns the root of an event that has only a type, a name and a monotonic time.
func (s *runState) moment(of byte, name string, due int64) orderkey.Root {
	return s.moments.Next(s.instant, s.cfg.Incarnation, of, name, due)
}

// reading describes the current handler call to a valuation of the equity.
func (s *runState) reading() reading {
	return reading{message: s.messageInstant(), call: s.calls, onBar: s.onBars || s.root.IsBar()}
}

// messageInstant returns the monotonic time at which the current message began. Unlike s.instant, it
// is the same for all of its handlers.
func (s *runState) messageInstant() int64 { return s.instant - s.spent }
