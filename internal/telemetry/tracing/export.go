package tracing

import (
	"context"
	"math"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/go-logr/logr"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
)

const (
	drainEvery   = 100 * time.Millisecond
	flushTimeout = 2 * time.Second // the longest that a dead collector delays the process's exit
)

// exporter replays queued records through the SDK on its own goroutine. A slow collector blocks
// only that goroutine, and the Tracer's queue then drops whole traces.
type exporter struct {
	sdk.SpanExporter
	tracer       *Tracer
	sent, failed func(n int)
	stop         func(timeout time.Duration)
	aborted      context.Context // done once the timeout of stop has passed
	failing      bool            // used only by ExportSpans
}

func (e *exporter) start(s *exportSettings) (err error) {
	// The exporter reports invalid headers and certificate files only to the SDK's global logger.
	if !e.tracer.cfg.KeepSDKLogger {
		otel.SetLogger(logr.FromSlogHandler(sdkLog{e.tracer.cfg.Log.Handler()}))
	}
	if e.SpanExporter, err = otlptracehttp.New(context.Background(), s.exporter...); err != nil {
		return err
	}
	aborted, abort := context.WithCancel(context.Background())
	running, finish := context.WithCancel(aborted)
	done := make(chan struct{})
	e.aborted, e.stop = aborted, func(timeout time.Duration) {
		defer abort()
		defer time.AfterFunc(timeout, abort).Stop()
		finish()
		<-done
	}
	provider := sdk.NewTracerProvider(
		sdk.WithResource(e.resource()), sdk.WithIDGenerator(recordedIDs{}), sdk.WithBatcher(e, s.batch...),
		sdk.WithSampler(sdk.AlwaysSample()), // the Tracer has already sampled
	)
	go func() {
		defer close(done)
		e.run(running, provider.Tracer("github.com/failshut/failshut"))
		_ = provider.Shutdown(context.Background()) // flushes; ExportSpans reports failures
	}()
	return nil
}

func (e *exporter) resource() *resource.Resource {
	cfg := &e.tracer.cfg
	r, err := resource.New(context.Background(), resource.WithTelemetrySDK(), resource.WithAttributes(
		attribute.String("service.name", "failshut"), attribute.String("service.namespace", cfg.Cluster),
		attribute.String("service.instance.id", cfg.Node), attribute.String("service.version", cfg.Version),
	), resource.WithFromEnv())
	if err != nil {
		cfg.Log.Warn("part of OTEL_RESOURCE_ATTRIBUTES is invalid", "err", err)
	}
	return r
}

func (e *exporter) run(ctx context.Context, to trace.Tracer) {
	tick := time.NewTicker(drainEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			e.drain(to, e.tracer.Mono())
		case <-ctx.Done():
			e.drain(to, math.MaxInt64)
			return
		}
	}
}

// drain exports the new spans of the records that are due at now.
func (e *exporter) drain(to trace.Tracer, now int64) {
	t := e.tracer
	var due []*record
	t.mu.Lock()
	t.queue = slices.DeleteFunc(t.queue, func(r *record) bool {
		if r.exportAt <= now {
			due = append(due, r)
		}
		return r.exportAt <= now
	})
	t.mu.Unlock()
	for _, r := range due {
		t.mu.Lock()
		c := *r // a kept record's steps are never overwritten
		r.queued, r.exported = false, r.spanCount()
		t.mu.Unlock()
		for _, s := range c.spans(t.origin())[c.exported:] {
			emit(to, &s)
		}
	}
}

func emit(to trace.Tracer, s *span) {
	ctx := context.WithValue(context.Background(), recordedIDs{}, s)
	if s.parent.IsValid() {
		ctx = trace.ContextWithSpanContext(ctx, trace.NewSpanContext(trace.SpanContextConfig{
			TraceID: s.trace, SpanID: s.parent, Remote: s.kind == trace.SpanKindServer,
		}))
	}
	_, out := to.Start(ctx, s.name, trace.WithTimestamp(s.start), trace.WithSpanKind(s.kind), trace.WithAttributes(s.attrs...))
	if s.failure != "" {
		out.SetStatus(codes.Error, s.failure)
	}
	out.End(trace.WithTimestamp(s.end))
}

// ExportSpans sends a batch, counts the result and logs the start and end of an outage. It returns
// nil because the SDK would print an error outside the node's log.
func (e *exporter) ExportSpans(ctx context.Context, spans []sdk.ReadOnlySpan) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(e.aborted, cancel)()
	err := e.SpanExporter.ExportSpans(ctx, spans)
	lost := lostSpans(err, len(spans))
	e.sent(len(spans) - lost)
	e.failed(lost)
	if lost == 0 {
		err = nil // at most a warning about an accepted batch
	}
	switch log := e.tracer.cfg.Log; {
	case err != nil && !e.failing:
		log.Warn("trace export failed", "err", err)
	case err == nil && e.failing:
		log.Info("trace export recovered")
	}
	e.failing = err != nil
	return nil
}

// partialSuccess matches the SDK's error for an OTLP partial success, whose type is not exported.
var partialSuccess = regexp.MustCompile(`(?s)OTLP partial success: .*\((\d+) spans rejected\)$`)

// lostSpans returns how many of the n spans in a batch did not reach the collector's pipeline.
func lostSpans(err error, n int) int {
	if err == nil {
		return 0
	}
	if m := partialSuccess.FindStringSubmatch(err.Error()); m != nil {
		if rejected, err := strconv.Atoi(m[1]); err == nil {
			return min(rejected, n)
		}
	}
	return n
}

// recordedIDs makes the SDK use the IDs of the span that the context holds under this key.
type recordedIDs struct{}

func (k recordedIDs) NewIDs(ctx context.Context) (trace.TraceID, trace.SpanID) {
	s := ctx.Value(k).(*span)
	return s.trace, s.id
}

func (k recordedIDs) NewSpanID(ctx context.Context, _ trace.TraceID) trace.SpanID {
	return ctx.Value(k).(*span).id
}
