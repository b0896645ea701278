package sim

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/supervision"
)

// ExchangeMessage is the message type of the Exchange actor. Use an Entrance to send one.
type ExchangeMessage struct {
	in   Input
	done func(error) // receives the result of an Arm or Operation
}

// exchangeBox has a single lane to keep each session's messages in order. When it is full, Port
// calls fail, so the client knows that the request was not delivered.
var exchangeBox = mailbox.One(8192, mailbox.Reject)

// Exchange runs the simulated exchange ([Venue]) as an actor, on a real or virtual clock. If the
// actor crashes between two inputs, it restarts with all its state, including sessions. If it
// crashes while processing an input, the state may be inconsistent and the restart fails with
// ErrTorn.
type Exchange struct {
	venue  *Venue
	ctx    *actors.Context[ExchangeMessage] // context of the message being handled
	opened bool
	over   bool             // the day has ended
	inside bool             // one of the actor's own handlers is running
	due    market.Timestamp // deadline of the current timer, or 0
	left   []SessionID      // sessions that logged on before Resume
	ends   func() bool      // see EndWhen
	first  Open             // see Inherit
}

// NewExchange returns an actor that runs core, the exchange's state machine. It does not spawn the
// actor. It overwrites out.Due and ignores out.Clock.
func NewExchange(core Core, out Outlets) *Exchange {
	x := &Exchange{}
	out.Due = x.arm
	if e, ok := core.(*Engine); ok {
		e.unrecorded = out.Ledger == nil && out.Line == nil
	}
	x.venue = NewVenue(core, out)
	return x
}

// NewPaperExchange returns a paper trading venue and an actor that runs the venue. Orders fill
// against recorded market data. The actor system must be deterministic (single-threaded), because
// other actors pass market data to the venue by direct calls.
func NewPaperExchange(cfg Config, latency time.Duration, out Outlets) (*Exchange, *Paper, error) {
	x := &Exchange{}
	out.Due = x.arm
	p, err := NewPaper(cfg, latency, out)
	if err != nil {
		return nil, nil, err
	}
	x.venue = p.Venue
	return x, p, nil
}

// ExchangeBox returns the mailbox configuration for spawning an Exchange.
func ExchangeBox() mailbox.Config { return exchangeBox }

// Child returns a permanent child spec for the exchange. The supervisor should allow restarts after
// a crash, but must not stop and restart a healthy exchange: stopping ends the trading day, and the
// next start fails with ErrShut.
func (x *Exchange) Child(name string) supervision.Child {
	c := supervision.DefaultChild(name, func(_ context.Context, b *supervision.StartContext) error {
		_, err := supervision.Spawn[ExchangeMessage](b, x, actors.WithBox(exchangeBox))
		return err
	})
	c.Drain = false // The sessions have stopped, so a queued order would trade without a report.
	return c
}

// Resume restores the state of an exchange whose process was killed, by replaying its input log.
// Call it before spawning the actor. The replay emits the audit log records and market data events
// again, but no replies to clients. All sessions start disconnected.
//
// The result over is true if the log shows that the trading day had ended. The exchange cannot be
// used if over is true or err is not nil.
func (x *Exchange) Resume(inputs iter.Seq2[Told, error]) (over bool, err error) {
	log := x.venue.out.Inputs
	x.venue.out.Inputs = nil
	defer func() { x.venue.out.Inputs = log }()
	for t, err := range inputs {
		if err == nil {
			err = x.venue.Handle(t.At, t.In)
		}
		if err != nil {
			return false, err
		}
		switch in := t.In.(type) {
		case Open:
			x.opened = true
		case Shut:
			x.over = true
		case Logon:
			if !slices.Contains(x.left, in.Session.ID) {
				x.left = append(x.left, in.Session.ID)
			}
		}
	}
	return x.over, nil
}

// Starting opens the trading day, or continues it after a restart.
func (x *Exchange) Starting(c *actors.Context[ExchangeMessage]) error {
	if err := x.venue.Err(); err != nil {
		return err
	}
	if x.over {
		return ErrShut
	}
	x.due = 0
	for _, id := range x.left {
		if err := x.do(c, Ended{id, "restart"}); err != nil {
			return err
		}
	}
	x.left = nil
	if x.opened {
		return x.do(c, Tick{})
	}
	x.opened = true
	return x.do(c, x.first)
}

// Receive applies one input to the simulated exchange. A failed write to the audit log stops the
// actor, because the exchange must not trade without recording it.
func (x *Exchange) Receive(c *actors.Context[ExchangeMessage], m ExchangeMessage) error {
	if _, tick := m.in.(Tick); tick {
		x.due = 0
	}
	if a, ok := m.in.(*arrival); ok && !x.venue.takesArrivals() {
		m.in = a.Received
	}
	err := x.do(c, m.in)
	if m.done != nil {
		m.done(errors.Join(err, x.venue.rejected))
	}
	return err
}

// Inherit sets the account state, such as positions, with which the exchange opens a new trading
// day. Call it before the exchange is spawned. It has no effect if a day is continued with
// [Exchange.Resume].
func (x *Exchange) Inherit(c *Carryover) { x.first.Carried = c }

// EndWhen sets the condition under which a normal stop of the Exchange actor also ends the trading
// day. By default, a normal stop always does. After EndWhen, the day ends only if the given
// function returns true; otherwise another process can resume the day. Call EndWhen before spawning
// the actor.
func (x *Exchange) EndWhen(asked func() bool) { x.ends = asked }

// Stopping ends the trading day, unless the actor failed or the EndWhen function returns false.
func (x *Exchange) Stopping(c *actors.Context[ExchangeMessage], r actors.Reason) error {
	if r.Abnormal() || x.venue.Err() != nil || x.ends != nil && !x.ends() {
		return nil
	}
	x.over = true
	return x.do(c, Shut{})
}

func (x *Exchange) do(c *actors.Context[ExchangeMessage], in Input) error {
	if err := c.Fence().Check(); err != nil && errors.Is(err, actors.ErrFenced) {
		return err
	}
	x.ctx, x.inside = c, true
	defer func() { x.inside = false }()
	return x.venue.Handle(x.now(), in)
}

// now reads the clock. After a pause, the actor's cached time could precede the arrival of the
// input, and the ledger would show an effect before its cause.
func (x *Exchange) now() market.Timestamp { return market.StampOf(x.ctx.Fresh()) }

// arm schedules the next Tick. It does nothing when called from a paper venue's feed sink. The sink
// only runs timers that were due, so at worst the existing timer fires early and schedules the
// next.
func (x *Exchange) arm(at market.Timestamp) {
	if at == x.due || !x.inside {
		return
	}
	x.due = at
	x.ctx.After("due", max(0, time.Duration(at-x.now())), ExchangeMessage{in: Tick{}})
}

// Entrance implements Port by sending messages to an Exchange actor. It is safe for concurrent use.
// An error guarantees that the input was not delivered.
type Entrance struct {
	to actors.Recipient[ExchangeMessage]
}

// NewEntrance returns a Port that sends to the given address. Use an address that stays valid
// across restarts, such as one from actors.Follow.
func NewEntrance(to actors.Recipient[ExchangeMessage]) *Entrance { return &Entrance{to: to} }

// Logon opens a session; see Port.
func (e *Entrance) Logon(s Session) error {
	if s.Send == nil {
		return fmt.Errorf("logon of %q: Session.Send is nil", s.ID)
	}
	return e.to.Tell(ExchangeMessage{in: Logon{s}})
}

// Receive submits a request; see Port.
func (e *Entrance) Receive(id SessionID, r Request) error {
	a := arrivals.Next()
	a.Session = id
	a.Request = r
	return e.to.Tell(ExchangeMessage{in: a})
}

// Logout ends a session; see Port.
func (e *Entrance) Logout(id SessionID, why string) error {
	return e.to.Tell(ExchangeMessage{in: Ended{id, why}})
}

// Arm asynchronously replaces the set of faults that the exchange injects; see the [Arm] type. If
// done is not nil, the Exchange actor calls done with the result. The done callback must not block.
// It is not called if Arm returns an error or if the exchange stops first.
func (e *Entrance) Arm(faults []Fault, done func(error)) error {
	return e.to.Tell(ExchangeMessage{in: Arm{slices.Clone(faults)}, done: done})
}

// Operate asynchronously applies an exchange operator's action, such as a halt or a trade bust. The
// done callback receives the result, as in [Entrance.Arm].
func (e *Entrance) Operate(op Operation, done func(error)) error {
	return e.to.Tell(ExchangeMessage{in: op, done: done})
}
