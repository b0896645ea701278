package async

import (
	"context"
	"reflect"
	"sync"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/strategy/internal/codec"
	"github.com/failshut/failshut/strategy/internal/goroutine"
)

// Inbox is the queue of one run's arrivals. It is outside the mailbox, so that a flood of messages
// causes no gap in market data, and the reverse.
type Inbox struct {
	// Constant after creation.
	wake     func() error    // see Actor.Link
	run      context.Context // ends with the run
	recorded bool
	clock    func() int64 // monotonic

	childHandlers sync.Map       // goroutine ID to the *childRun whose handler it is running
	muted         goroutine.Mark // for messages to an Address
	relay         relay

	mu        sync.Mutex
	queue     []*Arrival         // oldest first
	queued    [OfOutside + 1]int // the number in queue, by kind
	announced bool               // wake has succeeded, and the actor has not called count since
	closed    bool
}

// encode sets a.Data from a.Value, which is of type t, and a.Err, if the run is recorded.
func (b *Inbox) encode(a *Arrival, t reflect.Type) {
	if b.recorded {
		a.Data = codec.Encode(t, a.Value, a.Err)
	}
}

// put queues a without blocking, or returns actors.ErrFull or actors.ErrFenced. It is safe for
// concurrent use.
func (b *Inbox) put(a *Arrival) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.closed || b.run.Err() != nil:
		return actors.ErrFenced
	case a.Kind != OfCall && b.queued[a.Kind] == maxQueuedMessages:
		return actors.ErrFull
	}
	if a.at == 0 {
		a.at = b.clock()
	}
	b.queue = append(b.queue, a)
	b.queued[a.Kind]++
	b.announce()
	return nil
}

// announce wakes the actor, unless a wake-up is on its way. b.mu must be held.
func (b *Inbox) announce() {
	b.announced = b.announced || b.wake() == nil
}

// announceAgain puts the queued arrivals behind the market data.
func (b *Inbox) announceAgain() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.announce()
}

// count returns the number of queued arrivals. The next one is announced again.
func (b *Inbox) count() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.announced = false
	return len(b.queue)
}

// take removes the oldest arrival. It returns nil if there is none.
func (b *Inbox) take() (a *Arrival) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.queue) > 0 {
		a, b.queue[0] = b.queue[0], nil
		b.queue = b.queue[1:]
		b.queued[a.Kind]--
	}
	return a
}

// close drops the queued arrivals and refuses later ones. b may be nil.
func (b *Inbox) close() {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.queue, b.closed = nil, true
}

// tell queues the message a, whose value is of type t, unless the calling goroutine is muted (see
// Dispatcher.MuteInboxes). b may be nil.
func (b *Inbox) tell(a *Arrival, t reflect.Type) error {
	if b == nil {
		return actors.ErrUnknown
	}
	if b.muted.MatchesCaller() {
		return nil
	}
	b.relay.date(a)
	b.encode(a, t)
	return b.put(a)
}

// Send queues the message m of type t for the inbox with the given name. It is safe for concurrent use, and b
// may be nil.
func (b *Inbox) Send(name string, trace actors.Trace, m any, t reflect.Type) error {
	if b.fromAbandonedChild() {
		return actors.ErrFenced
	}
	return b.tell(&Arrival{Kind: ofInbox, Name: name, Value: m, trace: trace}, t)
}
