package mailbox

// Key identifies a stream of updates, such as the quotes for one instrument. In a conflating
// mailbox queue, a newer message can replace an older one with the same Key.
type Key uint64

// Kind determines whether a queued message may be conflated, that is, replaced by a newer one with
// the same [Key]. The zero value is Event, so nothing is replaced by accident.
type Kind uint8

// Message kinds. Offering any other value returns ErrPolicy.
const (
	Event   Kind = iota // an incremental update, such as a trade; a loss is reported as a gap
	State               // a complete value, such as a quote; only the newest per key is kept
	Barrier             // a stream boundary, such as a snapshot; discards the key's queued State
)

// Description holds the properties of a message, such as its [Key] and [Kind], that determine
// whether a newer message may replace it in the queue.
type Description struct {
	// Key identifies the stream. Each distinct key counts permanently towards Config.MaxKeys.
	Key Key
	// Seq is the message's sequence number within its stream.
	Seq uint64
	// Kind determines whether the message may be replaced.
	Kind Kind
	// Rank is the precedence of a message of kind [Barrier]. A new Barrier replaces a queued
	// Barrier that has the same key and an equal or lower rank, unless an [Event] message is queued
	// between them.
	Rank uint8
	// Snapshot marks a Barrier that restores the stream after a gap. Only another snapshot can
	// replace it.
	Snapshot bool
}

// Coalesced describes the older queued updates that a delivered message replaced, so the consumer
// can distinguish conflation from loss.
type Coalesced struct {
	// FirstSeq is the sequence number of the oldest replaced [State] message. It is valid only if N
	// > 0.
	FirstSeq uint64
	// N is the number of [State] messages that were replaced.
	N int
}

// Describe sets the function f that returns each message's [Description]. It is required if one of
// the mailbox's queues conflates, that is, replaces queued updates with newer ones. f must be pure
// and is called once per message offered to that queue, before the mailbox is locked.
func Describe[M any](f func(M) Description) Option[M] { return func(b *Box[M]) { b.describe = f } }

// GapOf sets the function f that builds the message which tells the consumer that events were lost
// to overflow. The lost events are those of one [Key] in the inclusive range [from, to]. GapOf is
// required if one of the mailbox's queues conflates updates.
//
// f runs at delivery with the mailbox locked, so it must be fast and pure and must not call the
// mailbox. If it panics, Take panics and the notification is lost; Close uses the zero M instead.
func GapOf[M any](f func(k Key, from, to uint64) M) Option[M] { return func(b *Box[M]) { b.gapOf = f } }

// OfferDescribed is like [Box.OfferIn] for the [Data] queue, but avoids copies of a large message:
// it takes a pointer, which it does not keep, and the result of the [Describe] function for *m.
func (b *Box[M]) OfferDescribed(m *M, d Description) error {
	l := b.lanes[Data-1]
	if l == nil || l.keyed == nil {
		return b.OfferIn(Data, *m)
	}
	q := l.keyed
	b.mu.Lock()
	id := q.streams.known(d.Key)
	if id == 0 || b.closed || b.suspended || l.mayExpire() || q.used >= q.room {
		return b.offerKeyed(l, m, d)
	}
	if s := q.stream(id); (d.Kind != State || s.state != 0) && (d.Kind != Event || s.gapped) {
		return b.offerKeyed(l, m, d)
	}
	// The message replaces nothing and has room.
	at := b.stamp(l)
	l.counts.Accepted++
	q.push(id, m, &d, at)
	if q.n == 1 {
		b.state.Or(arrivedBit(uint(Data - 1)))
	}
	l.counts.HighWater = max(l.counts.HighWater, q.n)
	b.mu.Unlock()
	return nil
}

// offerKeyed applies all conflation rules to an offer. It releases the lock, which must be held.
func (b *Box[M]) offerKeyed(l *lane[M], m *M, d Description) error {
	const name = Data
	var out outcome[M]
	r := b.checkKeyed(l, m, d)
	if r == 0 {
		empty := l.keyed.n == 0
		r = l.keyed.put(m, &d, b.stamp(l), &out)
		if empty && l.keyed.n > 0 {
			b.state.Or(arrivedBit(uint(name - 1)))
		}
		l.counts.HighWater = max(l.counts.HighWater, l.keyed.n)
	}
	if r != 0 {
		b.refuse(l, r)
	}
	b.mu.Unlock()
	if r != 0 {
		b.hooks.refused(b.class, name, r)
	}
	b.report(name, l, d.Key, &out)
	return errOf(r)
}

// checkKeyed returns why m must be rejected, or 0. Only States can expire, because losing an Event
// requires a gap message.
func (b *Box[M]) checkKeyed(l *lane[M], m *M, d Description) Reason {
	switch {
	case b.closed:
		return Closed
	case d.Kind > Barrier:
		return Policing
	case b.suspended:
		return Suspended
	case d.Kind == State && b.overdue(l, m):
		return Expired
	}
	return 0
}

// makeGap calls gapOf and defers any panic until Take has released its locks.
func (b *Box[M]) makeGap(k Key, from, to uint64) M {
	defer func() {
		if p := recover(); p != nil {
			b.broken = p
		}
	}()
	return b.gapOf(k, from, to)
}

// outcome collects an offer's side effects so they can be reported after unlocking. All of its
// drops have the same reason.
type outcome[M any] struct {
	gapped    bool // this offer opened a gap
	exhausted bool // this is the first key over MaxKeys
	from, to  uint64
	dropped   int
	first     DeadLetter[M] // stored inline because most offers drop at most one
	others    []DeadLetter[M]
}

// drop adds a dead letter, reusing the spare buffer for all but the first.
func (o *outcome[M]) drop(letter DeadLetter[M], spare *[]DeadLetter[M]) {
	o.dropped++
	if o.dropped == 1 {
		o.first = letter
		return
	}
	if o.others == nil {
		o.others, *spare = *spare, nil
	}
	o.others = append(o.others, letter)
}

// report passes an offer's side effects to the hooks and the sink.
func (b *Box[M]) report(name Lane, l *lane[M], k Key, o *outcome[M]) {
	if o.exhausted {
		b.hooks.keysExhausted(b.class)
	}
	if o.gapped {
		b.hooks.gapped(b.class, k, o.from, o.to)
	}
	if o.dropped == 0 {
		return
	}
	b.hooks.dropped(b.class, name, o.first.Reason, o.dropped)
	b.sinkOne(o.first)
	if o.others == nil {
		return
	}
	for _, letter := range o.others {
		b.sinkOne(letter)
	}
	clear(o.others)
	b.mu.Lock()
	l.keyed.spare = o.others[:0]
	b.mu.Unlock()
}
