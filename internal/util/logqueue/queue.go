// Package logqueue keeps a log that blocks from delaying the goroutines that write to it.
package logqueue

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"time"
)

// MaxLines is the most lines that a Queue holds.
const MaxLines = 16384

const (
	maxBytes     = 4 << 20
	flushTimeout = 2 * time.Second
	// lastLines is how many lines Close keeps for a reader that is too slow for the rest.
	lastLines = 32
)

// Queue decouples the goroutines that log from a destination that can block. It writes lines in order
// on a goroutine of its own, which runs only while there are any. When full, it drops the oldest, so
// that the lines which explain an exit are kept. It is safe for concurrent use.
type Queue struct {
	notices slog.Handler // may be nil

	mu         sync.Mutex
	lines      []line
	size       int           // of lines, in bytes
	idle       chan struct{} // closed when the writer exits; nil if it is not running
	taken      uint64        // lines that the writer has begun
	stuckAt    uint64        // the value of taken at which the writer outlasted a whole Flush
	dropped    uint64
	unreported uint64 // the part of dropped that no notice has counted
}

type line struct {
	size  int
	write func() error
}

// New returns an empty queue. In place of dropped lines it passes a record with their number to
// notices, which must write to the destination directly. notices may be nil.
func New(notices slog.Handler) *Queue { return &Queue{notices: notices} }

// Writer returns a writer that queues each write to w as one line. It never blocks or fails.
func (q *Queue) Writer(w io.Writer) io.Writer { return queuedWriter{q, w} }

type queuedWriter struct {
	queue *Queue
	to    io.Writer
}

// Write implements io.Writer.
func (w queuedWriter) Write(text []byte) (int, error) {
	own := bytes.Clone(text)
	w.queue.add(line{len(own), func() error {
		_, err := w.to.Write(own)
		return err
	}})
	return len(text), nil
}

// Losses returns the number of lines that found no room or could not be written, and whether the
// destination has yet to be told of some.
func (q *Queue) Losses() (dropped uint64, ongoing bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.dropped, q.unreported > 0
}

// Flush waits until the queue is empty, for at most flushTimeout, and reports whether it is. It does
// not wait again for a write that has outlasted an earlier call.
func (q *Queue) Flush() bool {
	q.mu.Lock()
	idle, taken, stuckAt := q.idle, q.taken, q.stuckAt
	q.mu.Unlock()
	if idle == nil || stuckAt > 0 && stuckAt == taken {
		return idle == nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), flushTimeout)
	defer cancel()
	select {
	case <-idle:
		return true
	case <-ctx.Done():
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.stuckAt = taken // has no effect if the writer has moved on
	return false
}

// Close flushes the queue before an exit. If that times out, it tries once more with only the last
// lines. A write that still blocks is abandoned.
func (q *Queue) Close() {
	if q.Flush() {
		return
	}
	q.mu.Lock()
	for len(q.lines) > lastLines {
		q.dropOldest()
	}
	q.mu.Unlock()
	q.Flush()
}

func (q *Queue) add(l line) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.lines) > 0 && (len(q.lines) == MaxLines || q.size+l.size > maxBytes) {
		q.dropOldest()
	}
	q.lines = append(q.lines, l)
	q.size += l.size
	if q.idle == nil {
		q.idle = make(chan struct{})
		go q.drain()
	}
}

func (q *Queue) dropOldest() {
	q.pop()
	q.dropped++
	q.unreported++
}

func (q *Queue) pop() line {
	l := q.lines[0]
	q.lines[0] = line{}
	q.lines = q.lines[1:]
	q.size -= l.size
	return l
}

func (q *Queue) drain() {
	for {
		l, missing, ok := q.take()
		if !ok {
			return
		}
		if missing > 0 && attempt(func() error { return q.report(missing) }) != nil {
			missing = 0
		}
		q.settle(missing, attempt(l.write))
	}
}

// take returns the next line, and the number of dropped lines before it. If there is none, the writer
// must exit.
func (q *Queue) take() (l line, missing uint64, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.lines) == 0 {
		close(q.idle)
		q.idle = nil
		return line{}, 0, false
	}
	q.taken++
	return q.pop(), q.unreported, true
}

// settle records the count of a notice that was written, and the result of the line after it.
func (q *Queue) settle(reported uint64, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.unreported -= reported
	if err != nil {
		q.dropped++
		q.unreported++
	}
}

func (q *Queue) report(missing uint64) error {
	if q.notices == nil {
		return nil
	}
	r := slog.NewRecord(time.Now(), slog.LevelWarn, "log lines were dropped", 0)
	r.Add("event", "log", "dropped", missing)
	return q.notices.Handle(context.Background(), r)
}

// attempt calls write. No supervisor covers the writer, so a panic in a program's own handler must not
// end the process.
func attempt(write func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %v", cause)
		}
	}()
	return write()
}
