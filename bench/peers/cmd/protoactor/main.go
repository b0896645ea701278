// Command protoactor measures protoactor-go with its unbounded and bounded mailboxes, and with
// Failshut's. BoundedDropping is omitted because it can loop forever after a drop.
package main

import (
	"context"
	"log/slog"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/failshut/failshut/actors/protoactor"
	"github.com/failshut/failshut/bench/load"
	"github.com/failshut/failshut/bench/peers/peer"
	"github.com/failshut/failshut/mailbox"
)

const version = "v0.0.0-20240822202345-3c0e61ca19c9"

func main() {
	bounded := load.Traits{Bounded: true}
	peer.Main(
		library("protoactor", load.Traits{}, func(*actor.ActorSystem, int) (actor.MailboxProducer, error) {
			return actor.Unbounded(), nil
		}),
		library("protoactor bounded", bounded, func(_ *actor.ActorSystem, n int) (actor.MailboxProducer, error) {
			return actor.Bounded(n), nil
		}),
		library("protoactor on failshut mailbox", bounded, func(s *actor.ActorSystem, n int) (actor.MailboxProducer, error) {
			s.EventStream.Subscribe(markRefused)
			return protoactor.Mailbox(s, mailbox.One(n, mailbox.Reject))
		}),
	)
}

// markRefused shows a refusal to the sender by changing the message's sequence number. Send returns
// nothing, but publishes the dead letter before it returns.
func markRefused(event any) {
	if letter, ok := event.(*actor.DeadLetterEvent); ok {
		if m, ok := letter.Message.(*load.Message); ok {
			m.Seq++
		}
	}
}

func library(name string, has load.Traits, box func(s *actor.ActorSystem, capacity int) (actor.MailboxProducer, error)) peer.Library {
	return peer.Library{Called: name, Of: version, Has: has, Start: func(_ context.Context, capacity int) (peer.Engine, error) {
		quiet := actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) })
		system := actor.NewActorSystem(quiet)
		producer, err := box(system, capacity)
		return &engine{system: system, mailbox: actor.WithMailbox(producer)}, err
	}}
}

type engine struct {
	system  *actor.ActorSystem
	mailbox actor.PropsOption
	pids    []*actor.PID
}

func (e *engine) Spawn(handle func(load.Message)) (func(load.Message) bool, error) {
	pid := e.system.Root.Spawn(actor.PropsFromFunc(func(c actor.Context) {
		if m, ok := c.Message().(*load.Message); ok {
			handle(*m)
		}
	}, e.mailbox))
	e.pids = append(e.pids, pid)
	return func(m load.Message) bool {
		seq := m.Seq
		e.system.Root.Send(pid, &m)
		return m.Seq == seq
	}, nil
}

func (e *engine) Stop() {
	for _, pid := range e.pids {
		e.system.Root.Stop(pid) // overtakes queued messages
	}
}
