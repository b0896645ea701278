package orders

import (
	"crypto/sha256"
	"hash/maphash"
	"slices"

	"github.com/failshut/failshut/internal/util/keytable"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// The Machine's tables hold only the orders that are not packed, so read them through the methods
// here. Each key belongs to at most one order, packed or not.

var noCause risk.Cause

func (m *Machine) byID(id market.ClOrdID) *order {
	if last, o := m.ids.Last(); o != nil && last == id { // a message leads to several lookups
		return o
	}
	return lookUp(m, &m.ids, keyClientID, id)
}

func (m *Machine) byOrderID(oid string) *order     { return lookUp(m, &m.oids, keyOrderID, oid) }
func (m *Machine) byCause(k idempotencyKey) *order { return lookUp(m, &m.causes, keyCause, k) }
func (m *Machine) byExec(k execKey) *order         { return lookUp(m, &m.execs, keyExec, k) }

func lookUp[K comparable](m *Machine, unpacked *keyTable[K], kind keyKind, key K) *order {
	o := unpacked.Get(key)
	if o == nil && len(m.archive.pages) > 0 {
		m.unpackKey(keyOf(kind, key))
		o = unpacked.Get(key)
	}
	return o
}

// setOrderID gives o a venue order ID in place of its own. An earlier order loses that ID.
func (m *Machine) setOrderID(o *order, oid string) {
	if len(m.archive.pages) > 0 {
		m.byOrderID(oid) // a packed order would keep it
	}
	if o.oid != "" {
		m.oids.release(o.oid, o)
	}
	o.oid = oid
	m.oids.Set(oid, o)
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
	owned := o.execKeys[:0]
	for _, k := range o.execKeys {
		if m.execs.release(k, o) {
			owned = append(owned, k)
		}
	}
	o.execKeys = owned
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

// Only an order that may have reached the venue spends its idempotency key. The rules here depend on
// journalled state alone, so they give the same result after a restart and on a standby.

// lateKeyPrefix begins the key of an order that appeared at the venue after its own key was reused.
const lateKeyPrefix = 0xF2

// neverArrived reports whether o was closed as unsent, or without any report of it as absent or as
// rejected by an operator.
func (o *order) neverArrived() bool {
	n := o.first()
	return o.w == wRejected && n != nil && (n.ev == unsent || n.ev == gone || o.why == ReasonOperator) && !o.arrived && len(o.execs) == 0 && o.closed()
}

// spentBy returns the latest order with key, or nil if a new order may have that key.
func (m *Machine) spentBy(key idempotencyKey) *order {
	o := m.byCause(key)
	if o == nil || o.cause == key.cause && m.freesKey(o) {
		return nil
	}
	return o
}

// freesKey reports whether neither o nor an earlier order with its key reached the venue. A guarded
// stop keeps its key, because the Manager decides whether it is placed again.
func (m *Machine) freesKey(o *order) bool {
	if !o.neverArrived() {
		return false
	}
	_, guarded := m.stops[idempotencyKey{o.Strategy, o.cause}]
	return !guarded && !slices.ContainsFunc(m.orders, func(e *order) bool { // those orders are never packed
		shared := e.cause == o.cause || e.cause[0] == lateKeyPrefix && e.cause == e.lateKey(o.cause)
		return shared && e.Strategy == o.Strategy && !e.neverArrived()
	})
}

// takeKey makes the new order o the holder of its key.
func (m *Machine) takeKey(o *order) {
	key := idempotencyKey{o.Strategy, o.cause}
	if m.folding { // otherwise the Manager has looked it up
		m.byCause(key) // a packed order would keep it
	}
	holder := m.causes.Of(key)
	last := *holder
	*holder = o
	if last != nil && last.cause == o.cause && last.neverArrived() {
		if _, guarded := m.stops[key]; !guarded && last.first().ev == unsent {
			last.cause = noCause // so that it can be packed
		}
	}
}

// separateRevived cancels the revived order o if another order has reused its key. It gives o a key of
// its own, so that its events are not taken for those of the other order.
func (m *Machine) separateRevived(o *order) {
	key := idempotencyKey{o.Strategy, o.cause}
	if _, guarded := m.stops[key]; guarded { // see cancelRevivedStops
		return
	}
	if holder := m.byCause(key); holder != nil && holder != o {
		o.cause, o.closing, o.again = o.lateKey(o.cause), true, true
		m.causes.Set(idempotencyKey{o.Strategy, o.cause}, o)
	}
}

func (o *order) lateKey(original risk.Cause) risk.Cause {
	sum := sha256.Sum256(append(original[:], o.ID...))
	sum[0] = lateKeyPrefix
	return risk.Cause(sum[:len(original)])
}

// causesOf returns the idempotency keys that a strategy's retained orders have spent.
func (m *Machine) causesOf(strategy string) (out []risk.Cause) {
	for o := range m.each(ofStrategy(strategy)) {
		if o.Strategy == strategy && o.cause != noCause && (o.packed || m.causes.Get(idempotencyKey{strategy, o.cause}) == o) && !m.freesKey(o) {
			out = append(out, o.cause)
		}
	}
	return out
}

// keyTable maps one kind of key to orders.
type keyTable[K comparable] struct{ keytable.Table[K, *order] }

func newKeyTable[K comparable](hash func(K) uint64) keyTable[K] {
	return keyTable[K]{keytable.New[K, *order](hash)}
}

func (k idempotencyKey) hash() uint64 {
	return keytable.HashKey((*[24]byte)(&k.cause)) + 3*keytable.HashText(k.strategy)
}

func (k execKey) hash() uint64 {
	h := keytable.HashText(k.id)
	if k.sym.Valid() {
		h += 3*maphash.Comparable(keySeed, k.sym) + 5*uint64(k.day)
	}
	return h
}

// claim is like Set, but leaves a key with the order that has it.
func (t *keyTable[K]) claim(key K, o *order) {
	if holder := t.Of(key); *holder == nil {
		*holder = o
	}
}

// release deletes key if it belongs to o, and reports whether it did.
func (t *keyTable[K]) release(key K, o *order) bool { return keytable.DeleteValue(&t.Table, key, o) }
