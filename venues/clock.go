package venues

import (
	"context"
	"sync"
	"time"

	"github.com/failshut/failshut/market"
)

const (
	syncEvery  = time.Minute
	hoursRetry = 10 * time.Second // after a failed reading, while the market counts as closed
	slowSync   = time.Second      // a reading that took longer replaces only an invalid estimate
)

// clock estimates the venue's time from its last reading and the monotonic clock, so that steps of
// the local wall clock have no effect. A reading is dated at its arrival, so the estimate lags by
// up to one round trip. Venues tolerate a late timestamp better than an early one.
type clock struct {
	origin time.Time

	mu      sync.Mutex
	reading market.Timestamp
	readAt  time.Duration
	valid   bool
}

func newClock() *clock {
	now := time.Now()
	return &clock{origin: now, reading: market.StampOf(now)}
}

// mono returns the monotonic time since the clock was created.
func (c *clock) mono() time.Duration { return time.Since(c.origin) }

// wall returns the local wall clock.
func (*clock) wall() market.Timestamp { return market.StampOf(time.Now()) }

// now returns the estimate of the venue's time.
func (c *clock) now() market.Timestamp {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.reading + market.Timestamp(c.mono()-c.readAt)
}

// set takes a reading that was requested at the monotonic time asked.
func (c *clock) set(reading market.Timestamp, asked time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := c.mono(); !c.valid || now-asked <= slowSync {
		c.reading, c.readAt, c.valid = reading, now, true
	}
}

func (c *clock) invalidate() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.valid = false
}

func (c *clock) trusted() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.valid
}

// pause waits for d, or until ctx is done or wake, which may be nil, is ready.
func pause(ctx context.Context, d time.Duration, wake <-chan struct{}) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-wake:
	case <-ctx.Done():
	}
}

// endsWithin reports whether the deadline of ctx is less than d away.
func endsWithin(ctx context.Context, d time.Duration) bool {
	deadline, ok := ctx.Deadline()
	return ok && time.Until(deadline) < d
}
