package actors

import "context"

// Dispatch selects how a System schedules its actors. The zero value is invalid.
type Dispatch struct {
	kind    dispatchKind
	workers int
}

type dispatchKind uint8

const (
	sharedKind dispatchKind = iota + 1
	deterministicKind
)

// Shared runs actors on a pool of workers with one run queue. A worker count of 0 means GOMAXPROCS.
// An actor yields its worker after 64 messages or about 100 microseconds.
func Shared(workers int) Dispatch { return Dispatch{kind: sharedKind, workers: workers} }

// Deterministic runs one message at a time from System.Drive and requires the virtual clock. Actors
// run in FIFO order, or in a reproducible random order if Config.Seed is nonzero.
func Deterministic() Dispatch { return Dispatch{kind: deterministicKind} }

// runnable is an entry in a run queue.
type runnable interface {
	// turn runs the entry. It returns false if the worker has been replaced and must exit. The
	// argument belongs to the calling pool worker, and is nil for other callers.
	turn(recent *recentReading) bool
}

// dispatcher is the run queue behind a System.
type dispatcher interface {
	// push appends r, which must not already be queued.
	push(r runnable)
	// pushQuietly is like push but wakes no worker, because the caller is about to poll the queue.
	pushQuietly(r runnable)
	// replace starts a worker in place of one that hung or called Goexit.
	replace()
	// stop ends the workers and waits for them.
	stop(ctx context.Context) error
}

// ring is a circular queue that doubles when full and never shrinks.
type ring struct {
	buf  []runnable
	head int
	n    int
}

func (q *ring) push(r runnable) {
	if q.n == len(q.buf) {
		q.grow()
	}
	q.buf[(q.head+q.n)&(len(q.buf)-1)] = r
	q.n++
}

func (q *ring) pop() runnable {
	first := &q.buf[q.head]
	r := *first
	*first = nil
	q.head = (q.head + 1) & (len(q.buf) - 1)
	q.n--
	return r
}

// pick swaps the i-th entry with the head and pops it.
func (q *ring) pick(i int) runnable {
	at := (q.head + i) & (len(q.buf) - 1)
	q.buf[q.head], q.buf[at] = q.buf[at], q.buf[q.head]
	return q.pop()
}

func (q *ring) grow() {
	bigger := make([]runnable, max(64, 2*len(q.buf)))
	for i := range q.n {
		bigger[i] = q.buf[(q.head+i)&(len(q.buf)-1)]
	}
	q.buf, q.head = bigger, 0
}
