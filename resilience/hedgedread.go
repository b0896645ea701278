package resilience

import "context"

// HedgedRead is like DoIdempotent, but calls read a second time, on another goroutine, if an
// attempt is slower than 95% of g's recent reads. A success or a Permanent error cancels the other
// call, and HedgedRead returns when both have returned. read must have no side effects and be safe
// for concurrent use.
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
// it returns the error that restricts retries more. A panic of either call reaches the caller.
func readPair[T any](ctx context.Context, g *Guard, h *Hedged, read func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithCancel(ctx)
	firstRunning, firstDone := context.WithCancel(ctx)
	var second struct { // the hedge's result; read it only after secondDone is closed
		returned bool
		v        T
		err      error
		panicked any
	}
	secondDone := make(chan struct{})
	defer func() {
		cancel()
		<-secondDone
		if second.panicked != nil {
			panic(second.panicked)
		}
	}()
	go func() {
		defer close(secondDone)
		if !g.sleepUntil(firstRunning, h.At) {
			return
		}
		permit, ok := g.admitHedge(h)
		if !ok {
			return
		}
		defer g.finishHedge(permit)
		defer func() {
			if second.panicked = recover(); second.err == nil || isPermanent(second.err) {
				cancel()
			}
		}()
		second.v, second.err = read(ctx)
		second.returned = true
	}()

	v, err := read(ctx)
	firstDone()
	if err == nil || isPermanent(err) {
		return v, err
	}
	<-secondDone
	if second.returned && (second.err == nil || isPermanent(second.err) || retryHint(second.err).After > retryHint(err).After) {
		return second.v, second.err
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
