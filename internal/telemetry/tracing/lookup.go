package tracing

import (
	"cmp"
	"slices"
	"time"

	"go.opentelemetry.io/otel/trace"
)

// Schema identifies the JSON form of a Trace.
const Schema = "failshut.trace/1"

// Trace is one node's part of a trace, as the admin API returns it.
type Trace struct {
	Schema  string    `json:"schema"`
	TraceID string    `json:"trace_id"`
	Node    string    `json:"node"`
	Start   time.Time `json:"start"`
	Spans   []Span    `json:"spans"` // in order of start, parents first
}

// Span is one span of a Trace.
type Span struct {
	ID         string            `json:"id"`
	Parent     string            `json:"parent,omitempty"`
	Name       string            `json:"name"`
	Offset     time.Duration     `json:"offset_ns"` // from Trace.Start
	Duration   time.Duration     `json:"duration_ns"`
	Error      string            `json:"error,omitempty"`
	Attributes map[string]string `json:"attributes,omitempty"`
}

// Lookup returns the trace for a client order ID, a trace ID, or "failover" for the latest
// failover.
func (t *Tracer) Lookup(key string) (Trace, bool) {
	var spans []span
	origin := t.origin()
	for _, r := range t.records(key) {
		spans = append(spans, r.spans(origin)...)
	}
	if len(spans) == 0 {
		return Trace{}, false
	}
	slices.SortStableFunc(spans, func(a, b span) int { return a.start.Compare(b.start) })
	out := Trace{Schema: Schema, TraceID: spans[0].trace.String(), Node: t.cfg.Node, Start: spans[0].start.UTC()}
	for _, s := range spans {
		v := Span{
			ID: s.id.String(), Name: s.name, Offset: s.start.Sub(spans[0].start), Duration: s.end.Sub(s.start),
			Error: s.failure, Attributes: map[string]string{},
		}
		if s.parent.IsValid() {
			v.Parent = s.parent.String()
		}
		for _, a := range s.attrs {
			v.Attributes[string(a.Key)] = a.Value.String()
		}
		out.Spans = append(out.Spans, v)
	}
	return out, true
}

func (t *Tracer) records(key string) (out []record) {
	id, _ := trace.TraceIDFromHex(key) // zero if key is not a trace ID
	id = cmp.Or(id, localID(key))
	t.mu.Lock()
	defer t.mu.Unlock()
	if key == "failover" && t.failover.latest != nil {
		id = t.failover.latest.id
	}
	if r := t.store.byID[id]; r != nil {
		out = append(out, r.snapshot())
	}
	for _, r := range slices.Concat(t.store.commands.slots, t.store.signals.slots) {
		if r != nil && r.id == id {
			out = append(out, r.snapshot())
		}
	}
	return out
}
