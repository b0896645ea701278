package telemetry

import "github.com/prometheus/client_golang/prometheus"

// Cluster is a node's view of its Raft cluster.
type Cluster struct {
	HasLeader bool              // a leader is known, or was until very recently
	Refused   map[string]uint64 // rejected peer connections by reason; nil without a cluster port
	Days      *int              // days until the cluster certificate expires; nil without TLS
}

var (
	clusterLed     = desc("cluster_led", "1 while a Raft leader is known, 0 after three election timeouts without one.")
	clusterRefused = desc("cluster_refused_total", "Peer connections that were rejected or dropped, by reason.", "reason")
	clusterDays    = desc("cluster_certificate_days_left", "Whole days until the cluster TLS certificate expires; negative once expired.")
)

// clusterCollector reads the cluster state at each scrape.
type clusterCollector struct{ *Metrics }

// Describe implements prometheus.Collector.
func (clusterCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{clusterLed, clusterRefused, clusterDays} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (m clusterCollector) Collect(ch chan<- prometheus.Metric) {
	s := m.source.Load()
	if s == nil || s.Cluster == nil {
		return
	}
	c, ok := s.Cluster()
	if !ok {
		return
	}
	led := 0.0
	if c.HasLeader {
		led = 1
	}
	ch <- prometheus.MustNewConstMetric(clusterLed, prometheus.GaugeValue, led)
	for reason, n := range c.Refused {
		ch <- prometheus.MustNewConstMetric(clusterRefused, prometheus.CounterValue, float64(n), reason)
	}
	if c.Days != nil {
		ch <- prometheus.MustNewConstMetric(clusterDays, prometheus.GaugeValue, float64(*c.Days))
	}
}
