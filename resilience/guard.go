package resilience

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"
)

// GuardConfig configures a Guard. Start from DefaultGuard.
type GuardConfig struct {
	// Timeout limits each attempt. The caller's context limits the whole call.
	Timeout time.Duration
	// Permits limits concurrent attempts, from 1 to 4096. Further calls fail without waiting.
	Permits int
	Retry   Backoff
	Breaker BreakerConfig
	Budget  BudgetConfig
}

// DefaultGuard allows 64 concurrent calls, each with three attempts of up to 2 s and full jitter
// from 100 ms. It uses DefaultBudget and DefaultBreaker, with calls counted as slow from 2 s. If you
// raise Timeout, also raise Breaker.SlowAfter and Breaker.ProbeDeadline.
func DefaultGuard() GuardConfig {
	c := GuardConfig{
		Timeout: 2 * time.Second,
		Permits: 64,
		Retry:   Backoff{Base: 100 * time.Millisecond, Cap: 5 * time.Second, Jitter: Full, Attempts: 3, First: Now},
		Breaker: DefaultBreaker(),
		Budget:  DefaultBudget(),
	}
	c.Breaker.SlowAfter = c.Timeout
	return c
}

// Guard holds the policies that Do, DoIdempotent and HedgedRead apply to one dependency. Share it
// between all callers of that dependency: it is safe for concurrent use. The zero value rejects all
// calls.
type Guard struct {
	cfg     GuardConfig
	created time.Time

	mu       sync.Mutex
	breaker  *Breaker
	bulkhead *Bulkhead
	budget   *Budget
	hedge    Hedge
}

// NewGuard returns a Guard, or an error listing every invalid setting.
func NewGuard(c GuardConfig) (*Guard, error) {
	var timeoutErr error
	if c.Timeout <= 0 || c.Timeout > c.Breaker.ProbeDeadline {
		// A probe that outlasts its deadline counts as failed, so the breaker might never close.
		timeoutErr = fmt.Errorf("timeout = %v, want more than 0 and at most the circuit breaker's deadline for trial calls, %v",
			c.Timeout, c.Breaker.ProbeDeadline)
	}
	breaker, breakerErr := NewBreaker(c.Breaker, globalSource{}, BreakerEvents{})
	bulkhead, bulkheadErr := NewBulkhead(BulkheadConfig{Permits: c.Permits})
	budget, budgetErr := NewBudget(c.Budget)
	if err := errors.Join(timeoutErr, c.Retry.Validate(), breakerErr, bulkheadErr, budgetErr); err != nil {
		return nil, fmt.Errorf("guard: %w", err)
	}
	return &Guard{cfg: c, created: time.Now(), breaker: breaker, bulkhead: bulkhead, budget: budget}, nil
}

// globalSource is safe for concurrent use and seeded differently in each process.
type globalSource struct{}

func (globalSource) Uint64() uint64 { return rand.Uint64() }

func (g *Guard) now() Instant { return Instant(time.Since(g.created)) }

// deadline returns the deadline of ctx, or Never.
func (g *Guard) deadline(ctx context.Context) Instant {
	if d, ok := ctx.Deadline(); ok {
		return Instant(d.Sub(g.created))
	}
	return Never
}

// sleepUntil waits until at and reports whether ctx is still active.
func (g *Guard) sleepUntil(ctx context.Context, at Instant) bool {
	if d := at.Sub(g.now()); d > 0 {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}

// admission is the right to make one attempt. It must be passed to finish.
type admission struct {
	permit Permit
	ticket Ticket
}

// admit asks the bulkhead, the breaker and the budget for an attempt. If one refuses, nothing is
// taken from the others and the reason is not empty.
func (g *Guard) admit(retry bool) (admission, Why) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := g.now()
	if retry && g.budget.Tokens(now) < retryCosts {
		return admission{}, WhyBudget
	}
	permit, err := g.bulkhead.Acquire(now, Owner{})
	if err != nil {
		return admission{}, WhyBulkhead
	}
	ticket, verdict := g.breaker.Ask(now)
	switch {
	case verdict.Pass == Refused:
		g.bulkhead.Release(permit)
		return admission{}, WhyBreaker
	case retry:
		g.budget.Withdraw(now)
	default:
		g.budget.Deposit(now)
	}
	return admission{permit, ticket}, ""
}

func (g *Guard) finish(a admission, o Outcome, h Hint) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := g.now()
	g.bulkhead.Release(a.permit)
	g.breaker.Done(now, a.ticket, o)
	g.breaker.Learn(now, h)
}
