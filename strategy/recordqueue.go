package strategy

import (
	"sync"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// recordQueue holds plain copies of what lies between a tick and its order: market data, reads of
// quotes and trading modes, and the order. Encoding them takes microseconds with cold caches, and
// the order manager may be waiting for the same thread. They are encoded before any other frame, at
// the end of an event without an order, or when the writer flushes, which also covers a handler
// that never returns.
type recordQueue struct {
	// used is set if items have been queued since recorder.catchUp. The rest of the recorder then
	// belongs to the holder of mu. Only the strategy's actor accesses used and ordered.
	used    bool
	ordered bool // the current event has queued an order

	mu    sync.Mutex
	n     int
	items [12]queuedItem
}

// queuedItem is a frame that has not been encoded. Only the fields of its kind are set.
type queuedItem struct {
	kind          byte // frameMessage, readQuote, readGate, decidePlace or frameDone
	found         bool // the quote
	instrument    market.Instrument
	wall, instant int64
	message       Message // its quote also holds that of a read
	intent        risk.Intent
	gate          Gate
}

// enqueue returns the next item. The caller fills it in, and then unlocks r.queue.mu.
func (r *recorder) enqueue(kind byte) *queuedItem {
	q := &r.queue
	q.used = true
	if q.mu.Lock(); q.n == len(q.items) {
		r.encodeQueue()
	}
	x := &q.items[q.n]
	q.n++
	x.kind = kind
	return x
}

func (r *recorder) queueMessage(m *Message) {
	x := r.enqueue(frameMessage)
	x.wall, x.instant, x.message = r.s.now.UnixNano(), r.s.instant, *m
	r.queue.mu.Unlock()
}

func (r *recorder) queueQuote(i market.Instrument, q *feeds.Quote, found bool) {
	x := r.enqueue(readQuote)
	x.instrument, x.message.quote, x.found = i, *q, found
	r.queue.mu.Unlock()
}

func (r *recorder) queueGate(i market.Instrument, g *Gate) {
	x := r.enqueue(readGate)
	x.instrument, x.gate = i, *g
	r.queue.mu.Unlock()
}

func (r *recorder) queueOrder(in *risk.Intent) {
	r.enqueue(decidePlace).intent = *in
	r.queue.ordered = true
	r.queue.mu.Unlock()
}

// queueDone ends an event that has succeeded.
func (r *recorder) queueDone() {
	q := &r.queue
	if r.enqueue(frameDone); !q.ordered {
		r.encodeQueue()
		q.used = false
	}
	q.ordered = false
	q.mu.Unlock()
}

// catchUp must precede any use of the recorder's coders on the strategy's actor.
func (r *recorder) catchUp() {
	if r.queue.used {
		r.queue.used = false
		r.drain()
	}
}

// drain encodes the queued items. It is safe for concurrent use.
func (r *recorder) drain() {
	r.queue.mu.Lock()
	defer r.queue.mu.Unlock()
	r.encodeQueue()
}

// encodeQueue is drain for a caller that holds the lock.
func (r *recorder) encodeQueue() {
	q := &r.queue
	for n := 0; n < q.n && !r.stopped; n++ {
		switch x := &q.items[n]; x.kind {
		case frameMessage:
			r.writeMessage(x.wall, x.instant, &x.message)
		case readQuote:
			c := r.beginState(stateKey{readQuote, x.instrument})
			c.quote(&x.message.quote)
			c.Bool(&x.found)
			r.end()
		case readGate:
			r.beginState(stateKey{readGate, x.instrument}).gate(&x.gate)
			r.end()
		case decidePlace:
			r.beginDecision(decidePlace).intent(&x.intent)
			r.append()
		case frameDone:
			r.frame.write(frameDone)
			r.append()
		}
	}
	q.n = 0
}
