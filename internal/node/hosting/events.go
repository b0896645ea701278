package hosting

import (
	"errors"
	"sync"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/node/targets"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/internal/util/cyclemap"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy"
)

// OrderEvent forwards an account's order event to the strategy that placed the order.
func (m *Manager) OrderEvent(from market.Account, e *orders.Event) {
	if s := m.inAccount(from, e.Strategy); s != nil && !e.Retained && !e.Takeover {
		// The snapshot guard uses this count to detect order activity since it reviewed the state.
		if e.Order != "" && e.Kind != orders.EventUnknown && e.Kind != orders.EventResolved {
			s.orderEvents.Add(1)
		}
		if e.Kind == orders.EventFill && s.Targets.AwaitsFills() {
			qty := e.LastQty * market.Qty(e.Side.Sign())
			s.Targets.Filled(targets.Fill{Strategy: s.name, Account: from, Instrument: e.Instrument, Qty: qty}, s.lotOf)
		}
		if s.sendToStandIn(from, e) {
			return
		}
		if err := s.stream.send(from, e); err != nil && errors.Is(err, actors.ErrFull) {
			s.lostEvent(err)
		}
	}
}

// lostEvent restarts a strategy that missed an order event, so that it reloads its state from the
// journal.
func (s *hostedStrategy) lostEvent(err error) {
	s.Log.Error("strategy missed an order event; restarting it", "event", "lost", "strategy", s.name, "err", err)
	if f := s.hooks.Lost; f != nil {
		f(s.name, err)
	}
	s.runs.lostEvent()
	s.restart()
}

// Invalidate makes a strategy reload its orders and positions, which have changed without an event.
// That is no failure of the strategy; see RequestedRestart for the cause.
func (m *Manager) Invalidate(from market.Account, name, cause string) {
	if s := m.inAccount(from, name); s != nil {
		s.requests.add(cause)
		s.invalidate(from)
	}
}

// EntriesLost makes a strategy reload its state, because an order manager no longer trusts what the
// strategy has stored. Only its own unacknowledged events count as a failure of the strategy.
func (m *Manager) EntriesLost(from market.Account, name string, loss commit.Loss) {
	if s := m.inAccount(from, name); s != nil && loss&commit.LostEvents != 0 {
		s.requests.blame()
	}
	m.Invalidate(from, name, "after a loss of records in account "+string(from))
}

func (s *hostedStrategy) invalidate(from market.Account) {
	s.retireStandIn()
	if errors.Is(s.stream.missed(from), actors.ErrFull) {
		s.restart()
	}
}

// InvalidateAll calls Invalidate for each strategy of an account.
func (m *Manager) InvalidateAll(from market.Account, cause string) {
	for _, s := range m.all {
		if s.spec.Trades(from) {
			m.Invalidate(from, s.name, cause)
		}
	}
}

// strategyAddress is a strategy's actors.Address; see actors/DESIGN.md on build time.
type strategyAddress interface {
	Tell(m strategy.Message) error
}

// eventStream merges the order events of a strategy's accounts into one numbered sequence. Each
// account's order manager calls it on its own goroutine.
type eventStream struct {
	backlog *eventBacklog
	to      strategyAddress

	mu     sync.Mutex // held while a message is enqueued, so that numbers arrive in order
	count  uint64
	sender market.Account                       // of the latest event
	latest cyclemap.Map[market.Account, uint64] // number of each other account's latest event
	actionLog
}

// next returns the number for an event of the given account. The caller must hold mu.
func (s *eventStream) next(from market.Account) uint64 {
	s.count++
	// Most events come from the same account as the one before, so the map is updated only on a
	// change.
	if from != s.sender {
		*s.latest.Of(s.sender), s.sender = s.count-1, from
	}
	return s.count
}

// send numbers e, keeps it for redelivery and sends it to the strategy.
func (s *eventStream) send(from market.Account, e *orders.Event) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	number := s.next(from)
	s.backlog.add(number, from, e)
	return s.to.Tell(strategy.ToldShared(e, number))
}

// missed tells the strategy that an account may have had events that were not delivered.
func (s *eventStream) missed(from market.Account) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.to.Tell(strategy.Missed(s.next(from)))
}
