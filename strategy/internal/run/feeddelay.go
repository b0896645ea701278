package run

import (
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/orderkey"
)

// This file reads how long an event was delayed before the node received it. That delay is an
// estimate, so it only bounds entries. It is no part of the event's time, which decides what an
// exit may close.

// DelayedQuotes is implemented by a Config.Quotes that has live feeds.
type DelayedQuotes interface {
	// FeedDelay returns the delay of a feed's message with the given monotonic receive time and
	// venue time. If the venue time is 0, it returns the delay of the whole feed.
	FeedDelay(feed int, mono int64, event market.Timestamp) time.Duration
}

// slowestFeed stands for the most delayed of the strategy's feeds.
const slowestFeed = -1

// eventDelay is the delay of the event root.
type eventDelay struct {
	root orderkey.Root
	by   time.Duration
}

// readDelay calls DelayedQuotes.FeedDelay, or returns 0 if no delay counts for the current event.
func (s *State) readDelay(feed int, mono int64, event market.Timestamp) time.Duration {
	if w, ok := s.Config.Quotes.(DelayedQuotes); ok && s.countsFeedDelay() && s.Source == SourceLive {
		return w.FeedDelay(feed, mono, event)
	}
	return 0
}

// DelayTick sets the delay of the current event, a trade, quote or book.
func (s *State) DelayTick(feed uint8, mono int64, event market.Timestamp) {
	s.DelayEvent(&s.Root, s.readDelay(int(feed), mono, event))
}

// DelayDerived sets the delay of the event r, which may follow from any market data, to at least
// the one that it has inherited.
func (s *State) DelayDerived(r *orderkey.Root, inherited time.Duration) {
	s.DelayEvent(r, max(inherited, s.readDelay(slowestFeed, s.Instant, 0)))
}

// LateDelay returns the delay that the current event passes on to a signal or a message, which is 0
// unless the event is both delayed and late. It includes the age, unless LateEventInstant passes
// that on.
func (s *State) LateDelay() time.Duration {
	delay := s.FeedDelay()
	if delay == 0 {
		return 0
	}
	switch _, _, age := s.EventTime(); {
	case age > FreshFor:
		return delay
	case age+delay > FreshFor:
		return age + delay
	}
	return 0
}

// InheritDelay records and returns the LateDelay that has come with a signal or a message. In a
// replay it returns the recorded one.
func (s *State) InheritDelay(delay time.Duration) time.Duration {
	if !s.countsFeedDelay() || s.Source != SourceLive || delay == 0 && !s.Replaying {
		return 0
	}
	if s.Tape == nil {
		return delay
	}
	if c := s.Tape.Answer(AnswerDelay, "inherited"); c != nil {
		coding.Number(c, &delay)
		s.Tape.End()
	}
	return delay
}

// DelayEvent sets the delay of the event with the root r.
func (s *State) DelayEvent(r *orderkey.Root, by time.Duration) {
	s.Date.delay.by = by
	if by != 0 { // most ticks have no delay, and need not copy the root
		s.Date.delay.root = *r
	}
}

// FeedDelay returns the delay of the current event.
func (s *State) FeedDelay() time.Duration {
	if d := &s.Date.delay; d.by != 0 && d.root == s.Root {
		return d.by
	}
	return 0
}
