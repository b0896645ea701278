package resilience

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Do calls fn under g's timeout, bulkhead, circuit breaker, retry budget and backoff. It suits calls
// with side effects, because it retries only errors that fn marks as Transient or Throttled (see
// Mark). A timeout or any other unmarked error ends the call with WhyAmbiguous.
//
// fn runs on the calling goroutine and must return when its context ends. That context also ends
// when fn returns, so read a response body inside fn. Every error is a *CallError. Do blocks: do not
// call it from an actor's handler.
func Do[T any](ctx context.Context, g *Guard, fn func(context.Context) (T, error)) (T, error) {
	return retry(ctx, g, Ambiguous, fn)
}

// DoIdempotent is like Do but retries every error that is not marked Permanent, including timeouts.
// Use it only if running fn twice has the same effect as running it once.
func DoIdempotent[T any](ctx context.Context, g *Guard, fn func(context.Context) (T, error)) (T, error) {
	return retry(ctx, g, Transient, fn)
}

// retry makes attempts until one succeeds or a policy refuses. It treats an ambiguous failure as one
// of class ambiguousAs.
func retry[T any](ctx context.Context, g *Guard, ambiguousAs Failure, fn func(context.Context) (T, error)) (T, error) {
	var (
		none  T
		last  error
		delay time.Duration
	)
	for n := 0; ; n++ {
		failure, _ := classify(last)
		if failure == Ambiguous {
			if failure = ambiguousAs; failure != Ambiguous && isPermanent(last) {
				failure = Permanent
			}
		}
		hint := retryHint(last)
		if hint.Spread == 0 && g.cfg.Retry.Jitter != NoJitter {
			hint.Spread = hint.After / 10 // clients that were throttled together must not retry together
		}
		if again, why := failure.Again(); n > 0 && !again {
			return none, giveUp(ctx, why, n, last)
		}
		now := g.now()
		at, ok, why := g.cfg.Retry.Next(now, g.deadline(ctx), n, delay, globalSource{}, hint)
		if !ok {
			return none, giveUp(ctx, why, n, last)
		}
		if delay = at.Sub(now); !g.sleepUntil(ctx, at) {
			return none, giveUp(ctx, whyEnded(ctx), n, last)
		}
		a, why := g.admit(n > 0)
		if why != "" {
			return none, giveUp(ctx, why, n, last)
		}
		var v T
		if v, last = attempt(ctx, g, a, fn); last == nil {
			return v, nil
		}
	}
}

// attempt calls fn once and records the outcome, which is a failure if fn panics.
func attempt[T any](ctx context.Context, g *Guard, a admission, fn func(context.Context) (T, error)) (T, error) {
	outcome, hint := Failed, Hint{}
	defer func() { g.finish(a, outcome, hint) }()
	ctx, cancel := context.WithTimeout(ctx, g.cfg.Timeout)
	defer cancel()
	v, err := fn(ctx)
	failure, hint := classify(err)
	switch {
	case err == nil:
		outcome = OK
	case failure == Permanent, errors.Is(ctx.Err(), context.Canceled):
		outcome = Ignored
	}
	return v, err
}

func whyEnded(ctx context.Context) Why {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return WhyDeadline
	}
	return WhyClosing
}

func giveUp(ctx context.Context, why Why, attempts int, last error) error {
	switch ended := ctx.Err(); {
	case last == nil:
		last = ended
	case ended != nil && !errors.Is(last, ended):
		last = fmt.Errorf("%w: %w", ended, last)
	}
	return &CallError{Why: why, Attempts: attempts, Err: last}
}
