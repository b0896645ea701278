package strategy

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/failshut/failshut/resilience"
)

// virtualBreaker is the circuit breaker of a Guarded call on a virtual clock. It needs a lock
// because work can outlive its deadline in real time.
type virtualBreaker struct {
	mu      sync.Mutex
	breaker *resilience.Breaker
}

func (b *virtualBreaker) ask(now resilience.Instant) (resilience.Ticket, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	ticket, verdict := b.breaker.Ask(now)
	return ticket, verdict.Pass != resilience.Refused
}

func (b *virtualBreaker) done(now resilience.Instant, t resilience.Ticket, o resilience.Outcome) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.breaker.Done(now, t, o)
}

var errBreakerOpen = errors.New("the circuit breaker is open")

// simulateGuard returns work under the group's retries and circuit breaker. All its attempts take
// place at the virtual time now.
func (g *callGroup) simulateGuard(now resilience.Instant, work workFunc) workFunc {
	if g.virtual == nil {
		breaker, err := resilience.NewBreaker(g.config.Breaker, rand.NewPCG(1, 1), resilience.BreakerEvents{})
		if err != nil {
			panic(err) // the config has been validated
		}
		g.virtual = &virtualBreaker{breaker: breaker}
	}
	b, retries := g.virtual, retriesOnly(g.config)
	return func(ctx context.Context) (any, error) {
		var ticket resilience.Ticket
		refusal := &resilience.CallError{Why: resilience.WhyBreaker}
		allowed, outcome := false, resilience.Failed // also that of a panic
		settle := func() {
			if allowed {
				b.done(now, ticket, outcome)
			}
		}
		defer settle()
		v, err := resilience.DoIdempotent(ctx, retries, func(ctx context.Context) (v any, err error) {
			settle() // the previous attempt has failed
			if ticket, allowed = b.ask(now); !allowed {
				return nil, resilience.Mark(errBreakerOpen, resilience.Permanent)
			}
			refusal.Attempts++
			v, refusal.Err = work(ctx)
			return v, refusal.Err
		})
		switch e, _ := errors.AsType[*resilience.CallError](err); {
		case err == nil:
			outcome = resilience.OK
		case errors.Is(err, errBreakerOpen):
			err = refusal
		case e.Why == resilience.WhyPermanent:
			outcome = resilience.Ignored
		}
		return v, err
	}
}

// retriesOnly returns a guard for one call that retries as often as cfg, and never acts on elapsed
// time.
func retriesOnly(cfg resilience.GuardConfig) *resilience.Guard {
	const never = 24 * time.Hour
	c := resilience.DefaultGuard()
	c.Timeout, c.Breaker.ProbeDeadline, c.Breaker.SlowAfter, c.Breaker.OpenFor, c.Breaker.OpenMax = never, never, never, never, never
	c.Breaker.Consecutive, c.Budget.Reserve, c.Budget.BucketSpan = cfg.Breaker.Consecutive, 1000*1000, never
	c.Retry = resilience.Backoff{Base: 1, Cap: 1, Jitter: resilience.NoJitter, Attempts: cfg.Retry.Attempts, First: resilience.Now}
	g, err := resilience.NewGuard(c)
	if err != nil {
		panic(err) // cfg has been validated
	}
	return g
}
