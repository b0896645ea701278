// Package resilience provides policies for calling unreliable dependencies: a circuit breaker,
// backoff, retry budgets, deadlines, a bulkhead, hedged reads and rate limits.
//
// In ordinary code, create a [Guard] for each dependency and call [Do], [DoIdempotent] or
// [HedgedRead]. These block and are safe for concurrent use.
//
// Actors and simulations use the policies directly. Each decides whether and when to make a call;
// the caller makes it. Time and randomness are passed in, and no policy sleeps, locks or starts a
// goroutine, so they are not safe for concurrent use. No policy delays a cancel, resends an order or
// treats a missing response as success.
package resilience

import (
	"math"
	"math/bits"
	"time"
)

// Instant is a monotonic clock reading in nanoseconds. If time goes backwards, policies keep using
// the latest Instant they have seen.
type Instant int64

// Never is an Instant infinitely far in the future.
const Never Instant = math.MaxInt64

// Add returns i+d, clamped to the range from 0 to Never.
func (i Instant) Add(d time.Duration) Instant {
	s := i + Instant(d)
	switch {
	case d > 0 && s < i:
		return Never
	case s < 0:
		return 0
	}
	return s
}

// Sub returns the duration i-j.
func (i Instant) Sub(j Instant) time.Duration { return time.Duration(i - j) }

// monotonic remembers the latest Instant seen.
type monotonic struct{ last Instant }

// see returns the latest Instant seen, including now, so time never goes backwards.
func (w *monotonic) see(now Instant) Instant {
	w.last = max(w.last, now)
	return w.last
}

// Source supplies uniformly random 64-bit values. The generators in math/rand/v2 implement it.
type Source interface{ Uint64() uint64 }

// upTo returns a random duration in [0, most]. The bias is too small to justify rejection sampling.
func upTo(r Source, most time.Duration) time.Duration {
	if most <= 0 {
		return 0
	}
	high, _ := bits.Mul64(r.Uint64(), uint64(most)+1)
	return time.Duration(high)
}
