package telemetry

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/failshut/failshut/market"
)

// TargetCounts describes a strategy's targets of one kind in one account.
type TargetCounts struct {
	Strategy string
	Account  market.Account
	Kind     string

	Waiting int
	Oldest  time.Duration // the longest wait in an open market
	Recent  int           // instruments with a target that has just ended unreached
}

var (
	targetLabels   = []string{"strategy", "account", "kind"}
	targetsWaiting = desc("targets_waiting", "Targets that are waiting, by kind: exit, hedge or entry.", targetLabels...)
	targetsOldest  = desc("targets_waiting_oldest_seconds", "Longest time for which a waiting target has been blocked in an open market.", targetLabels...)
	targetsRecent  = desc("targets_unreached_recent",
		"Instruments with a target that ended unreached in the last 15 minutes, or is still unbalanced.", targetLabels...)
)

// WatchTargets exports the counts of waiting and unreached targets. Call it at most once.
func (m *Metrics) WatchTargets(read func() []*TargetCounts) {
	m.registry.MustRegister(targetCollector{read})
}

type targetCollector struct{ read func() []*TargetCounts }

// Describe implements prometheus.Collector.
func (targetCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{targetsWaiting, targetsOldest, targetsRecent} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c targetCollector) Collect(ch chan<- prometheus.Metric) {
	out := gauges(ch)
	for _, t := range c.read() {
		labels := []string{t.Strategy, string(t.Account), t.Kind}
		out.set(targetsWaiting, float64(t.Waiting), labels...)
		out.set(targetsOldest, t.Oldest.Seconds(), labels...)
		out.set(targetsRecent, float64(t.Recent), labels...)
	}
}
