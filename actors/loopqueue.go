package actors

import "sync/atomic"

// loopQueue is a lock-free, multi-producer, single-consumer FIFO run queue. Producers push onto a
// stack, which the consumer takes whole and reverses. Links are stored in the cells, so it never
// allocates.
type loopQueue struct {
	pushed atomic.Pointer[cell] // newest first
	ready  *cell                // oldest first; owned by the consumer
}

func (q *loopQueue) push(c *cell) {
	for {
		newest := q.pushed.Load()
		c.behind = newest
		if q.pushed.CompareAndSwap(newest, c) {
			return
		}
	}
}

// pop removes the oldest cell, or returns nil if the queue is empty.
func (q *loopQueue) pop() *cell {
	if q.ready == nil && q.pushed.Load() != nil {
		for c := q.pushed.Swap(nil); c != nil; {
			older := c.behind
			c.behind, q.ready = q.ready, c
			c = older
		}
	}
	c := q.ready
	if c != nil {
		q.ready, c.behind = c.behind, nil
	}
	return c
}

// hasPushed reports whether a cell was pushed since the consumer last took the stack.
func (q *loopQueue) hasPushed() bool { return q.pushed.Load() != nil }
