package orders

import (
	"cmp"
	"hash/maphash"
	"iter"
	"slices"
)

// archiveKey is the hash of a value by which a packed order can be looked up.
type archiveKey uint64

// keyKind keeps equal values of different meaning apart.
type keyKind uint64

const (
	keyClientID      keyKind = iota + 1
	keyOrderID               // of the latest order with that OrderID
	keyFormerOrderID         // of an order with reports whose OrderID is empty or has been reused
	keyCause
	keyExec
)

// keySeed varies between runs. That is safe because a collision only unpacks a page needlessly.
var keySeed = maphash.MakeSeed()

func keyOf[T comparable](kind keyKind, v T) archiveKey {
	return archiveKey(maphash.Comparable(keySeed, v) + uint64(kind)<<40)
}

// keyIndex finds the pages that may hold a key, in six bytes per key. The low bits of the key
// select a sorted bucket. Entries stay while their page exists, even if the order has left it.
type keyIndex struct{ buckets [][]indexEntry }

const indexBuckets = 1024

// indexEntry holds the high half of a key, and the low 16 bits of a page number.
type indexEntry struct{ high, low, page uint16 }

func (e indexEntry) compare(other indexEntry) int { return cmp.Compare(e.rank(), other.rank()) }
func (e indexEntry) rank() uint64                 { return uint64(e.high)<<32 | uint64(e.low)<<16 | uint64(e.page) }

func (k archiveKey) entry(page uint64) indexEntry {
	return indexEntry{uint16(k >> 48), uint16(k >> 32), uint16(page)}
}

// addPage adds the keys of packed orders.
func (x *keyIndex) addPage(page uint64, orders []*order) {
	if x.buckets == nil {
		x.buckets = make([][]indexEntry, indexBuckets)
	}
	for _, o := range orders {
		for id := range o.clientIDs {
			x.add(keyOf(keyClientID, id), page)
		}
		if o.ownsOID {
			x.add(keyOf(keyOrderID, o.oid), page)
		} else if len(o.execs) > 0 || len(o.seen.few) > 0 {
			x.add(keyOf(keyFormerOrderID, o.oid), page)
		}
		for key := range o.idempotencyKeys {
			x.add(keyOf(keyCause, key), page)
		}
		for _, key := range o.execKeys {
			x.add(keyOf(keyExec, key), page)
		}
	}
}

func (x *keyIndex) add(k archiveKey, page uint64) {
	b, e := x.buckets[k%indexBuckets], k.entry(page)
	at, present := slices.BinarySearchFunc(b, e, indexEntry.compare)
	if present {
		return
	}
	if len(b) == cap(b) { // append would leave up to half of the space unused
		b = append(slices.Grow([]indexEntry(nil), len(b)+len(b)/16+8), b...)
	}
	x.buckets[k%indexBuckets] = slices.Insert(b, at, e)
}

// pagesOf yields the low 16 bits of the number of each page that may hold k.
func (x *keyIndex) pagesOf(k archiveKey) iter.Seq[uint16] {
	return func(yield func(uint16) bool) {
		b, want := x.buckets[k%indexBuckets], k.entry(0)
		at, _ := slices.BinarySearchFunc(b, want, indexEntry.compare)
		for _, e := range b[at:] {
			if e.high != want.high || e.low != want.low || !yield(e.page) {
				return
			}
		}
	}
}

// keepOnly removes the entries of all other pages.
func (x *keyIndex) keepOnly(pages []*page) {
	var kept [1 << 16]bool
	for _, p := range pages {
		kept[uint16(p.number)] = true
	}
	for i, b := range x.buckets {
		x.buckets[i] = slices.DeleteFunc(b, func(e indexEntry) bool { return !kept[e.page] })
	}
}
