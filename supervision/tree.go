package supervision

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/util/logqueue"
	"github.com/failshut/failshut/mailbox"
)

// Options holds the optional settings of a tree.
type Options struct {
	Phases []Phase // run in order at shutdown, before any child is stopped
	Events Events
	// Shutdown is the timeout for stopping all children. If it is 0, only each child's own timeout
	// applies.
	Shutdown time.Duration
	Journal  Journal // decision journal; disabled by default
}

// Result describes how a tree terminated.
type Result struct {
	Code      int    // CodeOrderly, CodePartial or CodeTripped
	Reason    Reason // exit reason of the root
	Unstopped []Incarnation
	Phases    []PhaseResult
	// Err is nil unless the root failed. It then names the child whose failure reached the root, and
	// wraps that child's error or panic value.
	Err error
}

// PhaseResult is the outcome of one shutdown step (see [Phase]), such as cancelling open orders.
type PhaseResult struct {
	Name   string
	OK     bool
	Reason Reason
}

// Tree is a running supervision tree. Its methods are safe for concurrent use and never block, so
// the tree's own actors may call them.
type Tree struct {
	sys     *actors.System
	o       Options
	spec    Spec
	life    *actors.Life       // incarnation of the tree actor
	wake    func(wakeup) error // sends to the tree actor; guarded by mu
	actor   *treeActor
	writer  *writer // nil if journaling is disabled
	snap    atomic.Pointer[published]
	workers workerTable
	faults  faultInjector
	done    chan Result
	gone    chan struct{} // closed when the tree has terminated

	mu     sync.Mutex
	inbox  []any            // unprocessed events; bounded by the number of children and maxCalls
	calls  map[callKind]int // pending ones; it has no zeros
	closed bool
	once   sync.Once
}

// published is the latest view of a tree.
type published struct {
	draft    draft
	snapshot atomic.Pointer[Snapshot] // set by the first reader
}

// maxCalls is the maximum number of pending calls of one callKind. The text of ErrBusy names it.
const maxCalls = 1024

// callKind groups the calls that share a limit. Children that are starting may wait for a child of
// another supervisor, or for their own termination, so those calls must not wait for them.
type callKind struct {
	sup  string
	verb Verb
}

// kind returns the zero value for a request that is not addressed to a supervisor.
func (o request) kind() callKind {
	in, _ := o.in.(supCall)
	return callKind{in.sup, in.call.Verb}
}

// request is an input with the caller's reply and exit callbacks.
type request struct {
	in   Input
	done func(Answer)
	gone func(Reason)

	deadline time.Time // of the context of Start, if any
}

// Start validates spec, starts the tree in sys and waits until every child is ready. On failure it
// stops whatever it started and returns ErrBadSpec (listing every invalid field), ErrStartFailed
// (wrapping the child's error) or the cause of ctx.
//
// A deterministic system runs only when driven: Start does that until it returns, and the caller
// must then use [actors.System.Drive]. The tree installs the system's OnExit handler, so a system
// can run only one tree.
func Start(ctx context.Context, sys *actors.System, spec Spec, o Options) (*Tree, error) {
	if err := spec.Validate(); err != nil {
		return nil, err
	}
	o.Phases = phasesWithDefaults(o.Phases)
	t := newTree(sys, withDefaults(spec), o, Siblings)
	if err := t.open(); err != nil {
		return nil, err
	}
	return t.boot(ctx)
}

func specError(bad []*BadSpec) error {
	errs := make([]error, len(bad))
	for i, b := range bad {
		errs[i] = b
	}
	return fmt.Errorf("%w: %w", ErrBadSpec, errors.Join(errs...))
}

func newTree(sys *actors.System, spec Spec, o Options, names Names) *Tree {
	t := &Tree{sys: sys, o: o, spec: spec, done: make(chan Result, 1), gone: make(chan struct{})}
	t.calls = map[callKind]int{}
	t.snap.Store(&published{draft: draft{head: Snapshot{Name: spec.Name}}})
	t.actor = newTreeActor(t, names)
	return t
}

// open starts the tree actor. Once OnExit is set, exits of unrelated actors may arrive
// concurrently.
func (t *Tree) open() (err error) {
	if t.life, err = t.sys.Begin(actors.StartOptions{Name: actors.Name("/" + t.spec.Name), Class: "supervisor"}); err != nil {
		return err
	}
	if err = t.newWriter(); err != nil {
		t.life.End(false)
		return err
	}
	t.sys.OnExit(t.onExit)
	ref, err := actors.Spawn(t.sys, actors.Spec[wakeup]{
		Life: t.life, Name: t.life.Name(), Box: mailbox.One(1, mailbox.Reject), Actor: treeReceiver{t.actor},
	})
	if err != nil {
		if t.writer != nil {
			t.writer.life.End(false)
		}
		t.life.End(false)
		return err
	}
	t.mu.Lock()
	t.wake = ref.Tell
	t.mu.Unlock()
	t.life.Open()
	t.life.Ready()
	t.writer.open()
	return nil
}

// draw returns a random number in [0,1) from the system's seeded source.
func (t *Tree) draw() float64 { return float64(t.sys.Rand()>>11) / (1 << 53) }

func phasesWithDefaults(phases []Phase) []Phase {
	out := make([]Phase, len(phases))
	for i, p := range phases {
		p.Timeout = cmp.Or(p.Timeout, 5*time.Second)
		out[i] = p
	}
	return out
}

// boot starts the root and waits for the result.
func (t *Tree) boot(ctx context.Context) (*Tree, error) {
	answered := make(chan Answer, 1)
	deadline, _ := ctx.Deadline()
	t.post(request{in: treeStart{}, deadline: deadline, done: func(a Answer) { answered <- a }})
	err := t.await(ctx, func() bool { return len(answered) > 0 }, answered)
	if err == nil {
		a := <-answered
		if a.OK {
			return t, nil
		}
		err = a.Err()
	} else {
		t.Stop()
	}
	stopped := t.wait()
	if stopped != nil {
		return nil, fmt.Errorf("%w (and %w)", err, stopped)
	}
	return nil, err
}

// await blocks until ch holds a value, driving the system if it is deterministic.
func (t *Tree) await(ctx context.Context, ready func() bool, ch chan Answer) error {
	if t.sys.Deterministic() {
		if err := t.sys.Drive(ctx, ready); err != nil {
			return err
		}
		if !ready() {
			return ErrStalled
		}
		return nil
	}
	select {
	case a := <-ch:
		ch <- a
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// wait blocks until the tree has terminated. The children's stop timeouts bound the wait.
func (t *Tree) wait() error {
	if t.sys.Deterministic() {
		return t.sys.Drive(context.Background(), func() bool {
			select {
			case <-t.gone:
				return true
			default:
				return false
			}
		})
	}
	<-t.gone
	return nil
}

// Done returns a channel that delivers a single Result when the tree has terminated.
func (t *Tree) Done() <-chan Result { return t.done }

// Snapshot returns the latest view of the tree without taking a lock. The first call after a change
// lists the running supervisors, and later calls share the result. It never returns nil, even after
// the tree has terminated.
func (t *Tree) Snapshot() *Snapshot {
	p := t.snap.Load()
	if p.snapshot.Load() == nil {
		p.snapshot.CompareAndSwap(nil, p.draft.complete())
	}
	return p.snapshot.Load()
}

// Shutdown begins a graceful shutdown: it disables restarts, runs the shutdown steps in
// Options.Phases and then stops the children in reverse order. Repeated calls have no effect.
func (t *Tree) Shutdown() { t.post(treeShutdown{}) }

// SkipPhases speeds up a shutdown in progress. It cancels the shutdown step ([Phase]) that is
// running and skips the remaining ones.
func (t *Tree) SkipPhases() { t.post(treeSkip{}) }

// Stop stops the children in reverse order without running the shutdown steps in Options.Phases. It
// has no effect if a shutdown is already in progress; use [Tree.SkipPhases] then.
func (t *Tree) Stop() { t.post(request{in: treeStop{}}) }

// StartChild appends c to the supervisor at path sup ("" is the root) and starts it. A
// SimpleOneForOne supervisor uses only c.Name and, if set, c.Start.
//
// The tree calls the done callback when the child is ready or the request has failed. It calls the
// gone callback when the child has exited and will not be restarted. If the child was already
// running, gone is registered only if no other caller has registered one. Both callbacks may be nil
// and must not block.
//
// At most 1,024 starts can be pending for each supervisor. Further ones fail with [ErrBusy]. The other
// calls have the same limit, each of its own.
func (t *Tree) StartChild(sup string, c Child, done func(Answer), gone func(Reason)) {
	if bad := checkUnjournaled(&c); bad != nil {
		if done != nil {
			done(Answer{Word: "bad_spec", At: bad.Name, Detail: bad.Field})
		}
		return
	}
	t.call(request{in: supCall{sup, Call{Verb: StartChild, Name: c.Name, Child: childWithDefaults(c)}}, done: done, gone: gone})
}

// TerminateChild stops a child and calls done when it is down. A Temporary child is also removed.
// The call succeeds for an instance of a SimpleOneForOne supervisor that has already exited, until
// the tree has forgotten it; see [StartContext.Epoch].
func (t *Tree) TerminateChild(sup, name string, done func(Answer)) {
	t.call(request{in: supCall{sup, Call{Verb: TerminateChild, Name: name}}, done: done})
}

// RestartChild starts a stopped child and calls done with the result.
func (t *Tree) RestartChild(sup, name string, done func(Answer)) {
	t.call(request{in: supCall{sup, Call{Verb: RestartChild, Name: name}}, done: done})
}

// DeleteChild removes a stopped child and calls done with the result.
func (t *Tree) DeleteChild(sup, name string, done func(Answer)) {
	t.call(request{in: supCall{sup, Call{Verb: DeleteChild, Name: name}}, done: done})
}

func (t *Tree) call(o request) {
	if word := t.admit(o.kind()); word != "" {
		if o.done != nil {
			o.done(Answer{Word: word})
		}
		return
	}
	t.post(o)
}

// admit counts a new pending call, or returns the error code with which to reject it.
func (t *Tree) admit(kind callKind) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.closed:
		return "not_running"
	case t.calls[kind] >= maxCalls:
		return "busy"
	}
	t.calls[kind]++
	return ""
}

// answered ends a call that admit has counted.
func (t *Tree) answered(kind callKind) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.calls[kind]--
	if t.calls[kind] == 0 {
		delete(t.calls, kind)
	}
}

// post adds an item to the inbox and wakes the tree actor. A full mailbox means that a wake-up is
// already pending.
func (t *Tree) post(item any) {
	t.mu.Lock()
	if t.closed {
		t.mu.Unlock()
		t.refuse(item)
		return
	}
	t.inbox = append(t.inbox, item)
	wake := t.wake
	t.mu.Unlock()
	if wake != nil {
		_ = wake(wakeup{})
	}
}

// refuse fails a request that the tree actor can no longer process.
func (t *Tree) refuse(item any) {
	if o, ok := item.(request); ok && o.done != nil {
		t.actor.guard(func() { o.done(Answer{Word: "not_running"}) })
	}
}

func (t *Tree) take() []any {
	t.mu.Lock()
	defer t.mu.Unlock()
	in := t.inbox
	t.inbox = nil
	return in
}

// close closes the inbox and fails the requests that remain in it.
func (t *Tree) close() {
	t.mu.Lock()
	t.closed = true
	left := t.inbox
	t.inbox = nil
	t.mu.Unlock()
	for _, item := range left {
		t.refuse(item)
	}
}

// onExit is the system's exit handler. It forwards exits to the tree actor, except those of the
// tree actor itself and of the journal writer.
func (t *Tree) onExit(x actors.Exit) {
	if x.Name == t.life.Name() && x.Part == "" && x.Epoch == t.life.Epoch() {
		t.actorExited(x)
		return
	}
	if t.writer.is(x) {
		t.writer.ended(x)
		return
	}
	t.post(x)
}

// actorExited finishes the tree after the tree actor exits. An unexpected exit triggers an
// emergency shutdown.
func (t *Tree) actorExited(x actors.Exit) {
	t.close()
	t.actor.refuseAll()
	t.writer.stop()
	t.life.End(false)
	if t.actor.over {
		t.finish(t.actor.result)
		return
	}
	log := t.log()
	level := slog.LevelError
	if Reason(x.Reason).Orderly() { // The actor system was stopped before the tree.
		log = t.sys.Log()
		level = slog.LevelWarn
	}
	log.Log(context.Background(), level, "supervision tree actor exited unexpectedly",
		"reason", string(x.Reason), "err", x.Err, "stack", string(x.Stack))
	t.emergencyShutdown(&failure{t.spec.Name, Reason(x.Reason), x.Err})
}

func (t *Tree) finish(r Result) {
	t.once.Do(func() {
		logqueue.FlushFailures(t.sys.Log()) // the program may exit as soon as it has the result
		t.done <- r
		close(t.gone)
	})
}
