package resilience

import (
	"errors"
	"fmt"
)

// CallError is the error of Do, DoIdempotent and HedgedRead.
type CallError struct {
	// Why is the reason that no further attempt was made. It is WhyClosing if the context was
	// cancelled, and WhyAmbiguous if a call made by Do may have taken effect.
	Why Why
	// Attempts counts the attempts made, excluding hedged duplicates. Zero means that the function
	// never ran.
	Attempts int
	// Err wraps the last attempt's error and the context's error. It is nil if there is neither.
	Err error
}

// Error returns the reason, the number of attempts and the cause.
func (e *CallError) Error() string {
	text := fmt.Sprintf("resilience: gave up after attempt %d (%s)", e.Attempts, e.Why)
	if e.Attempts == 0 {
		text = fmt.Sprintf("resilience: call not made (%s)", e.Why)
	}
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	return text
}

// Unwrap returns e.Err.
func (e *CallError) Unwrap() error { return e.Err }

// Mark wraps err with a [Failure] class, which tells [Do] and [DoIdempotent] whether to retry the
// call. Use Transient only if the request certainly had no effect. A Permanent error is never
// retried and does not count against the breaker. Mark returns nil if err is nil.
func Mark(err error, f Failure) error { return mark(err, f, Hint{}) }

// MarkThrottled wraps err to show that the server rate-limited the call, and delays the retry by at
// least h.After. See [ParseRetryAfter].
func MarkThrottled(err error, h Hint) error { return mark(err, Throttled, h) }

func mark(err error, f Failure, h Hint) error {
	if err == nil {
		return nil
	}
	return &markedError{err, f, h}
}

type markedError struct {
	error
	failure Failure
	hint    Hint
}

func (e *markedError) Unwrap() error { return e.error }

// classify returns the outermost mark of err. Unlike errors.As, it ignores marks inside a joined
// error or the error of a nested call: they describe one step, and another may have taken effect.
func classify(err error) (Failure, Hint) {
	for ; err != nil; err = errors.Unwrap(err) {
		switch e := err.(type) { //nolint:errorlint // the loop unwraps
		case *markedError:
			return e.failure, e.hint
		case *CallError:
			return Ambiguous, Hint{}
		}
	}
	return Ambiguous, Hint{}
}

// eachMark calls f for every mark in err's tree, including those that classify ignores.
func eachMark(err error, f func(*markedError)) {
	switch e := err.(type) { //nolint:errorlint // the function unwraps
	case *markedError:
		f(e) // it overrides the marks inside it
	case interface{ Unwrap() error }:
		eachMark(e.Unwrap(), f)
	case interface{ Unwrap() []error }:
		for _, inner := range e.Unwrap() {
			eachMark(inner, f)
		}
	}
}

// isPermanent reports whether any step of err is marked Permanent.
func isPermanent(err error) (found bool) {
	eachMark(err, func(m *markedError) { found = found || m.failure == Permanent })
	return found
}

// retryHint returns the longest delay that a server requested in any step of err.
func retryHint(err error) (longest Hint) {
	eachMark(err, func(m *markedError) {
		if m.hint.After > longest.After {
			longest = m.hint
		}
	})
	return longest
}
