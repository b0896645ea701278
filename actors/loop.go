package actors

import (
	"cmp"
	"context"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
)

// Loop runs a latency-sensitive group of actors on one goroutine, so messages between them need no
// wake-up. Each actor keeps its own mailbox and supervisor, and a panic ends only that actor. A
// blocked handler stalls the whole loop until the watchdog gives up on that actor. The other actors
// then move to a new goroutine. Create a Loop with System.NewLoop; it stops with its System.
type Loop struct {
	sys    *System
	name   string
	thread bool
	spins  bool
	only   *cell // the pinned actor that owns the loop, or nil if it is shared

	queue  loopQueue
	parked atomic.Bool
	wake   chan struct{} // capacity 1
	closed atomic.Bool
	actors atomic.Int64
	counts loopCounts

	// The loop's goroutine owns these fields and passes them to its replacement.
	window   spinWindow
	now      int64 // cached monotonic time
	stale    int   // messages since now was read
	sliceEnd int64 // when a busy pinned actor next yields its core; 0 after waiting
	turns    uint64

	mu      sync.Mutex
	started bool
	live    bool // the loop's goroutine is running
	ended   chan struct{}
}

type loopCounts struct{ turns, parks, looks, hits atomic.Uint64 }

// LoopConfig configures a [Loop], a goroutine dedicated to a group of latency-sensitive actors.
type LoopConfig struct {
	// Name labels the loop in LoopStats.
	Name string
	// Wait selects how the loop waits when it is idle.
	Wait Wait
	// Thread locks the goroutine to an OS thread.
	Thread bool
}

// NewLoop creates a [Loop], a goroutine dedicated to a group of actors. It returns ErrNoSpareCore
// if busy-waiting ([Spin]) is requested and no CPU core is spare, ErrConfig for an invalid wait
// strategy, and ErrStopped after shutdown.
func (s *System) NewLoop(cfg LoopConfig) (*Loop, error) {
	l := &Loop{
		sys: s, name: cfg.Name, thread: cfg.Thread,
		wake: make(chan struct{}, 1), ended: make(chan struct{}), window: newSpinWindow(), stale: turnMessages,
	}
	if s.ordered != nil {
		return l, nil
	}
	var err error
	if l.spins, err = claimCore(cfg.Wait); err != nil {
		s.hooks.spinRefused(&s.events, Name(cfg.Name))
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopping {
		l.giveCoreBack()
		return nil, ErrStopped
	}
	s.loops[l] = struct{}{}
	return l, nil
}

// Place returns the Spec.Place value that runs an actor on this loop.
func (l *Loop) Place() Place { return Place{loop: l} }

// start launches the goroutine if it has not been started.
func (l *Loop) start() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.started {
		return
	}
	l.started, l.live = true, true
	go l.work()
}

// push queues a cell and wakes the loop if necessary. It is safe for concurrent use.
func (l *Loop) push(c *cell) {
	if l.parked.Load() && !l.queue.hasPushed() && l.parked.CompareAndSwap(true, false) {
		l.queue.ready = c // see park
		l.wake <- struct{}{}
		return
	}
	l.queue.push(c)
	l.unpark()
}

func (l *Loop) unpark() {
	if l.parked.Load() && l.parked.CompareAndSwap(true, false) {
		l.wake <- struct{}{}
	}
}

// moveOn moves the loop to a new goroutine after the old one hung or called Goexit. A hung pinned
// actor has no neighbours to move, so its loop is just marked as ended.
func (l *Loop) moveOn(hung bool) {
	if hung && l.only != nil {
		l.end()
		return
	}
	go l.work()
}

func (l *Loop) work() {
	if l.thread {
		runtime.LockOSThread() // never unlocked: the thread ends with the goroutine
	}
	for l.only == nil || l.only.state.Load() != stateDead {
		c := l.queue.pop()
		if c == nil {
			if l.closed.Load() {
				break
			}
			if l.park() {
				<-l.wake // not in park: after a goroutine switch, the processor mispredicts every return
			}
			continue
		}
		if l.only != nil {
			l.pace()
		}
		if !c.turn(nil) && l.only == nil {
			return // a replacement goroutine now runs the loop
		}
	}
	l.end()
}

// pace precedes each turn of a pinned actor. It reads the clock, as the pool does, because the last
// turn may have been slow. An actor with a backlog then yields its core once per time slice. The Go
// scheduler would leave it 10 ms, and the pool would wait that long for each such actor.
func (l *Loop) pace() {
	l.refresh()
	if l.sliceEnd != 0 && l.now > l.sliceEnd && !l.spins && !l.thread {
		runtime.Gosched()
		l.refresh()
		l.sliceEnd = 0
	}
	if l.sliceEnd == 0 {
		l.sliceEnd = l.now + turnNanos
	}
}

func (l *Loop) spin() bool {
	hit, looked := l.window.wait(l.queue.hasPushed)
	l.counts.looks.Add(uint64(looked))
	if hit {
		l.counts.hits.Add(1)
	}
	return hit
}

// park reports whether the idle loop must sleep on wake. To avoid a lost wake-up, it sets the flag
// before rechecking the queue, and the producer that clears the flag sends on wake. Until it sends,
// that producer owns the consumer's end of the queue, which is empty, and can put its cell there.
func (l *Loop) park() bool {
	l.stale = turnMessages // refresh the cached time after waiting
	l.sliceEnd = 0
	if l.spins && l.spin() {
		return false
	}
	l.parked.Store(true)
	if (l.queue.hasPushed() || l.closed.Load()) && l.parked.CompareAndSwap(true, false) {
		return false
	}
	l.publishTurns()
	l.counts.parks.Add(1)
	return true
}

// reading returns the cached monotonic time. It is refreshed every turnMessages messages, because
// reading the clock costs as much as delivering one.
func (l *Loop) reading() int64 {
	if l.stale >= turnMessages {
		l.refresh()
	}
	return l.now
}

func (l *Loop) refresh() {
	l.now = l.sys.clock.instant()
	l.stale = 0
	l.publishTurns()
}

func (l *Loop) publishTurns() {
	if l.counts.turns.Load() != l.turns { // a load is much cheaper than a store
		l.counts.turns.Store(l.turns)
	}
}

// took records a completed turn of n messages.
func (l *Loop) took(n int) {
	l.stale += n
	l.turns++
}

// othersReady reports whether other actors are runnable. Only the loop's goroutine may call it.
func (l *Loop) othersReady() bool { return l.queue.ready != nil || l.queue.hasPushed() }

// end marks the loop as stopped and unregisters it.
func (l *Loop) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.live {
		return
	}
	l.live = false
	l.giveCoreBack()
	l.sys.mu.Lock()
	delete(l.sys.loops, l)
	l.sys.mu.Unlock()
	close(l.ended) // last, so waiters see the loop already unregistered
}

func (l *Loop) giveCoreBack() {
	if l.spins {
		releaseCore()
	}
}

// stop ends the goroutine when its queue is empty and waits for it.
func (l *Loop) stop(ctx context.Context) error {
	l.closed.Store(true)
	l.discard()
	l.unpark()
	select {
	case <-l.ended:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// discard ends the loop if its goroutine was never started.
func (l *Loop) discard() {
	l.mu.Lock()
	began := l.started
	l.started, l.live = true, l.live || !began
	l.mu.Unlock()
	if !began {
		l.end()
	}
}

// LoopStats holds the cumulative counters of a goroutine that is dedicated to one actor ([Pinned])
// or to a group of actors ([Loop]).
type LoopStats struct {
	Name   string
	Actors int
	// Spins reports whether the loop busy-polls before sleeping.
	Spins bool
	// Turns counts message batches and may lag slightly while the loop is busy. Parks counts
	// sleeps, Looks counts queue polls while spinning, and Hits counts spins that found a message.
	Turns, Parks, Looks, Hits uint64
}

// Loops returns a copy of the counters of every goroutine that is dedicated to one actor ([Pinned])
// or to a group of actors ([Loop]), sorted by name.
func (s *System) Loops() []LoopStats {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := make([]LoopStats, 0, len(s.loops))
	for l := range s.loops {
		out = append(out, LoopStats{
			Name: l.name, Actors: int(l.actors.Load()), Spins: l.spins, Turns: l.counts.turns.Load(),
			Parks: l.counts.parks.Load(), Looks: l.counts.looks.Load(), Hits: l.counts.hits.Load(),
		})
	}
	slices.SortFunc(out, func(a, b LoopStats) int { return cmp.Compare(a.Name, b.Name) })
	return out
}
