package strategy

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/actors/protoactor"
	"github.com/failshut/failshut/strategy/internal/goroutine"
	"github.com/failshut/failshut/supervision"
)

// ProtoChild refers to a child that is a protoactor-go actor.
type ProtoChild struct{ child *child }

// SpawnProto is like [Spawn] for an unmodified protoactor-go actor. What the actor sends to its
// parent, or to the sender of a [ProtoChild.Tell], goes to the inboxes given with [Forward]. Other
// types are logged and counted as lost.
//
// Backtests and tests repeat only if the actor does all its work in Receive. There, the strategy
// exits with an error if the actor spawns actors, uses futures or a receive timeout, or sends from a
// timer or another goroutine.
func SpawnProto(c *Context, name string, producer actor.Producer, opts ...ChildOption) ProtoChild {
	return ProtoChild{c.addChild("SpawnProto", name, opts, func(ch *child) supervision.Child { return ch.hosted(producer) })}
}

// Tell is like [Child.Tell].
func (ch ProtoChild) Tell(c *Context, m any) { c.tellChild(ch.child, m) }

// AskProto is like [Ask] for a child from [SpawnProto]. The reply is the first message that the actor
// sends to the sender of m, as with Respond. If that is not an R, then receives it as its error if it
// is one, and otherwise an error that names its type.
func AskProto[R any](c *Context, ch ProtoChild, m any, then func(c *Context, r R, err error) error, opts ...CallOption) {
	c.askChild("AskProto", ch.child, &request{}, m, reflect.TypeFor[R](), untyped(then), opts)
}

// forward delivers m to an inbox, and reports false if m is not of the inbox's type.
type forward func(t actors.Trace, m any) (bool, error)

// Forward delivers the messages of type T from a child of [SpawnProto] to an [Inbox]. Give it once for
// each type.
func Forward[T any](to Address[T]) ChildOption {
	return func(ch *child) {
		ch.forwards = append(ch.forwards, func(t actors.Trace, m any) (bool, error) {
			v, ok := m.(T)
			if !ok {
				return false, nil
			}
			return true, to.TellTraced(t, v)
		})
	}
}

// hosted returns the specification of a child that is a protoactor actor.
func (ch *child) hosted(producer actor.Producer) supervision.Child {
	g := ch.group
	if g.proto == nil {
		// Each of the strategy's messages has a sender, which is told of a loss.
		g.proto = actor.NewActorSystem(actor.WithDeadLetterRequestLogging(false),
			actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return g.log }))
	}
	var current atomic.Pointer[protoRun]
	strategy, _ := g.proto.ProcessRegistry.Add(protoParent{&current}, ch.name+"#strategy")
	g.proto.EventStream.Subscribe(func(e any) { // what others, such as the actor's children, send to its parent
		letter, ok := e.(*actor.DeadLetterEvent)
		if p := current.Load(); ok && p != nil && letter.PID.GetId() != "" && letter.PID.GetId() == p.parent.Load().GetId() {
			p.received(0, letter.Message)
		}
	})
	return supervision.DefaultChild(ch.name, func(ctx context.Context, b *supervision.StartContext) error {
		p := &protoRun{childRun: ch.newRun(ctx, b), strategy: strategy, virtual: b.System().Deterministic()}
		p.send = p.post
		current.Store(p)
		opts := []actor.PropsOption{actor.WithReceiverMiddleware(p.receiving), actor.WithSenderMiddleware(p.sending)}
		if p.virtual {
			opts = append(opts, actor.WithContextDecorator(func(next actor.ContextDecoratorFunc) actor.ContextDecoratorFunc {
				return func(c actor.Context) actor.Context { return next(virtualContext{c, p}) }
			}))
		}
		create := func() (a actor.Actor) {
			_ = p.guard(func() error { a = producer(); return nil })
			return a
		}
		err := protoactor.Child(g.proto, ch.name, ch.mailbox(), create, opts...).Start(ctx, b)
		if err == nil {
			b.Run(func(ctx context.Context, out actors.Outside) error {
				return p.watch(ctx, out, func() bool { return true })
			})
		}
		return err
	})
}

// protoRun is one run of a protoactor child.
type protoRun struct {
	*childRun
	strategy *actor.PID // the sender of the strategy's messages
	virtual  bool       // the clock is virtual

	self, parent atomic.Pointer[actor.PID]
	trace        atomic.Pointer[actors.Trace] // of the message being handled, if it is sampled
	handler      atomic.Uintptr               // ID of the goroutine that is in Receive, or 0
}

const traceHeader = "traceparent"

// post sends l to the actor. The sender's RequestId identifies a request.
func (p *protoRun) post(l *letter) error {
	if p.ctx.Err() != nil {
		return actors.ErrClosed
	}
	e := &actor.MessageEnvelope{Message: l.message, Sender: p.strategy}
	if l.request != nil {
		e.Sender = &actor.PID{Address: p.strategy.GetAddress(), Id: p.strategy.GetId(), RequestId: l.request.number()}
	}
	if header := l.trace.Traceparent(); header != "" {
		e.SetHeader(traceHeader, header)
	}
	p.child.group.proto.Root.Send(p.self.Load(), e)
	return nil
}

// number returns an ID for q that is never 0, and unique among the open requests.
func (q *request) number() uint32 { return uint32(q.call.id%(1<<31)) + 1 }

// receiving is the actor's receiver middleware.
func (p *protoRun) receiving(next actor.ReceiverFunc) actor.ReceiverFunc {
	return func(c actor.ReceiverContext, e *actor.MessageEnvelope) {
		p.handler.Store(goroutine.ID())
		defer p.handler.Store(0)
		switch e.Message.(type) {
		case *actor.Started:
			p.self.Store(c.Self())
			p.parent.Store(c.Parent())
			_ = p.guard(func() error { next(c, e); return nil })
			p.started()
		case *actor.Stopping, *actor.Stopped:
			if p.ctx.Err() == nil {
				p.failed("it stopped")
			}
			next(c, e)
		default:
			parent, _ := actors.ParseTraceparent(e.GetHeader(traceHeader)) // an invalid one is not sampled
			_ = p.handle(parent, func(t actors.Trace) error {
				if t.Sampled() {
					p.trace.Store(&t)
					defer p.trace.Store(nil)
				}
				next(c, e)
				return nil
			})
		}
	}
}

// sending is the actor's sender middleware.
func (p *protoRun) sending(next actor.SenderFunc) actor.SenderFunc {
	return func(c actor.SenderContext, to *actor.PID, e *actor.MessageEnvelope) {
		switch {
		case !p.repeatable():
		case to != nil && to.GetId() == c.Parent().GetId():
			p.received(0, e.Message)
		default:
			next(c, to, e)
		}
	}
}

// repeatable reports whether the caller may send, and fails the strategy if not.
func (p *protoRun) repeatable() bool {
	if p.virtual && p.handler.Load() != goroutine.ID() {
		p.refuse("sends from a timer or another goroutine")
		return false
	}
	return true
}

// refuse fails the strategy because the actor does something that a virtual clock cannot repeat.
func (p *protoRun) refuse(what string) string {
	text := "child " + p.child.name + " " + what + ", which a backtest or test cannot repeat"
	_ = p.child.group.fail(text)
	return text
}

// received handles a message from the actor. id is the number of the request that it answers, or 0.
func (p *protoRun) received(id uint32, m any) {
	ch := p.child
	q := p.take(func(q *request) bool { return q.number() == id })
	if _, undelivered := m.(*actor.DeadLetterResponse); undelivered {
		if p.blamed.Load() || p.ctx.Err() != nil {
			p.undelivered(q, ErrChildExited, "stopped")
		} else {
			p.undelivered(q, actors.ErrFull, "full")
		}
		return
	}
	if !p.repeatable() {
		return
	}
	if q != nil {
		err, isError := m.(error)
		switch {
		case m != nil && reflect.TypeOf(m).AssignableTo(q.call.result):
			_ = q.reply(m, nil)
		case isError:
			_ = q.reply(nil, err)
		default:
			_ = q.reply(nil, fmt.Errorf("child %s replied with a %T, want %s", ch.name, m, q.call.result))
		}
		return
	}
	var t actors.Trace
	if handling := p.trace.Load(); handling != nil {
		t = *handling
	}
	for _, to := range ch.forwards {
		if matches, err := to(t, m); matches {
			if err != nil && p.ctx.Err() == nil {
				ch.lost(1, err.Error())
			}
			return
		}
	}
	if id == 0 { // otherwise it is a late reply, whose request has already failed
		ch.lost(1, "no Forward for type "+strconv.Quote(fmt.Sprintf("%T", m)))
	}
}

func (p *protoRun) undelivered(q *request, err error, why string) {
	if q == nil {
		p.child.lost(1, why)
		return
	}
	_ = q.reply(nil, fmt.Errorf("child %s: %w", p.child.name, err))
}

// protoParent is the process behind the sender of the strategy's messages to one child.
type protoParent struct{ current *atomic.Pointer[protoRun] }

// SendUserMessage implements actor.Process.
func (s protoParent) SendUserMessage(to *actor.PID, m any) {
	if p := s.current.Load(); p != nil {
		p.received(to.GetRequestId(), actor.UnwrapEnvelopeMessage(m))
	}
}

// SendSystemMessage implements actor.Process. A strategy outlives its children, so a watch never fires.
func (protoParent) SendSystemMessage(*actor.PID, any) {}

// Stop implements actor.Process. A child cannot stop its strategy.
func (protoParent) Stop(*actor.PID) {}

// virtualContext refuses what protoactor does on its own goroutines or on the wall clock.
type virtualContext struct {
	actor.Context
	run *protoRun
}

// Spawn fails the strategy.
func (c virtualContext) Spawn(*actor.Props) *actor.PID { panic(c.run.refuse("spawns an actor")) }

// SpawnPrefix fails the strategy.
func (c virtualContext) SpawnPrefix(props *actor.Props, _ string) *actor.PID { return c.Spawn(props) }

// SpawnNamed fails the strategy.
func (c virtualContext) SpawnNamed(props *actor.Props, _ string) (*actor.PID, error) {
	return c.Spawn(props), nil
}

// SetReceiveTimeout fails the strategy.
func (c virtualContext) SetReceiveTimeout(time.Duration) {
	panic(c.run.refuse("sets a receive timeout"))
}

// RequestFuture fails the strategy.
func (c virtualContext) RequestFuture(*actor.PID, any, time.Duration) *actor.Future {
	panic(c.run.refuse("uses a future"))
}

// ReenterAfter fails the strategy.
func (c virtualContext) ReenterAfter(*actor.Future, func(any, error)) {
	panic(c.run.refuse("uses a future"))
}
