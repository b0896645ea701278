package protoactor

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/failshut/failshut/mailbox"
)

// queue holds the messages of a protoactor actor. One goroutine at a time calls step.
type queue struct {
	system  *actor.ActorSystem
	box     *mailbox.Box[any]
	sinks   bool // the box itself reports a message that it refuses when full
	wake    func()
	self    atomic.Pointer[actor.PID]
	invoker actor.MessageInvoker

	poisoned  atomic.Bool // stop once the box is empty
	suspended atomic.Bool

	// System messages are not bounded: they start, stop and watch actors, and must not be lost.
	mu      sync.Mutex
	control []any
	closed  bool         // step will not be called again
	waiting atomic.Int32 // len(control)

	// Only step uses these fields.
	item                [1]mailbox.Item[any]
	startSeen, stopSeen bool
}

func newQueue(system *actor.ActorSystem, cfg mailbox.Config) (*queue, error) {
	q := &queue{system: system}
	for _, lane := range cfg.Lanes {
		q.sinks = q.sinks || lane.Cap > 0 && lane.Policy == mailbox.DropNewest
	}
	var err error
	q.box, err = mailbox.New(cfg, mailbox.Sink(func(l mailbox.DeadLetter[any]) { q.drop(l.Message) }))
	return q, err
}

func (q *queue) drop(message any) { deadLetter(q.system, q.self.Load(), message) }

// PostUserMessage implements actor.Mailbox.
func (q *queue) PostUserMessage(message any) {
	switch m := actor.UnwrapEnvelopeMessage(message).(type) {
	case *actor.PoisonPill: // needs no room, so a full mailbox can be poisoned
		q.poisoned.Store(true)
		q.wake()
		return
	case actor.MessageBatch: // like protoactor's own mailbox, post the parts and then the batch
		for _, part := range m.GetMessages() {
			q.PostUserMessage(part)
		}
	}
	if q.poisoned.Load() {
		q.drop(message)
		return
	}
	switch err := q.box.Offer(message); {
	case err == nil:
		q.wake()
	case !q.sinks || !errors.Is(err, mailbox.ErrFull):
		q.drop(message)
	}
}

// PostSystemMessage implements actor.Mailbox.
func (q *queue) PostSystemMessage(message any) {
	q.mu.Lock()
	if q.closed {
		q.mu.Unlock()
		q.dropControl(message)
		return
	}
	at := len(q.control)
	if _, ok := message.(*actor.Started); ok {
		at = 0 // the PID is registered first, so a Stop may already be queued
	}
	q.control = slices.Insert(q.control, at, message)
	q.waiting.Add(1)
	q.mu.Unlock()
	q.wake()
}

// closeControl drops all queued and future system messages. Call it after the last step.
func (q *queue) closeControl() {
	q.mu.Lock()
	left := q.control
	q.control, q.closed = nil, true
	q.waiting.Store(0)
	q.mu.Unlock()
	for _, message := range left {
		q.dropControl(message)
	}
}

// dropControl passes a Watch to the dead-letter process, which replies with Terminated. No sender
// waits for the result of any other system message.
func (q *queue) dropControl(message any) {
	if _, ok := message.(*actor.Watch); ok {
		q.system.DeadLetter.SendSystemMessage(q.self.Load(), message)
	}
}

// RegisterHandlers implements actor.Mailbox.
func (q *queue) RegisterHandlers(invoker actor.MessageInvoker, _ actor.Dispatcher) {
	q.invoker = invoker
	if c, ok := invoker.(actor.Context); ok {
		q.self.Store(c.Self())
	}
}

// Start implements actor.Mailbox.
func (q *queue) Start() {}

// UserMessageCount implements actor.Mailbox.
func (q *queue) UserMessageCount() int {
	n := 0
	for _, lane := range q.box.Stats().Lanes {
		n += lane.Queued
	}
	return n
}

// pending reports whether step has work.
func (q *queue) pending() bool {
	return q.waiting.Load() > 0 || !q.suspended.Load() && (q.box.Pending() || q.poisoned.Load())
}

// step handles one message, and returns false if there was none. A panic is passed to the actor's
// supervisor.
func (q *queue) step() (handled bool) {
	var message any
	defer func() {
		if p := recover(); p != nil {
			handled = true
			q.invoker.EscalateFailure(p, message)
		}
	}()
	if q.waiting.Load() > 0 {
		message = q.takeControl()
		q.invokeControl(message)
		return true
	}
	if q.suspended.Load() {
		return false
	}
	poisoned := q.poisoned.Load() // read first, so that all earlier messages are in the box
	switch {
	case q.box.Take(q.item[:]) == 1:
		message, q.item[0].Message = q.item[0].Message, nil
	case poisoned:
		q.poisoned.Store(false)
		q.box.Close(mailbox.Stopped)
		message = &actor.PoisonPill{}
	default:
		return false
	}
	q.invoker.InvokeUserMessage(message)
	return true
}

func (q *queue) takeControl() any {
	q.mu.Lock()
	defer q.mu.Unlock()
	message := q.control[0]
	q.control[0], q.control = nil, q.control[1:]
	q.waiting.Add(-1)
	return message
}

func (q *queue) invokeControl(message any) {
	switch message.(type) {
	case *actor.SuspendMailbox:
		q.suspended.Store(true)
	case *actor.ResumeMailbox:
		q.suspended.Store(false)
	case *actor.Started:
		q.startSeen = true
		q.invoker.InvokeSystemMessage(message)
	case *actor.Stop:
		q.stopSeen = true
		q.box.Close(mailbox.Stopped) // a stopped actor would discard its messages silently
		q.invoker.InvokeSystemMessage(message)
	default:
		q.invoker.InvokeSystemMessage(message)
	}
}
