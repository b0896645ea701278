package mailbox

// ByKey deduplicates top-priority ([Control]) messages by the key that f returns, so that repeated
// requests cannot fill their queue. If a message with the same key is already waiting, the new one
// is accepted and immediately dropped with reason Conflated, even if the queue is full. Messages
// for which f returns false are never deduplicated. The mailbox must have a Control queue.
//
// f is called several times per message, sometimes with the mailbox locked, so it must be fast and
// pure and must not call the mailbox. If K is an interface, a non-comparable key makes Offer panic.
func ByKey[M any, K comparable](f func(M) (K, bool)) Option[M] {
	return func(b *Box[M]) { b.merges = &requests[M, K]{key: f, waiting: make(map[K]struct{})} }
}

// merger tracks the keys queued in Control. All methods except mergeable require the mailbox lock.
type merger[M any] interface {
	// mergeable reports whether m has a deduplication key.
	mergeable(m M) bool
	waits(m M) bool
	add(m M)
	remove(m M)
	clear()
}

type requests[M any, K comparable] struct {
	key     func(M) (K, bool)
	waiting map[K]struct{}
}

// mergeable compares the key with itself. A non-comparable key therefore panics before the lock is
// taken, and keys such as NaN, which could never be deleted from the map, are excluded.
func (q *requests[M, K]) mergeable(m M) bool {
	k, ok := q.key(m)
	again := k
	return ok && k == again
}

func (q *requests[M, K]) waits(m M) bool {
	k, _ := q.key(m)
	_, there := q.waiting[k]
	return there
}

func (q *requests[M, K]) add(m M) {
	k, _ := q.key(m)
	q.waiting[k] = struct{}{}
}

func (q *requests[M, K]) remove(m M) {
	if k, ok := q.key(m); ok {
		delete(q.waiting, k)
	}
}

func (q *requests[M, K]) clear() { clear(q.waiting) }

// offerRequest implements Offer for a Control message with a deduplication key.
func (b *Box[M]) offerRequest(l *lane[M], m M) error {
	b.mu.Lock()
	if l.merges.waits(m) { // implies that the mailbox is not closed
		l.counts.Accepted++
		l.drop(Conflated, 1)
		b.mu.Unlock()
		b.hooks.dropped(b.class, Control, Conflated, 1)
		b.sinkOne(DeadLetter[M]{Message: m, Lane: Control, Reason: Conflated})
		return nil
	}
	r := b.check(Control, l)
	if r == 0 {
		b.accept(Control, l, &m)
		l.merges.add(m)
		b.mu.Unlock()
		return nil
	}
	b.refuse(l, r)
	b.mu.Unlock()
	b.hooks.refused(b.class, Control, r)
	return errOf(r)
}
