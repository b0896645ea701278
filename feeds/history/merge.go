package history

import "github.com/failshut/failshut/market"

// turn is the place of a file's next row in the merged order.
type turn struct {
	time market.Timestamp
	file int
}

func (t turn) before(o turn) bool { return t.time < o.time || t.time == o.time && t.file < o.file }

// turnQueue is a priority queue that takes constant time for turns pushed in order, as they
// are when files share their times. The other turns go through a heap.
type turnQueue struct {
	ordered []turn // ascending from head on
	head    int
	heap    []turn
}

func (q *turnQueue) empty() bool { return q.head == len(q.ordered) && len(q.heap) == 0 }

func (q *turnQueue) size() int { return len(q.ordered) - q.head + len(q.heap) }

func (q *turnQueue) firstIsInHeap() bool {
	return len(q.heap) > 0 && (q.head == len(q.ordered) || q.heap[0].before(q.ordered[q.head]))
}

// first returns the earliest turn. The queue must not be empty.
func (q *turnQueue) first() turn {
	if q.firstIsInHeap() {
		return q.heap[0]
	}
	return q.ordered[q.head]
}

// pop removes and returns the earliest turn. The queue must not be empty.
func (q *turnQueue) pop() turn {
	if q.firstIsInHeap() {
		return q.popHeap()
	}
	q.head++
	return q.ordered[q.head-1]
}

func (q *turnQueue) push(t turn) {
	if last := len(q.ordered) - 1; last >= q.head && t.before(q.ordered[last]) {
		// A file with a gap would otherwise send all others to the heap until the gap ends.
		q.pushHeap(q.ordered[last])
		if q.ordered = q.ordered[:last]; last > q.head && t.before(q.ordered[last-1]) {
			q.pushHeap(t)
			return
		}
	}
	if len(q.ordered) == cap(q.ordered) && q.head > len(q.ordered)/2 {
		q.ordered, q.head = q.ordered[:copy(q.ordered, q.ordered[q.head:])], 0
	}
	q.ordered = append(q.ordered, t)
}

// pushHeap avoids container/heap, which would allocate for each turn.
func (q *turnQueue) pushHeap(t turn) {
	q.heap = append(q.heap, t)
	h, at := q.heap, len(q.heap)-1
	for ; at > 0 && t.before(h[(at-1)/2]); at = (at - 1) / 2 {
		h[at] = h[(at-1)/2]
	}
	h[at] = t
}

func (q *turnQueue) popHeap() turn {
	h, n := q.heap, len(q.heap)-1
	first, moved, at := h[0], h[n], 0
	for child := 1; child < n; at, child = child, 2*child+1 {
		if child+1 < n && h[child+1].before(h[child]) {
			child++
		}
		if !h[child].before(moved) {
			break
		}
		h[at] = h[child]
	}
	h[at], q.heap = moved, h[:n]
	return first
}
