package telemetry

import "github.com/prometheus/client_golang/prometheus"

// programVectors holds the metrics of protoactor programs. A series appears with its first event.
type programVectors struct{ handled, failed *prometheus.CounterVec }

func (m *Metrics) newProgramVectors() programVectors {
	return programVectors{
		handled: m.counters(counter("protoactor_handled_total", "Messages from a protoactor program that a strategy handled.", "program")),
		failed: m.counters(counter("protoactor_failures_total",
			"Connections, messages and replies of a protoactor program that failed, by reason.", "program", "reason")),
	}
}

// ProgramHandled counts a message from a protoactor program that a strategy handled. m may be nil.
func (m *Metrics) ProgramHandled(program string) {
	if m != nil {
		m.programs.handled.WithLabelValues(program).Inc()
	}
}

// ProgramFailed counts a failure. program is empty if the peer was not authenticated. m may be nil.
func (m *Metrics) ProgramFailed(program, reason string) {
	if m != nil {
		m.programs.failed.WithLabelValues(program, reason).Inc()
	}
}
