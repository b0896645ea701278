package main

import (
	"errors"
	"time"

	"github.com/failshut/failshut/resilience"
)

// errOver means that a policy ran out of attempts, which should not happen here.
var errOver = errors.New("no retry attempts left")

// policy decides when a client retries.
type policy struct {
	name    string
	backoff resilience.Backoff
	// around adds ± this percentage of jitter after the cap is applied, as gRPC's connection
	// backoff does.
	around int
	// first, if set, replaces backoff for the first attempt.
	first *resilience.Backoff
}

// next returns when to retry after the given number of failures.
func (p policy) next(now resilience.Instant, failures int, prev time.Duration, r resilience.Source) (resilience.Instant, error) {
	schedule, attempt := p.backoff, failures
	if p.first != nil && failures == 1 {
		schedule, attempt = *p.first, 0
	}
	at, ok, _ := schedule.Next(now, resilience.Never, attempt, prev, r, resilience.Hint{})
	if !ok {
		return 0, errOver
	}
	if p.around == 0 {
		return at, nil
	}
	wait := at.Sub(now) / 100
	return now.Add(wait*time.Duration(100-p.around) + time.Duration(r.Uint64()%uint64(2*wait*time.Duration(p.around)+1))), nil
}

// policies returns the backoff policies to compare.
func policies(base, most time.Duration) []policy {
	with := func(name string, j resilience.Jitter) policy {
		return policy{name: name, backoff: resilience.Backoff{Base: base, Cap: most, Jitter: j, First: resilience.Now}}
	}
	grpc := with("± 20 % (gRPC)", resilience.NoJitter)
	grpc.around = 20
	fixed := policy{name: "fixed 1 s", backoff: resilience.Backoff{Base: time.Second, Cap: time.Second, Jitter: resilience.NoJitter, First: resilience.Now}}
	return []policy{
		fixed, with("exponential, no jitter", resilience.NoJitter), grpc, with("equal", resilience.Equal),
		with("full", resilience.Full), with("decorrelated", resilience.Decorrelated),
	}
}

// spreads returns full-jitter policies that spread the first attempt over each given window.
func spreads(base, most time.Duration, over ...time.Duration) []policy {
	out := make([]policy, 0, len(over))
	for _, s := range over {
		full := resilience.Backoff{Base: base, Cap: most, Jitter: resilience.Full, First: resilience.Now}
		first := full
		if s > 0 {
			first.First, first.Over = resilience.Spread, s
		}
		out = append(out, policy{name: "spread " + s.String(), backoff: full, first: &first})
	}
	return out
}
