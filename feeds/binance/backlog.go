package binance

import (
	"fmt"

	"github.com/failshut/failshut/feeds"
)

// backlog tracks the memory of events and snapshots buffered while books synchronize.
// Limits.RingBytes bounds the total over all symbols, because a single frame can hold hundreds of
// thousands of levels.
type backlog struct {
	bytes int
	spare []event // free buffers for reuse
}

const (
	maxSpare    = 64      // free buffers kept
	spareLevels = 1 << 10 // larger buffers are not reused
	eventBytes  = 128     // an event without its levels
	levelBytes  = 16      // a price and a quantity
)

// size estimates the memory used by e, in bytes.
func (e *event) size() int { return eventBytes + levelBytes*(cap(e.bids)+cap(e.asks)) }

// bufferEvent stores e until a snapshot arrives. If the buffer is full it drops the oldest event,
// so a newer snapshot will be needed.
func (f *Feed) bufferEvent(y *symbol, e event) {
	if len(y.buffer) == 0 && y.state.Own() == feeds.Syncing {
		f.books.Ask(feeds.Output{Kind: feeds.NeedSnapshot, Instrument: y.state.Instrument()})
	}
	if len(y.buffer) >= f.cfg.Limits.SymbolEvents {
		f.books.Unapplied(y.state)
		f.drop(y, 1)
	}
	if !f.makeRoom(y, e) {
		f.books.Unapplied(y.state)
		return
	}
	f.keep(y, e)
}

// keep appends a copy of e to the buffer of y.
func (f *Feed) keep(y *symbol, e event) {
	kept := f.blank()
	bids, asks := append(kept.bids[:0], e.bids...), append(kept.asks[:0], e.asks...)
	kept = e
	kept.bids, kept.asks = bids, asks
	f.backlog.bytes += kept.size()
	y.buffer = append(y.buffer, kept)
}

// makeRoom reports whether e fits in the backlog. If necessary it first drops the events buffered
// for y, marks the book Suspect and requests a new snapshot.
func (f *Feed) makeRoom(y *symbol, e event) bool {
	if f.fits(e) {
		return true
	}
	if h := f.cfg.Events.RingDropped; h != nil {
		h(len(y.buffer))
	}
	f.unbuffer(y)
	f.books.Turn(y.state, feeds.Suspect, fmt.Sprintf("what waits for snapshots is more than %d bytes", f.cfg.Limits.RingBytes))
	f.books.Ask(feeds.Output{Kind: feeds.NeedSnapshot, Instrument: y.state.Instrument()})
	return f.fits(e)
}

func (f *Feed) fits(e event) bool {
	return f.backlog.bytes+eventBytes+levelBytes*(len(e.bids)+len(e.asks)) <= f.cfg.Limits.RingBytes
}

// blank returns an event whose level slices can be overwritten.
func (f *Feed) blank() event {
	b := &f.backlog
	n := len(b.spare)
	if n == 0 {
		return event{}
	}
	e := b.spare[n-1]
	b.spare = b.spare[:n-1]
	return e
}

// drop takes the first n events out of the buffer of y.
func (f *Feed) drop(y *symbol, n int) {
	b := &f.backlog
	for i := range y.buffer[:n] {
		e := &y.buffer[i]
		b.bytes -= e.size()
		if len(b.spare) < maxSpare && max(cap(e.bids), cap(e.asks)) <= spareLevels {
			b.spare = append(b.spare, *e)
		}
	}
	rest := copy(y.buffer, y.buffer[n:])
	clear(y.buffer[rest:])
	y.buffer = y.buffer[:rest]
}

// unbuffer discards the buffered events of y and counts them as unapplied.
func (f *Feed) unbuffer(y *symbol) {
	f.cancelRefresh(y)
	for range y.buffer {
		f.books.Unapplied(y.state)
	}
	f.drop(y, len(y.buffer))
}

// holdSnapshot stores a snapshot until the depth event that follows it arrives.
func (f *Feed) holdSnapshot(y *symbol, s event) {
	if !f.makeRoom(y, s) {
		f.reject(y, "buffer is full")
		return
	}
	s.bids, s.asks = append([]level(nil), s.bids...), append([]level(nil), s.asks...)
	f.backlog.bytes += s.size()
	y.wait = &s
}

// dropSnapshot discards the stored snapshot of y, if any.
func (f *Feed) dropSnapshot(y *symbol) {
	if y.wait != nil {
		f.backlog.bytes -= y.wait.size()
		y.wait = nil
	}
}
