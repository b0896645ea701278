package risk

import (
	"context"
	"errors"
	"time"

	"github.com/failshut/failshut/actors"
)

// proposalsBound limits the commands queued for the log. A command that does not fit is retried
// later.
const proposalsBound = 256

// Actor runs a [Holder], the component that renews the node's time-limited right to trade, in an
// actor system. Writing to the replicated log can block, so the message handler only queues
// commands, and [Actor.Propose] submits them from another goroutine.
type Actor struct {
	holder *Holder
	pipe   *actors.Pipe[Proposal]
	renew  time.Duration
	boot   func() int64
	first  []Message
}

// NewActor returns an actor that runs h, which renews the node's time-limited right to trade. The
// actor calls boot, if it is not nil, at each renewal to read the nanoseconds since system boot,
// including time spent suspended. It processes the messages in first at startup, before any from
// its mailbox.
func NewActor(sys *actors.System, h *Holder, boot func() int64, first ...Message) (*Actor, error) {
	pipe, err := actors.NewPipe[Proposal](sys, proposalsBound)
	if err != nil {
		return nil, err
	}
	return &Actor{holder: h, pipe: pipe, renew: h.engine.cfg.Permission.Renew, boot: boot, first: first}, nil
}

// ReadingOf converts a time taken from sys into a wall and monotonic clock reading.
func ReadingOf(sys *actors.System, t time.Time) Reading {
	return Reading{Wall: t.UnixNano(), Mono: sys.Instant(t)}
}

// Starting directs the risk engine's messages to this actor and starts the timer that renews the
// node's right to trade.
func (a *Actor) Starting(c *actors.Context[Message]) error {
	self := actors.Follow[Message](c.System(), c.Name())
	a.holder.engine.Post(self.Tell)
	c.Every("renew", a.renew, Renew{})
	for _, m := range append(a.first, Message(Renew{})) {
		if err := a.Receive(c, m); err != nil {
			return err
		}
	}
	return nil
}

// Receive passes m to the [Holder], which renews the node's right to trade, and queues the
// resulting commands for submission to the replicated log.
func (a *Actor) Receive(c *actors.Context[Message], m Message) error {
	now := ReadingOf(c.System(), c.Now())
	if _, ok := m.(Renew); ok {
		m = a.tick(c.System())
	}
	for _, p := range a.holder.Step(now, m) {
		if err := a.pipe.Offer(p); err != nil {
			a.holder.lost(p)
		}
	}
	if wait := a.holder.Wait(); wait > 0 {
		c.After("due", wait, Wake{})
	} else {
		c.Cancel("due")
	}
	return nil
}

// tick reads the three clocks together. Any delay between the readings looks like a clock jump, so
// it does not use the time cached for the turn, and it retries if the thread was descheduled.
func (a *Actor) tick(sys *actors.System) (t Tick) {
	for range 3 {
		before := sys.Mono()
		t.Reading = ReadingOf(sys, sys.Now())
		if a.boot != nil {
			t.Boot = a.boot()
		}
		if sys.Mono()-before < int64(time.Millisecond) {
			break
		}
	}
	return t
}

// Stopping blocks new orders on every account. It does so whether the actor is shutting down or has
// failed.
func (a *Actor) Stopping(c *actors.Context[Message], _ actors.Reason) error {
	a.holder.Close(ReadingOf(c.System(), c.Now()))
	return nil
}

// Propose submits queued commands to the replicated log one at a time and sends each outcome back
// to the actor, whose address is given by self. It returns nil when ctx is cancelled.
func (a *Actor) Propose(ctx context.Context, out actors.Outside, self actors.Recipient[Message]) error {
	for {
		p, err := a.pipe.Next(ctx, out)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		index, err := a.holder.log.Propose(ctx, p.Command)
		if err := deliverOutcome(ctx, out, self, p.Done(index, err)); err != nil {
			return err
		}
	}
}

// deliverOutcome sends m to the holder, retrying while its mailbox is full or suspended. A dropped
// outcome would leave its proposal pending forever.
func deliverOutcome(ctx context.Context, out actors.Outside, self actors.Recipient[Message], m Message) error {
	for {
		err := self.Tell(m)
		if !errors.Is(err, actors.ErrFull) && !errors.Is(err, actors.ErrSuspended) {
			return nil // delivered, or the holder has stopped
		}
		if err := out.Until(ctx, out.Now().Add(time.Millisecond)); err != nil {
			if ctx.Err() != nil {
				return nil
			}
			return err
		}
	}
}
