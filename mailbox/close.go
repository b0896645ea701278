package mailbox

// Suspend pauses the mailbox until Resume: Take returns nothing and only top-priority ([Control])
// messages are accepted. Queued messages are kept, and blocked senders get ErrSuspended.
func (b *Box[M]) Suspend() {
	b.lockConsumer()
	defer b.unlockConsumer()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.suspend()
	b.releaseWaiters(Suspended)
}

func (b *Box[M]) suspend() {
	for _, l := range b.lanes {
		if l != nil {
			l.fullCache.forget()
		}
	}
	b.suspended = true
	b.state.Or(suspension)
}

// Resume ends a suspension.
func (b *Box[M]) Resume() {
	b.lockConsumer()
	defer b.unlockConsumer()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.suspended = false
	b.state.And(^uint32(suspension))
}

// Drained counts the messages that [Box.Close] or [Box.Retire] dropped from each priority queue.
// The count for [Lane] l is at index l-1.
type Drained [laneCount]int

// Total returns the number of messages dropped from all priority queues together.
func (d Drained) Total() int {
	n := 0
	for _, k := range d {
		n += k
	}
	return n
}

// Close permanently closes the mailbox and frees its queues. Queued messages are dropped with
// reason r and passed to the [Sink] callback in priority order. Blocked senders and later offers
// get ErrClosed. Close is idempotent.
func (b *Box[M]) Close(r Reason) Drained {
	left, d := b.clear(r, Control, func() { b.closed = true })
	b.sinkAll(left, d, r)
	return d
}

// Retire suspends the mailbox while its consumer is restarted. Top-priority ([Control]) messages
// are kept, and new ones are still accepted. Other queued messages are dropped with reason r, and
// blocked senders get ErrSuspended. Follow Retire with [Box.HandOn] or [Box.Close], never Resume.
func (b *Box[M]) Retire(r Reason) Drained {
	left, d := b.clear(r, Reports, b.suspend)
	b.sinkAll(left, d, r)
	return d
}

// HandOn closes the mailbox and moves its top-priority ([Control]) messages to the mailbox of the
// restarted consumer, which may be suspended. All other messages, and any that the new mailbox
// rejects, are dropped with reason [Restarted]. A moved message is counted as dropped with reason
// [HandedOn] here, and as accepted there.
func (b *Box[M]) HandOn(to *Box[M]) {
	left, d := b.clear(Restarted, Control, func() { b.closed = true })
	control := &left[Control-1]
	moved := 0
	var item Item[M]
	for range control.n() {
		control.pop(&item)
		if to.Offer(item.Message) == nil {
			moved++
			continue
		}
		b.sinkOne(DeadLetter[M]{Message: item.Message, Lane: Control, Reason: Restarted, At: item.At})
	}
	if moved > 0 {
		b.mu.Lock() // reclassify the drops; the total is unchanged
		dropped := &b.lanes[Control-1].counts.Dropped
		dropped[Restarted] -= uint64(moved)
		dropped[HandedOn] += uint64(moved)
		b.mu.Unlock()
		d[Control-1] -= moved
		b.hooks.dropped(b.class, Control, HandedOn, moved)
	}
	b.sinkAll(left, d, Restarted)
}

// clear atomically calls change and empties the lanes from first onwards, counting their messages
// as dropped. It does nothing if the mailbox is closed.
func (b *Box[M]) clear(r Reason, first Lane, change func()) (left [laneCount]backlog[M], d Drained) {
	b.lockConsumer()
	defer b.unlockConsumer()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return left, d
	}
	change()
	released := Suspended
	if b.closed {
		released = Closed
	}
	b.releaseWaiters(released)
	for i := uint(first) - 1; i < laneCount; i++ {
		l := b.lanes[i]
		if l == nil {
			continue
		}
		left[i] = l.detach()
		d[i] = left[i].n()
		l.drop(r, d[i])
		b.state.And(^(arrivedBit(i) | readyBit(i)))
	}
	b.broken = nil
	return left, d
}

// detach removes and returns all queued messages.
func (l *lane[M]) detach() backlog[M] {
	l.fullCache.forget()
	if l.merges != nil {
		l.merges.clear()
	}
	if l.keyed != nil {
		return backlog[M]{first: l.keyed.detach()}
	}
	l.drained.takeAll()
	return backlog[M]{first: l.ready.detach(), then: l.arrived.detach()}
}

// backlog holds the messages removed from a lane, oldest first.
type backlog[M any] struct{ first, then queue[M] }

func (l *backlog[M]) n() int { return l.first.n + l.then.n }

func (l *backlog[M]) pop(item *Item[M]) {
	if l.first.n > 0 {
		l.first.pop(item)
		return
	}
	l.then.pop(item)
}

func (b *Box[M]) sinkAll(left [laneCount]backlog[M], d Drained, r Reason) {
	for i := range left {
		if d[i] > 0 {
			b.hooks.dropped(b.class, Lane(i+1), r, d[i])
		}
		var item Item[M]
		for left[i].n() > 0 {
			left[i].pop(&item)
			b.sinkOne(DeadLetter[M]{Message: item.Message, Lane: Lane(i + 1), Reason: r, At: item.At})
		}
	}
}

func (b *Box[M]) sinkOne(l DeadLetter[M]) {
	if b.sink != nil {
		b.sink(l)
	}
}
