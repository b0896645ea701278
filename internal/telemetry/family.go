package telemetry

import "github.com/prometheus/client_golang/prometheus"

// family defines a counter or histogram, which joins a registry when it is first resolved.
type family struct {
	name, help string
	labels     []string
	buckets    []float64 // nil for a counter
}

func counter(name, help string, labels ...string) *family {
	return &family{name: "failshut_" + name, help: help, labels: labels}
}

func histogram(name, help string, buckets []float64, labels ...string) *family {
	return &family{name: "failshut_" + name, help: help, labels: labels, buckets: buckets}
}

// vector returns the collector of f, and registers it on first use.
func (m *Metrics) vector(f *family) prometheus.Collector {
	m.mu.Lock()
	defer m.mu.Unlock()
	v := m.vectors[f.name]
	if v != nil {
		return v
	}
	if f.buckets == nil {
		v = prometheus.NewCounterVec(prometheus.CounterOpts{Name: f.name, Help: f.help}, f.labels)
	} else {
		v = prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: f.name, Help: f.help, Buckets: f.buckets}, f.labels)
	}
	m.registry.MustRegister(v)
	m.vectors[f.name] = v
	return v
}

func (m *Metrics) counters(f *family) *prometheus.CounterVec {
	return m.vector(f).(*prometheus.CounterVec)
}

// counter returns a series of f, which is served from now on.
func (m *Metrics) counter(f *family, labels ...string) prometheus.Counter {
	return m.counters(f).WithLabelValues(labels...)
}

// timer returns a series of the histogram f, which is served from now on.
func (m *Metrics) timer(f *family, labels ...string) Timer {
	return Timer{m.vector(f).(*prometheus.HistogramVec).WithLabelValues(labels...)}
}

// Counter registers the counter failshut_NAME at 0 and returns a function that adds to it.
func (m *Metrics) Counter(name, help string) func(n int) {
	c := m.counter(counter(name, help))
	return func(n int) { c.Add(float64(n)) }
}
