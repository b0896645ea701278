package actors

import (
	"context"
	"errors"
	"iter"
	"sync/atomic"
)

// errGoexit is the panic value that stops a coroutine's Goexit from ending its caller too.
var errGoexit = errors.New("runtime.Goexit was called in an actor's coroutine")

// work is one Run function: a goroutine under the shared dispatch, a coroutine under the deterministic one.
type work struct {
	sys   *System
	life  *Life
	label string
	fn    func(ctx context.Context, out Outside) error

	permit chan struct{} // wake-up signal under shared dispatch; capacity 1

	// These fields schedule the coroutine under deterministic dispatch.
	state     atomic.Uint32
	permitted atomic.Bool
	resume    func() (struct{}, bool)
	yield     func(struct{}) bool
	waitsFor  context.Context

	beats  atomic.Uint64
	parked atomic.Bool
	seen   uint64 // beats at the last poll; used only by the watchdog
	since  int64

	sleep  timer // used by Until
	answer error // result of a blocked OfferWait
	exit   Exit
	origin header // shared header for outgoing messages
}

// Run starts f as a worker function, which may block and which ends with this run of the actor. The
// label identifies the worker in its [Exit]. Run returns ErrFenced if the actor is stopping or has
// ended.
//
// The context passed to f is cancelled when the actor is asked to stop, and any return after that
// counts as ReasonShutdown. Before that, nil means ReasonNormal, and failures are treated as in a
// handler.
//
// f must not start goroutines and must wait only through its [Outside] handle or its context. In a
// deterministic system, nothing else runs until f waits through that handle or returns.
func (l *Life) Run(label string, f func(ctx context.Context, out Outside) error) error {
	w := &work{sys: l.sys, life: l, label: label, fn: f, origin: header{from: l}}
	w.sleep.pos, w.sleep.owns = -1, w
	if l.sys.ordered == nil {
		w.permit = make(chan struct{}, 1)
	}
	err := l.attach(func() error {
		l.works = append(l.works, w)
		return nil
	})
	if err != nil {
		return err
	}
	if l.sys.ordered == nil {
		go w.alone()
		return nil
	}
	w.resume, _ = iter.Pull(func(yield func(struct{}) bool) {
		w.yield = yield
		w.run()
	})
	w.state.Store(stateReady)
	l.sys.dispatch.push(w)
	return nil
}

func (w *work) alone() {
	defer w.ended()
	w.run()
}

// run calls the function and records its result, panic or Goexit.
func (w *work) run() {
	finished := false
	defer func() {
		if finished {
			return
		}
		p := recover()
		w.exit.Reason, w.exit.Err = failure(p)
		w.exit.Stack = stack()
		if p == nil && w.permit == nil {
			panic(errGoexit)
		}
	}()
	err := w.fn(w.life.ctx, Outside{w: w})
	finished = true
	w.exit.Reason, w.exit.Err = reasonOf(err), err
	if w.life.ctx.Err() != nil {
		w.exit.Reason = ReasonShutdown
	}
}

func (w *work) ended() {
	w.sys.timers.mu.Lock()
	w.sys.timers.disarm(&w.sleep)
	w.sys.timers.mu.Unlock()
	w.exit.Part = w.label
	w.life.partEnded(w.exit, nil, w)
}

// turn switches to the coroutine until it waits again.
func (w *work) turn(*recentReading) bool {
	w.state.Store(stateRunning)
	alive := false
	goexits(func() (struct{}, bool) {
		var v struct{}
		v, alive = w.resume()
		return v, alive
	})
	if !alive {
		w.state.Store(stateDead)
		w.ended()
		return true
	}
	w.state.Store(stateIdle)
	if w.permitted.Load() {
		w.kick()
	}
	return true
}

func (w *work) kick() {
	if w.state.CompareAndSwap(stateIdle, stateReady) {
		w.sys.dispatch.push(w)
	}
}

// wake unblocks park. A wake-up sent before park is called is not lost.
func (w *work) wake() {
	if w.permit == nil {
		w.permitted.Store(true)
		w.kick()
		return
	}
	select {
	case w.permit <- struct{}{}:
	default:
	}
}

// park blocks until wake is called. It returns the cause of ctx, or ErrFenced, if the context or
// incarnation ends.
func (w *work) park(ctx context.Context) error {
	w.parked.Store(true)
	defer w.parked.Store(false)
	defer w.beats.Add(1) // restart the watchdog timeout at the end of the wait
	if w.permit != nil {
		select {
		case <-w.permit:
		case <-ctx.Done():
		case <-w.life.gone:
		}
		return w.mayWait(ctx)
	}
	foreign := ctx != w.life.ctx
	if foreign {
		w.sys.ordered.await(ctx, w)
		defer w.sys.ordered.forget(w)
	}
	for !w.permitted.Swap(false) {
		if err := w.mayWait(ctx); err != nil {
			return err
		}
		w.yield(struct{}{})
	}
	return w.mayWait(ctx)
}

// mayWait returns an error if the incarnation or ctx has ended.
func (w *work) mayWait(ctx context.Context) error {
	if w.life.isOver.Load() {
		return ErrFenced
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return nil
}
