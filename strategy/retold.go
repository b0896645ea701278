package strategy

import (
	"slices"

	"github.com/failshut/failshut/orders"
)

// EventAcker tracks which order events a strategy has processed, so that the rest can be
// redelivered after a crash. Its methods are called by the strategy's actor and must not block.
type Ear interface {
	// Telling is called before event n is delivered, and Heard after its handlers return. A crash
	// between the two calls is attributed to that event.
	Telling(n uint64)
	Heard(n uint64)
	// Told acknowledges all events up to n, or only event n if it was redelivered by Again. It is
	// called once the order manager has responded to every order that their handlers requested.
	Told(n uint64)
}

// Untold is an order event that the strategy has not processed yet, with its sequence number N. Its
// effect on orders and positions is already included in the State.
type Untold struct {
	N     uint64
	Event orders.Event
}

// pendingAck is a delivered event and the orders its handlers requested. Until the order manager
// has responded to all of them, a crash causes redelivery, which Decision makes idempotent.
type owing struct {
	n     uint64
	asked []Decision
}

// maxPendingAcks limits the unacknowledged events. Beyond it, the oldest is acknowledged early.
const mostOwing = 1024

// deliverTracked delivers event n and reports its progress to the EventAcker.
func (s *shell) hear(n uint64, tell func() error) error {
	if s.cfg.Ear == nil {
		return tell()
	}
	s.cfg.Ear.Telling(n)
	if err := tell(); err != nil {
		return err
	}
	s.cfg.Ear.Heard(n)
	s.owing = append(s.owing, owing{n, slices.Clone(s.asked)})
	s.settleTold()
	return nil
}

// ackProcessed acknowledges events whose orders have all received a response. Responses are order
// events themselves, so it is enough to check after each event.
func (s *shell) settleTold() {
	done := 0
	for ; done < len(s.owing); done++ {
		if len(s.owing)-done <= mostOwing && slices.ContainsFunc(s.owing[done].asked, s.unanswered) {
			break
		}
		s.cfg.Ear.Told(s.owing[done].n)
	}
	s.owing = slices.Delete(s.owing, 0, done)
}

func (s *shell) unanswered(d Decision) bool {
	w := s.book.live[d]
	return w != nil && w.Order == ""
}

// redeliver runs the handlers, once per event, for events that an earlier incarnation did not
// finish. The blotter already includes them.
func (s *shell) retell(all []Untold) error {
	for _, u := range all {
		if s.retold[u.N] {
			continue
		}
		if s.retold == nil {
			s.retold = map[uint64]bool{}
		}
		s.retold[u.N] = true
		e := u.Event
		e.Replay = true
		d := Decision{cause: e.Cause}
		if err := s.hear(u.N, func() error { return s.tellEvent(e, u.N, fillOf(e, d), d) }); err != nil {
			return err
		}
	}
	return nil
}
