package orders

import (
	"maps"
	"slices"

	"github.com/failshut/failshut/market"
)

// successor is the order that is to follow the cancel of a stop. It is journalled before that cancel,
// and is no order of the machine until it is created or may have been sent.
type successor struct {
	order  Create
	stop   market.ClOrdID
	state  successorState
	missed bool // messages of the venue have been lost since it was inherited
}

// successorState says whose successor it is. The numbers are on disk.
type successorState uint8

const (
	successorPlanned   successorState = iota // by the running manager
	successorInherited                       // from an owner that may have sent it without a later record
	successorSent                            // as far as is known; it then becomes an UNKNOWN order
)

// successorSet is the journal record of the successor of a position. A zero one removes it.
type successorSet struct {
	key exitKey
	successor
}

func (successorSet) input() {}

func (m *Machine) setSuccessor(v successorSet) {
	switch {
	case v.successor == successor{}:
		delete(m.successors, v.key)
	case v.state == successorSent:
		delete(m.successors, v.key)
		m.createSent(&v.successor)
	default:
		m.successors[v.key] = v.successor
	}
}

// createSent makes an UNKNOWN order of next. Its guarded stop keeps a later move.
func (m *Machine) createSent(next *successor) {
	key := idempotencyKey{next.order.Strategy, next.order.Cause}
	if s, guarded := m.stops[key]; guarded && s.ID == next.stop {
		moves := s.moves && (s.StopPrice != next.order.StopPrice || s.Qty != next.order.Qty)
		s = m.withNextOrder(s, next.order.ID)
		s.moves = moves
		m.storeStop(key, s)
	}
	o := m.addOrder(&next.order)
	o.arrived = next.missed
	m.crashRequests(o)
	m.doubt(o, doubtCrash)
	m.ask(o)
}

// missSuccessors notes that a lost message may have been the fill of an inherited successor.
func (m *Machine) missSuccessors() {
	for k, s := range m.successors {
		s.missed = s.state == successorInherited
		m.successors[k] = s
	}
}

// sortedSuccessors returns the successors in the order of their positions.
func (m *Machine) sortedSuccessors() (all []successor) {
	for _, k := range slices.SortedFunc(maps.Keys(m.successors), exitKey.compare) {
		all = append(all, m.successors[k])
	}
	return all
}

// dueSuccessor returns the ID that the next order of k has to take, or "". That is the ID of its
// planned successor, once the stop has ended without a fill.
func (m *Machine) dueSuccessor(k exitKey) market.ClOrdID {
	if s, exists := m.successors[k]; exists && s.state == successorPlanned && m.byID(s.stop).endedUnfilled() {
		return s.order.ID
	}
	return ""
}

// endedUnfilled reports whether o, which may be nil, has ended without a fill.
func (o *order) endedUnfilled() bool { return o != nil && o.ended() && o.cum == 0 }

func (c *coder) successor(s *successor) {
	c.create(&s.order)
	c.attribution(&s.order.attribution)
	code(c, &s.stop)
	small(c, &s.state)
	c.bool(&s.missed)
}
