package venues

import (
	"fmt"
	"maps"
	"time"

	"github.com/failshut/failshut/market"
)

// MarketHours is implemented by a [Conn] whose venue closes. While it is closed, the Session sends
// only stop orders that reduce a position. Other orders are dropped before they use the rate limits.
type MarketHours interface {
	// Closed returns an error if the market is closed at the venue time now. It must not block.
	Closed(now market.Timestamp) error
}

// StreamOptional is implemented by a [Conn] that can log on while its event stream is down. The
// Session then polls instead, and sends only cancels and orders that reduce a position. The Conn
// should end the connection when the stream is available again.
type StreamOptional interface {
	// StreamErr returns why there is no event stream, or nil. It is called once, after Logon.
	StreamErr() error
}

// Without an event stream, an order's status is requested after each order and cancel.
const (
	followUpAfter     = 200 * time.Millisecond // minimum delay, for the venue to carry the request out
	placeChecks       = 1
	cancelChecks      = 3
	pollWithoutStream = 5 * time.Second // longest interval between polls for fills
)

// followUp is a series of status requests for one order.
type followUp struct {
	due  time.Duration
	left int
}

// checkStream records whether the connection has an event stream. It runs before the workers start.
func (c *connection) checkStream() error {
	s, ok := c.venue.(StreamOptional)
	if !ok {
		return nil
	}
	return c.protect(func() error {
		if err := s.StreamErr(); err != nil {
			c.streamErr = fmt.Errorf("the venue's event stream is down, so only cancels and exits are sent: %w", err)
			c.s.log.Warn("logged on without events", "err", c.streamErr)
		}
		return nil
	})
}

// restriction returns why the venue's hours or a missing stream rule out the order, or nil.
func (c *connection) restriction(j *placeJob) error {
	exit := j.permit.Reduces()
	if c.streamErr != nil && !exit {
		return c.streamErr
	}
	if exit && j.order.Type == market.Stop {
		return nil
	}
	return c.closed()
}

// closed returns an error unless the venue's market is known to be open.
func (c *connection) closed() error {
	hours, ok := c.venue.(MarketHours)
	if !ok {
		return nil
	}
	return c.protect(func() error { return hours.Closed(c.s.clock.now()) })
}

// pollInterval returns the time between polls for fills.
func (c *connection) pollInterval() time.Duration {
	if c.streamErr != nil {
		return min(pollWithoutStream, c.s.traits.PollEvery)
	}
	return c.s.traits.PollEvery
}

// followUp schedules up to n status requests for t if no event will report its changes. The caller
// holds mu.
func (c *connection) followUp(t *tracked, n int) {
	if c.streamErr != nil {
		c.followUps[t] = followUp{due: c.s.clock.mono() + followUpAfter, left: n}
	}
}

// sendFollowUps queues the status requests that are due. The caller holds mu.
func (c *connection) sendFollowUps() {
	now := c.s.clock.mono()
	maps.DeleteFunc(c.followUps, func(t *tracked, f followUp) bool { return t.ended() || f.left == 0 })
	for t, f := range c.followUps {
		if now >= f.due && c.query(t) {
			c.followUps[t] = followUp{due: now + retryFirst, left: f.left - 1}
		}
	}
}
