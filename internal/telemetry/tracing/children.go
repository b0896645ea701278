package tracing

import (
	"encoding/binary"
	"math/rand/v2"

	"go.opentelemetry.io/otel/trace"

	"github.com/failshut/failshut/actors"
)

// ChildSpan begins the named span for a message between a strategy and its child. It continues
// parent, or else samples like an order. It returns the span's trace context, which is zero if the
// message is not traced or t is nil. Call end once, with the result.
func (t *Tracer) ChildSpan(parent actors.Trace, name, strategy, child string) (_ actors.Trace, end func(error)) {
	if t == nil || !parent.Sampled() && rand.Float64() >= t.ratio {
		return actors.Trace{}, func(error) {}
	}
	if !parent.Sampled() {
		binary.BigEndian.PutUint64(parent.ID[:8], rand.Uint64())
		binary.BigEndian.PutUint64(parent.ID[8:], rand.Uint64()|1)
	}
	r := newRecord(parent.ID, name, t.Mono())
	binary.BigEndian.PutUint64(r.parent[:], parent.Span)
	r.kind, r.kept = trace.SpanKindInternal, "signal"
	r.attrs = withText(nil, "strategy", strategy, "child", child)
	return actors.Trace{ID: r.id, Span: r.spanID}, func(err error) {
		if r.end = t.Mono(); err != nil {
			r.failure = "the handler failed"
		}
		t.keepSignal(r)
	}
}
