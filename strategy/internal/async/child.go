package async

import (
	"context"
	"errors"
	"reflect"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/children"
	"github.com/failshut/failshut/internal/util/calls"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/strategy/internal/codec"
	"github.com/failshut/failshut/supervision"
)

// This file holds what a strategy does with its children. Spawn and Supervise declare them in
// OnStart, and TellChild and AskChild send them messages. childActor adapts the user's actor to one
// run of a child. supervisor.go starts and stops the children, and childlink.go carries their
// messages across restarts.

// Supervise sets how the children are restarted. It is valid only in OnStart.
func (x *Dispatcher) Supervise(r RestartPolicy) {
	r = r.withDefaults()
	switch err := r.validate("child"); {
	case !x.run.Startup.InOnStart():
		x.run.Fail("Supervise called outside OnStart")
	case r.Strategy == supervision.SimpleOneForOne:
		x.run.Fail("Supervise: the strategy is %s, want one_for_one, one_for_all or rest_for_one", r.Strategy)
	case err != nil:
		x.run.Fail("Supervise: %w", err)
	default:
		x.childGroup().restarts = r
	}
}

const (
	maxChildren          = 32
	defaultChildMailbox  = 1024
	maxChildMailbox      = 1 << 16
	defaultChildWatchdog = 30 * time.Second
	maxChildWatchdog     = 24 * time.Hour
)

// addChild declares a child. It returns nil, and fails the strategy, on misuse.
func (x *Dispatcher) addChild(name string, configure func(*children.Options), define func(*Child) supervision.Child) *Child {
	if !x.run.Startup.InOnStart() {
		x.run.Fail("Spawn called outside OnStart")
		return nil
	}
	g := x.childGroup()
	ch := &Child{group: g, name: name, define: define}
	ch.Capacity, ch.Watchdog = defaultChildMailbox, defaultChildWatchdog
	configure(&ch.Options)
	switch {
	case x.cfg.Children == nil && !x.run.Replaying:
		x.run.Fail("Spawn: the strategy has no supervisor; run it in a node or with package strategytest")
	case g.restarts.validate(name) != nil:
		x.run.Fail("Spawn: invalid name %.200q: want 1 to 64 letters, digits, '_', '-' and '.'", name)
	case g.has(name):
		x.run.Fail("Spawn: there is already a child named %q", name)
	case len(g.children) == maxChildren:
		x.run.Fail("Spawn: more than %d children", maxChildren)
	case ch.Capacity < 1 || ch.Capacity > maxChildMailbox:
		x.run.Fail("Spawn: the MailboxSize of %s is %d, want 1 to %d", name, ch.Capacity, maxChildMailbox)
	case ch.Watchdog < time.Millisecond || ch.Watchdog > maxChildWatchdog:
		x.run.Fail("Spawn: the Watchdog of %s is %v, want 1ms to %v", name, ch.Watchdog, maxChildWatchdog)
	case len(ch.Forwards) > 0 && ch.Foreign == nil:
		x.run.Fail("Spawn: the option Forward applies only to protochild.Spawn")
	default:
		g.children = append(g.children, ch)
		return ch
	}
	return nil
}

// owns reports whether ch belongs to this run, and fails the strategy if not.
func (x *Dispatcher) owns(api string, ch *Child) bool {
	if ch == nil || ch.group != x.children {
		x.run.Fail("%s: the child was not spawned by this run of the strategy", api)
		return false
	}
	return true
}

// TellChild sends m to ch once the handler has returned nil. A handler of warm-up data sends nothing.
func (x *Dispatcher) TellChild(ch *Child, m any) {
	if !x.owns("Tell", ch) {
		return
	}
	l := &letter{message: m}
	a := x.current
	// During warm-up, only OnStart and the handlers of results and inbox messages may send.
	if x.run.Stopping || x.run.Warming() && !x.run.Startup.InOnStart() && (a == nil || a.Kind == OfOutside) {
		return
	}
	if a != nil {
		l.trace = a.trace
	}
	x.onCommit(func() {
		if x.noteMessage("tell", ch, m); !x.run.Replaying {
			var end func(error)
			l.trace, end = ch.span(l.trace, "child.tell")
			end(nil)
			ch.post(l)
		}
	})
}

// noteMessage records m as a decision. Call it after the handler's orders have left, because
// encoding can be slow, and before m is sent, because the child may change it.
func (x *Dispatcher) noteMessage(kind string, ch *Child, m any) {
	if x.run.Tape == nil {
		return
	}
	x.self.NoteDecision(kind, ch.name, codec.Outline(m))
}

// AskChild is TellChild for a message m whose reply goes to q. then receives the reply as the result of a call.
func (x *Dispatcher) AskChild(ch *Child, q *ChildRequest, m any, result reflect.Type, then Handler, configure func(*CallSettings)) {
	if !x.owns("Ask", ch) {
		return
	}
	accepted := false
	x.onCommit(func() { // before the one of newCall, which sends m
		if accepted {
			x.noteMessage("ask", ch, m)
		}
	})
	accepted = x.newCall("Ask", ch.name, result, then, configure, func(p *pendingCall) { x.startRequest(ch, q, m, p) }) != nil
}

// startRequest sends m to ch, unless a test has scripted the result.
func (x *Dispatcher) startRequest(ch *Child, q *ChildRequest, m any, p *pendingCall) {
	virtual := p.sys.Deterministic()
	if !virtual {
		p.delay = 0
	} else if r, scripted, err := x.scriptedResult(p); scripted {
		x.scheduleResult(p, min(p.delay, p.Timeout), func() (calls.Result, error) { return r, err })
		return
	}
	// On a virtual clock, the option VirtualDelay withholds the reply until p.resume releases it. A
	// call has only one timer, so resume sets it again for the deadline.
	q.call, q.delayed = p, virtual && p.hasDelay
	if q.delayed && p.delay <= p.Timeout {
		p.resume = func() error {
			x.scheduleCall(p, p.Timeout)
			q.release()
			return nil
		}
		x.scheduleCall(p, p.delay)
	}
	ch.post(&letter{message: m, trace: p.trace, request: q})
}

// native returns the specification of a child that is a Failshut actor. spawn starts that actor and
// sets the run's send function.
func (ch *Child) native(spawn func(*childRun) (open func() bool, err error)) supervision.Child {
	return supervision.DefaultChild(ch.name, func(ctx context.Context, b *supervision.StartContext) error {
		r := ch.newRun(ctx, b)
		return r.guard(func() error {
			open, err := spawn(r)
			if err == nil {
				b.Run(func(ctx context.Context, out actors.Outside) error { return r.watch(ctx, out, open) })
			}
			return err
		})
	})
}

// actorOptions gives the actor its own goroutine, so that it never occupies a shared worker.
func (r *childRun) actorOptions() []actors.Option {
	box := r.child.mailbox()
	box.Events.Dropped = func(_ string, _ mailbox.Lane, why mailbox.Reason, n int) { r.child.lost(n, why.String()) }
	return []actors.Option{actors.WithBox(box), actors.WithPlace(actors.Pinned(actors.Park))}
}

// childActor wraps a user's actor to trace it and to report its start and failure.
type childActor[M any] struct {
	run   *childRun
	actor actors.Actor[M]
}

// Starting implements actors.Starter.
func (a *childActor[M]) Starting(c *actors.Context[M]) error {
	if a.actor == nil {
		return a.run.guard(func() error { return errors.New("its constructor returned nil") })
	}
	if s, ok := a.actor.(actors.Starter[M]); ok {
		if err := a.run.guard(func() error { return s.Starting(c) }); err != nil {
			return err
		}
	}
	a.run.started()
	return nil
}

// Receive implements actors.Actor.
func (a *childActor[M]) Receive(c *actors.Context[M], m M) error {
	return a.run.handle(c.Trace(), func(t actors.Trace) error {
		c.SetTrace(t)
		return a.actor.Receive(c, m)
	})
}

// Stopping implements actors.Stopper.
func (a *childActor[M]) Stopping(c *actors.Context[M], r actors.Reason) error {
	if r != actors.ReasonShutdown {
		a.run.failed("exit reason " + string(r))
	}
	if s, ok := a.actor.(actors.Stopper[M]); ok {
		return s.Stopping(c, r)
	}
	return nil
}

// Spawn declares a child whose runs come from create. It returns nil after a misuse, which fails the
// handler.
func Spawn[M any](x *Dispatcher, name string, create func() actors.Actor[M], configure func(*children.Options)) *Child {
	return x.addChild(name, configure, func(ch *Child) supervision.Child {
		if ch.Foreign != nil {
			return ch.foreign()
		}
		return ch.native(func(r *childRun) (open func() bool, err error) {
			ref, err := supervision.Spawn[M](r.start, &childActor[M]{r, create()}, r.actorOptions()...)
			r.send = func(l *letter) error {
				m, _ := l.message.(M) // nil if M is an interface
				return ref.TellTraced(l.trace, m)
			}
			return ref.Open, err
		})
	})
}
