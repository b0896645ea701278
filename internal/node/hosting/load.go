package hosting

import (
	"time"

	"github.com/failshut/failshut/internal/node/overload"
	"github.com/failshut/failshut/internal/telemetry"
)

// dataHolder is the actor of a strategy, which holds data outside its mailbox while past bars load.
type dataHolder interface {
	// HeldSince returns the monotonic time from which that data has waited, or 0.
	HeldSince() int64
}

// SampleLoad measures the mailbox backlog of each strategy. The interval between calls is the
// resolution of the lag.
func (m *Manager) SampleLoad() {
	for _, s := range m.all {
		sample := overload.Sample{At: s.System.Mono()}
		sample.Backlog, _ = s.System.Backlog(s.actor)
		if p := s.port.Load(); p != nil && p.epoch == uint64(sample.Epoch) {
			sample.Live = p.IsReady()
			sample.Lag = max(sample.Lag, p.heldFor(sample.At))
		}
		s.load.Add(sample)
	}
}

// heldFor returns the age of the oldest data that the run holds outside its mailbox.
func (p *runPort) heldFor(now int64) time.Duration {
	if h, ok := p.shell.Load().(dataHolder); ok {
		if since := h.HeldSince(); since != 0 {
			return time.Duration(now - since)
		}
	}
	return 0
}

// ActorLoad is Load for a path in the supervision tree. It returns false unless that is the actor
// of a strategy.
func (m *Manager) ActorLoad(path string) (overload.Status, bool) {
	for _, s := range m.all {
		if string(s.actor) == path {
			return s.load.Status(), true
		}
	}
	return overload.Status{}, false
}

// overloadProblems returns a problem for each strategy that is overloaded.
func (m *Manager) overloadProblems() (out []telemetry.Problem) {
	for _, s := range m.all {
		if e := s.load.Status().Episode; e != nil {
			topic := telemetry.Topic{Kind: telemetry.Overloaded, Account: s.spec.Account, Strategy: s.name}
			out = append(out, telemetry.Problem{Topic: topic, Age: e.Age, Cause: e.String()})
		}
	}
	return out
}

// Load returns the lag and the dropped events of a strategy. It is zero for an unknown one.
func (m *Manager) Load(id string) overload.Status {
	if s := m.lookup(id); s != nil {
		return s.load.Status()
	}
	return overload.Status{}
}
