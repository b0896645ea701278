package resilience

import (
	"slices"
	"time"
)

// Read is a request without side effects, which is safe to send twice. Only this package's types
// implement it, so an order cannot be hedged by mistake.
type Read interface{ read() }

// SnapshotRead requests an order book snapshot for a market data channel.
type SnapshotRead struct{ Channel string }

// GapRead requests retransmission of a market data channel's messages with sequence numbers From
// through To, inclusive.
type GapRead struct {
	Channel  string
	From, To uint64
}

// ReferenceRead requests one item of reference data, identified by its key.
type ReferenceRead struct{ Key string }

// StatusRead requests the status of one order, or of all the account's orders if both IDs are
// empty.
type StatusRead struct{ Account, ClOrdID, OrderID string }

func (SnapshotRead) read()  {}
func (GapRead) read()       {}
func (ReferenceRead) read() {}
func (StatusRead) read()    {}

const (
	hedgeLast  = 1000                 // latency samples kept
	hedgeFloor = 5 * time.Millisecond // minimum delay before hedging
	hedgeFirst = 20                   // samples needed for the first p95
	hedgeEvery = 50                   // samples between p95 updates
)

// Hedge implements hedged requests: it allows one duplicate of a slow read. A read is slow once it
// has taken longer than both 5 ms and the 95th percentile of the last 1,000 responses. Each
// duplicate costs one retry from the [Budget]. The zero value is ready to use and starts hedging
// after 20 responses. It is not safe for concurrent use.
type Hedge struct {
	took [hedgeLast]time.Duration
	n    int // responses seen
	p95  time.Duration
	work []time.Duration
}

// Hedged tracks one read request in flight, which a [Hedge] may duplicate if it is slow.
type Hedged struct {
	Read  Read
	At    Instant // when the duplicate may be sent, or Never
	extra bool
	over  bool
}

// Begin starts tracking a read request sent at time now, so that [Hedge.Extra] can decide when to
// send a duplicate.
func (h *Hedge) Begin(now Instant, r Read) Hedged {
	at := Never
	if h.p95 > 0 {
		at = now.Add(max(h.p95, hedgeFloor))
	}
	return Hedged{Read: r, At: at}
}

// Extra reports whether to send a duplicate of the slow read r now and, if so, charges the retry
// budget g for it. It returns true at most once per read, and only if r.At has been reached without
// a response.
func (h *Hedge) Extra(now Instant, r *Hedged, g *Budget) bool {
	if r.over || r.extra || now < r.At || r.At == Never || !g.Withdraw(now) {
		return false
	}
	r.extra = true
	return true
}

// Answered records a response to the possibly duplicated read r, and its latency. The first result
// is true if the other request is still in flight and should be cancelled. The second is true only
// for the first response, so that the caller can report the pair to a circuit breaker as one call.
func (h *Hedge) Answered(r *Hedged, took time.Duration) (loser, counts bool) {
	if r.over {
		return false, false
	}
	r.over = true
	h.observe(took)
	return r.extra, true
}

func (h *Hedge) observe(took time.Duration) {
	h.took[h.n%hedgeLast] = max(took, 0)
	h.n++
	if h.n != hedgeFirst && h.n%hedgeEvery != 0 {
		return
	}
	h.work = append(h.work[:0], h.took[:min(h.n, hedgeLast)]...)
	slices.Sort(h.work)
	h.p95 = max(1, h.work[(len(h.work)*95-1)/100])
}
