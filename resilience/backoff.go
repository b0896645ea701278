package resilience

import (
	"errors"
	"fmt"
	"math"
	"math/bits"
	"time"
)

// Jitter selects how a retry delay is randomized.
type Jitter uint8

// Jitter modes. Full is recommended; the others exist for comparison.
const (
	Full         Jitter = iota + 1 // between 0 and the exponential delay, inclusive
	Equal                          // between half of the exponential delay and all of it
	Decorrelated                   // between Base and three times the previous delay, at most Cap
	NoJitter                       // exactly the exponential delay
)

// First selects when the first attempt is made.
type First uint8

// Timing options for the first attempt.
const (
	Spread First = iota + 1 // at a random time within Backoff.Over, for many clients reconnecting together
	Now                     // immediately
)

// Why is a reason code that explains why a call attempt was delayed or not made.
type Why string

// Reasons for delaying or giving up on a call.
const (
	WhyAttempts  Why = "attempts"
	WhyDeadline  Why = "deadline"
	WhyBudget    Why = "budget"
	WhyBreaker   Why = "breaker"
	WhyLimit     Why = "limit"
	WhyBulkhead  Why = "bulkhead"
	WhyPermanent Why = "permanent"
	WhyAmbiguous Why = "ambiguous"
	WhyClosing   Why = "closing"
	WhyGone      Why = "gone" // the calling actor has ended
)

// Failure classifies an error to decide whether it can be retried.
type Failure uint8

// Failure classes. The zero value is Ambiguous, so an unclassified error is never retried.
const (
	Ambiguous Failure = iota // the request may have taken effect, so it is not retried
	Transient                // the request had no effect and may succeed later
	Throttled                // the server asked the client to retry later
	Permanent                // a retry cannot succeed
)

// Again reports whether the failure can be retried and, if not, returns the reason.
func (f Failure) Again() (bool, Why) {
	switch f {
	case Transient, Throttled:
		return true, ""
	case Permanent:
		return false, WhyPermanent
	default:
		return false, WhyAmbiguous
	}
}

// Backoff is a stateless exponential retry schedule. Before jitter, the delay for retry n is Base
// doubled n-1 times, up to Cap. The zero value allows no attempts.
type Backoff struct {
	Base, Cap time.Duration
	Jitter    Jitter
	// Attempts limits the number of attempts, including the first. Zero means unlimited.
	Attempts int
	First    First
	// Over is the window for the first attempt if First is Spread. For N clients and a server that
	// accepts C per second, use N/C seconds. The default and minimum is Base.
	Over time.Duration
}

// DefaultBackoff returns a schedule for venue queries: an immediate first attempt, then full jitter
// with a 1 s base and a 30 s cap.
func DefaultBackoff() Backoff {
	return Backoff{Base: time.Second, Cap: 30 * time.Second, Jitter: Full, First: Now}
}

// Validate returns an error listing every invalid setting, or nil.
func (p Backoff) Validate() error {
	var errs []error
	if p.Base <= 0 || p.Cap < p.Base {
		errs = append(errs, fmt.Errorf("base = %v and cap = %v, want 0 < base ≤ cap (the initial and maximum retry delays)", p.Base, p.Cap))
	}
	if p.Jitter < Full || p.Jitter > NoJitter {
		errs = append(errs, fmt.Errorf("jitter = %d, want full, equal, decorrelated or none", p.Jitter))
	}
	if p.Attempts < 0 {
		errs = append(errs, fmt.Errorf("attempts = %d, want at least 0 as the retry limit", p.Attempts))
	}
	if p.First != Spread && p.First != Now {
		errs = append(errs, fmt.Errorf("first = %d, want spread or now (the timing of the first attempt)", p.First))
	}
	if p.Over < 0 || p.Over != 0 && (p.First != Spread || p.Over < p.Base) {
		errs = append(errs, fmt.Errorf("over = %v (the period over which first attempts are spread), want 0, or at least the base delay of %v together with first = spread", p.Over, p.Base))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("backoff: %w", err)
	}
	return nil
}

// Next returns when to make an attempt, where attempt 0 is the first and n is the n-th retry. prev
// is the previous delay, used by Decorrelated. A server hint can lengthen the delay but not shorten
// it. If no attempts remain or the attempt would start after deadline (Never for none), ok is false
// and why gives the reason. Next draws from r at most twice.
func (p Backoff) Next(now, deadline Instant, attempt int, prev time.Duration, r Source, hint Hint) (at Instant, ok bool, why Why) {
	if p.Base <= 0 || attempt < 0 || p.Attempts > 0 && attempt >= p.Attempts {
		return 0, false, WhyAttempts
	}
	wait := p.wait(attempt, prev, r)
	if after, said := hint.delay(); said {
		wait = max(wait, after+upTo(r, hint.spread()))
	}
	if at = now.Add(wait); at > deadline || at == Never {
		return 0, false, WhyDeadline
	}
	return at, true, ""
}

func (p Backoff) wait(attempt int, prev time.Duration, r Source) time.Duration {
	if attempt == 0 {
		if p.First == Now {
			return 0
		}
		return upTo(r, max(p.Base, p.Over))
	}
	bound := doubled(p.Base, attempt-1, p.Cap)
	switch p.Jitter {
	case Equal:
		return bound - upTo(r, bound/2)
	case Decorrelated:
		return min(p.Cap, p.Base+upTo(r, max(0, tripled(max(prev, p.Base))-p.Base)))
	case NoJitter:
		return bound
	default:
		return upTo(r, bound)
	}
}

// doubled returns d doubled n times, capped at most, without overflowing.
func doubled(d time.Duration, n int, most time.Duration) time.Duration {
	if n >= bits.LeadingZeros64(uint64(d)) {
		return most
	}
	return min(d<<n, most)
}

func tripled(d time.Duration) time.Duration {
	if d > math.MaxInt64/3 {
		return math.MaxInt64
	}
	return 3 * d
}
