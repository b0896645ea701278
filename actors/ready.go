package actors

import (
	"context"
	"fmt"
)

// SpawnReady starts an actor like [Spawn] and waits until it accepts messages, which is after its
// Starting method has returned nil. It drives a deterministic system itself. It must not be called
// from a handler or a worker function, and returns ErrInActor if ctx belongs to an actor.
//
// If the actor ends first, the error wraps an [ErrDown] and the error or panic of Starting. If ctx
// ends first, SpawnReady asks the actor to stop and returns the cause. If sp.Life is set, call
// [Life.Open] beforehand.
func SpawnReady[M any](ctx context.Context, s *System, sp Spec[M]) (Ref[M], error) {
	if ctx.Value(insideKey{}) != nil {
		return Ref[M]{}, ErrInActor
	}
	if ctx.Err() != nil {
		return Ref[M]{}, context.Cause(ctx)
	}
	ref, err := Spawn(s, sp)
	if err == nil {
		err = ref.watched().awaitOpen(ctx)
	}
	if err != nil {
		return Ref[M]{}, err
	}
	return ref, nil
}

// Admit is like [Life.Open], but an actor that has been spawned accepts messages at once, even if
// its Starting method has not returned. They wait in its mailbox until then. A supervisor calls
// Admit before it reports that a child is ready.
func (l *Life) Admit() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open = true
	if c := l.actor; c != nil && c != l.retired && !l.ended && !c.open.Load() {
		c.body.resume()
		c.open.Store(true)
		c.admit()
	}
}

// noteRetired keeps Open and Admit from resuming the mailbox of c, which is about to be retired.
func (l *Life) noteRetired(c *cell) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.retired = c
}

// awaitOpen waits until the actor's mailbox opens or the actor ends.
func (c *cell) awaitOpen(ctx context.Context) error {
	opened := make(chan struct{})
	c.life.mu.Lock()
	if c.open.Load() {
		c.life.mu.Unlock()
		return nil
	}
	c.opened = opened
	c.life.mu.Unlock()

	ended := make(chan Down, 1)
	defer c.onDown(func(d Down) { ended <- d })()
	var err error
	if c.sys.ordered != nil {
		err = c.sys.Drive(ctx, func() bool { return c.open.Load() || len(ended) > 0 })
		if err == nil && !c.open.Load() && len(ended) == 0 {
			err = ErrSuspended // nothing is left to run, so Life.Open was not called
		}
	}
	if err == nil {
		select {
		case <-opened:
		case d := <-ended:
			if !c.open.Load() {
				return c.startError(d)
			}
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
	}
	if c.open.Load() {
		return nil
	}
	c.life.Stop()
	return fmt.Errorf("actors: start %s: %w", c.life.name, err)
}

// startError explains why the actor ended before it accepted messages.
func (c *cell) startError(d Down) error {
	down := ErrDown{Name: d.Name, Epoch: d.Epoch, Reason: d.Reason}
	stillRunning := d.Reason == ReasonKilled || d.Reason == ReasonHung || d.Reason == ReasonAbandoned
	if stillRunning || c.err == nil { // a running actor may still write c.err
		return down
	}
	return fmt.Errorf("%w: %w", down, c.err)
}
