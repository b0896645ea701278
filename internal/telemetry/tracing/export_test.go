package tracing

import (
	"bytes"
	"compress/gzip"
	"encoding/hex"
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	collectorpb "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/failshut/failshut/orders"
)

// collector is an OTLP/HTTP receiver that passes on the spans it receives.
type collector chan *tracepb.Span

func (c collector) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var data tracepb.TracesData
	body, err := io.ReadAll(r.Body)
	if err != nil || proto.Unmarshal(body, &data) != nil || r.URL.Path != "/v1/traces" {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	for _, s := range data.ResourceSpans[0].ScopeSpans[0].Spans {
		c <- s
	}
}

// receive waits for the spans with the given names, in order.
func (c collector) receive(t *testing.T, names string) (spans []*tracepb.Span) {
	t.Helper()
	for name := range strings.FieldsSeq(names) {
		select {
		case s := <-c:
			if spans = append(spans, s); s.Name != name {
				t.Fatalf("received span %s, want %s", s.Name, name)
			}
		case <-time.After(time.Minute):
			t.Fatalf("timed out waiting for span %s", name)
		}
	}
	return spans
}

func serve(t *testing.T, h http.HandlerFunc) string {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s.URL
}

const untilSent = "order feed.receive strategy.handle orders.queue risk.check journal.sync order.send"

func TestLateFillJoinsExportedTrace(t *testing.T) {
	c := make(collector, 100)
	f := newFixture(t, Config{Endpoint: serve(t, c.ServeHTTP), Environ: []string{"OTEL_BSP_SCHEDULE_DELAY=1"}})
	f.trade("ordinary")
	f.send("slow", 2*time.Millisecond)
	f.after(orderWindow)
	spans := c.receive(t, untilSent)
	f.report("slow", us, orders.EventFill)
	spans = append(spans, c.receive(t, "venue.ack venue.fill")...)
	for _, s := range spans[1:] {
		if hex.EncodeToString(s.TraceId) != OrderTraceID("slow") || !bytes.Equal(s.ParentSpanId, spans[0].SpanId) {
			t.Errorf("span %v is not a child of %v", s, spans[0])
		}
	}
	if took := spans[5].EndTimeUnixNano - spans[5].StartTimeUnixNano; took != 2e6 {
		t.Errorf("journal.sync took %d ns, want 2 ms", took)
	}
	if f.Close(); len(c) > 0 {
		t.Errorf("unexpected span %v", <-c)
	}
}

func TestExportUsesTLSHeadersAndGzip(t *testing.T) {
	c := make(collector, 100)
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := gzip.NewReader(r.Body)
		if err != nil || r.Header.Get("Authorization") != "Bearer a+b=" {
			t.Errorf("headers %v, gzip error %v", r.Header, err)
			return
		}
		r.Body = body
		c.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	var environ []string
	for name, value := range map[string]string{
		"OTEL_EXPORTER_OTLP_ENDPOINT": s.URL, "OTEL_EXPORTER_OTLP_CERTIFICATE": ca, "OTEL_EXPORTER_OTLP_COMPRESSION": "GZIP",
		"OTEL_EXPORTER_OTLP_TIMEOUT": "0", "OTEL_BSP_SCHEDULE_DELAY": "1",
		"OTEL_EXPORTER_OTLP_PROTOCOL": "grpc", "OTEL_BSP_MAX_QUEUE_SIZE": "-1", // ignored with a warning
		"OTEL_EXPORTER_OTLP_HEADERS": "authorization=Bearer%20a+b=", "OTEL_TRACES_SAMPLER": "always_on",
	} {
		t.Setenv(name, value)
		environ = append(environ, name+"="+value)
	}
	f := newFixture(t, Config{Environ: environ})
	f.trade("O1")
	c.receive(t, untilSent+" venue.ack venue.fill")
}

func TestHungCollectorDropsTracesWithoutBlocking(t *testing.T) {
	f := newFixture(t, Config{SampleBps: 10_000, Endpoint: serve(t, func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		<-r.Context().Done()
	})})
	ids := orderIDs(3 * maxQueued)
	for _, id := range ids {
		f.trade(id)
	}
	f.exporter.stop(drainEvery)
	dropped := f.metric("traces_dropped_total")
	if dropped == 0 || strings.Count(f.log.String(), "trace export failed") != 1 {
		t.Errorf("dropped %v traces, want some and one warning:\n%s", dropped, &f.log)
	}
	f.wantMetric("spans_failed_total", 9*(float64(len(ids))-dropped))
	f.wantMetric("spans_exported_total", 0)
}

func TestSDKErrorsAreLoggedWithoutSecrets(t *testing.T) {
	t.Setenv("OTEL_EXPORTER_OTLP_CERTIFICATE", "missing.pem")
	t.Setenv("OTEL_EXPORTER_OTLP_HEADERS", "Authorization: secret")
	f := newFixture(t, Config{Endpoint: serve(t, http.NotFound)})
	f.Close()
	if log := f.log.String(); !strings.Contains(log, "missing.pem") || !strings.Contains(log, "headers") || strings.Contains(log, "secret") {
		t.Errorf("want errors for the file and the headers, without the secret:\n%s", log)
	}
}

func TestPartialSuccessCountsOnlyRejectedSpans(t *testing.T) {
	for _, rejected := range []int64{0, 2} {
		f := newFixture(t, Config{SampleBps: 10_000, Endpoint: serve(t, func(w http.ResponseWriter, _ *http.Request) {
			body, _ := proto.Marshal(&collectorpb.ExportTraceServiceResponse{
				PartialSuccess: &collectorpb.ExportTracePartialSuccess{RejectedSpans: rejected, ErrorMessage: "note"},
			})
			w.Header().Set("Content-Type", "application/x-protobuf")
			_, _ = w.Write(body)
		})})
		f.trade(orderIDs(1)[0])
		f.exporter.stop(time.Minute)
		f.wantMetric("spans_failed_total", float64(rejected))
		f.wantMetric("spans_exported_total", float64(9-rejected))
	}
}
