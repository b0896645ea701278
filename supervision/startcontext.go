package supervision

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/failshut/failshut/actors"
)

// ErrIgnore is returned by a Start function to skip the child. The start counts as a success, but
// nothing runs.
var ErrIgnore = errors.New("supervision: child chose not to start")

// ErrEvidence is returned by StartContext.Ready when the child's Class requires a different
// recovery step ([Evidence]) from the one reported.
var ErrEvidence = errors.New("supervision: child signalled readiness in a way that its Class does not allow")

// StartFunc starts a child. It returns nil on success, ErrIgnore to skip the child, or another
// error to fail the start. A panic also fails the start.
//
// It runs outside the supervisor and may block until ctx is cancelled, which happens after the
// child's StartTimeout or when the child must stop. The child's Watchdog also applies. Under
// deterministic dispatch it may block only through OutsideOf(ctx).
type StartFunc func(ctx context.Context, b *StartContext) error

// StartContext is passed to a supervised child's Start function and represents one run of that
// child, from start to exit. It is valid for that run only and is safe for concurrent use.
type StartContext = Birth

// Birth is the original name of [StartContext].
//
// Deprecated: Use [StartContext].
type Birth struct {
	tree   *Tree
	child  *Child
	life   *actors.Life
	parent string // path of the supervisor
	class  actors.Class
	fault  atomic.Uint32 // Fault to inject at the next message

	starting    atomic.Uint32 // a startingState
	runFault    atomic.Uint32 // Fault to inject when a Run function returns
	panicOnStop atomic.Bool   // set when PanicStop has been injected
	draining    atomic.Bool   // it is being stopped with Drain

	mu     sync.Mutex
	runs   []func(ctx context.Context, out actors.Outside) error
	parts  int
	opened bool
	ran    bool         // the Start function has returned nil
	closed bool         // the tree is about to cancel the child's context
	actor  any          // Ref of the child's actor
	up     func() error // sends the message registered with WhenUp
	err    error        // API misuse that will fail the start
}

// Path returns the child's path relative to the root. It is also the name of the child's actor.
func (b *StartContext) Path() actors.Name { return b.life.Name() }

// Epoch returns the child's run number, which starts at 1 and increases with each start attempt.
// Numbers are never reused for the same child path. A tree remembers only the last 256 children
// that have left it. Once it has forgotten one, new paths below that child's supervisor start
// above its number.
func (b *StartContext) Epoch() uint64 { return uint64(b.life.Epoch()) }

// Fence returns the guard that the child must check before each external side effect. The check
// fails with ErrNotReady until the child is ready, and with ErrFenced once this run of the child
// has exited or been abandoned.
func (b *StartContext) Fence() actors.Fence { return b.life.Fence() }

// Log returns a logger with the child's path and run number (epoch) as attributes.
func (b *StartContext) Log() *slog.Logger {
	return b.tree.sys.Log().With("actor", string(b.Path()), "epoch", b.Epoch())
}

// System returns the actor system in which the child runs.
func (b *StartContext) System() *actors.System { return b.tree.sys }

// Tree returns the child's supervision tree, for example to start siblings. Calls to a supervisor
// that is still starting fail with ErrNotRunning; use WhenUp to defer them.
func (b *StartContext) Tree() *Tree { return b.tree }

// Above returns the path of the child's supervisor, or "" if that is the root.
func (b *StartContext) Above() string { return b.parent }

// Draining reports whether the supervisor is stopping the child with [Child.Drain]. A child without
// an actor has its context cancelled at once, and can then handle a queue of its own.
func (b *StartContext) Draining() bool { return b.draining.Load() }

// Ready reports to the supervisor that the child is ready, having completed the recovery step ev.
// It may be called from the Start function, a Run function or the actor. If the child's Class does
// not accept ev, Ready returns ErrEvidence and the child does not become ready. A child of class
// [Plain] may pass any value.
func (b *StartContext) Ready(ev Evidence) error {
	b.tree.post(Ready{Path: string(b.Path()), Epoch: b.Epoch(), Evidence: ev})
	if !b.child.Class.Accepts(ev) {
		return fmt.Errorf("%w: %s: %q is not accepted for a child of class %s", ErrEvidence, b.Path(), ev, b.child.Class)
	}
	return nil
}

// Run adds the blocking function f to the child as a worker goroutine. It starts f as soon as the
// child's Start function has returned nil.
//
// If the child is stopped while it is starting, and Start still returns nil, the functions that
// Start added are called one after another with a cancelled context. f can therefore release what
// Start has opened. If Start fails, f is never called, and Start must release that itself.
//
// When the child's actor or any of its workers exits, the others must stop within the child's
// Shutdown timeout. The first to exit sets the child's exit reason (a nil error means Normal). f
// must follow the rules of [actors.Life.Run].
func (b *StartContext) Run(f func(ctx context.Context, out actors.Outside) error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.opened {
		b.runs = append(b.runs, f)
		return
	}
	b.run(f)
}

func (b *StartContext) run(f func(ctx context.Context, out actors.Outside) error) {
	b.parts++
	// This fails only if the child is already stopping, in which case f need not run.
	_ = b.life.Run("run"+strconv.Itoa(b.parts), b.withFaults(f))
}

// startPart is the part name under which the Start function runs.
const startPart = "start"

// cleanupPart is the part name under which Run functions are called if their child is stopped
// between the return of its Start function and open.
const cleanupPart = "cleanup"

// begin runs the Start function.
func (b *StartContext) begin() error {
	return b.life.Run(startPart, func(ctx context.Context, out actors.Outside) error {
		if b.tree.faults.takeStartFault(string(b.Path())) {
			_ = b.tree.faults.trigger(PanicStart)
		}
		if err := b.child.Start(context.WithValue(ctx, outsideKey{}, out), b); err != nil {
			return err
		}
		b.mu.Lock()
		err := b.err
		b.ran = err == nil
		stopped := b.ran && (b.closed || ctx.Err() != nil)
		b.mu.Unlock()
		if stopped { // A stopping child can have no new parts.
			return b.cleanUp(ctx, out)
		}
		return err
	})
}

// close must precede the cancellation of the child's context. It arranges for the Run functions of
// a child that was never opened to be called, and reports whether it added cleanupPart for that.
func (b *StartContext) close() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return false
	}
	b.closed = true
	return b.ran && len(b.runs) > 0 && b.life.Run(cleanupPart, b.cleanUp) == nil
}

// cleanUp calls the pending Run functions once ctx is cancelled, so that they release what the
// Start function has opened. A panic in one of them does not skip the others.
func (b *StartContext) cleanUp(ctx context.Context, out actors.Outside) error {
	<-ctx.Done() // The caller of close cancels it in the same turn.
	b.mu.Lock()
	runs := b.runs
	b.runs = nil
	b.mu.Unlock()
	for _, f := range slices.Backward(runs) {
		defer func() { _ = f(ctx, out) }() // Any result after a stop counts as a clean exit.
	}
	return nil
}

// open enables message delivery and starts the pending Run functions. It is called after the
// supervisor has seen Start return, so that the exit of a Run function is never mistaken for a
// failed start.
func (b *StartContext) open() {
	b.life.Open()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.opened = true
	for _, f := range b.runs {
		b.run(f)
	}
	b.runs = nil
}

// Spawn starts the child's actor under the child's path. A child has at most one actor; a second
// call returns an error. By default the actor uses mailbox.DefaultConfig and puts all messages in
// the lowest-priority queue, [mailbox.Data]. Delivery begins once the Start function and the
// actor's Starting method have returned nil.
//
// The actor accepts messages by the time the child is ready. Unless the child calls
// [StartContext.Ready] itself, its supervisor waits for Starting for up to two seconds, or half of
// the time left until a start timeout. It then continues, and messages wait in the mailbox. If
// Starting fails, so does a pending [Tree.StartChild] or [Tree.RestartChild] of the child;
// otherwise its restart policy applies.
//
// An actor that is stopped before its Starting method begins gets no call of Stopping. Whatever
// Stopping releases must therefore be opened in Starting, not in the Start function.
func Spawn[M any](b *StartContext, a actors.Actor[M], o ...actors.Option) (actors.Ref[M], error) {
	sp, err := specFor[M](b, a).With(o...)
	if err != nil {
		return actors.Ref[M]{}, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.actor != nil {
		return actors.Ref[M]{}, fmt.Errorf("%w: %s already has an actor", actors.ErrNameTaken, b.Path())
	}
	if _, ok := a.(actors.Starter[M]); ok {
		b.starting.Store(startingPending)
	}
	ref, err := actors.Spawn(b.tree.sys, sp)
	if err != nil {
		b.starting.Store(startingOver)
		return actors.Ref[M]{}, err
	}
	b.actor = ref
	return ref, nil
}

// WhenUp sends m to the child's actor once both the child and its supervisor have started. Call
// [Spawn] first, or the start fails. The message is prioritized like any other, so the actor's
// priority function (see [actors.WithLane]) should assign it to the top-priority Control queue.
func WhenUp[M any](b *StartContext, m M) {
	b.mu.Lock()
	defer b.mu.Unlock()
	ref, ok := b.actor.(actors.Ref[M])
	if !ok {
		b.err = fmt.Errorf("%w: WhenUp cannot send a %T to %s; first spawn an actor with that message type", actors.ErrType, m, b.Path())
		return
	}
	b.up = func() error { return ref.Tell(m) }
}

func (b *StartContext) whenUp() func() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.up
}
