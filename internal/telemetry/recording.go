package telemetry

import "github.com/prometheus/client_golang/prometheus"

// WatchStrategyRecording exports the gaps in a strategy's recordings. Call it at most once for each
// strategy.
func (m *Metrics) WatchStrategyRecording(strategy string, gaps func() uint64) {
	opts := prometheus.CounterOpts{
		Name: "failshut_strategy_recording_gaps_total", ConstLabels: prometheus.Labels{"strategy": strategy},
		Help: "Runs of the strategy in the label `strategy` whose recording ended early, because of the size limit or a slow, full or failing disk.",
	}
	m.registry.MustRegister(prometheus.NewCounterFunc(opts, func() float64 { return float64(gaps()) }))
}
