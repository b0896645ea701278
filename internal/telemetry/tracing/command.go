package tracing

import (
	"context"
	"crypto/rand"
	"net/http"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
)

// Command begins the span of an operator command. It continues the trace of a valid W3C
// traceparent header, and otherwise starts a new one. Call end once, with the HTTP status.
func (t *Tracer) Command(route, traceparent string) (traceID string, end func(who string, status int)) {
	ctx := propagation.TraceContext{}.Extract(context.Background(), propagation.MapCarrier{"traceparent": traceparent})
	caller := trace.SpanContextFromContext(ctx)
	r := newRecord(caller.TraceID(), route, t.Mono())
	r.parent, r.kind, r.kept = caller.SpanID(), trace.SpanKindServer, "command"
	if !caller.IsValid() {
		r.id = localID(rand.Text())
	}
	return r.id.String(), func(who string, status int) {
		if status == http.StatusUnauthorized {
			return // unauthenticated requests must not evict other traces
		}
		r.end = t.Mono()
		r.attrs = []attribute.KeyValue{attribute.String("user.name", who), attribute.Int("http.response.status_code", status)}
		if status >= http.StatusInternalServerError { // a 4xx status is the client's error
			r.failure = http.StatusText(status)
		}
		t.mu.Lock()
		defer t.mu.Unlock()
		// The caller chooses the trace ID, so commands stay out of the index of orders and failovers.
		t.store.commands.slots[t.store.evict(&t.store.commands)] = r
		t.changed(r)
	}
}
