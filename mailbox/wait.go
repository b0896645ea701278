package mailbox

import (
	"context"
	"sync/atomic"
)

// Waiter receives the result of an offer that had to wait for room.
type Waiter interface {
	// Answer is called once, with the mailbox locked. It must only pass the result on and must not
	// call the mailbox.
	Answer(err error)
}

// channelWaiter is a Waiter backed by a channel of capacity 1.
type channelWaiter chan error

// Answer passes the result to OfferWait.
func (c channelWaiter) Answer(err error) { c <- err }

// Waiting is a handle to an offer that is waiting for room. It is valid only with the mailbox that
// returned it.
type Waiting[M any] struct {
	message    M
	waiter     Waiter
	lane       *lane[M]
	prev, next *Waiting[M]
	queued     bool // still in the waiter list
}

// waiters is a FIFO list of blocked offers.
type waiters[M any] struct {
	first, last *Waiting[M]
	n           *atomic.Int32 // points to lane.waits
}

func (ws *waiters[M]) add(w *Waiting[M]) {
	w.prev, w.queued = ws.last, true
	if ws.last == nil {
		ws.first = w
	} else {
		ws.last.next = w
	}
	ws.last = w
	ws.n.Add(1)
}

func (ws *waiters[M]) remove(w *Waiting[M]) {
	if w.prev == nil {
		ws.first = w.next
	} else {
		w.prev.next = w.next
	}
	if w.next == nil {
		ws.last = w.prev
	} else {
		w.next.prev = w.prev
	}
	w.prev, w.next, w.queued = nil, nil, false
	ws.n.Add(-1)
}

// OfferWait is like Offer but waits, in FIFO order, while the message's priority queue is full. It
// returns ErrPolicy unless that queue's overflow policy is Block. It can also return ErrSuspended,
// ErrClosed, ErrExpired or the cause of ctx. The consumer must not call it, because that can
// deadlock.
func (b *Box[M]) OfferWait(ctx context.Context, m M) error {
	answer := make(channelWaiter, 1)
	w, err := b.OfferLater(m, answer)
	if w == nil {
		return err
	}
	select {
	case err := <-answer:
		return err
	case <-ctx.Done():
	}
	if b.Withdraw(w) {
		return context.Cause(ctx)
	}
	return <-answer
}

// OfferLater is the asynchronous form of OfferWait. If it returns a nil Waiting, the error is the
// final result. Otherwise waiter receives the result, unless the offer is withdrawn first.
func (b *Box[M]) OfferLater(m M, waiter Waiter) (*Waiting[M], error) {
	return b.OfferLaterIn(b.laneOf(m), m, waiter)
}

// OfferLaterIn is like [Box.OfferLater] but adds the message to the given priority queue, instead
// of selecting one with the [ByLane] function.
func (b *Box[M]) OfferLaterIn(name Lane, m M, waiter Waiter) (*Waiting[M], error) {
	l := b.lane(name)
	b.mu.Lock()
	r := b.rejectReason(name, l, &m)
	if l != nil && l.policy != Block {
		r = Policing
	}
	if r == 0 {
		b.accept(name, l, &m)
		b.mu.Unlock()
		return nil, nil
	}
	if r == Full {
		w := &Waiting[M]{message: m, waiter: waiter, lane: l}
		l.waiting.add(w)
		b.admitWaiters(name, l) // the consumer may have freed a slot before seeing this waiter
		b.mu.Unlock()
		return w, nil
	}
	b.refuse(l, r)
	b.mu.Unlock()
	b.hooks.refused(b.class, name, r)
	return nil, errOf(r)
}

// Withdraw cancels a waiting offer. It returns false if the offer has already completed.
func (b *Box[M]) Withdraw(w *Waiting[M]) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !w.queued {
		return false
	}
	w.lane.waiting.remove(w)
	b.refuse(w.lane, Cancelled)
	return true
}

// Answered reports whether a waiting offer has completed or been withdrawn.
func (b *Box[M]) Answered(w *Waiting[M]) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return !w.queued
}

// admitWaiters gives free slots to blocked senders, oldest first. No wake-up is lost: the consumer
// updates taken before checking for waiters, and a waiter joins the list before rechecking for
// room.
func (b *Box[M]) admitWaiters(name Lane, l *lane[M]) {
	for w := l.waiting.first; w != nil && l.queued() < l.bound; w = l.waiting.first {
		l.waiting.remove(w)
		b.accept(name, l, &w.message)
		w.waiter.Answer(nil)
	}
}

func (b *Box[M]) releaseWaiters(r Reason) {
	for _, l := range b.lanes {
		if l == nil {
			continue
		}
		for l.waiting.first != nil {
			w := l.waiting.first
			l.waiting.remove(w)
			b.refuse(l, r)
			w.waiter.Answer(errOf(r))
		}
	}
}
