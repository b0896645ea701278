package tracing

import (
	"encoding/binary"
	"math/rand/v2"
	"strconv"

	"go.opentelemetry.io/otel/trace"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// orderRequest identifies an order before it has a client order ID.
type orderRequest struct {
	strategy string
	cause    risk.Cause
}

// SignalPublished records the publication of s and returns the trace context to send with it. It
// continues parent, the trace of the signal that caused s, or else samples like an order. The result
// is zero if s is not traced or t is nil.
func (t *Tracer) SignalPublished(parent actors.Trace, s *strategy.Signal) actors.Trace {
	if t == nil || !parent.Sampled() && rand.Float64() >= t.ratio {
		return actors.Trace{}
	}
	if !parent.Sampled() {
		binary.BigEndian.PutUint64(parent.ID[:8], rand.Uint64())
		binary.BigEndian.PutUint64(parent.ID[8:], rand.Uint64()|1)
	}
	r := t.beginSignal(parent, "signal.publish", trace.SpanKindProducer, s.Strategy, s)
	t.keepSignal(r)
	return actors.Trace{ID: r.id, Span: r.spanID}
}

// SignalReceived begins the span in which subscriber handles s, if parent is sampled and t is not
// nil. It returns the span's trace context. Call end once, with the handler's result.
func (t *Tracer) SignalReceived(parent actors.Trace, subscriber string, s *strategy.Signal) (_ actors.Trace, end func(error)) {
	if t == nil || !parent.Sampled() {
		return actors.Trace{}, func(error) {}
	}
	r := t.beginSignal(parent, "signal.handle", trace.SpanKindConsumer, subscriber, s)
	r.attrs = withText(r.attrs, "publisher", s.Strategy, "publisher_node", s.Node, "missed", strconv.FormatUint(s.Missed, 10))
	return actors.Trace{ID: r.id, Span: r.spanID}, func(err error) {
		if r.end = t.Mono(); err != nil {
			r.failure = "the handler failed"
		}
		t.keepSignal(r)
	}
}

func (t *Tracer) beginSignal(parent actors.Trace, name string, kind trace.SpanKind, by string, s *strategy.Signal) *record {
	r := newRecord(parent.ID, name, t.Mono())
	binary.BigEndian.PutUint64(r.parent[:], parent.Span)
	r.kind, r.kept = kind, "signal"
	r.attrs = withText(nil, "strategy", by, "topic", s.Topic, "seq", strconv.FormatUint(s.Seq, 10))
	return r
}

// keepSignal stores a finished record. Several can share a trace ID, so they stay out of the index.
func (t *Tracer) keepSignal(r *record) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.store.signals.slots[t.store.evict(&t.store.signals)] = r
	t.changed(r)
}

// SignalOrdered notes that an order is about to be placed within the span of a signal. The order's
// trace is then kept, and names that of the signal. It does nothing unless signal is sampled.
func (t *Tracer) SignalOrdered(signal actors.Trace, strategy string, cause risk.Cause) {
	if !signal.Sampled() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.store.signalled == nil || len(t.store.signalled) == maxSignals { // of requests that never reached an order manager
		t.store.signalled = map[orderRequest]trace.TraceID{}
	}
	t.store.signalled[orderRequest{strategy, cause}] = signal.ID
}

// linkSignal marks r, the record of a new order, if SignalOrdered was called for it.
func (s *store) linkSignal(r *record, in *risk.Intent) {
	key := orderRequest{in.Strategy, in.Cause}
	if id, ok := s.signalled[key]; ok {
		delete(s.signalled, key)
		r.attrs = withText(r.attrs, "signal_trace", id.String())
		s.keepOrder(r, "signal")
	}
}
