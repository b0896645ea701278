package protoactor_test

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/actors/protoactor"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/supervision"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// newProtoSystem returns a protoactor system that logs nothing.
func newProtoSystem() *actor.ActorSystem {
	return actor.NewActorSystem(actor.WithDeadLetterThrottleInterval(time.Millisecond),
		actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }))
}

// double is the message of a Failshut actor.
type double struct {
	n     int
	reply actors.ReplyTo[int]
}

func ExampleRegister() {
	ctx, system := context.Background(), newProtoSystem()
	sys, err := actors.New(actors.Config{Clock: actors.Real(), Dispatch: actors.Shared(0), AskMax: time.Minute})
	check(err)
	ref, err := actors.SpawnReady(ctx, sys, actors.Spec[double]{
		Name: "doubler", Box: mailbox.One(64, mailbox.Reject),
		Actor: actors.Func[double](func(_ *actors.Context[double], m double) error { return m.reply.Send(2 * m.n) }),
	})
	check(err)

	pid, err := protoactor.Register(system, ref,
		protoactor.Request(func(n int, reply actors.ReplyTo[int]) double { return double{n, reply} }))
	check(err)
	fmt.Println(system.Root.RequestFuture(pid, 21, time.Minute).Result())
	fmt.Println(system.Root.RequestFuture(pid, "wrong type", time.Minute).Result())
	check(sys.Stop(ctx))
	// Output:
	// 42 <nil>
	// <nil> future: dead letter
}

// counter is an ordinary protoactor actor.
type counter struct{ total int }

func (a *counter) Receive(c actor.Context) {
	if n, ok := c.Message().(int); ok {
		if n < 0 {
			panic("negative amount")
		}
		a.total += n
		c.Respond(a.total)
	}
}

func ExampleChild() {
	ctx, system := context.Background(), newProtoSystem()
	sys, err := actors.New(actors.Config{Clock: actors.Virtual(time.Unix(0, 0)), Dispatch: actors.Deterministic()})
	check(err)

	child := protoactor.Child(system, "counter", mailbox.One(64, mailbox.Reject), func() actor.Actor { return &counter{} })
	tree, err := supervision.Start(ctx, sys, supervision.DefaultSpec("app", child), supervision.Options{})
	check(err)
	pid := system.NewLocalPID("counter")

	first := system.Root.RequestFuture(pid, 5, time.Minute)
	system.Root.Send(pid, -1) // crashes the actor, and the supervisor starts a new one
	check(sys.Advance(ctx, time.Second))
	second := system.Root.RequestFuture(pid, 2, time.Minute)
	check(sys.Advance(ctx, time.Second))
	fmt.Println(first.Result())
	fmt.Println(second.Result())

	tree.Shutdown()
	check(sys.Drive(ctx, nil))
	check(sys.Stop(ctx))
	// Output:
	// 5 <nil>
	// 2 <nil>
}

func ExampleMailbox() {
	system, release := newProtoSystem(), make(chan struct{})
	slow := func(c actor.Context) {
		<-release
		if n, ok := c.Message().(int); ok {
			c.Respond(n)
		}
	}

	bounded, err := protoactor.Mailbox(system, mailbox.One(1, mailbox.Reject))
	check(err)
	pid := system.Root.Spawn(actor.PropsFromFunc(slow, actor.WithMailbox(bounded)))

	first := system.Root.RequestFuture(pid, 1, time.Minute)
	fmt.Println(system.Root.RequestFuture(pid, 2, time.Minute).Result())
	close(release)
	fmt.Println(first.Result())
	// Output:
	// <nil> future: dead letter
	// 1 <nil>
}
