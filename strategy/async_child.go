package strategy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/children"
	"github.com/failshut/failshut/internal/util/calls"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/strategy/internal/codec"
	"github.com/failshut/failshut/supervision"
)

// ErrChildExited is the result of a request to a child that exited before it replied. The child may
// have acted on the request.
var ErrChildExited = errors.New("the child exited before it replied")

// Child refers to a child actor of one run of a strategy. It follows the child across restarts.
type Child[M any] struct{ child *child }

// Spawn declares a supervised child actor, which starts once OnStart has returned and stops with
// this run of the strategy. It appears in the supervision tree as
// strategies/STRATEGY/children/NAME. A child cannot place orders: give it the address of an [Inbox]
// through which to report.
//
// create is called for each start of the child, on another goroutine, so it must not use fields
// that handlers change. The child has a goroutine of its own and may block for up to its
// [Watchdog]. It is restarted after any exit, as set by [Context.Supervise]. If it fails too often,
// or in its first start, the strategy exits with an error that names it. In backtests and tests,
// the clock stands still while a child handles a message.
//
// The strategy exits with an error if Spawn is called outside OnStart or more than 32 times, or if
// name is taken or is not 1 to 64 letters, digits, '_', '-' and '.'.
func Spawn[M any](c *Context, name string, create func() actors.Actor[M], opts ...ChildOption) Child[M] {
	if !c.valid() {
		return Child[M]{}
	}
	return Child[M]{c.s.async.addChild(name, opts, func(ch *child) supervision.Child {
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
	})}
}

// Tell sends m to the child when the handler returns nil. The child owns m from then on. Messages
// arrive in order, and wait while the child starts or restarts. They are lost if its mailbox is
// full, or if it exits with them in its mailbox; losses are logged and counted in metrics. Tell has
// no effect in OnStop or in handlers of warm-up data.
func (ch Child[M]) Tell(c *Context, m M) {
	if c.valid() {
		c.s.async.tellChild(ch.child, m)
	}
}

// Ask sends the message that build returns like [Child.Tell], and passes the reply to then, which
// runs like any other handler. The child may reply after its handler has returned. Instead of a
// reply, then can receive:
//   - context.DeadlineExceeded after 5 s or the [Timeout].
//   - [ErrChildExited].
//   - actors.ErrFull if the child's mailbox is full.
//   - [ErrWarmingUp], as for a [Call].
//
// A request is named after its child. In backtests and tests it takes no time unless it has a
// [VirtualDelay]. [Guarded] does not apply.
func Ask[M, R any](c *Context, ch Child[M], build func(actors.ReplyTo[R]) M, then func(c *Context, r R, err error) error, opts ...CallOption) {
	q := &childRequest{}
	m := build(actors.ReplyFunc(func(r R) error { return q.reply(r, nil) }))
	if c.valid() {
		c.s.async.askChild(ch.child, q, m, reflect.TypeFor[R](), untyped(then), opts)
	}
}

// ChildOption configures a child. The strategy exits with an error if an option's value is invalid.
type ChildOption func(*children.Options)

// MailboxSize sets how many messages may wait for a child, from 1 to 65,536. The default is 1,024.
func MailboxSize(n int) ChildOption { return func(o *children.Options) { o.Capacity = n } }

// Watchdog sets how long a child may take to start or to handle one message. It is then abandoned
// and restarted. If its handler continues later, its replies and its messages to an [Address] are
// dropped. The default is 30 s. It does not apply in backtests and tests.
func Watchdog(d time.Duration) ChildOption { return func(o *children.Options) { o.Watchdog = d } }

// Restarts describes how a strategy's children are restarted. A zero field selects the default.
type Restarts struct {
	// Strategy is supervision.OneForOne (the default), OneForAll or RestForOne. Children are
	// ordered as they were spawned.
	Strategy supervision.Strategy
	// Intensity is the number of restarts that all children together may have within Period. The
	// default is 5 in a minute, and a negative value allows none.
	Intensity int
	Period    time.Duration
	// Backoff is the delay before a restart. The default grows from 10 ms to 1 s.
	Backoff supervision.Backoff
}

func (r Restarts) withDefaults() Restarts {
	return Restarts{
		Strategy: cmp.Or(r.Strategy, supervision.OneForOne), Intensity: max(cmp.Or(r.Intensity, 5), 0), Period: cmp.Or(r.Period, time.Minute),
		Backoff: cmp.Or(r.Backoff, supervision.Backoff{Base: 10 * time.Millisecond, Cap: time.Second, Reset: time.Minute}),
	}
}

// Supervise sets how the strategy's children are restarted. The strategy exits with an error if
// Supervise is called outside OnStart or r is invalid.
func (c *Context) Supervise(r Restarts) {
	if c.valid() {
		c.s.async.supervise(r)
	}
}

func (x *async) supervise(r Restarts) {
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

// validate checks r and the name of a child.
func (r Restarts) validate(name string) error {
	return r.spec(supervision.DefaultChild(name, func(context.Context, *supervision.StartContext) error { return nil })).Validate()
}

const (
	maxChildren          = 32
	defaultChildMailbox  = 1024
	maxChildMailbox      = 1 << 16
	defaultChildWatchdog = 30 * time.Second
	maxChildWatchdog     = 24 * time.Hour
)

// addChild declares a child. It returns nil, and fails the strategy, on misuse.
func (x *async) addChild(name string, opts []ChildOption, define func(*child) supervision.Child) *child {
	if !x.run.Startup.InOnStart() {
		x.run.Fail("Spawn called outside OnStart")
		return nil
	}
	g := x.childGroup()
	ch := &child{group: g, name: name, define: define}
	ch.Capacity, ch.Watchdog = defaultChildMailbox, defaultChildWatchdog
	for _, set := range opts {
		set(&ch.Options)
	}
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
func (x *async) owns(api string, ch *child) bool {
	if ch == nil || ch.group != x.children {
		x.run.Fail("%s: the child was not spawned by this run of the strategy", api)
		return false
	}
	return true
}

func (x *async) tellChild(ch *child, m any) {
	if !x.owns("Tell", ch) {
		return
	}
	l := &letter{message: m}
	a := x.current
	if x.run.Stopping || x.run.Warming() && !x.run.Startup.InOnStart() && (a == nil || a.kind == ofOutside) {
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
func (x *async) noteMessage(kind string, ch *child, m any) {
	if x.run.Tape == nil {
		return
	}
	x.self.noteDecision(kind, ch.name, codec.Outline(m))
}

func (x *async) askChild(ch *child, q *childRequest, m any, result reflect.Type, then arrivalHandler, opts []CallOption) {
	if !x.owns("Ask", ch) {
		return
	}
	accepted := false
	x.onCommit(func() { // before the one of newCall, which sends m
		if accepted {
			x.noteMessage("ask", ch, m)
		}
	})
	accepted = x.newCall("Ask", ch.name, result, then, opts, func(p *pendingCall) { x.startRequest(ch, q, m, p) }) != nil
}

// startRequest sends m to ch, unless a test has scripted the result.
func (x *async) startRequest(ch *child, q *childRequest, m any, p *pendingCall) {
	virtual := p.sys.Deterministic()
	if !virtual {
		p.delay = 0
	} else if r, scripted, err := x.scriptedResult(p); scripted {
		x.scheduleResult(p, min(p.delay, p.timeout), func() (calls.Result, error) { return r, err })
		return
	}
	q.call, q.delayed = p, virtual && p.hasDelay
	if q.delayed && p.delay <= p.timeout {
		p.resume = func() error {
			x.scheduleCall(p, p.timeout)
			q.release()
			return nil
		}
		x.scheduleCall(p, p.delay)
	}
	ch.post(&letter{message: m, trace: p.trace, request: q})
}

// native returns the specification of a child that is a Failshut actor. spawn starts that actor and
// sets the run's send function.
func (ch *child) native(spawn func(*childRun) (open func() bool, err error)) supervision.Child {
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

// childGroup holds the children of one run of a strategy. Only failure changes once they start.
type childGroup struct {
	strategy string
	host     *children.Host
	log      *slog.Logger
	onLost   func(strategy, child string, n int)
	box      *inbox
	restarts Restarts
	children []*child
	siblings children.Siblings
	labels   profileLabels

	failure atomic.Pointer[childFailure] // the latest
}

type childFailure struct{ child, cause string }

const (
	// childFailed is the inbox through which a strategy learns that it must exit. The space keeps
	// it apart from the names of users' inboxes. Recordings store it.
	childFailed = "child failed"
	// Children stop one at a time, and an account move or a shutdown waits for them. These bound
	// the wait for one child and for all of a strategy's.
	childStopTimeout    = 250 * time.Millisecond
	childrenStopTimeout = time.Second
	// childRetry is the wait before a refused request to the tree or the inbox is repeated.
	childRetry = 50 * time.Millisecond
)

func (x *async) childGroup() *childGroup {
	if x.children != nil {
		return x.children
	}
	x.children = &childGroup{
		strategy: x.run.Config.Name, host: x.cfg.Children, log: x.run.Log, onLost: x.cfg.Events.ChildLost, restarts: Restarts{}.withDefaults(),
		siblings: children.Siblings{Log: x.run.Log}, labels: x.backgroundLabels(),
	}
	x.receivers[receiverKey{ofInbox, childFailed}] = receiver{
		decode: func(a *arrival) error { return a.decodeAs(reflect.TypeFor[string]()) },
		handle: func(_ *Context, a *arrival) error { return errors.New(fmt.Sprint(a.value)) },
	}
	return x.children
}

func (g *childGroup) has(name string) bool {
	return slices.ContainsFunc(g.children, func(ch *child) bool { return ch.name == name })
}

// startChildren starts the children that OnStart declared. The strategy must have reported that it
// is ready, because its supervisor takes no requests before that.
func (x *async) startChildren() {
	if g := x.children; g != nil && len(g.children) > 0 && !x.run.Replaying {
		g.box = x.inbox()
		g.host.Parent.Run(g.run)
	}
}

func (r Restarts) spec(members ...supervision.Child) supervision.Spec {
	for i := range members {
		members[i].Backoff = r.Backoff
	}
	return supervision.Spec{Name: children.Supervisor, Strategy: r.Strategy, Intensity: r.Intensity, Period: r.Period, Children: members}
}

// subtree returns the children's supervisor. It is temporary, so only the strategy's exit counts
// towards the strategy's restart limit. Its class makes it stop after the strategy, and keeps
// failing children from using up the restart budget of order managers and feeds.
func (g *childGroup) subtree() supervision.Child {
	members := make([]supervision.Child, len(g.children))
	stop := min(childStopTimeout, childrenStopTimeout/time.Duration(len(members)))
	for i, ch := range g.children {
		m := ch.define(ch)
		m.Class, m.Manual = supervision.StrategyClass, true
		m.Watchdog, m.StartTimeout, m.Shutdown = ch.Watchdog, 2*ch.Watchdog, stop
		members[i] = m
	}
	sub := supervision.SubTree(children.Supervisor, g.restarts.spec(members...))
	sub.Restart, sub.Class = supervision.Temporary, supervision.StrategyClass
	return sub
}

// run is a worker function of the strategy's run, so its context ends however that run ends, even
// if the strategy hangs. It does not wait for the children to stop: that would delay the restart of
// a strategy that has orders to manage.
func (g *childGroup) run(ctx context.Context, out actors.Outside) error {
	defer func() {
		g.host.Parent.Tree().TerminateChild(g.host.Parent.Above(), children.Supervisor, nil)
		for _, ch := range g.children {
			ch.dropWaiting()
		}
	}()
	for sub := g.subtree(); ; {
		failure, err := g.supervise(ctx, out, sub)
		if err != nil {
			return err
		}
		for failure != "" && errors.Is(g.fail(failure), actors.ErrFull) {
			if err := out.Until(ctx, out.Now().Add(childRetry)); err != nil {
				return err
			}
		}
		wait := childRetry
		if failure != "" {
			wait = maxChildWatchdog // the strategy is about to exit
		}
		if err := out.Until(ctx, out.Now().Add(wait)); err != nil {
			return err
		}
	}
}

// supervise replaces the children of an earlier run with sub, and waits for sub to end. It returns
// why the strategy must exit, or "" if sub was refused or stopped from outside.
func (g *childGroup) supervise(ctx context.Context, out actors.Outside, sub supervision.Child) (failure string, err error) {
	tree, parent := g.host.Parent.Tree(), g.host.Parent.Above()
	ends, err := actors.NewPipe[string](out.System(), 2)
	if err != nil {
		return "", err
	}
	end := func(how string) { _ = ends.Offer(how) } // there is room for both callbacks
	tree.TerminateChild(parent, sub.Name, func(supervision.Answer) { end("") })
	if _, err := ends.Next(ctx, out); err != nil || ctx.Err() != nil {
		return "", errors.Join(err, ctx.Err())
	}
	tree.StartChild(parent, sub, func(a supervision.Answer) {
		switch {
		case a.OK:
		case slices.Contains([]string{"busy", "not_running", "interrupted", "already_started", "already_present"}, a.Word):
			end("")
		default:
			end("failed to start")
		}
	}, func(r supervision.Reason) {
		if r == supervision.Intensity {
			end(fmt.Sprintf("exceeded the limit of %d restarts in %v", g.restarts.Intensity, g.restarts.Period))
		} else if r.Orderly() {
			end("")
		} else {
			end("lost its supervisor, which exited with reason " + string(r))
		}
	})
	how, err := ends.Next(ctx, out)
	if how == "" {
		return "", err
	}
	for _, ch := range g.children {
		if r := ch.latest.Load(); r != nil {
			r.end() // the watcher of a hung run may not have woken yet
		}
	}
	if f := g.failure.Load(); f != nil {
		return fmt.Sprintf("child %s %s: %s", f.child, how, f.cause), nil
	}
	return "a child " + how, nil
}

// fail makes the strategy exit with the given error. A replay repeats that, because it is an
// arrival.
func (g *childGroup) fail(text string) error {
	return g.box.tell(&arrival{kind: ofInbox, name: childFailed, value: text}, reflect.TypeFor[string]())
}
