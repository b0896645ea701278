package orders

import (
	"slices"
	"time"
)

// pacer keeps one kind of message within the venue's rate limit. The queue is bounded by the live
// orders: each has at most one cancel and one status request in it.
type pacer[T any] struct {
	limit int     // messages in any one second; 0 means unlimited
	sent  []int64 // monotonic send times within the last second, oldest first
	queue []T
}

// ready reports whether a message may be sent at the monotonic time now.
func (p *pacer[T]) ready(now int64) bool {
	expired, _ := slices.BinarySearch(p.sent, now-int64(time.Second)+1)
	p.sent = slices.Delete(p.sent, 0, expired)
	return p.limit == 0 || len(p.sent) < p.limit
}

// take counts a message if it may be sent.
func (p *pacer[T]) take(now int64) bool {
	ok := p.ready(now)
	if ok && p.limit > 0 {
		p.sent = append(p.sent, now)
	}
	return ok
}

// flush sends queued messages in order, as far as the limit allows, and skips obsolete ones.
func (p *pacer[T]) flush(now int64, wanted func(T) bool, send func(T)) {
	n := 0
	for ; n < len(p.queue); n++ {
		if !wanted(p.queue[n]) {
			continue
		}
		if !p.take(now) {
			break
		}
		send(p.queue[n])
	}
	p.queue = slices.Delete(p.queue, 0, n)
}

func (d *Manager) paceCancel(c Cancel) {
	if len(d.cancels.queue) == 0 && d.cancels.take(d.now.Mono) {
		d.sendCancel(c)
		return
	}
	d.cancels.queue = append(d.cancels.queue, c)
}

func (d *Manager) paceQuestion(q Question) {
	switch p := &d.questions; {
	case len(p.queue) == 0 && p.take(d.now.Mono):
		d.sendQuestion(q)
	case d.queued[q]:
	case q.Mass:
		d.queued[q], p.queue = true, slices.Insert(p.queue, 0, q)
	default:
		d.queued[q], p.queue = true, append(p.queue, q)
	}
}

// sendQuestion sends q. The reconciler repeats a request that the gateway refuses.
func (d *Manager) sendQuestion(q Question) {
	delete(d.queued, q)
	if d.p.Gateway.Ask(q) == nil && q.Mass {
		d.lists = append(d.lists, d.now.Mono)
	}
}

// flushPaced sends what the rate limits have held back.
func (d *Manager) flushPaced() {
	d.cancels.flush(d.now.Mono, func(c Cancel) bool {
		q := requestNamed(d.m.byID(c.ID), c.ID)
		return q != nil && q.ev.open()
	}, d.sendCancel)
	d.questions.flush(d.now.Mono, func(q Question) bool {
		if q.Mass || d.m.find(Ref{ID: q.ID, OrderID: q.OrderID}) != nil {
			return true
		}
		delete(d.queued, q)
		return false
	}, d.sendQuestion)
	d.drain()
}

// abandonPaced empties the queues when a logon ends. The next logon sends the cancels again.
func (d *Manager) abandonPaced() {
	for _, c := range d.cancels.queue {
		d.todo = append(d.todo, Unsent{ID: c.ID, Reason: ReasonGateway})
	}
	d.cancels.queue, d.questions.queue = nil, nil
	clear(d.queued)
	d.drain()
}
