package actors

import (
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/failshut/failshut/mailbox"
)

// engine wraps protoactor, which is used only for actor identity and lifecycle. Messages, failures
// and restarts bypass it. All Systems share one protoactor system, which is expensive to create and
// owns no goroutines.
type engine struct{ prefix string }

var (
	engineOnce = sync.OnceValue(func() *actor.ActorSystem {
		quiet := func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }
		return actor.NewActorSystem(actor.WithLoggerFactory(quiet))
	})
	engineUsers atomic.Uint64
)

func newEngine() *engine {
	engineOnce() // so that the first Spawn does not pay for it
	return &engine{prefix: strconv.FormatUint(engineUsers.Add(1), 36) + "/"}
}

// spawn registers the actor with protoactor, which posts Started and starts the mailbox. The ID
// includes the epoch, so it is unique in the process.
func (e *engine) spawn(c *cell) {
	c.engine.cell = c
	id := e.prefix + string(c.life.name) + "#" + strconv.FormatUint(uint64(c.life.epoch), 10)
	props := actor.PropsFromFunc(func(actor.Context) {},
		actor.WithMailbox(func() actor.Mailbox { return &c.engine }),
		actor.WithDispatcher(engineDispatcher{d: c.sys.dispatch}))
	if _, err := engineOnce().Root.SpawnNamed(props, id); err != nil {
		panic("actors: register actor with protoactor: " + err.Error())
	}
}

// engineMailbox implements protoactor's Mailbox. It carries only a few lifecycle messages, so it is
// unbounded.
type engineMailbox struct {
	cell    *cell
	invoker actor.MessageInvoker

	mu    sync.Mutex
	queue []any
}

// PostUserMessage treats a PoisonPill as a stop signal. Other messages are dead letters, because
// this PID is private; package actors/protoactor gives an actor one that accepts messages.
func (m *engineMailbox) PostUserMessage(message any) {
	if _, ok := message.(*actor.PoisonPill); ok {
		m.cell.signal(signalStop)
		return
	}
	m.cell.recordRefusal(actor.UnwrapEnvelopeMessage(message), mailbox.Policing)
}

// PostSystemMessage queues a lifecycle message for the next turn. It may come before RegisterHandlers.
func (m *engineMailbox) PostSystemMessage(message any) {
	if _, ok := message.(*actor.Stop); ok {
		m.cell.signal(signalStop)
		return
	}
	m.mu.Lock()
	m.queue = append(m.queue, message)
	m.mu.Unlock()
}

// RegisterHandlers stores the invoker that delivers lifecycle messages to protoactor.
func (m *engineMailbox) RegisterHandlers(invoker actor.MessageInvoker, _ actor.Dispatcher) {
	m.invoker = invoker
}

// Start lets the actor run.
func (m *engineMailbox) Start() {
	m.cell.state.Store(stateIdle)
	m.cell.kick()
}

// UserMessageCount returns 0 because user messages bypass protoactor.
func (m *engineMailbox) UserMessageCount() int { return 0 }

// started delivers Started and any other queued lifecycle messages.
func (m *engineMailbox) started() {
	m.mu.Lock()
	queue := m.queue
	m.queue = nil
	m.mu.Unlock()
	for _, message := range queue {
		m.invoker.InvokeSystemMessage(message)
	}
}

// stopped unregisters the actor from protoactor.
func (m *engineMailbox) stopped() {
	m.started()
	m.invoker.InvokeSystemMessage(&actor.Stop{})
}

// engineDispatcher runs protoactor's tasks on the System's run queue.
type engineDispatcher struct{ d dispatcher }

// Schedule queues fn.
func (e engineDispatcher) Schedule(fn func()) { e.d.push(scheduled(fn)) }

// Throughput returns the maximum number of messages per turn.
func (e engineDispatcher) Throughput() int { return turnMessages }

type scheduled func()

func (f scheduled) turn() bool {
	f()
	return true
}
