package orders

import (
	"cmp"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// deferredOrder is an order that is waiting for risk capacity, or for other orders to end.
type deferredOrder struct {
	Place
	since    int64 // monotonic time of the first attempt
	restores bool  // it places a guarded stop again, so it repeats a key and does not wait
	blocked  bool  // it waits for other orders; see admit
	crossing bool  // it waits as described in manager_crossing.go
	exit     bool  // it reduced a position when it began to wait, so it must not open one

	id market.ClOrdID // that it has to take, because it is a fallback; otherwise empty

	arrival uint64 // its place among the waiting orders, which a retry keeps; 0 until it has waited
	bounded bool   // it counts in deferredOrders.bounded
}

func (w *deferredOrder) key() idempotencyKey {
	return idempotencyKey{w.Intent.Strategy, w.Intent.Cause}
}

func oldestDeferred(a, b *deferredOrder) int { return cmp.Compare(a.arrival, b.arrival) }

// deferredOrders holds the orders that wait. The orders of an instrument are retried together, if that
// instrument is due. The zero value is empty.
type deferredOrders struct {
	size         int
	byInstrument map[market.Instrument][]*deferredOrder // oldest first
	byKey        map[idempotencyKey]*deferredOrder
	short        []*deferredOrder // those that wait for risk capacity, oldest first
	bounded      map[string]int   // the orders of each strategy, without the first of each instrument and side
	due          []market.Instrument
	arrivals     uint64
	wokenAt      int64 // monotonic time of the last wakeAll
}

// add queues a copy of w, which the next takeDue returns.
func (d *deferredOrders) add(w *deferredOrder) {
	d.park(w)
	d.wake(w.Intent.Instrument)
}

// park queues a copy of w, without making its instrument due.
func (d *deferredOrders) park(w *deferredOrder) {
	if d.byInstrument == nil {
		d.byInstrument = map[market.Instrument][]*deferredOrder{}
		d.byKey = map[idempotencyKey]*deferredOrder{}
		d.bounded = map[string]int{}
	}
	kept := new(*w)
	in := &kept.Intent
	if kept.arrival == 0 {
		d.arrivals++
		kept.arrival = d.arrivals
	}
	kept.bounded = d.has(exitKeyOf(in))
	if kept.bounded {
		d.bounded[in.Strategy]++
	}
	if in.Cause != (risk.Cause{}) {
		d.byKey[kept.key()] = kept
	}
	if !kept.blocked && !kept.crossing {
		d.short = append(d.short, kept)
	}
	d.byInstrument[in.Instrument] = append(d.byInstrument[in.Instrument], kept)
	d.size++
}

// remove removes w, which must be one of the queued copies.
func (d *deferredOrders) remove(w *deferredOrder) {
	in := &w.Intent
	same := func(other *deferredOrder) bool { return other == w }
	if left := slices.DeleteFunc(d.byInstrument[in.Instrument], same); len(left) > 0 {
		d.byInstrument[in.Instrument] = left
	} else {
		delete(d.byInstrument, in.Instrument)
	}
	if !w.blocked && !w.crossing {
		d.short = slices.DeleteFunc(d.short, same)
	}
	if w.bounded {
		d.bounded[in.Strategy]--
	}
	delete(d.byKey, w.key())
	d.size--
}

// take removes and returns the order with the key k, or nil.
func (d *deferredOrders) take(k idempotencyKey) *deferredOrder {
	if d.size == 0 {
		return nil
	}
	w := d.byKey[k]
	if w != nil {
		d.remove(w)
	}
	return w
}

// in returns the orders in i, oldest first. The result is valid until the next change.
func (d *deferredOrders) in(i market.Instrument) []*deferredOrder {
	if d.size == 0 {
		return nil
	}
	return d.byInstrument[i]
}

// all returns a new list of all orders, oldest first.
func (d *deferredOrders) all() []*deferredOrder {
	var all []*deferredOrder
	for _, orders := range d.byInstrument {
		all = append(all, orders...)
	}
	slices.SortFunc(all, oldestDeferred)
	return all
}

// has reports whether an order of k waits.
func (d *deferredOrders) has(k exitKey) bool {
	return slices.ContainsFunc(d.in(k.instrument), func(w *deferredOrder) bool { return exitKeyOf(&w.Intent) == k })
}

// wake makes i due.
func (d *deferredOrders) wake(i market.Instrument) { d.due = append(d.due, i) }

// wakeAll makes every instrument due at the monotonic time now.
func (d *deferredOrders) wakeAll(now int64) {
	d.wokenAt = now
	for i := range d.byInstrument {
		d.wake(i)
	}
}

// takeDue removes and returns the orders of the instruments that are due, oldest first.
func (d *deferredOrders) takeDue() []*deferredOrder {
	var due []*deferredOrder
	for _, i := range d.due {
		first := len(due)
		due = append(due, d.in(i)...)
		for _, w := range due[first:] {
			d.remove(w)
		}
	}
	d.due = d.due[:0]
	slices.SortFunc(due, oldestDeferred)
	return due
}
