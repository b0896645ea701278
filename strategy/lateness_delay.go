package strategy

import (
	"time"

	"github.com/failshut/failshut/market"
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
	root root
	by   time.Duration
}

func (s *runState) readDelay(feed int, mono int64, event market.Timestamp) time.Duration {
	if w, ok := s.cfg.World.(delayedWorld); ok && s.countsFeedDelay() && s.source == sourceLive {
		return w.FeedDelay(feed, mono, event)
	}
	return 0
}

// delayTick sets the delay of the current event, a trade, quote or book.
func (s *runState) delayTick(feed uint8, mono int64, event market.Timestamp) {
	s.delayEvent(&s.root, s.readDelay(int(feed), mono, event))
}

// delayDerived sets the delay of the event r, which may follow from any market data.
func (s *runState) delayDerived(r *root) { s.delayEvent(r, s.readDelay(slowestFeed, s.instant, 0)) }

func (s *runState) delayEvent(r *root, by time.Duration) {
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
