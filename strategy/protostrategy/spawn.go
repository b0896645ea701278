package protostrategy

import (
	"fmt"
	"log/slog"
	"sync"

	"github.com/asynkron/protoactor-go/actor"
)

// system returns the actor system of all runs in the process. One for each run would cost megabytes.
// Sharing it is safe because no actor stays registered, and none can reach it.
var system = sync.OnceValue(newSystem)

func newSystem() *actor.ActorSystem {
	return actor.NewActorSystem(actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger {
		return slog.New(slog.DiscardHandler)
	}))
}

// spawn creates protoactor-go's context for the actor.
//
// The actor leaves the process registry at once, so a run that hangs or is never stopped leaks
// nothing. Its PID keeps the process that it has resolved, through which posts from other actor
// systems are refused. The PID then takes the strategy's name, which is the same in every replay.
func (r *run) spawn() error {
	box := &mailbox{}
	options := []actor.PropsOption{
		actor.WithMailbox(func() actor.Mailbox { return box }),
		actor.WithContextDecorator(func(next actor.ContextDecoratorFunc) actor.ContextDecoratorFunc {
			return func(c actor.Context) actor.Context { return next(guard(c, r, actor.Context.RequestFuture)) }
		}),
		actor.WithReceiverMiddleware(r.middleware...),
	}
	pid, err := system().Root.SpawnNamed(
		actor.PropsFromProducer(func() actor.Actor { return r.actor }, options...), system().ProcessRegistry.NextId())
	if err != nil {
		return fmt.Errorf("spawn actor %s: %w", r.name, err)
	}
	system().Root.Send(pid, nil) // resolves the PID
	system().ProcessRegistry.LocalPIDs.GetBucket(pid.GetId()).Remove(pid.GetId())
	pid.Id = r.name
	r.self = pid
	r.invoker = box.invoker
	box.run = r
	return nil
}

// mailbox takes the place of protoactor-go's mailbox. Events wait in the strategy's own, so this one
// sees only what is posted to the PID without the actor's context.
type mailbox struct {
	invoker actor.MessageInvoker
	run     *run // nil during spawn, whose posts are ignored
}

// RegisterHandlers implements actor.Mailbox.
func (m *mailbox) RegisterHandlers(invoker actor.MessageInvoker, _ actor.Dispatcher) {
	m.invoker = invoker
}

// PostUserMessage implements actor.Mailbox.
func (m *mailbox) PostUserMessage(message any) {
	if m.run != nil {
		m.run.send(m.run.self, actor.WrapEnvelope(message))
	}
}

// PostSystemMessage implements actor.Mailbox.
func (m *mailbox) PostSystemMessage(message any) {
	if m.run != nil {
		m.run.refuse(fmt.Sprintf("is sent the system message %T", message), useSupervisor)
	}
}

// Start implements actor.Mailbox.
func (*mailbox) Start() {}

// UserMessageCount implements actor.Mailbox.
func (*mailbox) UserMessageCount() int { return 0 }
