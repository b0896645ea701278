package actors

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/failshut/failshut/mailbox"
)

// asksMax limits an actor's open incoming requests and, separately, its outgoing ones.
const asksMax = 1024

// ErrDown is the result of a request whose receiver failed, stopped or was abandoned.
type ErrDown struct {
	Name   Name
	Epoch  Epoch
	Reason Reason
}

// Error returns the actor's name, epoch and exit reason.
func (e ErrDown) Error() string {
	return fmt.Sprintf("actors: %s#%d is down: %s", e.Name, e.Epoch, e.Reason)
}

// Request states. A single compare-and-swap decides the outcome.
const (
	requestOpen uint32 = iota
	requestReplied
	requestFailed
	requestCancelled // the caller stopped waiting
)

// request holds the state of an ask that is independent of its message and reply types.
type request struct {
	header
	callee *cell
	state  atomic.Uint32
	done   atomic.Bool // the result may be read
	kept   atomic.Bool
	err    error
	asker  asker
	links  [2]askLink // links in the receiver's and the caller's askList
	wait   timer
	bound  bool // wait is armed with an explicit deadline
	next   *request
	prev   *request
	counts bool // linked into askTimeouts
}

// asker is notified when a request completes. settled is called once, with no locks held.
type asker interface{ settled() }

// askLink is a link in an askList.
type askLink struct {
	prev, next *request
	in         bool
}

// askList holds an actor's open incoming or outgoing requests, oldest first.
type askList struct {
	mu    sync.Mutex
	first *request
	last  *request
	n     int
	down  error // if set, add returns this error
}

const (
	ofCallee = iota
	ofAsker
)

func (l *askList) add(q *request, side int) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.down != nil:
		return l.down
	case l.n >= asksMax:
		return ErrFull
	}
	p := &q.links[side]
	p.prev, p.in = l.last, true
	if l.last == nil {
		l.first = q
	} else {
		l.last.links[side].next = q
	}
	l.last = q
	l.n++
	return nil
}

func (l *askList) remove(q *request, side int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := &q.links[side]
	if !p.in {
		return
	}
	if p.prev == nil {
		l.first = p.next
	} else {
		p.prev.links[side].next = p.next
	}
	if p.next == nil {
		l.last = p.prev
	} else {
		p.next.links[side].prev = p.prev
	}
	*p = askLink{}
	l.n--
}

// refuse closes the list and returns the requests that it held.
func (l *askList) refuse(err error, side int) []*request {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.down == nil {
		l.down = err
	}
	left := make([]*request, 0, l.n)
	for q := l.first; q != nil; {
		p := &q.links[side]
		left = append(left, q)
		q = p.next
		*p = askLink{}
	}
	l.first, l.last, l.n = nil, nil, 0
	return left
}

// claim acquires the right to complete the request. On success, the caller sets the result and
// calls finish.
func (q *request) claim(to uint32) bool { return q.state.CompareAndSwap(requestOpen, to) }

func (q *request) finish() {
	q.forget()
	q.done.Store(true)
	q.asker.settled()
}

// settle fails the request unless it has already completed.
func (q *request) settle(err error) {
	if q.claim(requestFailed) {
		q.err = err
		q.finish()
	}
}

// giveUp cancels the request. It returns false if a result has been or is being set.
func (q *request) giveUp() bool {
	if !q.claim(requestCancelled) {
		return false
	}
	q.forget()
	return true
}

// forget removes the request from the receiver's list and cancels its timeout.
func (q *request) forget() {
	q.callee.asked.remove(q, ofCallee)
	q.callee.sys.askTimeouts.release(q)
}

// put arms the request's timeout and sends m. If it returns an error, no result will follow.
func put[M any](in *incarnation[M], q *request, m M, deadline int64) error {
	q.ask = q
	if err := in.asked.add(q, ofCallee); err != nil {
		q.giveUp()
		return err
	}
	in.sys.askTimeouts.wait(q, deadline)
	if q.state.Load() == requestCancelled { // the caller was killed concurrently
		q.forget()
		return ErrClosed
	}
	err := in.offer(in.laneOf(m), &envelope[M]{message: m, header: &q.header})
	if err == nil || !q.giveUp() {
		return nil // sent, or already failed with its own error
	}
	return in.refusal(err)
}

// failAsks fails all current and future requests to the actor with ErrDown.
func (c *cell) failAsks(r Reason) {
	down := ErrDown{Name: c.life.name, Epoch: c.life.epoch, Reason: r}
	for _, q := range c.asked.refuse(down, ofCallee) {
		q.settle(down)
	}
}

// dropped returns the error for a request whose message became a dead letter.
func (c *cell) dropped(r mailbox.Reason) error {
	switch r {
	case mailbox.Full, mailbox.Overflow:
		return ErrFull
	case mailbox.Expired:
		return ErrExpired
	case mailbox.Conflated, mailbox.Stale, mailbox.Poison:
		return ErrNoReply
	case mailbox.Stopped, mailbox.Shutdown:
		return ErrDown{Name: c.life.name, Epoch: c.life.epoch, Reason: ReasonShutdown}
	default:
		return ErrDown{Name: c.life.name, Epoch: c.life.epoch, Reason: ReasonAbandoned}
	}
}
