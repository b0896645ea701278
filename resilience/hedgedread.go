package resilience

import "context"

// HedgedRead is like DoIdempotent, but if an attempt is slower than 95 % of g's recent reads it calls
// read again on another goroutine. A success cancels the other call, and HedgedRead returns when
// both have returned. read must have no side effects and be safe for concurrent use.
//
// Hedging starts after 20 successful reads; see Hedge. A hedge needs a closed breaker, a bulkhead
// permit and one retry from the budget. The pair shares one timeout and counts once in the breaker.
func HedgedRead[T any](ctx context.Context, g *Guard, read func(context.Context) (T, error)) (T, error) {
	return DoIdempotent(ctx, g, func(ctx context.Context) (T, error) {
		began := g.now()
		g.mu.Lock()
		h := g.hedge.Begin(began, ReferenceRead{})
		g.mu.Unlock()
		v, err := readPair(ctx, g, &h, read)
		if err == nil {
			g.mu.Lock()
			g.hedge.Answered(&h, g.now().Sub(began))
			g.mu.Unlock()
		}
		return v, err
	})
}

// readPair calls read, and calls it again at h.At if the first call is still running. If both fail,
// it returns the error of the first.
func readPair[T any](ctx context.Context, g *Guard, h *Hedged, read func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithCancel(ctx)
	firstRunning, firstDone := context.WithCancel(ctx)
	second := make(chan T, 1) // receives the hedge's value if it succeeds, and is then closed
	defer func() {
		cancel()
		for range second {
		}
	}()
	go func() {
		defer close(second)
		if !g.sleepUntil(firstRunning, h.At) {
			return
		}
		permit, ok := g.admitHedge(h)
		if !ok {
			return
		}
		defer g.finishHedge(permit)
		if v, err := read(ctx); err == nil {
			second <- v
			cancel()
		}
	}()

	v, err := read(ctx)
	firstDone()
	if err != nil {
		if v, ok := <-second; ok {
			return v, nil
		}
	}
	return v, err
}

func (g *Guard) admitHedge(h *Hedged) (Permit, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := g.now()
	if state, _ := g.breaker.Look(now); state != BreakerClosed {
		return Permit{}, false
	}
	permit, err := g.bulkhead.Acquire(now, Owner{})
	if err != nil {
		return Permit{}, false
	}
	if !g.hedge.Extra(now, h, g.budget) {
		g.bulkhead.Release(permit)
		return Permit{}, false
	}
	return permit, true
}

func (g *Guard) finishHedge(p Permit) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.bulkhead.Release(p)
}
