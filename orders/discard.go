package orders

import "math"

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

const (
	// ordersPerDayCheck is the number of new orders after which a backtest looks for a new day.
	ordersPerDayCheck = 64
	// backtestUnpacked is the number of orders, about 40 MB, that a backtest keeps before it packs
	// any. Most are then retired first, which saves encoding and decoding them.
	backtestUnpacked = 1 << 15
)

// retireBetweenTicks starts the days of a backtest on many instruments. Its ticks are thousands of
// orders apart, and closed orders age by at most a day each time that one starts.
func (d *Manager) retireBetweenTicks() {
	if d.discarding && d.p.Calendar.Civil && d.m.created > d.dayChecked+ordersPerDayCheck {
		d.turnDay()
	}
}

// postponesPacking reports whether the closed orders of a backtest are too few to pack.
func (d *Manager) postponesPacking() bool {
	return d.discarding && len(d.m.orders) < backtestUnpacked
}
