package supervision

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/mailbox"
)

// Fault is a failure that Tree.Inject can cause in a child. The zero value is invalid.
type Fault uint32

// The faults that can be injected into a supervised child. If the child has no actor, the fault
// applies to its worker goroutines (see [StartContext.Run]): their context is cancelled, and the
// fault occurs when they return. A Run function that ignores the cancellation is abandoned after
// the child's Shutdown timeout. A child with neither an actor nor a Run function simply exits with
// the corresponding reason.
const (
	// Panic makes the child's actor panic at its next message. Injected into a supervisor, it
	// crashes the supervisor.
	Panic Fault = iota + 1
	// Fail makes the child's actor return an error at its next message.
	Fail
	// PanicRun makes the child's worker goroutines (see [StartContext.Run]) panic, even if the
	// child also has an actor.
	PanicRun
	// Goexit makes the actor call runtime.Goexit at its next message.
	Goexit
	// Hang blocks the actor at its next message until Tree.Release is called. The actor then
	// handles the message, even if the watchdog has abandoned it. Hang is rejected in a
	// deterministic (single-threaded) actor system, which it would block entirely.
	Hang
	// NilMap makes the actor write to a nil map at its next message. Runtime causes an
	// index-out-of-range panic instead.
	NilMap
	Runtime
	// PanicStart makes the child's next start panic. It does not affect the running child.
	PanicStart
	// PanicStop makes the running child panic when it is stopped. Its actor panics in the Stopping
	// method, and its worker goroutines panic after they return.
	PanicStop
	faultEnd
)

var faultNames = [...]string{
	"", "panic", "fail", "panic_run", "goexit", "hang", "nil_map", "runtime", "panic_start", "panic_stop",
}

// String returns the name of f, or "invalid".
func (f Fault) String() string { return nameOf(faultNames[:], int(f)) }

// errInjected is the error or panic value of an injected fault.
var errInjected = errors.New("supervision: injected fault")

// faultInjector holds the faults that are waiting for a child's next start or for Release.
type faultInjector struct {
	mu     sync.Mutex
	starts map[string]bool // paths with a pending PanicStart fault
	hold   chan struct{}   // closed by Release
}

// failNextStart schedules a PanicStart fault for path.
func (d *faultInjector) failNextStart(path string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.starts == nil {
		d.starts = map[string]bool{}
	}
	d.starts[path] = true
}

// takeStartFault removes the PanicStart fault for path, and reports whether there was one.
func (d *faultInjector) takeStartFault(path string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	pending := d.starts[path]
	delete(d.starts, path)
	return pending
}

// workerTable maps the path of each running worker to its StartContext, for Inject. It is safe for
// concurrent use.
type workerTable struct {
	mu     sync.Mutex
	byPath map[string]*StartContext
}

func (w *workerTable) add(path string, b *StartContext) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.byPath == nil {
		w.byPath = map[string]*StartContext{}
	}
	w.byPath[path] = b
}

// remove removes b, unless a successor has replaced it.
func (w *workerTable) remove(path string, b *StartContext) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.byPath[path] == b {
		delete(w.byPath, path)
	}
}

// find returns the worker at path, or nil.
func (w *workerTable) find(path string) *StartContext {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.byPath[path]
}

// Inject schedules a fault in the running child at path, for tests and failure drills. A supervisor
// ("" is the root) accepts only Panic. Inject returns ErrNotFound if the child is not running and
// ErrFault if the fault does not apply to it. It is safe for concurrent use and does not wait for
// the fault to occur.
func (t *Tree) Inject(path string, f Fault) error {
	if f == 0 || f >= faultEnd {
		return fmt.Errorf("%w: %d", ErrFault, f)
	}
	if _, ok := t.Snapshot().Sup(path); ok {
		if f != Panic {
			return fmt.Errorf("%w: %s: %q is a supervisor and accepts only panic faults", ErrFault, f, path)
		}
		t.post(supCrash{path})
		return nil
	}
	b := t.workers.find(path)
	if b == nil {
		return fmt.Errorf("%w: %s", ErrNotFound, path)
	}
	acts, runs := b.hasParts()
	switch {
	case f == Hang && t.sys.Deterministic():
		return fmt.Errorf("%w: injecting %s into %s would hang the single-threaded (deterministic) actor system", ErrFault, f, path)
	case (f == Hang || f == PanicStop) && !acts && !runs:
		return fmt.Errorf("%w: %s: %s has no actor or Run function", ErrFault, f, path)
	case f == PanicStart:
		t.faults.failNextStart(path)
	case f == PanicStop:
		b.panicOnStop.Store(true)
	case f == PanicRun || !acts:
		t.post(runFault{Incarnation{path, b.Epoch()}, f})
	default:
		b.fault.Store(uint32(f))
	}
	return nil
}

// Release unblocks every child that is currently blocked by an injected Hang.
func (t *Tree) Release() {
	d := &t.faults
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.hold != nil {
		close(d.hold)
		d.hold = nil
	}
}

// released returns a channel that the next Release closes.
func (d *faultInjector) released() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.hold == nil {
		d.hold = make(chan struct{})
	}
	return d.hold
}

// trigger causes the fault on the calling goroutine. If it returns nil, the caller continues
// normally.
func (d *faultInjector) trigger(f Fault) error {
	switch f {
	case Panic, PanicRun, PanicStart, PanicStop:
		panic(errInjected)
	case Fail:
		return errInjected
	case Goexit:
		runtime.Goexit()
	case Hang:
		<-d.released()
	case NilMap:
		var none map[Fault]string
		writeToMap(none, f)
	case Runtime:
		_ = faultNames[len(faultNames)+int(f)]
	case faultEnd:
	}
	return nil
}

// writeToMap is a separate function so that static analysis does not flag the deliberate nil map
// write.
func writeToMap(m map[Fault]string, f Fault) { m[f] = f.String() }

// reason returns the exit reason of a child whose Run functions fail with f.
func (f Fault) reason() Reason {
	switch f {
	case Fail:
		return Reason(actors.ReasonError)
	case Goexit:
		return Reason(actors.ReasonGoexit)
	case Hang:
		return HungEnd
	case Panic, PanicRun, NilMap, Runtime, PanicStart, PanicStop, faultEnd:
	}
	return Crashed
}

// hasParts reports whether the child has an actor and whether it has registered any Run function.
func (b *StartContext) hasParts() (actor, runs bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.actor != nil, b.parts > 0 || len(b.runs) > 0
}

// runFault is a request to inject a fault into a child's Run functions.
type runFault struct {
	id    Incarnation
	fault Fault
}

// injectRunFault stops the child and makes each of its Run functions fail on return.
func (k *treeActor) injectRunFault(d runFault) {
	in := k.incarnations[d.id]
	if in == nil || in.stopping || in.abandoned || in.first != "" || in.final != nil {
		return
	}
	if k.endWait(in) {
		k.decide(Started(in.id))
	}
	in.b.runFault.Store(uint32(d.fault))
	in.first, in.own = d.fault.reason(), true
	if in.empty() {
		k.finish(in)
		k.run()
		return
	}
	k.decide(Ending{d.id.Path, d.id.Epoch, in.first})
}

// withFaults wraps f so that any injected fault occurs after f returns.
func (b *StartContext) withFaults(f func(ctx context.Context, out actors.Outside) error) func(ctx context.Context, out actors.Outside) error {
	return func(ctx context.Context, out actors.Outside) error {
		err := f(ctx, out)
		if b.panicOnStop.Load() && ctx.Err() != nil {
			return b.tree.faults.trigger(PanicStop)
		}
		if fault := Fault(b.runFault.Load()); fault != 0 {
			return b.tree.faults.trigger(fault)
		}
		return err
	}
}

// specFor returns the default spec for a child's actor. Support for fault injection costs one
// atomic load per message.
func specFor[M any](b *StartContext, a actors.Actor[M]) actors.Spec[M] {
	inPlace, _ := a.(actors.InPlaceReceiver[M])
	sp := actors.Spec[M]{
		Life: b.life, Name: b.life.Name(), Class: b.class, Box: mailbox.DefaultConfig(string(b.class)),
		Lane: func(M) mailbox.Lane { return mailbox.Data }, Actor: &faultableActor[M]{b: b, a: a, inPlace: inPlace},
	}
	if sp.Recorder = b.child.Recorder; sp.Recorder == 0 && b.child.Restart == Temporary {
		sp.Recorder = actors.NoRecorder
	}
	return sp
}

// faultableActor wraps a child's actor so that faults can be injected into it.
type faultableActor[M any] struct {
	b       *StartContext
	a       actors.Actor[M]
	inPlace actors.InPlaceReceiver[M] // a, if it implements that
}

// Receive triggers any pending fault and then forwards the message.
func (g *faultableActor[M]) Receive(c *actors.Context[M], m M) error {
	if g.b.fault.Load() != 0 {
		if err := g.b.triggerFault(); err != nil {
			return err
		}
	}
	return g.a.Receive(c, m)
}

// ReceiveInPlace is Receive without the copies of the message.
func (g *faultableActor[M]) ReceiveInPlace(c *actors.Context[M], m *M) error {
	if g.b.fault.Load() != 0 {
		if err := g.b.triggerFault(); err != nil {
			return err
		}
	}
	if g.inPlace != nil {
		return g.inPlace.ReceiveInPlace(c, m)
	}
	return g.a.Receive(c, *m)
}

// triggerFault causes the fault that is waiting for the actor's next message.
func (b *StartContext) triggerFault() error {
	return b.tree.faults.trigger(Fault(b.fault.Swap(0)))
}

// Starting calls the wrapped actor's Starting method, if it has one, and notifies a tree actor that
// is waiting for it.
func (g *faultableActor[M]) Starting(c *actors.Context[M]) error {
	if s, ok := g.a.(actors.Starter[M]); ok {
		if err := s.Starting(c); err != nil {
			return err
		}
	}
	if g.b.starting.Swap(startingOver) == startingAwaited {
		g.b.tree.post(startingReturned{string(g.b.Path()), g.b.Epoch()})
	}
	return nil
}

// Stopping triggers a pending PanicStop, or calls the wrapped actor's Stopping method if it has
// one.
func (g *faultableActor[M]) Stopping(c *actors.Context[M], r actors.Reason) error {
	if g.b.panicOnStop.Load() {
		return g.b.tree.faults.trigger(PanicStop)
	}
	if s, ok := g.a.(actors.Stopper[M]); ok {
		return s.Stopping(c, r)
	}
	return nil
}
