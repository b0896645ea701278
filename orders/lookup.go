package orders

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// The Machine's tables hold only the orders that are not packed, so read them through the methods
// here. Each key belongs to at most one order, packed or not.

var noCause risk.Cause

func (m *Machine) byID(id market.ClOrdID) *order   { return lookUp(m, &m.ids, keyClientID, id) }
func (m *Machine) byOrderID(oid string) *order     { return lookUp(m, &m.oids, keyOrderID, oid) }
func (m *Machine) byCause(k idempotencyKey) *order { return lookUp(m, &m.causes, keyCause, k) }
func (m *Machine) byExec(k execKey) *order         { return lookUp(m, &m.execs, keyExec, k) }

func lookUp[K comparable](m *Machine, unpacked *keyTable[K], kind keyKind, key K) *order {
	o := unpacked.get(key)
	if o == nil && len(m.archive.pages) > 0 {
		m.unpackKey(keyOf(kind, key))
		o = unpacked.get(key)
	}
	return o
}

// setOrderID gives o a venue order ID in place of its own. An earlier order loses that ID.
func (m *Machine) setOrderID(o *order, oid string) {
	if len(m.archive.pages) > 0 {
		m.byOrderID(oid) // a packed order would keep it
	}
	m.oids.release(o.oid, o)
	o.oid = oid
	m.oids.set(oid, o)
}

// clientIDs yields the IDs of o and its requests.
func (o *order) clientIDs(yield func(market.ClOrdID) bool) {
	if o.ID != "" && !yield(o.ID) {
		return
	}
	for i := range o.reqs {
		if id := o.reqs[i].id; id != o.ID && !yield(id) {
			return
		}
	}
}

// idempotencyKeys yields the keys of o and its replaces.
func (o *order) idempotencyKeys(yield func(idempotencyKey) bool) {
	if o.cause != noCause && !yield(idempotencyKey{o.Strategy, o.cause}) {
		return
	}
	for _, c := range o.replaceCauses {
		if !yield(idempotencyKey{o.Strategy, c}) {
			return
		}
	}
}

// unregister removes o from the tables. o keeps only the reusable keys that it still had.
func (m *Machine) unregister(o *order) {
	for id := range o.clientIDs {
		m.ids.release(id, o)
	}
	o.ownsOID = m.oids.release(o.oid, o)
	m.causes.release(idempotencyKey{o.Strategy, o.cause}, o)
	o.replaceCauses = slices.DeleteFunc(o.replaceCauses, func(c risk.Cause) bool {
		return !m.causes.release(idempotencyKey{o.Strategy, c}, o)
	})
	o.execKeys = slices.DeleteFunc(o.execKeys, func(k execKey) bool { return !m.execs.release(k, o) })
}

// register reverses unregister.
func (m *Machine) register(o *order) {
	for id := range o.clientIDs {
		m.ids.claim(id, o)
	}
	if o.ownsOID {
		m.oids.claim(o.oid, o)
	}
	for key := range o.idempotencyKeys {
		m.causes.claim(key, o)
	}
	for _, key := range o.execKeys {
		m.execs.claim(key, o)
	}
}
