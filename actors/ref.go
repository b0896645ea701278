package actors

import (
	"context"
	"errors"

	"github.com/failshut/failshut/mailbox"
)

// Ref is a comparable reference to one run of an actor. It does not follow restarts; use an Address
// for that. Sending to the zero Ref returns ErrUnknown.
type Ref[M any] struct{ port *port[M] }

// Tell queues m in the actor's mailbox. It never blocks or allocates and is safe for concurrent
// use, including from the actor's own handler. It returns:
//   - ErrFull if the mailbox queue for m is at capacity
//   - ErrSuspended while the actor is starting
//   - ErrClosed while it is stopping
//   - ErrFenced once it has ended or was abandoned
//   - ErrGapped if a conflating mailbox recorded m as lost
//   - ErrUnknown for the zero Ref
func (r Ref[M]) Tell(m M) error {
	if r.port == nil {
		return ErrUnknown
	}
	if r.port.cell.barred.Load() {
		return r.port.cell.barrier()
	}
	return r.port.send(m, nil)
}

// TellAll sends the messages in order, stopping at the first error. It returns the number accepted
// and that error.
func (r Ref[M]) TellAll(ms ...M) (accepted int, err error) {
	for i, m := range ms {
		if err := r.Tell(m); err != nil {
			return i, err
		}
	}
	return len(ms), nil
}

// OfferWait sends m to the actor from a worker function, waiting while the mailbox is full. See the
// function [OfferWait] for the requirements and errors.
func (r Ref[M]) OfferWait(ctx context.Context, out Outside, m M) error {
	if p := r.port; p != nil && out.w != nil && !p.cell.barred.Load() {
		return p.sendWait(ctx, out.w, m)
	}
	_, err := r.resolve()
	return out.waitError(ctx, r.Name(), err)
}

// Name returns the actor's name, or "" for the zero Ref.
func (r Ref[M]) Name() Name {
	if r.port == nil {
		return ""
	}
	return r.port.cell.life.name
}

// Epoch returns the actor's run number, which increases with each restart, or 0 for the zero Ref.
func (r Ref[M]) Epoch() Epoch {
	if r.port == nil {
		return 0
	}
	return r.port.cell.life.epoch
}

// Open reports whether the actor has finished starting and opened its mailbox. It remains true
// after the actor ends.
func (r Ref[M]) Open() bool { return r.port != nil && r.port.cell.open.Load() }

func (r Ref[M]) resolve() (*port[M], error) {
	if r.port == nil {
		return nil, ErrUnknown
	}
	if r.port.cell.barred.Load() {
		return nil, r.port.cell.barrier()
	}
	return r.port, nil
}

// barrier returns the error for a send to an ended or draining actor.
func (c *cell) barrier() error {
	if c.over.Load() {
		return ErrFenced
	}
	return ErrClosed
}

// offer queues e and wakes the actor. It passes e by pointer where it can, because copies are most
// of the cost of a send.
func (in *incarnation[M]) offer(l mailbox.Lane, e *envelope[M]) error {
	var err error
	switch {
	case e.header != nil && e.header.until != 0:
		err = in.box.OfferBy(l, *e)
	case l == mailbox.Data && in.describer != nil:
		err = in.box.OfferDescribed(e, in.describer(e.message))
	case !in.box.TryOffer(l, e):
		err = in.box.OfferIn(l, *e)
	}
	if err != nil {
		return in.offerFailed(err)
	}
	in.kick()
	return nil
}

// offerFailed returns err. It wakes the actor on ErrGapped, because a gap message is then pending.
func (c *cell) offerFailed(err error) error {
	if errors.Is(err, ErrGapped) {
		c.kick()
	}
	return err
}

// refusal converts ErrClosed to ErrFenced once the actor has ended.
func (in *incarnation[M]) refusal(err error) error {
	if errors.Is(err, ErrClosed) && in.over.Load() {
		return ErrFenced
	}
	return err
}

// Address refers to an actor by name and follows it across restarts. It is comparable. Sending to
// the zero Address returns ErrUnknown.
type Address[M any] struct{ entry *entry }

// Follow returns the Address of a name. The actor need not exist yet.
func Follow[M any](s *System, n Name) Address[M] { return Address[M]{entry: s.entry(n)} }

// Tell sends m, without blocking, to the actor that currently runs under this name; see [Ref.Tell].
// It returns ErrUnknown if there is none, ErrSuspended during a start or restart, and ErrType if
// the actor accepts a different message type. Top-priority ([mailbox.Control]) messages are
// accepted during a supervised restart and delivered to the restarted actor.
func (a Address[M]) Tell(m M) error {
	p, err := a.resolve() // not send, which would copy m once more
	if err != nil {
		return err
	}
	if err = p.send(m, nil); err != nil {
		return a.retry(p, &m, nil, err)
	}
	return nil
}

func (a Address[M]) send(m *M, h *header) error {
	p, err := a.resolve()
	if err != nil {
		return err
	}
	if err = p.send(*m, h); err != nil {
		return a.retry(p, m, h, err)
	}
	return nil
}

// TellData is like Tell for a message of the conflating [mailbox.Data] lane, but avoids copies of a
// large message. It takes a pointer, which it does not keep, and the result of [Spec.Describe] for
// *m. To avoid an allocation, pass a pointer to a reused field instead of a local variable.
func (a Address[M]) TellData(m *M, d mailbox.Description) error {
	p, err := a.resolve()
	if err != nil {
		return err
	}
	if err = p.sendData(m, d); err != nil {
		return a.retry(p, m, nil, err)
	}
	return nil
}

// retry sends m again if p refused it with err because the incarnation has changed since the
// address was resolved.
func (a Address[M]) retry(p *port[M], m *M, h *header, err error) error {
	if !errors.Is(err, ErrFenced) && !errors.Is(err, ErrClosed) {
		return err
	}
	if next, _ := a.resolve(); next != nil && next != p {
		return next.send(*m, h)
	}
	return err
}

// OfferWait sends m to the actor from a worker function, waiting while the mailbox is full. See the
// function [OfferWait] for the requirements and errors.
func (a Address[M]) OfferWait(ctx context.Context, out Outside, m M) error {
	p, err := a.resolve()
	if err = out.waitError(ctx, a.Name(), err); err != nil {
		return err
	}
	return p.sendWait(ctx, out.w, m)
}

// Name returns the actor name, or "" for the zero Address.
func (a Address[M]) Name() Name {
	if a.entry == nil {
		return ""
	}
	return a.entry.name
}

// Ref returns a reference to the actor that currently runs under this name. It fails with the same
// errors as Tell.
func (a Address[M]) Ref() (Ref[M], error) {
	p, err := a.resolve()
	return Ref[M]{port: p}, err
}

func (a Address[M]) resolve() (*port[M], error) {
	if a.entry == nil {
		return nil, ErrUnknown
	}
	t := a.entry.target.Load()
	if t.err != nil && a.entry.forgotten.Load() {
		now := a.entry.present()
		if now == nil {
			return nil, ErrUnknown
		}
		t = now.target.Load()
	}
	if t.err != nil {
		return nil, t.err
	}
	p, ok := t.to.(*port[M])
	if !ok {
		return nil, ErrType
	}
	if p.cell.lastQueue.Load() && !p.cell.over.Load() { // an ended actor's mailbox may still accept Control
		return nil, ErrClosed
	}
	return p, nil
}

// Recipient is a Ref or Address that accepts messages of type M.
type Recipient[M any] interface {
	Tell(m M) error
	Name() Name
	resolve() (*port[M], error)
}
