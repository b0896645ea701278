package async

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/children"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/strategy/internal/goroutine"
	"github.com/failshut/failshut/supervision"
)

// This file carries messages between a strategy and one child, across the child's restarts.
//
// A Child lasts as long as the strategy's run, and has one childRun for each start of the child:
//
//  1. newRun creates it. Messages collect in Child.waiting.
//  2. watch waits until the child's actor accepts messages, and connect sends the waiting ones.
//  3. Each message goes through handle and guard, which record why a handler has failed.
//  4. end fails the requests that the run has not answered. Messages wait for the next run.
//
// The second half of the file adapts a run to a foreign child, whose replies carry the number of
// their request.

// Child carries a strategy's messages to whichever run of a child is up.
type Child struct {
	// Constant after OnStart.
	children.Options
	group  *childGroup
	name   string
	define func(*Child) supervision.Child

	latest     atomic.Pointer[childRun]
	quietUntil atomic.Int64 // no loss is logged before this instant

	mu      sync.Mutex
	up      *childRun // nil while the child starts or restarts
	waiting []*letter // for the next run, oldest first
}

// letter is a message on its way to a child.
type letter struct {
	message any
	trace   actors.Trace
	request *ChildRequest // nil for Tell
}

// ChildRequest is the receiving end of a child's reply.
type ChildRequest struct {
	call *pendingCall // set before the request is sent

	// On a virtual clock, the option VirtualDelay withholds the reply until a set time. Such a
	// system runs on a single thread, so these need no lock.
	delayed bool   // that time has not come
	held    func() // delivers a reply that came earlier
}

// Reply completes q. It returns actors.ErrLate if q is not open: it was never sent, it has a
// result, or the strategy's run has ended.
func (q *ChildRequest) Reply(v any, err error) error {
	switch {
	case q.call == nil || q.call.done.Load() || q.held != nil || q.call.box.run.Err() != nil:
		return actors.ErrLate
	case q.delayed:
		q.held = func() { q.call.finish(v, err) }
	default:
		q.call.finish(v, err)
	}
	return nil
}

// release ends the virtual delay.
func (q *ChildRequest) release() {
	q.delayed = false
	if q.held != nil {
		q.held()
	}
}

// over reports whether q has its result, which may be a timeout. It is false for the nil of a Tell.
func (q *ChildRequest) over() bool { return q != nil && q.call.done.Load() }

func (ch *Child) mailbox() mailbox.Config { return mailbox.One(ch.Capacity, mailbox.Reject) }

// post sends l, or keeps it until the child is up.
func (ch *Child) post(l *letter) {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	ch.deliver(l)
}

// deliver is post with ch.mu held.
func (ch *Child) deliver(l *letter) {
	if r := ch.up; r != nil {
		r.expect(l.request)
		switch err := r.send(l); {
		case err == nil:
			return
		case errors.Is(err, actors.ErrFull):
			ch.refuse(l)
			return
		}
		// The run is ending. Undo expect, so that end does not fail the request, and keep l for
		// the next run.
		r.take(func(q *ChildRequest) bool { return q == l.request })
		ch.up = nil
	}
	if len(ch.waiting) == ch.Capacity { // make room by dropping the requests that are over
		ch.waiting = slices.DeleteFunc(ch.waiting, func(l *letter) bool { return l.request.over() })
	}
	if len(ch.waiting) == ch.Capacity {
		ch.refuse(l)
		return
	}
	ch.waiting = append(ch.waiting, l)
}

// refuse reports that there is no room for l.
func (ch *Child) refuse(l *letter) {
	if l.request != nil {
		_ = l.request.Reply(nil, fmt.Errorf("child %s: %w", ch.name, actors.ErrFull))
		return
	}
	ch.lost(1, mailbox.Full.String())
}

// dropWaiting discards the messages that no run will receive.
func (ch *Child) dropWaiting() {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	if n := len(ch.waiting); n > 0 {
		ch.lost(n, mailbox.Stopped.String())
	}
	ch.waiting = nil
}

// lost counts messages to or from the child that will not be handled, and logs them once a minute.
func (ch *Child) lost(n int, why string) {
	g := ch.group
	if g.onLost != nil {
		g.onLost(g.strategy, ch.name, n)
	}
	now := g.host.Parent.System().Mono()
	if until := ch.quietUntil.Load(); now >= until && ch.quietUntil.CompareAndSwap(until, now+int64(time.Minute)) {
		g.log.Warn("messages of a child were lost; further losses within a minute are only counted", "child", ch.name, "messages", n, "reason", why)
	}
}

// span begins a tracing span, if tracing is on, and returns the function that ends it.
func (ch *Child) span(parent actors.Trace, name string) (actors.Trace, func(error)) {
	if f := ch.group.host.Span; f != nil {
		return f(parent, name, ch.name)
	}
	return parent, func(error) {}
}

// childRun is one run of a child.
type childRun struct {
	child     *Child
	ctx       context.Context // ends when the run is asked to stop
	start     *supervision.StartContext
	send      func(*letter) error
	begun     *actors.Pipe[struct{}] // receives one value, once the actor has started
	hasFailed atomic.Bool            // see failed
	ended     sync.Once

	mu    sync.Mutex
	asked []*ChildRequest // sent to this run
}

func (ch *Child) newRun(ctx context.Context, b *supervision.StartContext) *childRun {
	r := &childRun{child: ch, ctx: ctx, start: b}
	r.begun, _ = actors.NewPipe[struct{}](b.System(), 1) // the capacity is valid
	ch.latest.Store(r)
	return r
}

func (r *childRun) started() { _ = r.begun.Offer(struct{}{}) }

// openPoll is how often watch checks whether a started actor accepts messages. That takes moments.
const openPoll = 100 * time.Microsecond

// watch runs beside the child's actor. It sends the waiting messages once the actor accepts them,
// and fails the open requests when the run ends, even if the actor hangs.
func (r *childRun) watch(ctx context.Context, out actors.Outside, open func() bool) error {
	defer r.end()
	_, err := r.begun.Next(ctx, out)
	for err == nil && !open() {
		err = out.Until(ctx, out.Now().Add(openPoll))
	}
	if err == nil {
		err = r.start.Ready(supervision.Flat) // a child has nothing to recover
	}
	// A handler may check its fence, so send no message until that check passes.
	for err == nil && !out.System().Deterministic() && out.Fence().Check() != nil {
		err = out.Until(ctx, out.Now().Add(openPoll))
	}
	if err != nil {
		return err
	}
	r.connect()
	_, err = r.begun.Next(ctx, out) // no second value comes, so this waits until ctx ends
	return err
}

// connect makes r the receiver of the child's messages, unless it has already failed.
func (r *childRun) connect() {
	ch := r.child
	ch.mu.Lock()
	defer ch.mu.Unlock()
	if r.hasFailed.Load() || r.ctx.Err() != nil {
		return
	}
	waiting := ch.waiting
	ch.up, ch.waiting = r, nil
	for _, l := range waiting {
		if !l.request.over() {
			ch.deliver(l)
		}
	}
}

func (r *childRun) disconnect() {
	ch := r.child
	ch.mu.Lock()
	defer ch.mu.Unlock()
	if ch.up == r {
		ch.up = nil
	}
}

// expect notes that q, which may be nil, is about to be sent to this run.
func (r *childRun) expect(q *ChildRequest) {
	if q != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.asked = append(slices.DeleteFunc(r.asked, (*ChildRequest).over), q)
	}
}

// take removes and returns the oldest request that matches, or nil.
func (r *childRun) take(matches func(*ChildRequest) bool) *ChildRequest {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := slices.IndexFunc(r.asked, matches)
	if n < 0 {
		return nil
	}
	q := r.asked[n]
	r.asked = slices.Delete(r.asked, n, n+1)
	return q
}

// end fails the open requests of a run that is over. Only its first call has an effect.
func (r *childRun) end() {
	r.ended.Do(func() {
		if errors.Is(r.start.Fence().Check(), actors.ErrFenced) { // a run that is asked to stop is not fenced yet
			r.failed("it hung or was killed")
		}
		r.disconnect()
		r.mu.Lock()
		asked := r.asked
		r.asked = nil
		r.mu.Unlock()
		for _, q := range asked {
			_ = q.Reply(nil, fmt.Errorf("child %s: %w", r.child.name, ErrChildExited))
		}
	})
}

// failed records the first cause of a run's exit, and keeps further messages for the next run.
func (r *childRun) failed(cause string) {
	if !r.hasFailed.Swap(true) {
		r.child.group.failure.Store(&childFailure{r.child.name, cause})
		r.disconnect()
	}
}

// guard calls f, which is the child's own code, and records its error or panic. A panic continues,
// so that it keeps its stack.
func (r *childRun) guard(f func() error) (err error) {
	// Register this goroutine for fromAbandonedChild, and label it for the profiler.
	handlers, id := &r.child.group.box.childHandlers, goroutine.ID()
	handlers.Store(id, r)
	defer handlers.Delete(id)
	r.child.group.labels.Apply()
	defer r.child.group.labels.Remove()
	returned := false
	defer func() {
		switch {
		case r.ctx.Err() != nil: // the run was already ending for another reason
		case !returned:
			v := recover()
			if v == nil {
				r.failed("it called runtime.Goexit")
				return
			}
			r.failed(fmt.Sprintf("it panicked: %.200s", fmt.Sprint(v)))
			panic(v) // the original frames are still on the stack
		case err != nil:
			r.failed(err.Error())
		}
	}()
	err = f()
	returned = true
	return err
}

// fromAbandonedChild reports whether the caller is the handler of a child's run that hung or was
// killed. All runs of a child send to the same inboxes, so only the goroutine tells them apart.
func (b *Inbox) fromAbandonedChild() bool {
	if b == nil {
		return false
	}
	v, _ := b.childHandlers.Load(goroutine.ID())
	r, ok := v.(*childRun)
	return ok && errors.Is(r.start.Fence().Check(), actors.ErrFenced)
}

// errChildPanicked ends the span of a handler that did not return.
var errChildPanicked = errors.New("the child panicked")

// handle runs the child's handler for a message that has the trace t.
func (r *childRun) handle(t actors.Trace, receive func(actors.Trace) error) error {
	err := errChildPanicked
	if t.Sampled() {
		var end func(error)
		t, end = r.child.span(t, "child.handle")
		defer func() { end(err) }()
	}
	err = r.guard(func() error {
		if around := r.child.group.host.Around; around != nil { // tests inject faults here
			return around(r.start.System(), r.start.Path(), func() error { return receive(t) })
		}
		return receive(t)
	})
	return err
}

// foreign returns the specification of a child that another actor library runs.
func (ch *Child) foreign() supervision.Child {
	start := ch.Foreign(&ch.group.siblings)
	return supervision.DefaultChild(ch.name, func(ctx context.Context, b *supervision.StartContext) error {
		r := ch.newRun(ctx, b)
		send, err := start(ctx, b, ch.mailbox(), foreignRun{r})
		if err != nil {
			return err
		}
		r.send = func(l *letter) error {
			if ctx.Err() != nil {
				return actors.ErrClosed
			}
			send(l.trace, l.request.number(), l.message)
			return nil
		}
		b.Run(func(ctx context.Context, out actors.Outside) error {
			return r.watch(ctx, out, func() bool { return true })
		})
		return nil
	})
}

// number returns an ID for q that is unique among the open requests. It is 0 only if q is nil.
func (q *ChildRequest) number() uint32 {
	if q == nil {
		return 0
	}
	return uint32(q.call.id%(1<<31)) + 1
}

// foreignRun implements children.Run.
type foreignRun struct{ *childRun }

// Guard implements children.Run.
func (r foreignRun) Guard(f func()) { _ = r.guard(func() error { f(); return nil }) }

// Started implements children.Run.
func (r foreignRun) Started() { r.started() }

// Handle implements children.Run.
func (r foreignRun) Handle(t actors.Trace, receive func(actors.Trace)) {
	_ = r.handle(t, func(t actors.Trace) error { receive(t); return nil })
}

// Stopped implements children.Run.
func (r foreignRun) Stopped() {
	if r.ctx.Err() == nil {
		r.failed("it stopped")
	}
}

// FailStrategy implements children.Run.
func (r foreignRun) FailStrategy(text string) { _ = r.child.group.fail(text) }

// Received implements children.Run. It takes a message from the child. That is the reply to the
// request with the number id or, if id is 0, goes to the first Forward that accepts its type.
func (r foreignRun) Received(t actors.Trace, id uint32, m any) {
	ch := r.child
	if errors.Is(r.start.Fence().Check(), actors.ErrFenced) { // the run was abandoned
		return
	}
	if id != 0 {
		q := r.take(func(q *ChildRequest) bool { return q.number() == id })
		err, isError := m.(error)
		switch {
		case q == nil: // the request has already ended
		case m != nil && reflect.TypeOf(m).AssignableTo(q.call.result):
			_ = q.Reply(m, nil)
		case isError:
			_ = q.Reply(nil, err)
		default:
			_ = q.Reply(nil, fmt.Errorf("child %s replied with a %T, want %s", ch.name, m, q.call.result))
		}
		return
	}
	for _, to := range ch.Forwards {
		if matches, err := to(t, m); matches {
			if err != nil && r.ctx.Err() == nil {
				ch.lost(1, err.Error())
			}
			return
		}
	}
	ch.lost(1, "no Forward for type "+strconv.Quote(fmt.Sprintf("%T", m)))
}

// Undelivered implements children.Run. A message has not reached the child: the request
// with the number id, or a Tell if id is 0.
func (r foreignRun) Undelivered(id uint32) {
	err, why := actors.ErrFull, "full"
	if r.hasFailed.Load() || r.ctx.Err() != nil {
		err, why = ErrChildExited, "stopped"
	}
	if q := r.take(func(q *ChildRequest) bool { return q.number() == id }); q != nil {
		_ = q.Reply(nil, fmt.Errorf("child %s: %w", r.child.name, err))
		return
	}
	r.child.lost(1, why)
}
