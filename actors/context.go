package actors

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/failshut/failshut/mailbox"
)

// Context gives a handler access to its actor. It is valid only during Starting, Receive and
// Stopping, on the calling goroutine. Later use panics in a test binary; in other builds it has no
// effect and is reported to Events.OutOfTurn. Use from another goroutine while a handler is running
// is not detected.
//
// Self, Name, Epoch, Fence, System and Context may be called at any time.
type Context[M any] struct {
	cell *cell
	port *port[M]
	ops  typedOps[M]
}

// mayAct reports whether the actor is running. It does not check which goroutine is calling.
func (c *Context[M]) mayAct() bool { return c.cell.mayAct() }

func (c *cell) mayAct() bool {
	if c.hasTurn() {
		return true
	}
	c.sys.hooks.outOfTurn(&c.sys.events, c.life.class)
	if testing.Testing() {
		panic(fmt.Sprintf("actors: the Context of %s#%d is used outside its handler", c.life.name, c.life.epoch))
	}
	return false
}

// Self returns a reference for sending messages to this actor. It stops working when the actor ends
// or restarts.
func (c *Context[M]) Self() Ref[M] { return Ref[M]{port: c.port} }

// Name returns the actor's name.
func (c *Context[M]) Name() Name { return c.cell.life.name }

// Epoch returns the number of the actor's current run, which increases with each restart.
func (c *Context[M]) Epoch() Epoch { return c.cell.life.epoch }

// Fence returns a guard whose Check method fails until this actor is ready, and again once it has
// ended or been replaced. Check it before any external side effect, such as sending an order.
func (c *Context[M]) Fence() Fence { return c.cell.life.Fence() }

// System returns the system that runs the actor.
func (c *Context[M]) System() *System { return c.cell.sys }

// Now returns the current time, cached for each batch of messages. It lags by about 100
// microseconds at most, plus the time spent on the current message.
func (c *Context[M]) Now() time.Time {
	if v := c.cell.sys.virtual; v != nil {
		return v.Now()
	}
	if !c.mayAct() {
		return c.cell.sys.clock.Now()
	}
	return c.cell.time()
}

// Fresh reads the clock, bypassing the cache used by Now.
func (c *Context[M]) Fresh() time.Time { return c.cell.sys.clock.Now() }

// Instant returns the time of [Context.Now] in nanoseconds on the system's monotonic clock.
func (c *Context[M]) Instant() int64 {
	if v := c.cell.sys.virtual; v != nil {
		return v.instant()
	}
	return c.cell.exactInstant()
}

// Coalesced describes the older updates, such as quotes for the same instrument, that the current
// message replaced while they were still queued.
func (c *Context[M]) Coalesced() mailbox.Coalesced {
	if !c.mayAct() {
		return mailbox.Coalesced{}
	}
	return c.cell.body.coalesced()
}

// Context returns a context that is cancelled when the actor is asked to stop or ends.
func (c *Context[M]) Context() context.Context { return c.cell.life.ctx }

// Log returns a logger with the actor's name and run number ([Epoch]) as attributes.
func (c *Context[M]) Log() *slog.Logger {
	if c.cell.log == nil {
		c.cell.log = c.cell.life.logger()
	}
	return c.cell.log
}

func (l *Life) logger() *slog.Logger {
	return l.sys.log.With(slog.String("actor", string(l.name)), slog.Uint64("epoch", uint64(l.epoch)))
}

// After delivers m to this actor once, after d. It replaces any timer with the same key, which must
// be comparable. Timer messages need no mailbox capacity: they are delivered ahead of queued
// messages of the same priority but after those of higher priority. A cancelled or replaced timer
// is never delivered, and all timers stop when the actor ends.
//
// If a timer is due again before any message that it overtook was delivered, it waits for as many
// messages of its own or lower priority as are queued then.
func (c *Context[M]) After(key any, d time.Duration, m M) {
	if c.mayAct() {
		c.ops.setTimer(key, d, 0, m)
	}
}

// Every is like After but repeats every d. If the previous tick is still undelivered, the new one
// is skipped and reported to Events.TimerMissed. Every does nothing unless d is positive.
func (c *Context[M]) Every(key any, d time.Duration, m M) {
	if d > 0 && c.mayAct() {
		c.ops.setTimer(key, d, d, m)
	}
}

// Cancel removes the timer with the given key, even if it is already due, and reports whether it
// existed.
func (c *Context[M]) Cancel(key any) bool { return c.mayAct() && c.cell.body.cancelTimer(key) }

// Beat tells the watchdog that a long message handler is still making progress.
func (c *Context[M]) Beat() { c.cell.moves.Add(1) }
