package tracing

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
)

// The test only resolves settings. It sends nothing.
func TestEnvironment(t *testing.T) {
	const otlp = "OTEL_EXPORTER_OTLP_"
	for _, c := range []struct{ exporter, endpoint, env, want string }{
		{"", "", "", "off"},
		{"none", "c:1", "", "off"},
		{"otlp", "", "", "http://localhost:4318/v1/traces "},
		{"", "c:1", "", "http://c:1/v1/traces "},
		{"otlp", "https://c/x/v1/traces", "", "https://c/x/v1/traces "},
		{"otlp", "c:1", otlp + "ENDPOINT=http://e/base/", "http://e/base/v1/traces "},
		{"", "", otlp + "ENDPOINT=http://e " + otlp + "TRACES_ENDPOINT=http://t/in", "http://t/in "},
		{"none", "", otlp + "ENDPOINT=http://e", "telemetry.traces.exporter is none"},
		{"none", "c:1", "OTEL_TRACES_EXPORTER=otlp", "http://c:1/v1/traces "},
		{"otlp", "", "OTEL_TRACES_EXPORTER=none", "off"},
		{"otlp", "", "OTEL_SDK_DISABLED=TRUE", "off"},
		{"otlp", "", "OTEL_SDK_DISABLED=1", "want true or false"},
		{"", "", "OTEL_TRACES_EXPORTER=zipkin", "want otlp or none"},
		{"", "", otlp + "ENDPOINT=user:secret@e:4318", "is not an HTTP URL"},
		{"otlp", "", otlp + "PROTOCOL=grpc", "want http/protobuf"},
		{"otlp", "", otlp + "COMPRESSION=zstd", "want gzip or none"},
		{"otlp", "", otlp + "TIMEOUT=5s", "number of milliseconds"},
		{"otlp", "", otlp + "CLIENT_KEY=doc.go", "CLIENT_CERTIFICATE and"},
		{"otlp", "", "OTEL_BSP_MAX_QUEUE_SIZE=-1", "want an integer from 1"},
		{"otlp", "", "OTEL_PROPAGATORS=b3", `name=OTEL_PROPAGATORS why="not supported"`},
		{"", "", "OTEL_SERVICE_NAME=x", `name=OTEL_SERVICE_NAME why="traces are not exported"`},
		{"", "", "OTEL_TRACES_SAMPLER=parentbased_traceidratio OTEL_TRACES_SAMPLER_ARG=0.25", "ratio=0.25"},
		{"", "", "OTEL_TRACES_SAMPLER=traceidratio OTEL_TRACES_SAMPLER_ARG=NaN", "from 0 to 1"},
		{"", "", "OTEL_TRACES_SAMPLER=xray", "want always_on"},
	} {
		var log strings.Builder
		env := newEnvironment(strings.Fields(c.env), slog.New(slog.NewTextHandler(&log, nil)))
		ratio, result := env.sampleRatio(0.01), "off"
		if s := env.export(c.exporter, c.endpoint); s != nil {
			result = s.url.String()
		}
		if got := fmt.Sprintf("%s ratio=%v %s", result, ratio, &log); !strings.Contains(got, c.want) || strings.Contains(got, "secret") {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
