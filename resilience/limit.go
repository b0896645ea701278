package resilience

import (
	"errors"
	"fmt"
	"math"
	"time"
)

// LimitConfig describes a venue's rate limit.
type LimitConfig struct {
	// The limit is Rate messages every Per, in bursts of up to Burst.
	Rate  int
	Per   time.Duration
	Burst int
	// Share is the percentage available to orders and queries. The rest is reserved for cancels.
	Share int
	// Clean is how long the rate stays reduced after the last delay requested by the venue has
	// passed. The full rate is then restored.
	Clean time.Duration
}

// DefaultLimit returns a limit of 50 messages per second, for venues that publish none.
func DefaultLimit() LimitConfig {
	return LimitConfig{Rate: 50, Per: time.Second, Burst: 10, Share: 80, Clean: 10 * time.Second}
}

// Validate returns an error listing every invalid setting, or nil.
func (c LimitConfig) Validate() error {
	var errs []error
	if c.Rate < 1 || c.Per < time.Duration(max(c.Rate, 1)) || c.Per > 24*time.Hour {
		errs = append(errs, fmt.Errorf("rate = %d in %v is not a valid rate limit. Allow at least 1 message per period and at most 1 per nanosecond. The period must not exceed 24h", c.Rate, c.Per))
	}
	if c.Burst < 1 || c.Burst > max(c.Rate, 1) {
		errs = append(errs, fmt.Errorf("burst = %d, want 1 to the rate = %d; a burst cannot exceed the messages allowed per period", c.Burst, c.Rate))
	}
	if c.Share < 1 || c.Share > 100 || c.Burst >= 1 && c.Burst*c.Share < 100 {
		errs = append(errs, fmt.Errorf("share = %d %%, want 1 to 100; this percentage of the rate limiter's burst (%d) must be at least one message", c.Share, c.Burst))
	}
	if c.Clean <= 0 {
		errs = append(errs, fmt.Errorf("clean = %v, want more than 0; it is the delay before the full rate is restored after throttling", c.Clean))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("limit: %w", err)
	}
	return nil
}

// Class is the type of an outgoing message, for rate limiting. The zero value is rejected.
type Class uint8

// Message classes. A Question is a query, such as an order status request.
const (
	Order Class = iota + 1
	Question
	Cancel
)

// slowest is the maximum number of times that hints can halve the rate.
const slowest = 4

// Limit is a rate limiter for all messages to one venue. Orders and queries over the limit are
// given a retry time. Cancels are always allowed: those over the limit count as overruns and delay
// later orders. The zero value allows only cancels.
//
// It uses the generic cell rate algorithm (GCRA, ITU-T I.371), with intervals rounded up to whole
// nanoseconds.
type Limit struct {
	monotonic
	cfg      LimitConfig
	all      gcra    // all messages
	rest     gcra    // orders and queries, limited to their share
	closed   Instant // only cancels are allowed before this time
	hinted   Instant // when the last hint expires
	slowed   uint    // number of times the rate was halved
	overruns uint64
}

// gcra tracks when the next message would be due if messages were evenly spaced.
type gcra struct {
	each  time.Duration // interval between messages
	slack time.Duration // burst tolerance
	due   Instant
}

func newGCRA(rate int, per time.Duration, burst int) gcra {
	each := (per + time.Duration(rate) - 1) / time.Duration(rate)
	return gcra{each: each, slack: each * time.Duration(burst-1)}
}

// cost returns the time that n messages consume.
func (c *gcra) cost(n int, slowed uint) time.Duration {
	each := c.each << slowed
	if time.Duration(n) > math.MaxInt64/each {
		return math.MaxInt64
	}
	return each * time.Duration(n)
}

// opens returns the earliest time at which n messages are allowed.
func (c *gcra) opens(now Instant, n int, slowed uint) Instant {
	first := c.cost(n-1, slowed)
	if first > c.slack<<slowed {
		return Never // n exceeds the burst size
	}
	return max(now, c.due.Add(first-c.slack<<slowed))
}

func (c *gcra) take(now Instant, n int, slowed uint) {
	c.due = max(now, c.due).Add(c.cost(n, slowed))
	c.due = min(c.due, now.Add(HintMax)) // cap how long excess cancels can delay orders
}

// NewLimit returns a limiter with its full burst available, or an error if c is invalid.
func NewLimit(c LimitConfig) (*Limit, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	rate := max(1, c.Rate*c.Share/100)
	return &Limit{cfg: c, all: newGCRA(c.Rate, c.Per, c.Burst), rest: newGCRA(rate, c.Per, max(1, c.Burst*c.Share/100))}, nil
}

// Take reserves capacity for n messages of class c. If ok is false, nothing was reserved and
// retryAt is when they will fit, or Never if n exceeds the burst size. A Cancel always succeeds.
func (l *Limit) Take(now Instant, n int, c Class) (ok bool, retryAt Instant) {
	now = l.see(now)
	if c == Cancel {
		l.cancels(now, n)
		return true, now
	}
	if l.cfg.Rate == 0 || n < 1 || c != Order && c != Question {
		return false, Never
	}
	l.recover(now)
	retryAt = max(l.closed, l.all.opens(now, n, l.slowed), l.rest.opens(now, n, l.slowed))
	if retryAt > now {
		return false, retryAt
	}
	l.all.take(now, n, l.slowed)
	l.rest.take(now, n, l.slowed)
	return true, now
}

func (l *Limit) cancels(now Instant, n int) {
	if l.cfg.Rate == 0 || n < 1 {
		return
	}
	if now < l.closed || l.all.opens(now, n, l.slowed) > now {
		l.overruns += uint64(n)
	}
	l.all.take(now, n, l.slowed)
}

// Refund returns the capacity reserved for n messages that were not sent.
func (l *Limit) Refund(n int, c Class) {
	if l.cfg.Rate == 0 || n < 1 {
		return
	}
	l.all.due -= Instant(l.all.cost(n, l.slowed))
	if c != Cancel {
		l.rest.due -= Instant(l.rest.cost(n, l.slowed))
	}
}

// Learn applies a delay requested by the venue after it throttled a message. Only cancels are
// allowed until all such delays have passed. The rate then stays halved for the period
// [LimitConfig.Clean]. r supplies random jitter for the delay.
func (l *Limit) Learn(now Instant, h Hint, r Source) {
	after, said := h.delay()
	if !said || l.cfg.Rate == 0 {
		return
	}
	now = l.see(now)
	l.recover(now)
	l.closed = max(l.closed, now.Add(after+upTo(r, h.spread())))
	l.hinted = max(now, l.closed)
	l.slowed = min(l.slowed+1, slowest)
}

// recover restores the full rate once Clean has elapsed.
func (l *Limit) recover(now Instant) {
	if l.slowed > 0 && now.Sub(l.hinted) >= l.cfg.Clean {
		l.slowed = 0
	}
}

// Overruns returns the number of cancels that exceeded the limit.
func (l *Limit) Overruns() uint64 { return l.overruns }
