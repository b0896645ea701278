package protoactor

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/mailbox"
)

// Register gives the actor a PID in system, with the actor's name as its ID. It returns an error
// that wraps [actor.ErrNameExists] if the ID is taken.
//
// A message sent to the PID is converted by the first route for its type. Without one, a message of
// type M is delivered unchanged. A "traceparent" header becomes the message's trace. A message of
// any other type, or one that the mailbox refuses or drops, is a dead letter in both systems.
//
// Stop and Poison stop the actor. When it ends, watchers get Terminated and the ID is freed. A
// supervised actor should be registered in its start function, so that the PID reaches each new
// run.
func Register[M any](system *actor.ActorSystem, ref actors.Ref[M], routes ...Route[M]) (*actor.PID, error) {
	sys := ref.System()
	if system == nil || sys == nil {
		return nil, fmt.Errorf("%w: Register requires an actor system and a reference to an actor", actors.ErrConfig)
	}
	for i, r := range routes {
		if r.deliver == nil {
			return nil, fmt.Errorf("%w: route %d of %s has no function", actors.ErrConfig, i, ref.Name())
		}
	}
	routes = append(slices.Clip(routes), Send(func(m M) M { return m }))
	// StopActor and StopAfterQueue fail only if the actor has already ended.
	p := &process{system: system, stop: func() { _ = sys.StopActor(ref.Name(), ref.Epoch()) }}
	p.post = func(to *actor.PID, message any) {
		if _, ok := actor.UnwrapEnvelopeMessage(message).(*actor.PoisonPill); ok {
			_ = sys.StopAfterQueue(ref.Name(), ref.Epoch())
			return
		}
		post(ref, routes, newIncoming(system, to, message))
	}
	if err := p.register(string(ref.Name())); err != nil {
		return nil, err
	}
	ref.OnDown(func(actors.Down) { p.end() })
	return p.pid, nil
}

func post[M any](ref actors.Ref[M], routes []Route[M], in *incoming) {
	err := errNoRoute
	for i := 0; i < len(routes) && errors.Is(err, errNoRoute); i++ {
		err = routes[i].deliver(ref, in)
	}
	// A DropNewest mailbox has already reported the message.
	if err != nil && !in.failed.Load() {
		ref.RecordRefusal(in.message, reasonOf(err))
		in.fail()
	}
}

func reasonOf(err error) mailbox.Reason {
	_, down := errors.AsType[actors.ErrDown](err)
	switch {
	case errors.Is(err, actors.ErrFull):
		return mailbox.Full
	case errors.Is(err, actors.ErrSuspended):
		return mailbox.Suspended
	case errors.Is(err, actors.ErrGapped):
		return mailbox.Gapped
	case errors.Is(err, actors.ErrClosed), errors.Is(err, actors.ErrFenced), down:
		return mailbox.Closed
	}
	return mailbox.Policing
}

// incoming is a message from protoactor.
type incoming struct {
	system     *actor.ActorSystem
	to, sender *actor.PID
	message    any
	trace      actors.Trace
	failed     atomic.Bool
}

func newIncoming(system *actor.ActorSystem, to *actor.PID, message any) *incoming {
	in := &incoming{system: system, to: to, message: message}
	if e, ok := message.(*actor.MessageEnvelope); ok {
		in.message, in.sender = e.Message, e.Sender
		// W3C Trace Context says to ignore an invalid header.
		in.trace, _ = actors.ParseTraceparent(e.GetHeader("traceparent"))
	}
	return in
}

func (in *incoming) fail() {
	in.failed.Store(true)
	deadLetter(in.system, in.to, &actor.MessageEnvelope{Message: in.message, Sender: in.sender})
}

var errNoRoute = errors.New("no route for the message's type")

// Route converts one type of protoactor message to the message type M of a Failshut actor. Create
// it with [Send] or [Request]. Its function runs on the sender's goroutine.
type Route[M any] struct {
	deliver func(actors.Ref[M], *incoming) error
}

// Send returns a route for messages of type T that need no reply.
func Send[T, M any](convert func(T) M) Route[M] {
	if convert == nil {
		return Route[M]{}
	}
	return Route[M]{deliver: func(ref actors.Ref[M], in *incoming) error {
		m, ok := in.message.(T)
		if !ok {
			return errNoRoute
		}
		return ref.TellFunc(in.trace, convert(m), func(mailbox.Reason) { in.fail() })
	}}
}

// Request returns a route for requests of type T. The reply goes to the request's sender, if it has
// one. The request becomes a protoactor dead letter whenever [actors.Ask] would return an error:
// for example if the actor crashes, returns without replying, or exceeds Config.AskMax.
func Request[T, R, M any](convert func(T, actors.ReplyTo[R]) M) Route[M] {
	if convert == nil {
		return Route[M]{}
	}
	return Route[M]{deliver: func(ref actors.Ref[M], in *incoming) error {
		m, ok := in.message.(T)
		if !ok {
			return errNoRoute
		}
		build := func(reply actors.ReplyTo[R]) M { return convert(m, reply) }
		return actors.AskFunc(ref, in.trace, build, func(reply R, err error) {
			switch {
			case err != nil:
				in.fail()
			case in.sender != nil:
				in.system.Root.Send(in.sender, reply)
			}
		})
	}}
}
