package orders

import "math"

// discarder is a Log that can declare that no record will be read again, as in a backtest. The
// Manager then neither encodes records nor waits for them, and stops updating its blotter.
type discarder interface{ Discarding() bool }

func discards(l Log) bool {
	v, ok := l.(discarder)
	return ok && v.Discarding()
}

// Discarding implements discarder.
func (l fencedLog) Discarding() bool { return discards(l.Log) }

// sendUnjournalled sends the requests that wait for a record which was discarded.
func (d *Manager) sendUnjournalled() {
	for len(d.pending) > 0 && discards(d.p.Log) {
		d.durable(math.MaxUint64)
	}
}
