package telemetry

import "github.com/prometheus/client_golang/prometheus"

// signalVectors holds the metrics of strategy signals. A series appears with its first event, so a
// node without signals serves none.
type signalVectors struct {
	published, received, missed, dropped, linkDropped, linkRefused *prometheus.CounterVec
	linkUp                                                         *prometheus.GaugeVec
}

func (m *Metrics) newSignalVectors() *signalVectors {
	count := func(name, help string, labels ...string) *prometheus.CounterVec {
		return m.counters(counter(name, help, labels...))
	}
	v := &signalVectors{
		published: count("signals_published_total", "Signals that a strategy published.", "strategy"),
		received:  count("signals_received_total", "Signals delivered to a strategy.", "strategy"),
		missed:    count("signals_missed_total", "Signals that a strategy missed between two that it received from one publisher.", "strategy"),
		dropped: count("signals_dropped_total",
			"Signals dropped for a subscriber (overflow, down) or a publisher (loop, topics), by reason.", "strategy", "reason"),
		linkDropped: count("signal_link_dropped_total", "Signals that could not be sent to another node, by reason.", "peer", "reason"),
		linkRefused: count("signal_link_refused_total", "Connections and signals from other nodes that were rejected, by reason.", "reason"),
		linkUp: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "failshut_signal_link_up", Help: "1 while signals can be sent to another node.",
		}, []string{"peer"}),
	}
	m.registry.MustRegister(v.linkUp)
	return v
}

// SignalMetrics updates the signal metrics of one strategy or peer. The zero value does nothing.
type SignalMetrics struct {
	vectors *signalVectors
	name    string
}

// Signals returns the signal metrics of the named strategy or peer. m may be nil.
func (m *Metrics) Signals(name string) SignalMetrics {
	if m == nil {
		return SignalMetrics{}
	}
	return SignalMetrics{m.signals, name}
}

// Published counts a signal of the strategy.
func (s SignalMetrics) Published() {
	if s.vectors != nil {
		s.vectors.published.WithLabelValues(s.name).Inc()
	}
}

// Received counts a signal for the strategy, and the gap before it unless it is the first from its
// publisher.
func (s SignalMetrics) Received(missed uint64, first bool) {
	if s.vectors == nil {
		return
	}
	if first {
		missed = 0
	}
	s.vectors.received.WithLabelValues(s.name).Inc()
	s.vectors.missed.WithLabelValues(s.name).Add(float64(missed))
}

// Dropped counts n signals from or for the strategy that were dropped on this node.
func (s SignalMetrics) Dropped(reason string, n int) {
	if s.vectors != nil && n > 0 {
		s.vectors.dropped.WithLabelValues(s.name, reason).Add(float64(n))
	}
}

// LinkUp records whether signals can be sent to the peer.
func (s SignalMetrics) LinkUp(up bool) {
	if s.vectors == nil {
		return
	}
	value := 0.0
	if up {
		value = 1
	}
	s.vectors.linkUp.WithLabelValues(s.name).Set(value)
}

// LinkDropped counts n signals that were not sent to the peer.
func (s SignalMetrics) LinkDropped(reason string, n int) {
	if s.vectors != nil {
		s.vectors.linkDropped.WithLabelValues(s.name, reason).Add(float64(n))
	}
}

// LinkRefused counts a rejected connection or signal. It has no peer label, because the name of a
// rejected peer is not trusted.
func (s SignalMetrics) LinkRefused(reason string) {
	if s.vectors != nil {
		s.vectors.linkRefused.WithLabelValues(reason).Inc()
	}
}
