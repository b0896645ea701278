package itch

import "math/bits"

// order is a resting order, with its price in units of 1e-4 and its size in whole shares.
type order struct {
	ref    uint64
	price  uint32
	shares uint32
	locate uint16
	side   side
	live   bool // false marks a free slot
}

// orders is a hash table of live orders by reference number, with linear probing. Deletion shifts
// entries back instead of leaving tombstones, so lookups do not slow down during the day. It
// allocates only when it grows.
type orders struct {
	table []order // the length is a power of two
	shift uint
	live  int
	limit int
}

// startOrders is the initial table size. A sparse table keeps the probe loop's branches
// predictable.
const startOrders = 1 << 14

// groupBits makes runs of 2^groupBits consecutive references hash to adjacent slots. Most messages
// refer to recent orders, so this improves cache locality.
const groupBits = 4

func newOrders(most int) orders {
	o := orders{limit: most}
	o.size(startOrders)
	return o
}

func (o *orders) size(n int) {
	o.table = make([]order, n)
	o.shift = uint(64 - bits.TrailingZeros(uint(n)) + groupBits)
}

func (o *orders) home(ref uint64) int {
	return int((ref>>groupBits)*0x9E3779B97F4A7C15>>o.shift)<<groupBits | int(ref&(1<<groupBits-1))
}

// find returns the index of ref, or -1.
func (o *orders) find(ref uint64) int {
	mask := len(o.table) - 1
	for i := o.home(ref); ; i = (i + 1) & mask {
		if e := &o.table[i]; !e.live {
			return -1
		} else if e.ref == ref {
			return i
		}
	}
}

// add inserts e, whose reference must be unused. It returns false if the order limit is reached.
func (o *orders) add(e order) bool {
	if o.live >= o.limit {
		return false
	}
	if o.live >= len(o.table)/4*3 {
		o.grow()
	}
	o.put(e)
	o.live++
	return true
}

func (o *orders) put(e order) {
	mask := len(o.table) - 1
	i := o.home(e.ref)
	for o.table[i].live {
		i = (i + 1) & mask
	}
	o.table[i] = e
}

func (o *orders) grow() {
	old := o.table
	o.size(2 * len(old))
	for _, e := range old {
		if e.live {
			o.put(e)
		}
	}
}

// free deletes slot i and shifts back the entries that probed past it.
func (o *orders) free(i int) {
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
func (o *orders) clear() {
	clear(o.table)
	o.live = 0
}
