package tracing

import (
	"encoding/binary"
	"math/rand/v2"

	"go.opentelemetry.io/otel/trace"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/util/calls"
)

// CallStarted begins the span of a strategy's background call. It continues parent, or else samples
// like an order. Call end once, with the outcome. Both results are zero if the call is not traced.
func (t *Tracer) CallStarted(parent actors.Trace, strategy, call string) (_ actors.Trace, end func(calls.Outcome)) {
	if !parent.Sampled() {
		if rand.Float64() >= t.ratio {
			return actors.Trace{}, nil
		}
		binary.BigEndian.PutUint64(parent.ID[:8], rand.Uint64())
		binary.BigEndian.PutUint64(parent.ID[8:], rand.Uint64()|1)
	}
	r := newRecord(parent.ID, "strategy.call", t.Mono())
	binary.BigEndian.PutUint64(r.parent[:], parent.Span)
	r.kind, r.kept = trace.SpanKindClient, "call"
	return actors.Trace{ID: r.id, Span: r.spanID}, func(outcome calls.Outcome) {
		r.attrs = withText(nil, "strategy", strategy, "call", call, "outcome", string(outcome))
		if r.end = t.Mono(); outcome != calls.OK {
			r.failure = "the call failed"
		}
		t.keepSignal(r)
	}
}
