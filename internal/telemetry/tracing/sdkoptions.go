package tracing

import (
	"context"
	"log/slog"
	"regexp"
	"strconv"
	"strings"
	"time"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	sdk "go.opentelemetry.io/otel/sdk/trace"
)

// The SDK reads the variables in this file itself, but it is case-sensitive and accepts most invalid
// values silently. The specification asks for a warning and the default.

const otlpPrefix = "OTEL_EXPORTER_OTLP_"

// valid takes the named variables and returns, in lower case, the last value that matches pattern,
// or else fallback.
func (e environment) valid(pattern, want, fallback string, names ...string) string {
	re := regexp.MustCompile(`^(` + pattern + `)$`)
	for _, name := range names {
		if v := strings.ToLower(e.take(name)); re.MatchString(v) {
			fallback = v
		} else if v != "" {
			e.warn(name, "want "+want)
		}
	}
	return fallback
}

func (e environment) exporterOptions() []otlptracehttp.Option {
	setting := func(suffix, pattern, want, fallback string) string {
		return e.valid(pattern, want, fallback, otlpPrefix+suffix, otlpPrefix+"TRACES_"+suffix)
	}
	encoding, compression := otlptracehttp.EncodingProtobuf, otlptracehttp.NoCompression
	if setting("PROTOCOL", `http/protobuf|http/json`, "http/protobuf or http/json (usually on port 4318)", "") == "http/json" {
		encoding = otlptracehttp.EncodingJSON
	}
	if setting("COMPRESSION", `gzip|none`, "gzip or none", "") == "gzip" {
		compression = otlptracehttp.GzipCompression
	}
	ms, _ := strconv.Atoi(setting("TIMEOUT", `\d{1,9}`, "a number of milliseconds", "10000"))
	for _, prefix := range []string{otlpPrefix, otlpPrefix + "TRACES_"} {
		e.take(prefix + "HEADERS") // the SDK logs invalid headers and files
		e.take(prefix + "CERTIFICATE")
		if (e.take(prefix+"CLIENT_CERTIFICATE") == "") != (e.take(prefix+"CLIENT_KEY") == "") {
			e.warn(prefix+"CLIENT_*", "set both CLIENT_CERTIFICATE and CLIENT_KEY")
		}
	}
	return []otlptracehttp.Option{
		otlptracehttp.WithEncoding(encoding), otlptracehttp.WithCompression(compression),
		otlptracehttp.WithTimeout(time.Duration(ms) * time.Millisecond),
	}
}

func (e environment) batchOptions() []sdk.BatchSpanProcessorOption {
	positive := func(suffix string, fallback int) int {
		n, _ := strconv.Atoi(e.valid(`[1-9]\d{0,5}`, "an integer from 1 to 999999", strconv.Itoa(fallback), "OTEL_BSP_"+suffix))
		return n
	}
	queue := positive("MAX_QUEUE_SIZE", sdk.DefaultMaxQueueSize)
	return []sdk.BatchSpanProcessorOption{
		sdk.WithBlocking(), sdk.WithMaxQueueSize(queue),
		sdk.WithMaxExportBatchSize(min(queue, positive("MAX_EXPORT_BATCH_SIZE", sdk.DefaultMaxExportBatchSize))),
		sdk.WithBatchTimeout(time.Duration(positive("SCHEDULE_DELAY", sdk.DefaultScheduleDelay)) * time.Millisecond),
		sdk.WithExportTimeout(time.Duration(positive("EXPORT_TIMEOUT", sdk.DefaultExportTimeout)) * time.Millisecond),
	}
}

// checkAttributes takes the variables for attributes, which need no option.
func (e environment) checkAttributes() {
	e.take("OTEL_SERVICE_NAME")
	e.take("OTEL_RESOURCE_ATTRIBUTES")
	e.valid(`-?\d{1,18}`, "an integer", "", "OTEL_ATTRIBUTE_COUNT_LIMIT", "OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT",
		"OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT", "OTEL_SPAN_ATTRIBUTE_VALUE_LENGTH_LIMIT")
}

// sdkLog passes on the SDK's log lines with only their error, because other attributes can hold an
// authorization header.
type sdkLog struct{ slog.Handler }

func (l sdkLog) Handle(ctx context.Context, r slog.Record) error {
	out := slog.NewRecord(r.Time, r.Level, "OpenTelemetry SDK: "+r.Message, r.PC)
	for a := range r.Attrs {
		if a.Key == "err" {
			out.AddAttrs(a)
		}
	}
	return l.Handler.Handle(ctx, out)
}
