package series

import (
	"fmt"
	"io"
	"maps"
	"slices"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
)

// Parse reads a scrape in the Prometheus text format.
func Parse(r io.Reader) (Snapshot, error) {
	parser := expfmt.NewTextParser(model.UTF8Validation)
	byName, err := parser.TextToMetricFamilies(r)
	if err != nil {
		return nil, fmt.Errorf("parse metrics: %w", err)
	}
	var families []*dto.MetricFamily
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		families = append(families, byName[name])
	}
	return Flatten(families)
}

// Flatten converts gathered metric families to samples.
func Flatten(families []*dto.MetricFamily) (Snapshot, error) {
	vector, err := expfmt.ExtractSamples(&expfmt.DecodeOptions{}, families...)
	if err != nil {
		return nil, fmt.Errorf("read metrics: %w", err)
	}
	out := make(Snapshot, len(vector))
	for i, v := range vector {
		labels := make(map[string]string, len(v.Metric))
		for name, value := range v.Metric {
			labels[string(name)] = string(value)
		}
		out[i] = Sample{Name: labels[model.MetricNameLabel], Labels: labels, Value: float64(v.Value)}
		delete(labels, model.MetricNameLabel)
	}
	return out, nil
}
