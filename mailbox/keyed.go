package mailbox

// keyed is the queue of a conflating lane and implements its replacement rules. It is guarded by
// the mailbox lock.
type keyed[M any] struct {
	nodeList[M]
	lane      *lane[M] // for updating its counters
	gapOf     func(Key, uint64, uint64) M
	maxKeys   int
	room      int             // shared capacity, excluding the one Barrier slot reserved per key
	exhausted bool            // a key has been rejected
	spare     []DeadLetter[M] // reusable buffer for offers that drop several messages
}

func newKeyed[M any](l *lane[M], maxKeys int, gapOf func(Key, uint64, uint64) M) *keyed[M] {
	return &keyed[M]{
		nodeList: nodeList[M]{size: min(l.bound, chunkSlots)},
		lane:     l, gapOf: gapOf, maxKeys: maxKeys, room: l.bound - maxKeys,
	}
}

// put queues or conflates m according to its kind. It returns the rejection reason, or 0.
func (q *keyed[M]) put(m *M, d *Description, at int64, out *outcome[M]) Reason {
	id := q.streams.of(d.Key, q.maxKeys)
	if id == 0 {
		out.exhausted = !q.exhausted
		q.exhausted = true
		return Keys
	}
	switch d.Kind {
	case State:
		return q.putState(id, m, d, at, out)
	case Barrier:
		return q.putBarrier(id, m, d, at, out)
	default:
		return q.putEvent(id, m, d, at, out)
	}
}

// putState replaces the key's queued State. The new State keeps the old position, so a busy key is
// not starved, unless it would overtake a later message with that key; then it moves to the tail.
func (q *keyed[M]) putState(id index, m *M, d *Description, at int64, out *outcome[M]) Reason {
	s := q.stream(id)
	i := s.state
	if i == 0 {
		if q.used >= q.room {
			return Full
		}
		q.accept(id, m, d, at)
		return 0
	}
	q.lane.counts.Accepted++
	p := q.node(i)
	if d.Seq < p.seq {
		q.drop(DeadLetter[M]{Message: *m, Reason: Stale, At: at}, out)
		return 0
	}
	q.drop(DeadLetter[M]{Message: p.message, Reason: Conflated, At: p.at}, out)
	if p.merged == 0 {
		p.first = p.seq
	}
	p.merged++
	p.fill(m, d, at)
	if s.last != i {
		q.toTail(i)
	}
	return 0
}

// putBarrier discards the key's queued State, then queues the Barrier or replaces the previous one.
func (q *keyed[M]) putBarrier(id index, m *M, d *Description, at int64, out *outcome[M]) Reason {
	s := q.stream(id)
	old := q.replaceable(s, d)
	if old == 0 && s.state == 0 && s.barriers > 0 && q.used >= q.room {
		return Full
	}
	if i := s.state; i != 0 {
		p := q.node(i)
		q.drop(DeadLetter[M]{Message: p.message, Reason: Conflated, At: p.at}, out)
		q.remove(i)
	}
	s.gapped = s.gapped && !d.Snapshot
	if old == 0 {
		q.accept(id, m, d, at)
		return 0
	}
	q.lane.counts.Accepted++
	p := q.node(old)
	q.drop(DeadLetter[M]{Message: p.message, Reason: Conflated, At: p.at}, out)
	p.fill(m, d, at)
	return 0
}

// replaceable returns the queued Barrier that d may replace, or 0. That Barrier must not outrank d
// or have Events behind it. Gaps are never replaced, and snapshots only by snapshots.
func (q *keyed[M]) replaceable(s *stream, d *Description) index {
	i := s.barrier
	if i == 0 {
		return 0
	}
	p := q.node(i)
	adjacent := s.last == i || p.after == s.state && s.last == s.state
	if !adjacent || p.gap || p.gapPending || p.rank > d.Rank || p.snapshot && !d.Snapshot {
		return 0
	}
	return i
}

// putEvent queues an Event, or adds it to a gap if there is no room or the key already has a gap.
func (q *keyed[M]) putEvent(id index, m *M, d *Description, at int64, out *outcome[M]) Reason {
	s := q.stream(id)
	if !s.gapped && q.used < q.room {
		q.accept(id, m, d, at)
		return 0
	}
	from, to := q.extendGap(id, d.Seq, out)
	if !s.gapped {
		s.gapped = true
		out.gapped, out.from, out.to = true, from, to
	}
	return Gapped
}

// extendGap records a lost Event. The key's Events queued since its last Barrier are dropped too,
// and one gap message takes the position of the first. If there are none and the lane is full, the
// gap reuses that Barrier's slot after the Barrier is delivered.
func (q *keyed[M]) extendGap(id index, seq uint64, out *outcome[M]) (from, to uint64) {
	s := q.stream(id)
	from, to = seq, seq
	next := s.first
	if s.barrier != 0 {
		p := q.node(s.barrier)
		if p.gap || p.gapPending {
			p.first, p.seq = min(p.first, seq), max(p.seq, seq)
			return p.first, p.seq
		}
		next = p.after
	}
	first := index(0)
	for next != 0 {
		i, p := next, q.node(next)
		next = p.after
		if p.kind != Event {
			continue
		}
		from, to = min(from, p.seq), max(to, p.seq)
		q.drop(DeadLetter[M]{Message: p.message, Reason: Overflow, At: p.at}, out)
		if first == 0 {
			first = i
			continue
		}
		q.remove(i)
	}
	switch {
	case first != 0:
		q.toBarrier(first)
	case s.barriers == 0 || q.used < q.room:
		var none M
		first = q.push(id, &none, &Description{Kind: Barrier}, 0)
	default:
		p := q.node(s.barrier)
		p.gapPending, p.first, p.seq = true, from, to
		return from, to
	}
	p := q.node(first)
	p.gap, p.first, p.seq = true, from, to
	q.countGap()
	return from, to
}

// accept counts and queues a message.
func (q *keyed[M]) accept(id index, m *M, d *Description, at int64) {
	q.lane.counts.Accepted++
	q.push(id, m, d, at)
}

// countGap counts a generated gap message as accepted.
func (q *keyed[M]) countGap() {
	q.lane.counts.Accepted++
	q.lane.counts.Gaps++
}

// drop counts a message that was accepted and will not be handled.
func (q *keyed[M]) drop(letter DeadLetter[M], out *outcome[M]) {
	letter.Lane = Data
	q.lane.drop(letter.Reason, 1)
	out.drop(letter, &q.spare)
}

// pop moves the oldest message into item and reports whether it is a State. The queue must not be
// empty.
func (q *keyed[M]) pop(item *Item[M]) (state bool) {
	p := q.node(q.head)
	item.Message = p.message
	item.Lane, item.At, item.Coalesced = Data, p.at, Coalesced{}
	switch {
	case p.gap:
		item.Message = q.gapOf(q.stream(p.stream).key, p.first, p.seq)
	case p.kind == State && p.merged > 0:
		item.Coalesced = Coalesced{FirstSeq: p.first, N: p.merged}
	}
	state = p.kind == State
	if p.gapPending {
		var none M
		p.message, p.at, p.since, p.snapshot = none, 0, 0, false
		p.gapPending, p.gap = false, true
		q.countGap()
		return false
	}
	q.remove(q.head)
	return state
}

// detach returns all messages as a plain queue and frees q's storage.
func (q *keyed[M]) detach() queue[M] {
	out := queue[M]{size: q.size}
	var item Item[M]
	for q.n > 0 {
		q.node(q.head).gapPending = false // the pending gap's losses have already been reported
		q.pop(&item)
		out.push(&item.Message, item.At)
	}
	q.nodeList = nodeList[M]{size: q.size}
	q.spare = nil
	return out
}
