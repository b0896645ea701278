package actors

import (
	"context"
	"fmt"
	"sync"
)

// Pipe is a bounded queue that carries values from message handlers to one worker function started
// by [Life.Run]. Create it with NewPipe. Offer is safe for concurrent use.
type Pipe[T any] struct {
	mu      sync.Mutex
	buf     []T
	head, n int
	reader  *work // the Run function blocked in Next
}

// NewPipe creates a pipe with the given capacity. It returns ErrConfig if capacity is less than 1.
func NewPipe[T any](_ *System, capacity int) (*Pipe[T], error) {
	if capacity < 1 {
		return nil, fmt.Errorf("%w: pipe capacity = %d, want at least 1", ErrConfig, capacity)
	}
	return &Pipe[T]{buf: make([]T, capacity)}, nil
}

// Offer appends v or returns ErrFull. It never blocks or allocates.
func (p *Pipe[T]) Offer(v T) error {
	p.mu.Lock()
	if p.n == len(p.buf) {
		p.mu.Unlock()
		return ErrFull
	}
	p.buf[(p.head+p.n)%len(p.buf)] = v
	p.n++
	w := p.reader
	p.reader = nil
	p.mu.Unlock()
	if w != nil {
		w.wake()
	}
	return nil
}

// Len returns the number of queued values.
func (p *Pipe[T]) Len() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.n
}

// Next returns the oldest value, waiting if the pipe is empty. The wait can end with the cause of
// ctx or ErrFenced. Queued values are returned even after ctx ends, so the reader can drain the
// pipe. Each value read counts as a heartbeat for the reader's watchdog. Only one worker function
// may read at a time.
func (p *Pipe[T]) Next(ctx context.Context, out Outside) (T, error) {
	var none T
	if out.w == nil {
		return none, ErrInActor
	}
	for {
		p.mu.Lock()
		if p.n > 0 {
			v := p.buf[p.head]
			p.buf[p.head] = none
			p.head = (p.head + 1) % len(p.buf)
			p.n--
			p.mu.Unlock()
			out.Beat()
			return v, nil
		}
		p.reader = out.w
		p.mu.Unlock()
		if err := out.w.park(ctx); err != nil {
			return none, err
		}
	}
}
