package actors

import (
	"time"

	"github.com/failshut/failshut/mailbox"
)

// deadlineOf returns the message's deadline, or 0 if it has none.
func deadlineOf[M any](e envelope[M]) int64 {
	if e.header == nil {
		return 0
	}
	return e.header.until
}

// TellBy is like Tell but attaches a deadline, at the cost of one allocation. It returns ErrExpired
// if the deadline has passed. A message that expires while queued becomes a dead letter. The
// deadline is ignored if it is zero, or if the message goes to one of the two highest-priority
// queues, [mailbox.Control] and [mailbox.Reports].
func (r Ref[M]) TellBy(m M, deadline time.Time) error {
	if r.port == nil {
		return ErrUnknown
	}
	if r.port.cell.barred.Load() {
		return r.port.cell.barrier()
	}
	return r.port.send(m, r.port.cell.dated(deadline))
}

// TellBy sends m with a deadline to the actor that currently runs under this name. See
// [Ref.TellBy].
func (a Address[M]) TellBy(m M, deadline time.Time) error {
	p, err := a.resolve()
	if err != nil {
		return err
	}
	return a.send(&m, p.cell.dated(deadline))
}

// dated returns a header with the deadline, or nil if it is zero.
func (c *cell) dated(deadline time.Time) *header {
	if deadline.IsZero() {
		return nil
	}
	return &header{until: max(c.sys.Instant(deadline), 1)}
}

// outdated reports whether a stashed message has expired.
func (in *incarnation[M]) outdated(item *mailbox.Item[envelope[M]]) bool {
	until := deadlineOf(item.Message)
	return until > 0 && item.Lane > mailbox.Reports && in.sys.Mono() >= until
}
