package itch

// order is a resting order, with its price in units of 1e-4 and its size in whole shares.
type order struct {
	ref    uint64
	price  uint32
	shares uint32
	locate uint16
	side   side
	live   bool // false marks a free slot
}

// orders holds the live orders by reference number. Venues count references up, so the low bits of
// a reference are its slot in a window: additions walk through memory in sequence, and nothing is
// probed. An order that is still live when its slot is needed again moves to a hash table.
type orders struct {
	window []order // the length is a power of two
	older  orderTable
	live   int
	limit  int
}

// The window grows with the number of live orders, from startOrders to maxWindow slots.
const (
	startOrders = 1 << 12
	maxWindow   = 1 << 20
)

func newOrders(most int) orders {
	o := orders{window: make([]order, startOrders), limit: most}
	o.older.size(startOrders)
	return o
}

func (o *orders) slot(ref uint64) *order { return &o.window[ref&uint64(len(o.window)-1)] }

// find returns the order with the given reference, or nil. The pointer is valid until the next add
// or remove.
func (o *orders) find(ref uint64) *order {
	if e := o.slot(ref); e.ref == ref && e.live {
		return e
	}
	if i := o.older.find(ref); i >= 0 {
		return &o.older.table[i]
	}
	return nil
}

// add inserts e, whose reference must be unused.
func (o *orders) add(e order) {
	if o.live++; o.live > len(o.window)/8 && len(o.window) < maxWindow {
		o.grow()
	}
	slot := o.slot(e.ref)
	if slot.live {
		o.older.add(*slot)
	}
	*slot = e
}

func (o *orders) grow() {
	old := o.window
	o.window = make([]order, 2*len(old))
	for _, e := range old {
		if e.live {
			*o.slot(e.ref) = e
		}
	}
}

// remove deletes e, which find has returned.
func (o *orders) remove(e *order) {
	o.live--
	if e == o.slot(e.ref) {
		e.live = false
	} else {
		o.older.free(o.older.find(e.ref))
	}
}

// clear frees everything and keeps the memory.
func (o *orders) clear() {
	clear(o.window)
	o.older.clear()
	o.live = 0
}
