package telemetry

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/failshut/failshut/internal/util/calls"
)

// CallEnded counts a strategy's background call. A run of a strategy can use only a few call names,
// and later runs cannot add more than maxCallNames in total. m may be nil.
func (m *Metrics) CallEnded(r calls.Report) {
	if m == nil {
		return
	}
	s := m.strategies
	name := s.callLabel(r.Strategy, r.Name)
	s.calls.WithLabelValues(r.Strategy, name, string(r.Outcome)).Inc()
	s.calledIn.WithLabelValues(r.Strategy, name).Observe(r.Took.Seconds())
	s.failing.WithLabelValues(r.Strategy, name).Set(float64(r.FailedInARow))
}

// CallsAbandoned removes the state of the calls of a strategy that has exited. m may be nil.
func (m *Metrics) CallsAbandoned(strategy string) {
	if m != nil {
		m.strategies.failing.DeletePartialMatch(prometheus.Labels{"strategy": strategy})
	}
}

const maxCallNames = 128

// callLabel returns name, or "other" once the strategy has used too many names.
func (s *strategies) callLabel(strategy, name string) string {
	s.callsMu.Lock()
	defer s.callsMu.Unlock()
	names := s.callNames[strategy]
	switch {
	case names[name]:
	case len(names) == maxCallNames:
		return "other"
	case names == nil:
		s.callNames[strategy] = map[string]bool{name: true}
	default:
		names[name] = true
	}
	return name
}
