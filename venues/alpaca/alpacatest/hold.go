package alpacatest

import (
	"cmp"
	"errors"

	"github.com/failshut/failshut/venues/venuetest"
)

// heldOrder is the state of one call of HoldOrder. Mock.mu guards it.
type heldOrder struct {
	answer  error
	request *orderRequest // nil before the request arrives, and after its delivery
}

// HoldOrder holds back the next well-formed request for a new order. The client gets answer, which
// is [venuetest.ErrNoAnswer] (also if nil) or [venuetest.ErrInternal] for a status 500. Each call
// holds one more request, in the order of the calls.
//
// The request has no effect until deliver is called, and is lost if it never is. The trading hours,
// the account rules and the duplicate check apply as of the delivery, and injected faults do not.
// deliver returns the rejection, or an error if the request has not arrived or was already delivered.
//
// A held request is listed by [Mock.Requests], but never by [venuetest.Exchange.Received].
func (m *Mock) HoldOrder(answer error) (deliver func() error) {
	h := &heldOrder{answer: cmp.Or(answer, venuetest.ErrNoAnswer)}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.holds = append(m.holds, h)
	return func() error { return m.deliver(h) }
}

// hold keeps q for the oldest waiting call of HoldOrder and returns its answer, or nil if none waits.
func (m *Mock) hold(q orderRequest) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.holds) == 0 {
		return nil
	}
	h := m.holds[0]
	m.holds = m.holds[1:]
	h.request = &q
	return h.answer
}

func (m *Mock) deliver(h *heldOrder) error {
	m.mu.Lock()
	q := h.request
	h.request = nil
	m.mu.Unlock()
	if q == nil {
		return errors.New("alpacatest: deliver a held order: its request has not arrived, or was already delivered")
	}
	m.advance()
	_, err := m.enter(*q, m.x.PlaceManual)
	return err
}
