package link

import (
	"errors"
	"fmt"
	"sync"

	"github.com/failshut/failshut/mailbox"
)

// maxPending is the maximum number of pending requests on one connection.
const mostAsked = 128

var errAsked = errors.New("too many pending requests")

// client is an outbound connection on which this node sends requests.
type talk struct {
	*post
	frames frames
	over   chan struct{} // closed when no more responses can arrive

	mu    sync.Mutex
	last  uint32
	asked map[uint32]*question
}

func newTalk(ln *line, events mailbox.Events) (*talk, error) {
	p, err := newPost(ln, events)
	return &talk{post: p, frames: frames{from: ln}, over: make(chan struct{}), asked: map[uint32]*question{}}, err
}

// submit queues a request. An error means that it was not sent.
func (t *talk) ask(m Message) (*question, error) {
	q := &question{answer: make(chan Message, 1)}
	t.mu.Lock()
	if len(t.asked) >= mostAsked {
		t.mu.Unlock()
		return nil, errAsked
	}
	for t.last++; t.last == 0 || t.asked[t.last] != nil; t.last++ { // 0 is reserved for notices.
	}
	q.number = t.last
	t.asked[q.number] = q
	t.mu.Unlock()
	if err := t.send(frame{q.number, m}, q); err != nil {
		t.forget(q)
		return nil, err
	}
	return q, nil
}

// forget removes q from the pending requests.
func (t *talk) forget(q *question) {
	t.mu.Lock()
	delete(t.asked, q.number)
	t.mu.Unlock()
}

// deliver passes a response to the waiting caller. A late response is dropped.
func (t *talk) answered(f frame) {
	t.mu.Lock()
	q := t.asked[f.number]
	delete(t.asked, f.number)
	t.mu.Unlock()
	if q != nil {
		q.answer <- f.message
	}
}

// read dispatches responses until the connection closes.
func (t *talk) read(w *way) error {
	for {
		if err := t.line.SetReadDeadline(by(silentFor)); err != nil {
			return err
		}
		f, err := t.frames.next()
		if err != nil {
			return err
		}
		w.heard.Store(now().UnixNano())
		switch m := f.message.(type) {
		case alive:
		case TripAck:
			w.link.cfg.Handler.TripAck(w.to.Node, m)
		case Index, NotLeader, FateUnknown, Refused, Step:
			t.answered(f)
		default:
			return fmt.Errorf("%w: %s is not a response", errFrame, m.kind())
		}
	}
}

// end wakes all waiting callers and discards the send queue.
func (t *talk) end() {
	close(t.over)
	t.close()
}
