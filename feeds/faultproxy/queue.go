package faultproxy

import (
	"slices"
	"time"
)

// Limits of a stream's send queue. While it is full, datagrams are dropped and TCP reads pause.
const (
	maxQueued      = 4096
	maxQueuedBytes = 4 << 20
)

// queuedMessage is a message waiting to be sent.
type queuedMessage struct {
	bytes  []byte
	due    time.Time
	behind int           // number of messages that must overtake this one
	piece  int           // bytes per write; 0 means all
	gap    time.Duration // delay between partial writes
	copies int           // number of duplicates to send
	apart  time.Duration // delay between duplicates
}

// sendQueue holds the unsent messages of a stream, in sending order.
type sendQueue struct {
	ordered bool // preserve order, except for Reorder faults
	last    time.Time
	list    []queuedMessage
	bytes   int
	begun   bool // the first message is partly sent and must stay first
}

func (w *sendQueue) full() bool { return len(w.list) >= maxQueued || w.bytes >= maxQueuedBytes }

// add queues p and returns its send time.
func (w *sendQueue) add(p queuedMessage) time.Time {
	if w.ordered && p.behind == 0 {
		if p.due.Before(w.last) {
			p.due = w.last
		}
		w.last = p.due
		if p.piece > 0 {
			w.last = p.due.Add(time.Duration((len(p.bytes)-1)/p.piece) * p.gap)
		}
	}
	w.bytes += len(p.bytes)
	w.insert(p)
	return p.due
}

// insert places p after all messages that are due at the same time or earlier.
func (w *sendQueue) insert(p queuedMessage) {
	at := len(w.list)
	for at > 0 && w.list[at-1].due.After(p.due) && (at > 1 || !w.begun) {
		at--
	}
	w.list = slices.Insert(w.list, at, p)
}

// overtaken records that a message sent at due overtakes those held for reordering, and releases
// any that have now been overtaken often enough.
func (w *sendQueue) overtaken(due time.Time) {
	var free []queuedMessage
	kept := w.list[:0]
	for _, p := range w.list {
		if p.behind > 0 {
			if p.behind--; p.behind == 0 {
				free = append(free, p)
				continue
			}
		}
		kept = append(kept, p)
	}
	clear(w.list[len(kept):])
	w.list = kept
	for _, p := range free {
		p.due = due
		w.insert(p)
	}
}

// next dequeues the message, or part of one, that is due at now. The result whole is true if b ends
// the message.
func (w *sendQueue) next(now time.Time) (b []byte, whole, ok bool) {
	if len(w.list) == 0 || w.list[0].due.After(now) {
		return nil, false, false
	}
	p := &w.list[0]
	b = p.bytes
	if p.piece > 0 && p.piece < len(b) {
		b, p.bytes, p.due, w.begun = b[:p.piece], b[p.piece:], p.due.Add(p.gap), true
		p.behind = 0 // a partly sent message cannot be reordered
		w.bytes -= len(b)
		return b, false, true
	}
	w.bytes -= len(b)
	w.begun = false
	w.list = slices.Delete(w.list, 0, 1)
	return b, true, true
}

// when returns the next send time, or the zero time if the queue is empty.
func (w *sendQueue) when() time.Time {
	if len(w.list) == 0 {
		return time.Time{}
	}
	return w.list[0].due
}
