package protoactor

import (
	"fmt"
	"runtime"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/failshut/failshut/mailbox"
)

// Mailbox returns a producer of bounded mailboxes for the actors of system. Pass it to
// [actor.WithMailbox]. It returns an error that wraps mailbox.ErrConfig unless cfg has exactly one
// lane, as from [mailbox.One], and does not conflate.
//
// The capacity is exact and senders never wait, even under the Block policy. A message that is
// refused, evicted or still queued when the actor stops becomes a dead letter, and cfg.Events can
// count these by reason. System messages and PoisonPill need no capacity.
func Mailbox(system *actor.ActorSystem, cfg mailbox.Config) (actor.MailboxProducer, error) {
	if system == nil {
		return nil, fmt.Errorf("%w: the actor system is nil", mailbox.ErrConfig)
	}
	if _, err := newQueue(system, cfg); err != nil {
		return nil, err
	}
	return func() actor.Mailbox {
		q, _ := newQueue(system, cfg) // cfg was validated above
		m := &dispatched{queue: q}
		m.running.Store(true) // until Start, because there is no dispatcher yet
		m.task, q.wake = m.run, m.schedule
		return m
	}, nil
}

// dispatched is a queue that runs on a protoactor dispatcher.
type dispatched struct {
	*queue
	dispatcher actor.Dispatcher
	task       func() // run, allocated once
	running    atomic.Bool
}

// RegisterHandlers implements actor.Mailbox.
func (m *dispatched) RegisterHandlers(invoker actor.MessageInvoker, d actor.Dispatcher) {
	m.queue.RegisterHandlers(invoker, d)
	m.dispatcher = d
}

// Start implements actor.Mailbox.
func (m *dispatched) Start() { m.dispatcher.Schedule(m.task) }

func (m *dispatched) schedule() {
	if !m.running.Load() && m.running.CompareAndSwap(false, true) {
		m.dispatcher.Schedule(m.task)
	}
}

// run handles messages until there are none. It clears running before the last check, so that no
// message is missed.
func (m *dispatched) run() {
	for again := true; again; again = m.pending() && m.running.CompareAndSwap(false, true) {
		for left := m.dispatcher.Throughput(); m.step(); left-- {
			if left <= 0 {
				left = m.dispatcher.Throughput()
				runtime.Gosched()
			}
		}
		m.running.Store(false)
	}
}
