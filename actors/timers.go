package actors

import (
	"sync"
	"sync/atomic"
	"time"
)

// timer is an entry in the system's timer heap. It is guarded by timers.mu.
type timer struct {
	when int64 // monotonic deadline
	seq  uint64
	pos  int // heap index, or -1 if not armed
	owns expirer
}

// expirer handles a fired timer. expire runs with timers.mu held, and the function it returns, if
// any, runs after the lock is released.
type expirer interface {
	expire(t *timer, now int64) func()
}

// timers is a min-heap of deadlines. Timers with equal deadlines fire in the order they were armed.
type timers struct {
	mu   sync.Mutex
	heap []*timer
	seq  atomic.Uint64 // of the timer armed last; a held Alarm takes one without the lock
	// moved, if set, is called when a newly armed timer becomes the earliest.
	moved func()

	paused bool      // periodic timers do not fire; see System.PausePeriodic
	parked []resumer // periodic timers that came due while paused
}

// arm schedules or reschedules t. The lock must be held.
func (ts *timers) arm(t *timer, when int64) {
	t.when, t.seq = when, ts.seq.Add(1)
	ts.place(t)
}

// place moves t to its position in the heap. The lock must be held.
func (ts *timers) place(t *timer) {
	if t.pos < 0 {
		t.pos, ts.heap = len(ts.heap), append(ts.heap, t)
	} else {
		ts.down(t.pos)
	}
	ts.up(t.pos)
	if t.pos == 0 && ts.moved != nil {
		ts.moved()
	}
}

// disarm takes t out of the heap, if it is there. The lock must be held.
func (ts *timers) disarm(t *timer) {
	if t.pos < 0 {
		return
	}
	i, last := t.pos, len(ts.heap)-1
	ts.swap(i, last)
	ts.heap[last] = nil
	ts.heap = ts.heap[:last]
	t.pos = -1
	if i < last {
		ts.down(i)
		ts.up(i)
	}
}

// next returns the earliest deadline, if any.
func (ts *timers) next() (int64, bool) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if len(ts.heap) == 0 {
		return 0, false
	}
	return ts.heap[0].when, true
}

// fire fires the earliest timer if it is due and reports whether it did.
func (ts *timers) fire(now int64) bool {
	ts.mu.Lock()
	if len(ts.heap) == 0 || ts.heap[0].when > now {
		ts.mu.Unlock()
		return false
	}
	ts.fireFirst(now)
	return true
}

// advance moves the clock to the earliest timer and fires it, unless it is later than end. It
// reports whether a timer fired.
func (ts *timers) advance(clock *virtualClock, end int64) bool {
	ts.mu.Lock()
	if len(ts.heap) == 0 || ts.heap[0].when > end {
		ts.mu.Unlock()
		return false
	}
	when := ts.heap[0].when
	if when > clock.now.Load() {
		clock.now.Store(when)
	}
	ts.fireFirst(when)
	return true
}

// fireFirst fires the earliest timer. It releases the lock, which must be held.
func (ts *timers) fireFirst(now int64) {
	t := ts.heap[0]
	ts.disarm(t)
	after := t.owns.expire(t, now)
	ts.mu.Unlock()
	if after != nil {
		after()
	}
}

func (t *timer) before(o *timer) bool { return t.when < o.when || t.when == o.when && t.seq < o.seq }

func (ts *timers) less(i, j int) bool { return ts.heap[i].before(ts.heap[j]) }

func (ts *timers) swap(i, j int) {
	ts.heap[i], ts.heap[j] = ts.heap[j], ts.heap[i]
	ts.heap[i].pos, ts.heap[j].pos = i, j
}

func (ts *timers) up(i int) {
	for i > 0 && ts.less(i, (i-1)/2) {
		ts.swap(i, (i-1)/2)
		i = (i - 1) / 2
	}
}

func (ts *timers) down(i int) {
	for {
		small, left := i, 2*i+1
		for c := left; c <= left+1 && c < len(ts.heap); c++ {
			if ts.less(c, small) {
				small = c
			}
		}
		if small == i {
			return
		}
		ts.swap(i, small)
		i = small
	}
}

// runTimers fires real-clock timers and checks the run queue for stalls until stop is closed.
func runTimers(ts *timers, d *shared, clock Clock, wake, stop <-chan struct{}) {
	t := time.NewTimer(time.Hour)
	defer t.Stop()
	for {
		for ts.fire(clock.instant()) {
			continue
		}
		wait := time.Hour
		if when, ok := ts.next(); ok {
			wait = time.Duration(when - clock.instant())
		}
		if again, busy := d.checkStall(clock.instant()); busy {
			wait = min(wait, again)
		}
		t.Reset(wait)
		select {
		case <-t.C:
		case <-wake:
		case <-stop:
			return
		}
	}
}
