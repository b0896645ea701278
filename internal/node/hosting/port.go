package hosting

import (
	"fmt"
	"sync/atomic"

	"github.com/failshut/failshut/internal/util/outside"
	"github.com/failshut/failshut/supervision"
)

// runPort receives external messages, such as those of the admin API, for one run of a strategy.
type runPort struct {
	outside.Port
	epoch uint64
	shell atomic.Value // a dataHolder, once the run has its actor
}

// openPort returns the port for a run that is starting.
func (s *hostedStrategy) openPort(epoch uint64) *runPort {
	p := &runPort{epoch: epoch}
	if old := s.port.Swap(p); old != nil {
		old.Close("restart")
	}
	return p
}

// closePort reports the end of a run to the senders of its pending messages.
func (s *hostedStrategy) closePort(e supervision.End) {
	p := s.port.Load()
	if p == nil || p.epoch != e.Epoch {
		return
	}
	why := string(e.Reason)
	if e.Err != nil {
		why = fmt.Sprintf("%s: %.500s", why, e.Err.Error())
	}
	p.Close(why)
}

// Port returns the port of a strategy's latest run, or nil if there is none.
func (m *Manager) Port(id string) *outside.Port {
	if s := m.lookup(id); s != nil {
		if latest := s.port.Load(); latest != nil {
			return &latest.Port
		}
	}
	return nil
}

// Admit passes an external message to a strategy without blocking, and returns it so that the
// caller can withdraw it. Unless it returns an error, done is called exactly once with the outcome.
func (m *Manager) Admit(id string, msg outside.Message, done func(outside.Reply, error)) (*outside.Delivery, error) {
	if m.lookup(id) == nil {
		return nil, fmt.Errorf("%w %.100q on node %s", outside.ErrUnknownStrategy, id, m.env.Plan.Node)
	}
	return m.Port(id).Deliver(msg, done)
}
