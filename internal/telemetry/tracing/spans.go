package tracing

import (
	"encoding/binary"
	"slices"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"github.com/failshut/failshut/orders"
)

// span is a finished span, ready to be shown or exported.
type span struct {
	trace      trace.TraceID
	id, parent trace.SpanID
	name       string
	kind       trace.SpanKind
	start, end time.Time
	failure    string
	attrs      []attribute.KeyValue
}

// origin returns the wall time of monotonic time 0. It changes when the wall clock is set.
func (t *Tracer) origin() time.Time { return t.cfg.Clock.Now().Add(-time.Duration(t.Mono())) }

// snapshot returns a copy that may be read without the lock.
func (r *record) snapshot() record {
	c := *r
	c.steps = slices.Clone(r.steps)
	return c
}

func (r *record) spanCount() int {
	if r.root != "" {
		return len(r.steps) + 2
	}
	return len(r.steps) + 1
}

// spans returns the record's spans, parents first.
func (r *record) spans(origin time.Time) []span {
	at := func(mono int64) time.Time { return origin.Add(time.Duration(mono)) }
	top := span{
		trace: r.id, id: r.idOf(0), parent: r.parent, name: r.name, kind: r.kind,
		start: at(r.start), end: at(r.end), failure: r.failure, attrs: r.attributes(),
	}
	out := make([]span, 0, r.spanCount())
	if r.root != "" {
		out = append(out, span{trace: r.id, id: r.parent, name: r.root, start: top.start, end: top.end, attrs: r.attrs})
	}
	out = append(out, top)
	for i, s := range r.steps {
		out = append(out, span{
			trace: r.id, id: r.idOf(i + 1), parent: top.id, name: s.name, start: at(s.start), end: at(s.end), attrs: s.attributes(),
		})
	}
	return out
}

func (r *record) idOf(n int) (id trace.SpanID) {
	binary.BigEndian.PutUint64(id[:], r.spanID+uint64(n))
	return id
}

func (r *record) attributes() []attribute.KeyValue {
	out := slices.Clone(r.attrs)
	if o := &r.order; o.id != "" {
		out = withText(out, "order", string(o.id), "account", string(o.account), "strategy", o.strategy,
			"instrument", o.instrument.String(), "side", o.side.String(), "qty", o.qty.String(), "kept", r.kept)
		if o.price != 0 {
			out = withText(out, "price", o.price.String())
		}
	}
	if r.omitted > 0 {
		out = append(out, attribute.Int("failshut.omitted_spans", r.omitted))
	}
	return out
}

func (s step) attributes() []attribute.KeyValue {
	out := withText(nil, "account", string(s.account))
	if s.reason != string(orders.ReasonNone) {
		out = withText(out, "reason", s.reason)
	}
	if s.qty != 0 {
		out = withText(out, "qty", s.qty.String(), "price", s.price.String())
	}
	return out
}

// withText appends an attribute for each pair of key and value, unless the value is empty.
func withText(attrs []attribute.KeyValue, pairs ...string) []attribute.KeyValue {
	for p := range slices.Chunk(pairs, 2) {
		if p[1] != "" {
			attrs = append(attrs, attribute.String("failshut."+p[0], p[1]))
		}
	}
	return attrs
}
