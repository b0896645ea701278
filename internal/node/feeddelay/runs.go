package feeddelay

import (
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/market"
)

// This file separates a lasting delay from single late messages.

// window holds the differences of the last three messages that stand for the whole feed.
type window struct {
	differences [3]int64         // newest first
	event       market.Timestamp // of the newest
}

func (w *window) fill(difference int64) {
	*w = window{differences: [...]int64{difference, difference, difference}}
}

// push adds a message. Messages with the same venue time count as one.
func (w *window) push(event market.Timestamp, difference int64) {
	if event != w.event {
		w.event = event
		w.differences = [...]int64{difference, w.differences[0], w.differences[1]}
	}
}

// lower takes a message that can show that the feed is timely, but not that it is delayed.
func (w *window) lower(difference int64) { w.differences[0] = min(w.differences[0], difference) }

func (w *window) least() int64 { return min(w.differences[0], w.differences[1], w.differences[2]) }

// A run of late trades is sustained once it has both this length and this duration. Neither a few
// reports in a thin symbol nor one batch of them reach that.
const (
	sustainedTrades = 10
	sustainedFor    = int64(30 * time.Second)
)

// lateTrades follows a run of trades that are all too late to cause an entry. Only blocking is safe
// for concurrent use.
type lateTrades struct {
	count int
	since int64

	last  atomic.Int64 // monotonic time of the latest one
	delay atomic.Int64 // its delay if the run is sustained, or else 0
}

func (l *lateTrades) add(mono, delay int64) {
	if delay <= blocksAbove {
		l.reset()
		return
	}
	if l.count == 0 || mono-l.last.Load() > currentFor {
		l.reset()
		l.since = mono
	}
	l.count++
	l.last.Store(mono)
	if l.count >= sustainedTrades && mono-l.since >= sustainedFor {
		l.delay.Store(delay)
	}
}

func (l *lateTrades) reset() {
	if l.count != 0 { // a timely trade costs no store
		l.count = 0
		l.delay.Store(0)
	}
}

// blocking returns the delay of a sustained run at the monotonic time now, or 0.
func (l *lateTrades) blocking(now int64) int64 {
	if now-l.last.Load() > currentFor {
		return 0
	}
	return l.delay.Load()
}
