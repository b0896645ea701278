package orders

import (
	"cmp"
	"hash/maphash"
	"iter"
	"runtime"
	"slices"

	"github.com/failshut/failshut/orders/internal/offheap"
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
	keyParent // of a child order with fills
)

// keySeed varies between runs. That is safe because a collision only unpacks a page needlessly.
var keySeed = maphash.MakeSeed()

func keyOf[T comparable](kind keyKind, v T) archiveKey {
	return archiveKey(maphash.Comparable(keySeed, v) + uint64(kind)<<40)
}

// keyIndex finds the pages that may hold a key, in six bytes per key. The low bits of the key
// select a sorted bucket. Entries stay while their page exists, even if the order has left it.
type keyIndex struct{ shards []indexShard }

const (
	indexShards  = 32
	shardBuckets = 32
)

// indexShard holds buckets of equal capacity in one block outside the Go heap. Shards grow one at a
// time, so that no single call copies the whole index.
type indexShard struct {
	buckets [shardBuckets][]indexEntry
	memory  *offheap.Block
}

// bucket returns the bucket of k and its shard, which must stay reachable while the bucket is used.
func (x *keyIndex) bucket(k archiveKey) (*[]indexEntry, *indexShard) {
	s := &x.shards[k%indexShards]
	return &s.buckets[k/indexShards%shardBuckets], s
}

// bucketWithRoom is like bucket, and makes room for one more entry.
func (x *keyIndex) bucketWithRoom(k archiveKey) (*[]indexEntry, *indexShard) {
	if x.shards == nil {
		x.shards = make([]indexShard, indexShards)
	}
	b, s := x.bucket(k)
	if len(*b) == cap(*b) {
		s.grow()
	}
	return b, s
}

// grow enlarges every bucket. The step is small, because unused capacity is resident too.
func (s *indexShard) grow() {
	size := cap(s.buckets[0]) + cap(s.buckets[0])/8 + 20
	entries, memory := offheap.Make[indexEntry](size * shardBuckets)
	for i, b := range s.buckets {
		s.buckets[i] = append(entries[i*size:i*size:(i+1)*size], b...)
	}
	s.memory.Free()
	s.memory = memory
}

// indexEntry holds the high half of a key, and the low 16 bits of a page number.
type indexEntry struct{ high, low, page uint16 }

func (e indexEntry) rank() uint64 { return uint64(e.high)<<32 | uint64(e.low)<<16 | uint64(e.page) }

// position returns where e belongs in a sorted bucket. Hashes are spread evenly, so a guess from
// e's value is close, and scanning from there misses the cache less than a binary search does.
func (e indexEntry) position(bucket []indexEntry) int {
	rank := e.rank()
	at := int(rank >> 16 * uint64(len(bucket)) >> 32)
	for at > 0 && bucket[at-1].rank() >= rank {
		at--
	}
	for at < len(bucket) && bucket[at].rank() < rank {
		at++
	}
	return at
}

func (k archiveKey) entry(page uint64) indexEntry {
	return indexEntry{uint16(k >> 48), uint16(k >> 32), uint16(page)}
}

// addPage adds the keys of packed orders.
func (x *keyIndex) addPage(page uint64, orders []*order) {
	eachKey(orders, func(k archiveKey) { x.add(k, page) })
}

// loadPage is like addPage, but the index is unusable until sort is called. Keeping the buckets
// sorted while a whole checkpoint is loaded would take quadratic time.
func (x *keyIndex) loadPage(page uint64, orders []*order) {
	eachKey(orders, func(k archiveKey) {
		b, s := x.bucketWithRoom(k)
		*b = append(*b, k.entry(page))
		runtime.KeepAlive(s)
	})
}

// sort makes the index usable after calls of loadPage.
func (x *keyIndex) sort() {
	for i := range x.shards {
		buckets := &x.shards[i].buckets
		for j, b := range buckets {
			slices.SortFunc(b, func(e, f indexEntry) int { return cmp.Compare(e.rank(), f.rank()) })
			buckets[j] = slices.Compact(b)
		}
	}
	runtime.KeepAlive(x)
}

// eachKey calls visit with every key by which the orders can be looked up.
func eachKey(orders []*order, visit func(archiveKey)) {
	for _, o := range orders {
		for id := range o.clientIDs {
			visit(keyOf(keyClientID, id))
		}
		if o.ownsOID {
			visit(keyOf(keyOrderID, o.oid))
		} else if len(o.execs) > 0 || len(o.seen.few) > 0 {
			visit(keyOf(keyFormerOrderID, o.oid))
		}
		for key := range o.idempotencyKeys {
			visit(keyOf(keyCause, key))
		}
		if o.Parent != noCause && o.cum != 0 {
			visit(keyOf(keyParent, idempotencyKey{o.Strategy, o.Parent}))
		}
		for _, key := range o.execKeys {
			visit(keyOf(keyExec, key))
		}
	}
}

func (x *keyIndex) add(k archiveKey, page uint64) {
	b, s := x.bucketWithRoom(k)
	e := k.entry(page)
	if at := e.position(*b); at == len(*b) || (*b)[at] != e {
		*b = slices.Insert(*b, at, e)
	}
	runtime.KeepAlive(s)
}

// pagesOf yields the low 16 bits of the number of each page that may hold k. The index must not
// change meanwhile.
func (x *keyIndex) pagesOf(k archiveKey) iter.Seq[uint16] {
	return func(yield func(uint16) bool) {
		b, s := x.bucket(k)
		want := k.entry(0)
		for _, e := range (*b)[want.position(*b):] {
			if e.high != want.high || e.low != want.low || !yield(e.page) {
				break
			}
		}
		runtime.KeepAlive(s)
	}
}

// keepOnly removes the entries of all other pages.
func (x *keyIndex) keepOnly(pages []*page) {
	var kept [1 << 16]bool
	for _, p := range pages {
		kept[uint16(p.number)] = true
	}
	for i := range x.shards {
		buckets := &x.shards[i].buckets
		for j, b := range buckets {
			buckets[j] = slices.DeleteFunc(b, func(e indexEntry) bool { return !kept[e.page] })
		}
	}
	runtime.KeepAlive(x)
}
