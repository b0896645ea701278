package strategy

import (
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/orderkey"
)

// This file reads how long an event was delayed before the node received it. That delay is an estimate,
// so it only bounds entries. It is no part of the event's time, which decides what an exit may close.

// delayedWorld is a World with live feeds.
type delayedWorld interface {
	// FeedDelay returns the delay of a feed's message with the given monotonic receive time and venue
	// time. If the venue time is 0, it returns the delay of the whole feed.
	FeedDelay(feed int, mono int64, event market.Timestamp) time.Duration
}

// slowestFeed stands for the most delayed of the strategy's feeds.
const slowestFeed = -1

// eventDelay is the delay of the event root.
type eventDelay struct {
	root orderkey.Root
	by   time.Duration
}

func (s *runState) readDelay(feed int, mono int64, event market.Timestamp) time.Duration {
	if w, ok := s.cfg.Quotes.(delayedWorld); ok && s.countsFeedDelay() && s.source == sourceLive {
		return w.FeedDelay(feed, mono, event)
	}
	return 0
}

// delayTick sets the delay of the current event, a trade, quote or book.
func (s *runState) delayTick(feed uint8, mono int64, event market.Timestamp) {
	s.delayEvent(&s.root, s.readDelay(int(feed), mono, event))
}

// delayDerived sets the delay of the event r, which may follow from any market data, to at least
// the one that it has inherited.
func (s *runState) delayDerived(r *orderkey.Root, inherited time.Duration) {
	s.delayEvent(r, max(inherited, s.readDelay(slowestFeed, s.instant, 0)))
}

// lateDelay returns the delay that the current event passes on to a signal or a message, which is 0
// unless the event is both delayed and late. It includes the age, unless lateEventInstant passes that on.
func (s *runState) lateDelay() time.Duration {
	delay := s.feedDelay()
	if delay == 0 {
		return 0
	}
	switch _, _, age := s.eventTime(); {
	case age > freshFor:
		return delay
	case age+delay > freshFor:
		return age + delay
	}
	return 0
}

// inheritDelay records and returns the lateDelay that has come with a signal or a message. In a replay
// it returns the recorded one.
func (s *runState) inheritDelay(delay time.Duration) time.Duration {
	if !s.countsFeedDelay() || s.source != sourceLive || delay == 0 && !s.replaying {
		return 0
	}
	if s.tape == nil {
		return delay
	}
	if c := s.tape.Answer(answerDelay, "inherited"); c != nil {
		coding.Number(c, &delay)
		s.tape.End()
	}
	return delay
}

func (s *runState) delayEvent(r *orderkey.Root, by time.Duration) {
	s.date.delay.by = by
	if by != 0 {
		s.date.delay.root = *r
	}
}

// feedDelay returns the delay of the current event.
func (s *runState) feedDelay() time.Duration {
	if d := &s.date.delay; d.by != 0 && d.root == s.root {
		return d.by
	}
	return 0
}
