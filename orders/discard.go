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
func (l fencedLog) Discarding() bool { return discards(l.Log) }

// sendUnjournalled sends the requests that wait for a record which was discarded.
func (d *Manager) sendUnjournalled() {
	for len(d.pending) > 0 && d.discards() {
		d.durable(math.MaxUint64)
	}
}
