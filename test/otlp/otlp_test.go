// Package otlp_test sends a demo's traces to the OpenTelemetry Collector's own OTLP receiver. It is
// a separate module, which keeps the Collector out of Failshut's dependencies. Run `make otlp-test`.
package otlp_test

import (
	"context"
	"encoding/json"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/collector/component/componenttest"
	"go.opentelemetry.io/collector/confmap"
	"go.opentelemetry.io/collector/consumer/consumertest"
	"go.opentelemetry.io/collector/pdata/pcommon"
	"go.opentelemetry.io/collector/pdata/ptrace"
	"go.opentelemetry.io/collector/receiver/otlpreceiver"
	"go.opentelemetry.io/collector/receiver/receivertest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startReceiver(t *testing.T) (url string, sink *consumertest.TracesSink) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	must(t, l.Close())
	factory, sink := otlpreceiver.NewFactory(), &consumertest.TracesSink{}
	cfg := factory.CreateDefaultConfig()
	must(t, confmap.NewFromStringMap(map[string]any{"protocols::http::endpoint": l.Addr().String()}).Unmarshal(cfg))
	r, err := factory.CreateTraces(t.Context(), receivertest.NewNopSettings(factory.Type()), cfg, sink)
	must(t, err)
	must(t, r.Start(t.Context(), componenttest.NewNopHost()))
	t.Cleanup(func() { must(t, r.Shutdown(context.WithoutCancel(t.Context()))) })
	return "http://" + l.Addr().String(), sink
}

func TestCollectorAcceptsDemoTraces(t *testing.T) {
	url, sink := startReceiver(t)
	demo := exec.CommandContext(t.Context(), "../../bin/failshut", "demo", "--for", "10s", "--listen", "127.0.0.1:0", "--output", "json")
	demo.Stderr, demo.Env = os.Stderr, []string{
		"OTEL_EXPORTER_OTLP_ENDPOINT=" + url, "OTEL_EXPORTER_OTLP_COMPRESSION=gzip", "OTEL_TRACES_SAMPLER=always_on",
		"OTEL_SERVICE_NAME=equities", "OTEL_RESOURCE_ATTRIBUTES=region=test",
	}
	began := time.Now()
	out, err := demo.Output()
	must(t, err)
	var summary struct{ Orders, Fills int }
	must(t, json.Unmarshal(out, &summary))

	const tickToFill = "order feed.receive strategy.handle orders.queue risk.check journal.sync order.send venue.ack venue.fill"
	traces, count, complete := byTrace(t, sink), map[string]int{}, 0
	for _, spans := range traces {
		checkParents(t, spans)
		var names []string
		for _, s := range spans {
			names = append(names, s.Name())
			count[s.Name()]++
			if start, end := s.StartTimestamp().AsTime(), s.EndTimestamp().AsTime(); start.Before(began) || end.Before(start) || end.After(time.Now()) {
				t.Errorf("%s lasts from %v to %v, outside the demo", s.Name(), start, end)
			}
		}
		if strings.HasPrefix(strings.Join(names, " "), tickToFill) {
			complete++
		}
	}
	t.Logf("demo: %+v; received %d traces, %d of them from tick to fill, with spans %v", summary, len(traces), complete, count)
	if complete == 0 || count["venue.ack"] < summary.Orders || count["venue.fill"] != summary.Fills {
		t.Error("the traces do not cover the demo's orders and fills")
	}
}

func byTrace(t *testing.T, sink *consumertest.TracesSink) map[pcommon.TraceID][]ptrace.Span {
	traces := map[pcommon.TraceID][]ptrace.Span{}
	for _, batch := range sink.AllTraces() {
		for _, r := range batch.ResourceSpans().All() {
			if a := r.Resource().Attributes().AsRaw(); a["service.name"] != "equities" || a["region"] != "test" || a["service.instance.id"] != "n1" {
				t.Errorf("resource attributes are %v", a)
			}
			for _, scope := range r.ScopeSpans().All() {
				for _, s := range scope.Spans().All() {
					traces[s.TraceID()] = append(traces[s.TraceID()], s)
				}
			}
		}
	}
	return traces
}

// checkParents checks that the first span is the root, and that every other has a new ID and a
// parent that arrived before it.
func checkParents(t *testing.T, spans []ptrace.Span) {
	var seen []pcommon.SpanID
	for i, s := range spans {
		linked := slices.Contains(seen, s.ParentSpanID()) || i == 0 && s.ParentSpanID().IsEmpty()
		if !linked || s.SpanID().IsEmpty() || slices.Contains(seen, s.SpanID()) {
			t.Errorf("trace %s: %s has ID %s and parent %s, after %v", s.TraceID(), s.Name(), s.SpanID(), s.ParentSpanID(), seen)
		}
		seen = append(seen, s.SpanID())
	}
}
