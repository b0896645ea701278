package telemetry

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"net/http"
	"regexp"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/prometheus/common/expfmt"

	"github.com/failshut/failshut/internal/telemetry/series"
)

// Snapshot returns what a scrape would return now.
func (m *Metrics) Snapshot() (series.Snapshot, error) {
	families, err := m.registry.Gather()
	if err != nil {
		return nil, fmt.Errorf("gather metrics: %w", err)
	}
	return series.Flatten(families)
}

// Handler returns the handler for /metrics. A client that asks for OpenMetrics also gets exemplars.
func (m *Metrics) Handler() http.Handler {
	classic := promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		format := expfmt.NegotiateAccept(r.Header, expfmt.DefaultOpenMetricsAcceptedFormats()...)
		if format.FormatType() != expfmt.TypeOpenMetrics {
			classic.ServeHTTP(w, r)
			return
		}
		body, err := m.openMetrics()
		if err != nil {
			http.Error(w, "gather metrics: "+err.Error(), http.StatusInternalServerError)
			return
		}
		w.Header().Set("Content-Type", string(format))
		if !acceptsGzip.MatchString(r.Header.Get("Accept-Encoding")) {
			_, _ = w.Write(body) // fails only if the client has gone
			return
		}
		w.Header().Set("Content-Encoding", "gzip")
		zipped := gzip.NewWriter(w)
		_, _ = zipped.Write(body)
		_ = zipped.Close()
	})
}

var (
	acceptsGzip = regexp.MustCompile(`(^|,)\s*gzip\s*(,|$)`)
	wholeBound  = regexp.MustCompile(`([{,](?:le|quantile)="-?\d+)\.0"`)
)

// openMetrics encodes a scrape as OpenMetrics, but with bounds spelled as in the text format. The
// encoder writes le="1.0" for le="1", which Prometheus 2 would store as a different series.
func (m *Metrics) openMetrics() ([]byte, error) {
	families, err := m.registry.Gather()
	if err != nil {
		return nil, err
	}
	var body bytes.Buffer
	for _, f := range families {
		if _, err := expfmt.MetricFamilyToOpenMetrics(&body, f); err != nil {
			return nil, err
		}
	}
	_, err = expfmt.FinalizeOpenMetrics(&body)
	return wholeBound.ReplaceAll(body.Bytes(), []byte(`$1"`)), err
}
