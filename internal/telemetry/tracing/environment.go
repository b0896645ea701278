package tracing

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	sdk "go.opentelemetry.io/otel/sdk/trace"
)

// environment holds the OTEL_* variables that have not been read yet.
type environment struct {
	unread map[string]string
	log    *slog.Logger
}

func newEnvironment(environ []string, log *slog.Logger) environment {
	e := environment{map[string]string{}, log}
	for _, v := range environ {
		if name, value, _ := strings.Cut(v, "="); strings.HasPrefix(name, "OTEL_") && strings.TrimSpace(value) != "" {
			e.unread[name] = strings.TrimSpace(value)
		}
	}
	return e
}

func (e environment) take(name string) string {
	defer delete(e.unread, name)
	return e.unread[name]
}

// otlp takes an exporter setting. The variable for traces overrides the one for all signals.
func (e environment) otlp(suffix string) (name, value string) {
	general, traces := "OTEL_EXPORTER_OTLP_"+suffix, "OTEL_EXPORTER_OTLP_TRACES_"+suffix
	value = e.take(general)
	if v := e.take(traces); v != "" {
		return traces, v
	}
	return general, value
}

func (e environment) warn(name, why string) {
	e.log.Warn("this OpenTelemetry environment variable has no effect", "name", name, "why", why)
}

// sampleRatio returns the share of ordinary orders to keep. Orders have no parent span, so the
// parent-based samplers equal their root samplers.
func (e environment) sampleRatio(configured float64) float64 {
	switch strings.TrimPrefix(strings.ToLower(e.take("OTEL_TRACES_SAMPLER")), "parentbased_") {
	case "":
	case "always_on":
		return 1
	case "always_off":
		return 0
	case "traceidratio":
		ratio, err := strconv.ParseFloat(cmp.Or(e.take("OTEL_TRACES_SAMPLER_ARG"), "1"), 64)
		if err == nil && ratio >= 0 && ratio <= 1 {
			return ratio
		}
		e.warn("OTEL_TRACES_SAMPLER_ARG", "want a number from 0 to 1")
	default:
		e.warn("OTEL_TRACES_SAMPLER", "want always_on, always_off or traceidratio, with or without parentbased_")
	}
	return configured
}

// collector applies the environment to the configured exporter and endpoint.
func (e environment) collector(exporter, endpoint string) (*url.URL, error) {
	if e.valid(`true|false`, "true or false", "", "OTEL_SDK_DISABLED") == "true" {
		return nil, nil
	}
	name, address := e.otlp("ENDPOINT")
	switch chosen := e.valid(`otlp|none`, "otlp or none", "", "OTEL_TRACES_EXPORTER"); {
	case chosen == "otlp":
	case chosen == "none":
		return nil, nil
	case exporter == "none" && address != "":
		e.warn(name, "telemetry.traces.exporter is none; set OTEL_TRACES_EXPORTER=otlp to override it")
		return nil, nil
	case exporter == "none", exporter == "" && address == "" && endpoint == "":
		return nil, nil
	}
	if address == "" {
		name, address = endpointKey, cmp.Or(endpoint, "http://localhost:4318")
	}
	return tracesURL(name, address)
}

const endpointKey = "telemetry.traces.endpoint"

// tracesURL does not quote the address in its error, because a URL can hold a password. Left to
// itself, the exporter would replace an invalid address with its default.
func tracesURL(name, address string) (*url.URL, error) {
	if name == endpointKey && !strings.Contains(address, "://") {
		address = "http://" + address
	}
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil || u.RawQuery != "" {
		return nil, fmt.Errorf("%s is not an HTTP URL such as http://collector:4318; credentials and query strings are not allowed", name)
	}
	u.Path = cmp.Or(u.Path, "/")
	if name == "OTEL_EXPORTER_OTLP_ENDPOINT" || name == endpointKey && !strings.HasSuffix(u.Path, "/v1/traces") {
		u = u.JoinPath("v1/traces")
	}
	return u, nil
}

// warnUnread logs the remaining variables, except those that ask for what happens anyway.
func (e environment) warnUnread(why string) {
	for _, name := range slices.Sorted(maps.Keys(e.unread)) {
		switch value := e.unread[name]; {
		case name == "OTEL_PROPAGATORS" && value == "tracecontext", strings.HasSuffix(name, "_EXPORTER") && value == "none":
		case name == "OTEL_TRACES_SAMPLER_ARG":
			e.warn(name, "OTEL_TRACES_SAMPLER is not traceidratio")
		default:
			e.warn(name, why)
		}
	}
}

// exportSettings configures the SDK.
type exportSettings struct {
	url      *url.URL
	exporter []otlptracehttp.Option
	batch    []sdk.BatchSpanProcessorOption
}

// export returns the export settings, or nil if traces are not exported. It logs every variable
// that is invalid or has no effect.
func (e environment) export(exporter, endpoint string) *exportSettings {
	u, err := e.collector(exporter, endpoint)
	if err != nil {
		e.log.Error("traces are not exported", "err", err)
	}
	if u == nil {
		e.warnUnread("traces are not exported")
		return nil
	}
	s := &exportSettings{u, append(e.exporterOptions(), otlptracehttp.WithEndpointURL(u.String())), e.batchOptions()}
	e.checkAttributes()
	e.warnUnread("not supported")
	return s
}
