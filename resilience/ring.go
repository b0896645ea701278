package resilience

import "time"

// ring tracks the current bucket of a time-based sliding window.
type ring struct {
	span Instant
	at   int     // the newest bucket
	ends Instant // when the newest bucket ends
}

func newRing(span time.Duration) ring { return ring{span: Instant(span), ends: Instant(span)} }

// turn advances to now and returns the number of expired buckets, at most n. The caller must step
// to and clear each one.
func (r *ring) turn(now Instant, n int) int {
	if now < r.ends {
		return 0
	}
	passed := (now-r.ends)/r.span + 1
	if r.ends += passed * r.span; r.ends < 0 { // overflow
		r.ends = Never
	}
	return int(min(passed, Instant(n)))
}

// step goes to the next bucket.
func (r *ring) step(n int) int {
	if r.at++; r.at >= n {
		r.at = 0
	}
	return r.at
}
