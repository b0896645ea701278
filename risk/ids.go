package risk

import (
	"hash/maphash"

	"github.com/failshut/failshut/market"
)

// ids maps order IDs to slots. It is a fixed-size hash table with linear probing, built for one
// insertion and one deletion per order without allocation.
type ids struct {
	seed    maphash.Seed
	entries []idEntry // length is a power of two, at least four times the slot count
}

type idEntry struct {
	hash uint32
	slot int32 // slot index plus 1; 0 if empty
}

func newIDs(slots int) ids {
	size := 4
	for size < 4*slots {
		size *= 2
	}
	return ids{maphash.MakeSeed(), make([]idEntry, size)}
}

func (t *ids) hash(id market.ClOrdID) uint32 { return uint32(maphash.String(t.seed, string(id))) }

// after returns the next index, wrapping around.
func (t *ids) after(at uint32) uint32 { return (at + 1) & uint32(len(t.entries)-1) }

// home returns the first index to probe for a hash.
func (t *ids) home(hash uint32) uint32 { return hash & uint32(len(t.entries)-1) }

// put inserts an ID, which must not be present.
func (t *ids) put(hash uint32, slot int32) {
	at := t.home(hash)
	for t.entries[at].slot != 0 {
		at = t.after(at)
	}
	t.entries[at] = idEntry{hash, slot + 1}
}

// drop deletes a slot's ID and shifts later entries back to close the gap.
func (t *ids) drop(hash uint32, slot int32) {
	gap := t.home(hash)
	for t.entries[gap].slot != slot+1 {
		gap = t.after(gap)
	}
	for at := t.after(gap); t.entries[at].slot != 0; at = t.after(at) {
		if e := t.entries[at]; t.distance(t.home(e.hash), at) >= t.distance(gap, at) {
			t.entries[gap], gap = e, at
		}
	}
	t.entries[gap] = idEntry{}
}

// distance returns the number of probes from one index to another.
func (t *ids) distance(from, to uint32) uint32 { return (to - from) & uint32(len(t.entries)-1) }

// slotOf returns the slot of an order that the gate remembers.
func (o *orders) slotOf(id market.ClOrdID) (int32, bool) {
	if s := &o.slots[o.recent]; s.known && s.id == id {
		return o.recent, true // one report leads to several calls
	}
	n, ok := o.probe(id, o.ids.hash(id))
	if ok {
		o.recent = n
	}
	return n, ok
}

// probe is like slotOf for an ID whose hash is known.
func (o *orders) probe(id market.ClOrdID, hash uint32) (int32, bool) {
	for at := o.ids.home(hash); o.ids.entries[at].slot != 0; at = o.ids.after(at) {
		if e := o.ids.entries[at]; e.hash == hash && o.slots[e.slot-1].id == id {
			return e.slot - 1, true
		}
	}
	return 0, false
}
