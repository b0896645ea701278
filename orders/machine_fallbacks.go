package orders

import (
	"maps"
	"slices"

	"github.com/failshut/failshut/market"
)

// fallback is the order that places a cancelled stop again if the standbys stop answering. It has that
// stop's terms, and may be sent for a smaller quantity. It is journalled before the
// cancel, and is no order of the machine until it is created or may have been sent.
type fallback struct {
	order  Create
	stop   market.ClOrdID // the order that is cancelled
	state  fallbackState
	missed bool // messages of the venue have been lost since it was inherited
}

// fallbackState says whose fallback it is. The numbers are on disk.
type fallbackState uint8

const (
	fallbackPlanned   fallbackState = iota // by the running manager
	fallbackInherited                      // from an owner that may have sent it without a later record
	fallbackSent                           // as far as is known; it then becomes an UNKNOWN order
)

func (f *fallback) key() idempotencyKey { return idempotencyKey{f.order.Strategy, f.order.Cause} }

// isOfStop reports whether o is an order of the stop that f stands for.
func (f *fallback) isOfStop(o *order) bool {
	ofBracket := f.order.Parent != noCause && o.Parent == f.order.Parent
	return o.Type == market.Stop && o.Strategy == f.order.Strategy && (o.cause == f.order.Cause || ofBracket)
}

// fallbackSet is the journal record of a fallback. A zero one removes it.
type fallbackSet struct {
	key idempotencyKey
	fallback
}

func (fallbackSet) input() {}

func (m *Machine) setFallback(v fallbackSet) {
	switch {
	case v.fallback == fallback{}:
		delete(m.fallbacks, v.key)
	case v.state == fallbackSent:
		m.createSent(&v.fallback)
		delete(m.fallbacks, v.key)
	default:
		m.fallbacks[v.key] = v.fallback
	}
}

// createSent makes an UNKNOWN order of f.
func (m *Machine) createSent(f *fallback) {
	if s, guarded := m.stops[f.key()]; guarded && !s.cancelled {
		m.storeStop(f.key(), m.withFallback(f.key(), s, &f.order.New))
	}
	o := m.addOrder(&f.order)
	o.arrived = f.missed
	m.crashRequests(o)
	m.doubt(o, doubtCrash)
	m.ask(o)
}

// isFallback reports whether id is that of the fallback with the given key.
func (m *Machine) isFallback(key idempotencyKey, id market.ClOrdID) bool {
	f, exists := m.fallbacks[key]
	return exists && f.order.ID == id
}

// withFallback is withNextOrder for the order n of the fallback with the given key. The stop keeps the
// terms to which it was to move.
func (m *Machine) withFallback(key idempotencyKey, s guardedStop, n *New) guardedStop {
	moves := s.moves
	s = m.withNextOrder(s, n.ID)
	if n.Qty < m.fallbacks[key].order.Qty { // part of the position has closed
		s.Qty = n.Qty
	}
	s.moves = s.StopPrice != n.StopPrice || n.Price != 0 && s.Price != n.Price || moves && s.Qty != n.Qty
	return s
}

// missFallbacks notes that a lost message may have been the fill of an inherited fallback.
func (m *Machine) missFallbacks() {
	for key, f := range m.fallbacks {
		f.missed = f.state == fallbackInherited
		m.fallbacks[key] = f
	}
}

// sortedFallbacks returns the fallbacks in the order of their keys.
func (m *Machine) sortedFallbacks() (all []fallback) {
	for _, key := range slices.SortedFunc(maps.Keys(m.fallbacks), compareKeys) {
		all = append(all, m.fallbacks[key])
	}
	return all
}

func (c *coder) fallback(f *fallback) {
	c.create(&f.order)
	c.attribution(&f.order.attribution)
	code(c, &f.stop)
	small(c, &f.state)
	c.bool(&f.missed)
}
