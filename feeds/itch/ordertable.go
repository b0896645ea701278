package itch

import "math/bits"

// orderTable is a hash table of orders by reference number, with linear probing. Deletion shifts
// entries back instead of leaving tombstones, so lookups do not slow down during the day. It
// allocates only when it grows.
type orderTable struct {
	table   []order // the length is a power of two
	shift   uint
	live    int
	highest uint64 // no reference in the table is higher
}

// groupBits makes runs of 2^groupBits consecutive references hash to adjacent slots. Orders arrive
// roughly in the order of their references, so this improves cache locality.
const groupBits = 4

func (o *orderTable) size(n int) {
	o.table = make([]order, n)
	o.shift = uint(64 - bits.TrailingZeros(uint(n)) + groupBits)
}

func (o *orderTable) home(ref uint64) int {
	return int((ref>>groupBits)*0x9E3779B97F4A7C15>>o.shift)<<groupBits | int(ref&(1<<groupBits-1))
}

// find returns the index of ref, or -1.
func (o *orderTable) find(ref uint64) int {
	if ref > o.highest {
		return -1
	}
	mask := len(o.table) - 1
	for i := o.home(ref); ; i = (i + 1) & mask {
		if e := &o.table[i]; !e.live {
			return -1
		} else if e.ref == ref {
			return i
		}
	}
}

// add inserts e, whose reference must be unused.
func (o *orderTable) add(e order) {
	if o.live >= len(o.table)/4*3 {
		o.grow()
	}
	o.put(e)
	o.live, o.highest = o.live+1, max(o.highest, e.ref)
}

func (o *orderTable) put(e order) {
	mask := len(o.table) - 1
	i := o.home(e.ref)
	for o.table[i].live {
		i = (i + 1) & mask
	}
	o.table[i] = e
}

func (o *orderTable) grow() {
	old := o.table
	o.size(2 * len(old))
	for _, e := range old {
		if e.live {
			o.put(e)
		}
	}
}

// free deletes slot i and shifts back the entries that probed past it.
func (o *orderTable) free(i int) {
	mask := len(o.table) - 1
	for j := (i + 1) & mask; o.table[j].live; j = (j + 1) & mask {
		// The entry at j may move to i if its home is not within (i, j].
		if (j-o.home(o.table[j].ref))&mask >= (j-i)&mask {
			o.table[i] = o.table[j]
			i = j
		}
	}
	o.table[i] = order{}
	o.live--
}

// clear frees everything and keeps the memory.
func (o *orderTable) clear() {
	clear(o.table)
	o.live, o.highest = 0, 0
}
