package protostrategy

import (
	"log/slog"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/ctxext"
)

// The alternatives that refusals name. Context is the one that [Context] returns.
const (
	useTimers     = "use Context.After or Context.Every, and receive strategy.Timer"
	useChildren   = "use protochild.Spawn"
	useCalls      = "use protochild.Ask or strategy.Call"
	useAnswer     = "use strategy.Answer with protostrategy.Responder"
	useSupervisor = "the runtime supervises a strategy and the children of protochild.Spawn"
)

// runExtension finds the run through any wrapper of the context. protoactor-go's IDs are positive.
const runExtension ctxext.ContextExtensionID = -1

// ExtensionID implements ctxext.ContextExtension.
func (*run) ExtensionID() ctxext.ContextExtensionID { return runExtension }

func runOf(ctx actor.ReceiverContext) *run {
	if g, ok := ctx.(interface{ owner() *run }); ok {
		return g.owner()
	}
	defer func() {
		if recover() != nil { // protoactor-go's own context has no such extension
			panic("protostrategy: the actor is not running as a strategy; define it with protostrategy.Define")
		}
	}()
	return ctx.Get(runExtension).(*run)
}

// guarded decorates protoactor-go's context, and refuses what a backtest or replay cannot repeat. F
// is the type of a future: *actor.Future, or actor.Future in versions where that is an interface.
type guarded[F any] struct {
	actor.Context
	run *run
}

// guard uses its last argument only to infer F.
func guard[F any](c actor.Context, r *run, _ func(actor.Context, *actor.PID, any, time.Duration) F) *guarded[F] {
	return &guarded[F]{c, r}
}

func (g *guarded[F]) owner() *run { return g.run }

// Get returns an extension of the context.
func (g *guarded[F]) Get(id ctxext.ContextExtensionID) ctxext.ContextExtension {
	if id == runExtension {
		return g.run
	}
	return g.Context.Get(id)
}

// Logger returns the strategy's logger.
func (g *guarded[F]) Logger() *slog.Logger { return g.run.expired.Log() }

// Receive follows the last middleware. A panic leaves the count raised, even if middleware recovers.
func (g *guarded[F]) Receive(e *actor.MessageEnvelope) {
	if !g.run.inTurn() {
		g.run.send(g.run.self, e) // refuses
		return
	}
	g.run.receiving++
	g.Context.Receive(e)
	g.run.receiving--
}

// Send accepts the actor's own PID, and the sender of a request to a [Responder].
func (g *guarded[F]) Send(to *actor.PID, m any) { g.run.send(to, actor.WrapEnvelope(m)) }

// Request is like Send, with the actor as the sender.
func (g *guarded[F]) Request(to *actor.PID, m any) { g.RequestWithCustomSender(to, m, g.Self()) }

// RequestWithCustomSender is like Send, with the given sender.
func (g *guarded[F]) RequestWithCustomSender(to *actor.PID, m any, sender *actor.PID) {
	g.run.send(to, &actor.MessageEnvelope{Message: m, Sender: sender})
}

// Respond is like Send, to the sender of the current message.
func (g *guarded[F]) Respond(m any) {
	var to *actor.PID
	if g.run.inTurn() {
		to = g.Sender()
	}
	g.Send(to, m)
}

// Forward is like Send, for the current message with its sender and header.
func (g *guarded[F]) Forward(to *actor.PID) {
	e := &actor.MessageEnvelope{}
	if g.run.inTurn() {
		e.Message = g.Message()
		e.Sender = g.Sender()
		if header := g.MessageHeader(); header != nil {
			e.Header = header.ToMap()
		}
	}
	g.run.send(to, e)
}

// ActorSystem fails the strategy, because the system's root context and event stream have no checks.
func (g *guarded[F]) ActorSystem() *actor.ActorSystem {
	g.run.refuse("uses the actor system", "use ctx.Logger for logs, Context.After for timers, protochild.Spawn "+
		"for actors, and Context.Publish for events")
	return newSystem() // for a caller outside Receive
}

// Spawn fails the strategy.
func (g *guarded[F]) Spawn(*actor.Props) *actor.PID {
	g.run.refuse("spawns an actor", useChildren)
	return nil
}

// SpawnPrefix fails the strategy.
func (g *guarded[F]) SpawnPrefix(props *actor.Props, _ string) *actor.PID { return g.Spawn(props) }

// SpawnNamed fails the strategy.
func (g *guarded[F]) SpawnNamed(props *actor.Props, _ string) (*actor.PID, error) {
	return g.Spawn(props), nil
}

// RequestFuture fails the strategy.
func (g *guarded[F]) RequestFuture(*actor.PID, any, time.Duration) F {
	g.run.refuse("uses a future", useCalls)
	return g.expiredFuture()
}

// expiredFuture returns a future for a refused caller outside Receive, which may wait for it.
func (*guarded[F]) expiredFuture() F {
	return any(actor.NewFuture(system(), time.Nanosecond)).(F)
}

// ReenterAfter fails the strategy.
func (g *guarded[F]) ReenterAfter(F, func(any, error)) { g.run.refuse("uses a future", useCalls) }

// SetReceiveTimeout fails the strategy.
func (g *guarded[F]) SetReceiveTimeout(time.Duration) {
	g.run.refuse("sets a receive timeout", useTimers)
}

// Stash fails the strategy, because a restart creates a new context.
func (g *guarded[F]) Stash() {
	g.run.refuse("stashes a message", "keep it in a field or in strategy.Saved, and send it to ctx.Self() later")
}

// Watch fails the strategy.
func (g *guarded[F]) Watch(*actor.PID) { g.run.refuse("watches an actor", useSupervisor) }

// Unwatch fails the strategy.
func (g *guarded[F]) Unwatch(pid *actor.PID) { g.Watch(pid) }

// Stop fails the strategy.
func (g *guarded[F]) Stop(*actor.PID) { g.run.refuseStop() }

// Poison fails the strategy.
func (g *guarded[F]) Poison(*actor.PID) { g.run.refuseStop() }

// StopFuture fails the strategy.
func (g *guarded[F]) StopFuture(*actor.PID) F {
	g.run.refuseStop()
	return g.expiredFuture()
}

// PoisonFuture fails the strategy.
func (g *guarded[F]) PoisonFuture(pid *actor.PID) F { return g.StopFuture(pid) }
