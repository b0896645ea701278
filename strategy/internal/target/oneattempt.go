package target

import "github.com/failshut/failshut/strategy/internal/signed"

// This file handles the end of an order for a target that does not stand. Such a target may still
// need several orders, for a reversal or a split exit. Its TTL counts from Requested, so the
// methods move that field to give the next order time.

// End takes the end of the order of a target that does not stand, and returns its next move. It
// continues only after a complete fill, or once after an order whose price aged while it waited for
// the cancel of a stop order. A standing target uses Conclude and Next instead.
func (w *Target) End(filled bool, s Situation) Move {
	w.noteEnd(filled, s.Now)
	// The order waited for the cancel of a stop. Setting LiftBy makes this the only such retry.
	if w.Lifted && w.LiftBy == 0 {
		w.Requested = s.Now
		w.LiftBy = s.Now
		w.Lifted = false
		return w.step(&s)
	}
	if !filled {
		w.Active = false
		return Move{Kind: Nothing}
	}
	if s.Unpriced || w.Split && s.Size.Round(signed.Abs(s.Position)) > 0 { // the TTL applies to each order
		w.Requested, w.retries = s.Now, 0
	}
	return w.step(&s)
}

// MaxRetries is how often in a row Throttled allows a retry.
const MaxRetries = 40

// Throttled takes a refusal by a rate or duplicate limit, and reports whether to retry after
// RetryAfter. Only a split exit is retried, because the splitting causes the burst.
func (w *Target) Throttled(now int64) bool {
	if !w.Active || !w.Split || w.retries == MaxRetries {
		return false
	}
	w.retries++
	w.RetryAt = now + RetryAfter
	w.Requested = w.RetryAt
	return true
}
