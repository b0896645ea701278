package mailbox

// mayAge reports whether messages in a lane may expire. Cancels and reports never do.
func mayAge(l Lane) bool { return l == Commands || l == Data }

// Deadline returns an option that lets queued messages expire. It applies only to the two
// lower-priority queues, [Commands] and [Data], and requires Config.Now. The function f returns a
// message's expiry time on that clock; 0 or less means none. Offer rejects an expired message with
// ErrExpired, and Take drops one.
//
// f runs with the mailbox locked, so it must be fast and pure and must not call the mailbox.
func Deadline[M any](f func(M) int64) Option[M] {
	return func(b *Box[M]) { b.due, b.seldomDue = f, false }
}

// SeldomDeadline is a cheaper alternative to the [Deadline] option for mailboxes in which few
// messages expire. As with Deadline, f returns a message's expiry time on the clock of Config.Now,
// or 0 for none. Messages with an expiry time must be sent with [Box.OfferBy]. Until the first such
// message is sent, the mailbox skips deadline checks.
func SeldomDeadline[M any](f func(M) int64) Option[M] {
	return func(b *Box[M]) { b.due, b.seldomDue = f, true }
}

// OfferBy adds m, a message that can expire, to the given priority queue without blocking. The
// mailbox must have the [Deadline] or [SeldomDeadline] option, whose function gives the expiry
// time. Messages in the [Control] and [Reports] queues never expire.
func (b *Box[M]) OfferBy(name Lane, m M) error {
	if l := b.lane(name); l != nil && mayAge(name) && b.due != nil && !l.mayExpire() {
		b.mu.Lock()
		l.inspects.Store(true) // first: other senders skip this block once dated is set
		l.dated.Store(true)
		l.fullCache.forget()
		b.mu.Unlock()
	}
	return b.OfferIn(name, m)
}

// mayExpire reports whether messages in the lane need an expiry check.
func (l *lane[M]) mayExpire() bool { return l.ages || l.dated.Load() }

// rejectReason returns why the lane cannot accept m, or 0. Expired takes precedence over Full.
func (b *Box[M]) rejectReason(name Lane, l *lane[M], m *M) Reason {
	r := b.check(name, l)
	if (r == 0 || r == Full) && b.overdue(l, m) {
		return Expired
	}
	return r
}

// overdue reports whether an offered message's deadline has passed.
func (b *Box[M]) overdue(l *lane[M], m *M) bool {
	if !l.mayExpire() || b.due == nil {
		return false
	}
	due := b.due(*m)
	return due > 0 && b.now() >= due
}

// expired reports whether a queued message has exceeded the lane's TTL or its own deadline. The
// clock is read lazily, and now caches it for the rest of the Take.
func (b *Box[M]) expired(l *lane[M], item *Item[M], now *int64) bool {
	due := int64(0)
	if b.due != nil {
		due = b.due(item.Message)
	}
	if l.ttl == 0 && due <= 0 {
		return false
	}
	if *now == 0 {
		*now = max(b.now(), 1)
	}
	return l.ttl > 0 && *now-item.At >= l.ttl || due > 0 && *now >= due
}

// sinkExpired reports the messages that Take found expired. The lock must not be held.
func (b *Box[M]) sinkExpired() {
	for i, l := range b.late {
		b.hooks.dropped(b.class, l.Lane, Expired, 1)
		b.sinkOne(l)
		b.late[i] = DeadLetter[M]{}
	}
	b.late = b.late[:0]
}
