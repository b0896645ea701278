package actors

// askTimeouts expires unanswered requests. A request with an explicit deadline gets its own timer.
// The others share one timeout, so they use a FIFO list and one timer. That timer stays armed when
// the list empties, to avoid waking the timer goroutine for each request, except on the virtual
// clock, which it would advance. All fields are guarded by timers.mu.
type askTimeouts struct {
	timer
	sys   *System
	max   int64
	first *request
	last  *request
	armed bool
}

// wait sets the monotonic deadline of q. Zero means AskMax from now, and a negative value means no
// timeout.
func (p *askTimeouts) wait(q *request, deadline int64) {
	if deadline < 0 {
		return
	}
	timers := &p.sys.timers
	now := p.sys.Mono()
	timers.mu.Lock()
	defer timers.mu.Unlock()
	if deadline > 0 {
		q.bound = true
		q.wait.pos, q.wait.owns = -1, q
		timers.arm(&q.wait, deadline)
		return
	}
	q.wait.when = now + p.max
	q.counts, q.prev = true, p.last
	if p.last == nil {
		p.first = q
	} else {
		p.last.next = q
	}
	p.last = q
	if !p.armed {
		p.armed = true
		timers.arm(&p.timer, q.wait.when)
	}
}

// release cancels the timeout of q.
func (p *askTimeouts) release(q *request) {
	timers := &p.sys.timers
	timers.mu.Lock()
	defer timers.mu.Unlock()
	if q.bound {
		timers.disarm(&q.wait)
		return
	}
	if !q.counts {
		return
	}
	p.unlink(q)
	if p.first == nil && p.sys.ordered != nil {
		timers.disarm(&p.timer)
		p.armed = false
	}
}

func (p *askTimeouts) unlink(q *request) {
	if q.prev == nil {
		p.first = q.next
	} else {
		q.prev.next = q.next
	}
	if q.next == nil {
		p.last = q.prev
	} else {
		q.next.prev = q.prev
	}
	q.prev, q.next, q.counts = nil, nil, false
}

// expire fails the requests that have timed out. The caller holds timers.mu.
func (p *askTimeouts) expire(_ *timer, now int64) func() {
	var late []*request
	for q := p.first; q != nil && q.wait.when <= now; q = p.first {
		p.unlink(q)
		late = append(late, q)
	}
	if p.armed = p.first != nil; p.armed {
		p.sys.timers.arm(&p.timer, p.first.wait.when)
	}
	if late == nil {
		return nil
	}
	return func() {
		for _, q := range late {
			q.settle(ErrExpired)
		}
	}
}

// expire fails a request at its explicit deadline. The caller holds timers.mu.
func (q *request) expire(*timer, int64) func() {
	return func() { q.settle(ErrExpired) }
}
