package actors

import (
	"sort"
	"sync"

	"github.com/failshut/failshut/mailbox"
)

// stash is a FIFO queue of messages that an actor has deferred. Mailbox statistics count them as
// queued.
type stash[M any] struct {
	mu       sync.Mutex
	first    *stashed[M]
	last     *stashed[M]
	n        int
	released int    // number of leading messages that were unstashed
	newest   uint64 // highest seq so far
	taken    uint64 // seq of the last message taken
	unsorted bool   // a message was stashed again, behind newer ones
	closed   bool
	queued   [mailbox.Data]int
	dropped  [mailbox.Data]int
	reason   mailbox.Reason
	poisoned [mailbox.Data]int // dequeued and then quarantined
	expired  [mailbox.Data]int // expired while stashed
}

type stashed[M any] struct {
	item mailbox.Item[envelope[M]]
	seq  uint64 // order of the first Stash call
	next *stashed[M]
}

// Stash defers the current message until Unstash, preserving its sender, age and pending reply.
// Stashed messages count as queued and become dead letters if the actor ends.
//
// Stash returns ErrFull if n messages are already stashed, and mailbox.ErrPolicy for a top-priority
// ([mailbox.Control]) message, which must not be delayed. It returns ErrNoMessage outside Receive,
// for a timer message, reply or [Down] notification, or if the message is already stashed. After an
// error the message counts as handled.
func (c *Context[M]) Stash(n int) error {
	if !c.mayAct() {
		return ErrOutOfTurn
	}
	return c.cell.body.stashCurrent(n)
}

func (in *incarnation[M]) stashCurrent(n int) error {
	item := &in.item[0]
	switch {
	case !in.inHand:
		return ErrNoMessage
	case item.Lane == mailbox.Control:
		return mailbox.ErrPolicy
	}
	st := &in.stash
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.closed {
		return ErrClosed
	}
	if st.n >= n {
		return ErrFull
	}
	s := &stashed[M]{item: *item, seq: st.taken}
	if in.unstashed {
		st.unsorted = true
	} else {
		st.newest++
		s.seq = st.newest
	}
	if st.last == nil {
		st.first = s
	} else {
		st.last.next = s
	}
	st.last = s
	st.n++
	st.queued[item.Lane-1]++
	in.inHand = false
	return nil
}

// Unstash redelivers all stashed messages, oldest first, and returns their number. They are
// delivered ahead of queued messages of the same priority but after those of higher priority.
// A message that is stashed again keeps its place.
func (c *Context[M]) Unstash() int {
	if !c.mayAct() {
		return 0
	}
	return c.cell.body.unstash()
}

func (in *incarnation[M]) unstash() int {
	st := &in.stash
	st.mu.Lock()
	defer st.mu.Unlock()
	in.due.Add(int32(st.n - st.released)) //nolint:gosec // a stash holds far less than 2³¹ messages
	if in.fair.inTimer && st.released < st.n {
		for s, i := st.first, 0; s != nil; s, i = s.next, i+1 {
			if i >= st.released {
				in.fair.repeat(s.item.Lane)
			}
		}
	}
	st.released = st.n
	if st.unsorted && st.n > 1 {
		st.sort()
	}
	return st.n
}

// sort restores the order of a stash that is not empty. The caller holds mu.
func (st *stash[M]) sort() {
	all := make([]*stashed[M], 0, st.n)
	for s := st.first; s != nil; s = s.next {
		all = append(all, s)
	}
	sort.Slice(all, func(i, j int) bool { return all[i].seq < all[j].seq }) // slices.SortFunc would be compiled for every M
	st.first, st.last, st.unsorted = nil, all[len(all)-1], false
	for i := len(all) - 1; i >= 0; i-- { //nolint:modernize // slices.Backward would be compiled for every M too
		all[i].next, st.first = st.first, all[i]
	}
}

// next returns the lane of the first unstashed message, or 0 if there is none.
func (st *stash[M]) next() mailbox.Lane {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.released == 0 {
		return 0
	}
	return st.first.item.Lane
}

// take moves the first unstashed message into item. It returns false if another goroutine has closed
// the stash since the call to next.
func (st *stash[M]) take(item *mailbox.Item[envelope[M]]) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	s := st.first
	if s == nil {
		return false
	}
	if st.first = s.next; st.first == nil {
		st.last = nil
	}
	st.n--
	st.released--
	st.queued[s.item.Lane-1]--
	*item, st.taken = s.item, s.seq
	return true
}

// poison counts a message that was dequeued and then quarantined.
func (st *stash[M]) poison(l mailbox.Lane) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.poisoned[l-1]++
}

// expire counts a message that expired while stashed.
func (st *stash[M]) expire(l mailbox.Lane) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.expired[l-1]++
}

// drop closes the stash and returns its contents.
func (st *stash[M]) drop(r mailbox.Reason) *stashed[M] {
	st.mu.Lock()
	defer st.mu.Unlock()
	left := st.first
	if !st.closed {
		st.closed, st.reason, st.dropped = true, r, st.queued
	}
	st.first, st.last, st.n, st.released, st.queued = nil, nil, 0, 0, [mailbox.Data]int{}
	return left
}

// dropStash turns stashed messages into dead letters.
func (in *incarnation[M]) dropStash(r mailbox.Reason) {
	for s := in.stash.drop(r); s != nil; s = s.next {
		in.deadLetter(mailbox.DeadLetter[envelope[M]]{Message: s.item.Message, Lane: s.item.Lane, Reason: r, At: s.item.At})
	}
}

// Stats returns a consistent snapshot of the mailbox counters, with stashed messages counted as
// queued.
func (in *incarnation[M]) Stats() mailbox.Stats {
	st := &in.stash
	st.mu.Lock()
	defer st.mu.Unlock()
	s := in.box.Stats()
	for i := range s.Lanes {
		l := &s.Lanes[i]
		l.Handled -= uint64(st.queued[i] + st.dropped[i] + st.poisoned[i] + st.expired[i])
		l.Dropped[mailbox.Expired] += uint64(st.expired[i])
		l.Dropped[mailbox.Poison] += uint64(st.poisoned[i])
		l.Queued += st.queued[i]
		l.Dropped[st.reason] += uint64(st.dropped[i])
	}
	return s
}

// Close closes the mailbox and the stash.
func (in *incarnation[M]) Close(r mailbox.Reason) mailbox.Drained {
	in.dropStash(r)
	return in.box.Close(r)
}
