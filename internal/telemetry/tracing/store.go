package tracing

import (
	"math/rand/v2"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"github.com/failshut/failshut/market"
)

// Bounds of the store. Each class of trace has its own, so that orders never evict a failover.
const (
	maxRecent    = 2048 // orders that are not kept
	maxKept      = 2048 // sampled, slow, rejected and UNKNOWN orders
	maxCommands  = 256
	maxSignals   = 1024 // spans of signals
	maxFailovers = 64
	maxQueued    = 2048 // traces waiting for export
	maxSteps     = 64   // child spans of one trace
	usualSteps   = 12   // preallocated: enough for an order with four fills
)

// step is a child span. Times are monotonic.
type step struct {
	name       string
	start, end int64
	account    market.Account
	reason     string
	qty        market.Qty // of a fill
	price      market.Price
}

// record is this node's part of one trace: a top span and its children. Steps are only appended,
// so those that occur after an export can be exported later.
type record struct {
	id      trace.TraceID
	parent  trace.SpanID // of the top span; zero if that is the root
	root    string       // if not empty, this node also emits the parent span, with this name
	spanID  uint64       // of the top span; the steps' IDs follow it
	name    string
	kind    trace.SpanKind
	attrs   []attribute.KeyValue
	order   orderState
	start   int64
	end     int64
	failure string
	steps   []step
	omitted int // steps beyond maxSteps

	slot     int    // index in store.recent, until the record is kept
	kept     string // why the trace is kept; empty if it is not
	exportAt int64  // the export waits for more steps until this time
	queued   bool
	exported int // number of spans already exported
}

func newRecord(id trace.TraceID, name string, start int64) *record {
	return &record{id: id, spanID: rand.Uint64(), name: name, start: start, end: start}
}

func (r *record) add(s step) {
	r.start, r.end = min(r.start, s.start), max(r.end, s.end)
	if len(r.steps) == maxSteps {
		r.omitted++
		return
	}
	r.steps = append(r.steps, s)
}

// advance adds a step from the end of the previous one until end.
func (r *record) advance(name string, end int64) {
	r.add(step{name: name, start: r.end, end: max(r.end, end)})
}

// ring holds the latest records of one class.
type ring struct {
	slots []*record
	next  int
}

func newRing(size int) ring { return ring{slots: make([]*record, size)} }

// store holds the traces in memory. Tracer.mu guards it and its records.
type store struct {
	byID                              map[trace.TraceID]*record
	recent, kept, commands, failovers ring
	signals                           ring
	signalled                         map[orderRequest]trace.TraceID // see Tracer.SignalOrdered
}

func newStore() store {
	s := store{
		byID:   make(map[trace.TraceID]*record, 2*(maxRecent+maxKept)),
		recent: newRing(maxRecent), kept: newRing(maxKept), commands: newRing(maxCommands), failovers: newRing(maxFailovers),
		signals: newRing(maxSignals),
	}
	for i := range s.recent.slots {
		s.recent.slots[i] = blankRecord()
	}
	return s
}

func blankRecord() *record { return &record{steps: make([]step, 0, usualSteps)} }

// evict removes the oldest record of a ring from the index and returns its slot.
func (s *store) evict(from *ring) int {
	slot := from.next
	from.next = (slot + 1) % len(from.slots)
	if old := from.slots[slot]; old != nil && s.byID[old.id] == old {
		delete(s.byID, old.id)
	}
	return slot
}

func (s *store) insert(into *ring, r *record) {
	into.slots[s.evict(into)] = r
	s.byID[r.id] = r
}

// beginOrder reuses the oldest recent record for a new order. It does not allocate.
func (s *store) beginOrder(o orderState, start int64) *record {
	slot := s.evict(&s.recent)
	r := s.recent.slots[slot]
	*r = record{
		id: localID(string(o.id)), spanID: rand.Uint64(), name: "order", order: o, start: start, end: start,
		steps: r.steps[:0], slot: slot, exportAt: start + int64(orderWindow),
	}
	s.byID[r.id] = r
	return r
}

// keepOrder takes an order's record out of reuse. The first reason is the one reported.
func (s *store) keepOrder(r *record, why string) {
	if r.kept == "" {
		r.kept = why
		s.recent.slots[r.slot] = blankRecord()
		s.insert(&s.kept, r)
	}
}
