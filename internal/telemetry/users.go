package telemetry

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/failshut/failshut/strategy"
)

// userCollector exports the metrics that strategies define at run time.
type userCollector struct{ *Metrics }

// Describe sends nothing, which makes this an unchecked collector.
func (userCollector) Describe(chan<- *prometheus.Desc) {}

// Collect exports every strategy metric. Prometheus allows one help text per name, so the first is
// used.
func (u userCollector) Collect(ch chan<- prometheus.Metric) {
	s := u.source.Load()
	if s == nil || s.Users == nil {
		return
	}
	described := map[string]*prometheus.Desc{}
	for _, m := range s.Users() {
		name := "user_" + m.Name
		if m.Kind == strategy.CounterMeter {
			name += "_total"
		}
		d := described[name]
		if d == nil {
			d = desc(name, m.Help, "strategy")
			described[name] = d
		}
		ch <- userMetric(d, &m)
	}
}

func userMetric(d *prometheus.Desc, m *strategy.Meter) prometheus.Metric {
	switch m.Kind {
	case strategy.CounterMeter:
		return prometheus.MustNewConstMetric(d, prometheus.CounterValue, m.Value, m.Strategy)
	case strategy.HistogramMeter:
		buckets, below := map[float64]uint64{}, uint64(0)
		for i, bound := range m.Bounds {
			below += m.Buckets[i]
			buckets[bound] = below
		}
		return prometheus.MustNewConstHistogram(d, below+m.Buckets[len(m.Bounds)], m.Value, buckets, m.Strategy)
	default:
		return prometheus.MustNewConstMetric(d, prometheus.GaugeValue, m.Value, m.Strategy)
	}
}
