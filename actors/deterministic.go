package actors

import (
	"context"
	"fmt"
	"iter"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// deterministic is the single-threaded run queue. It has a lock only because other goroutines may
// send messages.
type deterministic struct {
	mu      sync.Mutex
	queue   ring
	draw    *rand.Rand // nil means FIFO order
	draws   int        // limit on random choices; negative means unlimited
	drawn   int        // random choices made so far
	races   bool       // timers may fire ahead of runnable actors
	waiting []*work    // coroutines blocked on a context other than their own, oldest first

	empty atomic.Bool // idle found the queue empty, and nothing was pushed since

	// These belong to the goroutine that calls Drive or Advance.
	end       int64 // the time up to which it runs
	unchecked int   // steps and calls of RunAlarm since it checked its context
	held      heldAlarm
}

func newDeterministic(cfg Config) *deterministic {
	d := &deterministic{draws: -1}
	if cfg.Seed != 0 {
		d.draw = rand.New(rand.NewPCG(cfg.Seed, 0x6f72646572))
	}
	if x := cfg.Explore; x != nil {
		d.draws, d.races = x.Draws, true
	}
	return d
}

// choose returns a random index below n, or 0 if there is no seed or the limit on choices is
// reached. The lock must be held.
func (d *deterministic) choose(n int) int {
	if d.draw == nil || n < 2 || d.drawn == d.draws {
		return 0
	}
	d.drawn++
	return d.draw.IntN(n)
}

// timerOvertakes sets the odds (1 in N) that a timer fires ahead of runnable actors during
// exploration.
const timerOvertakes = 8

// overtaken randomly decides whether the next timer fires ahead of runnable actors, which simulates
// slow handlers.
func (d *deterministic) overtaken() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.races && d.queue.n > 0 && d.choose(timerOvertakes) == timerOvertakes-1
}

func (d *deterministic) push(r runnable) {
	d.mu.Lock()
	d.queue.push(r)
	if d.empty.Load() {
		d.empty.Store(false)
	}
	d.mu.Unlock()
}

func (d *deterministic) pushQuietly(r runnable) { d.push(r) }

func (d *deterministic) next() runnable {
	var r runnable
	d.mu.Lock()
	switch {
	case d.queue.n == 0:
	case d.draw == nil:
		r = d.queue.pop()
	default:
		r = d.queue.pick(d.choose(d.queue.n))
	}
	d.mu.Unlock()
	return r
}

// idle reports whether a timer is certain to be the next step.
func (d *deterministic) idle() bool { return d.empty.Load() && len(d.waiting) == 0 || d.checkIdle() }

func (d *deterministic) checkIdle() bool {
	if d.races || slices.ContainsFunc(d.waiting, func(w *work) bool { return w.waitsFor.Err() != nil }) {
		return false
	}
	d.mu.Lock()
	idle := d.queue.n == 0
	if idle {
		d.empty.Store(true)
	}
	d.mu.Unlock()
	return idle
}

func (d *deterministic) replace() {}

func (d *deterministic) stop(context.Context) error { return nil }

// wakeEnded wakes coroutines whose context has ended and reports whether there were any. It runs
// only when nothing is runnable, to keep the order deterministic.
func (d *deterministic) wakeEnded() bool {
	woken := false
	for _, w := range d.waiting {
		if w.waitsFor.Err() != nil {
			w.wake()
			woken = true
		}
	}
	return woken
}

func (d *deterministic) await(ctx context.Context, w *work) {
	w.waitsFor = ctx
	d.waiting = append(d.waiting, w)
}

func (d *deterministic) forget(w *work) {
	d.waiting = slices.DeleteFunc(d.waiting, func(o *work) bool { return o == w })
}

// driveCheckEvery is the number of steps between checks of Drive's context.
const driveCheckEvery = 1024

// Drive runs a deterministic system one message at a time. When no actor is runnable, it advances
// the virtual clock to the next timer. It returns nil when no work or timers remain, or when until,
// which is called before each step and may be nil, returns true. If ctx ends, it returns the cause.
// Drive must not be called concurrently or from a handler.
//
// A timer that keeps re-arming itself with zero delay prevents the clock from advancing.
func (s *System) Drive(ctx context.Context, until func() bool) error {
	if s.ordered == nil {
		return fmt.Errorf("%w: System.Drive requires a system configured with Deterministic dispatch", ErrConfig)
	}
	return s.drive(ctx, until, math.MaxInt64)
}

// Advance is like Drive but runs for d of virtual time. It processes every event up to and
// including the end of that period and leaves the clock there.
func (s *System) Advance(ctx context.Context, d time.Duration) error {
	if s.ordered == nil {
		return fmt.Errorf("%w: System.Advance requires a system configured with Deterministic dispatch", ErrConfig)
	}
	end := s.virtual.now.Load() + int64(max(d, 0))
	if err := s.drive(ctx, nil, end); err != nil {
		return err
	}
	s.virtual.now.Store(end)
	return nil
}

// drive runs the steps in a coroutine so that a handler's Goexit does not end the calling
// goroutine.
func (s *System) drive(ctx context.Context, until func() bool, end int64) (err error) {
	for lost := true; lost; {
		next, _ := iter.Pull(func(func(struct{}) bool) {
			growStack(0)
			err = s.steps(ctx, until, end)
		})
		lost = goexits(next)
	}
	return err
}

// growStack enlarges a new coroutine's stack while it is cheap to copy. Handlers would double it several
// times in each call of Advance.
//
//go:noinline
func growStack(at int) byte {
	var room [20 << 10]byte
	return room[at]
}

// goexits resumes a coroutine and reports whether it ended by calling Goexit.
func goexits(next func() (struct{}, bool)) (lost bool) {
	defer func() {
		if p := recover(); p != nil {
			if p != errGoexit { //nolint:errorlint // our own panic value, compared by identity.
				panic(p)
			}
			lost = true
		}
	}()
	next()
	return false
}

// steps runs until no work is due at or before end.
func (s *System) steps(ctx context.Context, until func() bool, end int64) error {
	d := s.ordered
	for d.end, d.unchecked = end, driveCheckEvery; until == nil || !until(); d.unchecked++ {
		if d.unchecked >= driveCheckEvery {
			if d.unchecked = 0; ctx.Err() != nil {
				return context.Cause(ctx)
			}
		}
		if d.races && s.fireEarly(end) {
			continue
		}
		if r := d.next(); r != nil {
			r.turn(nil)
			continue
		}
		if d.wakeEnded() {
			continue
		}
		if d.held.release(); !s.timers.advance(s.virtual, end) {
			return nil
		}
	}
	return nil
}

// fireEarly randomly fires the next timer ahead of runnable actors and reports whether it did.
func (s *System) fireEarly(end int64) bool {
	when, ok := s.timers.next()
	if !ok || when > end || !s.ordered.overtaken() {
		return false
	}
	return s.timers.advance(s.virtual, end)
}

// Drawn returns the number of random scheduling choices that a deterministic system has made.
func (s *System) Drawn() int {
	if s.ordered == nil {
		return 0
	}
	s.ordered.mu.Lock()
	defer s.ordered.mu.Unlock()
	return s.ordered.drawn
}
