package orders

import (
	"cmp"
	"math"
)

// discarder is a Log that can declare that no record will be read again, as in a backtest. The
// Manager then neither encodes records nor waits for them, and stops updating its blotter.
type discarder interface{ Discarding() bool }

func discards(l Log) bool {
	v, ok := l.(discarder)
	return ok && v.Discarding()
}

// discards reports whether the Manager's journal has started to discard records, which is final.
func (d *Manager) discards() bool {
	d.discarding = d.discarding || discards(d.p.Log)
	return d.discarding
}

// Discarding implements discarder.
func (l *fencedLog) Discarding() bool { return discards(l.Log) }

// sendUnjournalled sends the requests that wait for a record which was discarded.
func (d *Manager) sendUnjournalled() {
	for len(d.pending) > 0 && d.discards() {
		d.durable(math.MaxUint64)
	}
}

// backtestUnpacked is the number of orders, about 40 MB, that a backtest keeps before it packs any.
// Most are then retired first, which saves encoding and decoding them.
const backtestUnpacked = 1 << 15

// startMissedDays starts each day that has begun since a backtest's last message. Its ticks can be
// years apart, so closed orders and their idempotency keys would outlast those of a live node.
func (d *Manager) startMissedDays() {
	if d.now.Wall < d.nextDay || !d.p.Calendar.Civil || d.p.Calendar.Zone == nil {
		return
	}
	d.nextDay = d.p.Calendar.next(cmp.Or(d.m.dayStart, d.now.Wall))
	for ; d.nextDay <= d.now.Wall; d.nextDay = d.p.Calendar.next(d.nextDay) {
		d.newDayAt(d.nextDay)
	}
}

// postponesPacking reports whether the closed orders of a backtest are too few to pack.
func (d *Manager) postponesPacking() bool {
	return d.discarding && len(d.m.orders) < backtestUnpacked
}
