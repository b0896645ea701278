package risk

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/supervision"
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

// HolderName is the name under which the [Holder], the actor that renews the node's right to trade,
// appears in the supervisor returned by [Spec].
const HolderName = "holder"

// HolderOptions configures how [StartHolder] and [Spec] run the [Holder], which renews the node's
// right to trade.
type HolderOptions struct {
	// Log returns the replicated log, after its snapshot has been restored into the engine's
	// Machine. It is called on every start of the holder, and an error fails that start.
	Log func() (Log, error)
	// Build describes the node's build and configuration. It is recorded in the replicated log.
	Build string
	// Boot returns the nanoseconds since system boot, including suspended time. Leave it nil if no
	// such clock exists or time is virtual.
	Boot func() int64
	// CheckConfig, if not nil, prevents trading on nodes whose configuration differs from the
	// cluster's.
	CheckConfig ConfigCheck
	// Additions, if not nil, is called after each call of CheckConfig. It must not block.
	Additions func() *Additions
	// Members, if not nil, returns the ID of every member of the cluster, running or not. It must not
	// block. [SetParams] and [Duty.With] work only once each member has run a release that supports them.
	Members func() []string
}

// StartHolder returns the function with which a supervisor starts the [Holder], the actor that
// renews the node's right to trade. Use it in a [supervision.Child] whose Class is
// [supervision.RiskClass]. The child reports ready as soon as the replicated risk state is
// restored, without waiting for a leader or for trading to open.
func StartHolder(e *Engine, o HolderOptions) supervision.StartFunc {
	return func(_ context.Context, b *supervision.StartContext) error {
		if o.Log == nil {
			return fmt.Errorf("%w: HolderOptions.Log is nil", ErrInvalid)
		}
		log, err := o.Log()
		if err != nil {
			return fmt.Errorf("get the replicated risk log to request a trading lease: %w", err)
		}
		h := NewHolder(e, log, o.Build)
		h.config.check, h.config.nextAdditions, h.members = o.CheckConfig, o.Additions, o.Members
		a, err := NewActor(b.System(), h, o.Boot)
		if err != nil {
			return err
		}
		ref, err := supervision.Spawn[Message](b, a, actors.WithBox(HolderBox()), actors.WithLane(LaneOf))
		if err != nil {
			return err
		}
		b.Run(func(ctx context.Context, out actors.Outside) error { return a.Propose(ctx, out, ref) })
		supervision.WhenUp[Message](b, Wake{}) // pick up state reported while the mailbox was suspended
		return b.Ready(supervision.CaughtUp)
	}
}

// Spec returns the specification of a supervisor whose only child runs the [Holder], which renews
// the node's right to trade. It uses the rest_for_one restart strategy. The caller may change the
// default restart limit, backoff and timeouts.
//
// Deprecated: Use [StartHolder] in a child of your own supervisor.
func Spec(e *Engine, o HolderOptions) supervision.Spec {
	holder := supervision.DefaultChild(HolderName, StartHolder(e, o))
	holder.Class = supervision.RiskClass
	holder.Drain = false // A queued permission must not open a gate of a stopping node.
	s := supervision.DefaultSpec("risk", holder)
	s.Strategy = supervision.RestForOne
	return s
}

// LaneOf returns the priority queue that m uses in the mailbox of the [Holder]. State changes and
// lease renewals have the highest priority, followed by results, operator requests and wake-ups.
func LaneOf(m Message) mailbox.Lane {
	switch m.(type) {
	case Stop, Tripped, Journal, Session, Leading, Renew, Tick:
		return mailbox.Control
	case Reconciled, proposed:
		return mailbox.Reports
	case Reset, SetLimit, SetParams, writeRecord, withdrawAll, Fence:
		return mailbox.Commands
	case Wake:
		return mailbox.Data
	}
	return mailbox.Data
}

// HolderBox returns the mailbox configuration for the actor that renews the node's right to trade
// (see [Holder]). When a queue is full, senders of replicated log results wait, and other messages
// are rejected.
func HolderBox() mailbox.Config {
	return mailbox.Config{Class: "risk", Lanes: [4]mailbox.LaneConfig{
		{Cap: 1024, Policy: mailbox.Reject},
		{Cap: proposalsBound, Policy: mailbox.Block},
		{Cap: 256, Policy: mailbox.Reject},
		{Cap: 64, Policy: mailbox.Reject},
	}}
}
