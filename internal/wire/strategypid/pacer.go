package strategypid

import (
	"context"
	"sync"
	"time"
)

// A program may use one second of budget each second, over all its connections. These costs allow
// 10,000 messages, 10 MiB or 10 connections.
const (
	messageCost    = 100 * time.Microsecond // also the cost of each KiB, and of a batch
	connectionCost = 100 * time.Millisecond
	burst          = 500 * time.Millisecond
)

// pacer limits the processor time that a program can take from trading. A program that exceeds its
// rate is not read for a while, so its backlog stays in its own memory.
type pacer struct {
	mu   sync.Mutex
	paid time.Time // when the costs so far are paid off
}

// charge adds a cost, and returns how long the caller must wait.
func (p *pacer) charge(now time.Time, cost time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.paid.Before(now) {
		p.paid = now
	}
	p.paid = p.paid.Add(cost)
	return max(0, p.paid.Sub(now)-burst)
}

// wait charges a cost and waits until it is within the rate. It fails if ctx has ended.
func (p *pacer) wait(ctx context.Context, cost time.Duration) error {
	if d := p.charge(time.Now(), cost); d > 0 {
		return sleep(ctx, d)
	}
	return context.Cause(ctx)
}

func (s *Server) pacerOf(program string) *pacer {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pacers[program] == nil {
		s.pacers[program] = &pacer{}
	}
	return s.pacers[program]
}
