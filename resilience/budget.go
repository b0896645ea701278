package resilience

import (
	"errors"
	"fmt"
	"time"
)

// BudgetConfig configures a retry budget. Amounts are in thousandths of a retry.
type BudgetConfig struct {
	// Deposit is earned by each first attempt. Reserve is a fixed extra allowance per window.
	Deposit, Reserve int
	// Deposits and withdrawals expire after Buckets × BucketSpan.
	Buckets    int
	BucketSpan time.Duration
}

// DefaultBudget allows one retry per five first attempts, plus three retries per ten seconds.
func DefaultBudget() BudgetConfig {
	return BudgetConfig{Deposit: 200, Reserve: 3000, Buckets: 10, BucketSpan: time.Second}
}

// retryCosts is the price of a retry in thousandths.
const retryCosts = 1000

// Validate returns an error listing every invalid setting, or nil.
func (c BudgetConfig) Validate() error {
	var errs []error
	if c.Deposit < 0 || c.Deposit > 10*retryCosts {
		errs = append(errs, fmt.Errorf("deposit = %d, want 0 to %d (retries allowed per 1,000 calls)", c.Deposit, 10*retryCosts))
	}
	if c.Reserve < 0 || c.Reserve > 1000*retryCosts {
		errs = append(errs, fmt.Errorf("reserve = %d, want 0 to %d (retries that are always allowed, in thousandths)", c.Reserve, 1000*retryCosts))
	}
	if c.Buckets < 1 || c.Buckets > windowMax || c.BucketSpan <= 0 {
		errs = append(errs, fmt.Errorf("the sliding window has %d buckets of %v, want 1 to %d buckets with a positive span", c.Buckets, c.BucketSpan, windowMax))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("budget: %w", err)
	}
	return nil
}

// Budget limits the retries to a dependency to a fraction of first attempts. It counts retries made
// rather than retries in flight, so it also works when calls fail instantly.
//
// It is not safe for concurrent use: route all callers through one owner. Do not apply it to
// cancels, kill switches or heartbeats. The zero value allows no retries.
type Budget struct {
	monotonic
	cfg     BudgetConfig
	buckets []int64 // deposits minus withdrawals
	ring    ring
	total   int64
}

// NewBudget returns a budget whose balance is c.Reserve, or an error if c is invalid.
func NewBudget(c BudgetConfig) (*Budget, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	return &Budget{cfg: c, buckets: make([]int64, c.Buckets), ring: newRing(c.BucketSpan)}, nil
}

// Deposit records a first attempt at a call, which earns credit for later retries.
func (g *Budget) Deposit(now Instant) {
	if g.buckets != nil {
		g.book(now, int64(g.cfg.Deposit))
	}
}

// Withdraw takes the cost of one retry or hedged request from the retry budget. It returns false if
// the balance is too low.
func (g *Budget) Withdraw(now Instant) bool {
	if g.Tokens(now) < retryCosts {
		return false
	}
	g.book(now, -retryCosts)
	return true
}

// Refund reverses a Withdraw for a retry that was not made.
func (g *Budget) Refund(now Instant) {
	if g.buckets != nil {
		g.book(now, retryCosts)
	}
}

// Tokens returns the retry budget's balance in thousandths of a retry. It can be negative, because
// the credit earned by first attempts expires sooner than the cost of the retries that used it.
func (g *Budget) Tokens(now Instant) int64 {
	if g.buckets == nil {
		return 0
	}
	g.roll(g.see(now))
	return int64(g.cfg.Reserve) + g.total
}

func (g *Budget) book(now Instant, n int64) {
	g.roll(g.see(now))
	g.buckets[g.ring.at] += n
	g.total += n
}

func (g *Budget) roll(now Instant) {
	if now < g.ring.ends {
		return
	}
	for range g.ring.turn(now, len(g.buckets)) {
		b := &g.buckets[g.ring.step(len(g.buckets))]
		g.total -= *b
		*b = 0
	}
}
