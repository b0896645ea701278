package actors

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/internal/util/logqueue"
	"github.com/failshut/failshut/mailbox"
)

const (
	poisonAfter   = 2                // the threshold of an actor that has only a Fingerprint
	poisonWindow  = 10 * time.Minute // period over which failures are counted
	suspectsMax   = 16               // fingerprints tracked per actor name
	quarantineMax = 256              // quarantined messages per System
	encodingMax   = 4 << 10          // bytes hashed for the default fingerprint
)

// Parked describes a quarantined message. It was withheld from its actor because messages with the
// same fingerprint repeatedly caused that actor to fail.
type Parked struct {
	ID          uint64
	Name        Name
	Epoch       Epoch
	Class       Class
	Lane        mailbox.Lane
	Type        string
	Fingerprint uint64
	// At is the monotonic time at which the message was quarantined.
	At int64
	// Recent lists the messages that the actor handled before the quarantined one, oldest first.
	Recent []Record
}

// parked is a quarantined message with callbacks to redeliver or discard it.
type parked struct {
	Parked
	entry   *entry
	release func() error
	discard func(r mailbox.Reason)
}

// quarantine holds a System's poison messages. Its lock is last in the lock order.
type quarantine struct {
	active atomic.Int64 // number of blocked fingerprints

	mu   sync.Mutex
	kept []*parked
	last uint64
}

// suspect is the fingerprint of a message that caused an actor to fail.
type suspect struct {
	fingerprint uint64
	failures    []int64 // monotonic times of recent failures
	blocked     bool
}

// failed records a failure and blocks the fingerprint when the threshold is reached. It reports
// whether this failure did so.
func (q *quarantine) failed(e *entry, fingerprint uint64, after int, now int64) (blocked bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	i := slices.IndexFunc(e.suspects, func(s suspect) bool { return s.fingerprint == fingerprint })
	if i < 0 {
		if len(e.suspects) == suspectsMax {
			old := slices.IndexFunc(e.suspects, func(s suspect) bool { return !s.blocked })
			if old < 0 {
				return false
			}
			e.suspects = slices.Delete(e.suspects, old, old+1)
		}
		e.suspects = append(e.suspects, suspect{fingerprint: fingerprint})
		i = len(e.suspects) - 1
	}
	s := &e.suspects[i]
	s.failures = slices.DeleteFunc(s.failures, func(at int64) bool { return now-at > int64(poisonWindow) })
	s.failures = append(s.failures, now)
	if s.blocked || len(s.failures) < after {
		return false
	}
	s.blocked = true
	q.active.Add(1)
	return true
}

// hasBlocked reports whether any fingerprint is blocked for the name.
func (q *quarantine) hasBlocked(e *entry) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.ContainsFunc(e.suspects, func(s suspect) bool { return s.blocked })
}

// keep quarantines p if its fingerprint is blocked. When full, it evicts the oldest message that is
// not a report, because reports must never be lost. If all are reports, p is not kept and goes to
// its actor.
func (q *quarantine) keep(p *parked) (kept bool, evicted *parked) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !slices.ContainsFunc(p.entry.suspects, func(s suspect) bool { return s.blocked && s.fingerprint == p.Fingerprint }) {
		return false, nil
	}
	if len(q.kept) == quarantineMax {
		old := slices.IndexFunc(q.kept, func(p *parked) bool { return p.Lane != mailbox.Reports })
		if old < 0 {
			return false, nil
		}
		evicted = q.kept[old]
		q.kept = slices.Delete(q.kept, old, old+1)
	}
	q.last++
	p.ID = q.last
	q.kept = append(q.kept, p)
	return true, evicted
}

// take removes and returns the message with the given ID, or returns nil.
func (q *quarantine) take(id uint64) *parked {
	q.mu.Lock()
	defer q.mu.Unlock()
	i := slices.IndexFunc(q.kept, func(p *parked) bool { return p.ID == id })
	if i < 0 {
		return nil
	}
	p := q.kept[i]
	q.kept = slices.Delete(q.kept, i, i+1)
	return p
}

// putBack reverses take and unblock.
func (q *quarantine) putBack(p *parked, lifted ...suspect) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, s := range lifted {
		if i := slices.IndexFunc(p.entry.suspects, func(o suspect) bool { return o.fingerprint == s.fingerprint }); i >= 0 {
			p.entry.suspects[i].failures = append(s.failures, p.entry.suspects[i].failures...)
			s.blocked = s.blocked && !p.entry.suspects[i].blocked
			p.entry.suspects[i].blocked = p.entry.suspects[i].blocked || s.blocked
		} else {
			p.entry.suspects = append(p.entry.suspects, s)
		}
		if s.blocked {
			q.active.Add(1)
		}
	}
	q.kept = append(q.kept, p)
	slices.SortFunc(q.kept, func(a, b *parked) int { return int(a.ID) - int(b.ID) }) //nolint:gosec // the difference between two IDs is small
}

// unblock allows p's fingerprint again and returns its failure history.
func (q *quarantine) unblock(p *parked) (lifted []suspect) {
	q.mu.Lock()
	defer q.mu.Unlock()
	i := slices.IndexFunc(p.entry.suspects, func(s suspect) bool { return s.fingerprint == p.Fingerprint })
	if i < 0 {
		return nil
	}
	lifted = []suspect{p.entry.suspects[i]}
	if lifted[0].blocked {
		q.active.Add(-1)
	}
	p.entry.suspects = slices.Delete(p.entry.suspects, i, i+1)
	return lifted
}

// forget clears the name's failure history.
func (q *quarantine) forget(e *entry) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, s := range e.suspects {
		if s.blocked {
			q.active.Add(-1)
		}
	}
	e.suspects = nil
}

// Quarantine returns a new slice of the messages withheld for repeatedly crashing their actors,
// oldest first.
func (s *System) Quarantine() []Parked {
	q := &s.quarantine
	q.mu.Lock()
	defer q.mu.Unlock()
	out := make([]Parked, 0, len(q.kept))
	for _, p := range q.kept {
		out = append(out, p.Parked)
	}
	return out
}

// Release redelivers a message that was quarantined for repeatedly crashing its actor, and clears
// the failure history of equivalent messages. It returns ErrUnknown for an unknown ID. If sending
// fails, the message stays in quarantine.
func (s *System) Release(id uint64) error {
	p := s.quarantine.take(id)
	if p == nil {
		return fmt.Errorf("%w: no quarantined message has ID %d", ErrUnknown, id)
	}
	lifted := s.quarantine.unblock(p) // unblock first: the actor may run before Tell returns
	if err := p.release(); err != nil {
		s.quarantine.putBack(p, lifted...)
		return fmt.Errorf("release quarantined message %d: %w", id, err)
	}
	s.hooks.released(&s.events, p.Parked)
	return nil
}

// Discard permanently drops a message that was quarantined for repeatedly crashing its actor, and
// records it as a dead letter. Other messages with the same fingerprint stay blocked. It returns
// ErrUnknown for an unknown ID. Messages from the [mailbox.Reports] queue must never be lost, so
// for them it returns mailbox.ErrPolicy; use [System.Release] instead.
func (s *System) Discard(id uint64) error {
	p := s.quarantine.take(id)
	switch {
	case p == nil:
		return fmt.Errorf("%w: no quarantined message has ID %d", ErrUnknown, id)
	case p.Lane == mailbox.Reports:
		s.quarantine.putBack(p)
		return fmt.Errorf("%w: quarantined message %d came from the lossless report queue and cannot be discarded", mailbox.ErrPolicy, id)
	}
	p.discard(mailbox.Poison)
	s.hooks.released(&s.events, p.Parked)
	return nil
}

// dropQuarantine discards all quarantined messages at shutdown.
func (s *System) dropQuarantine() {
	q := &s.quarantine
	q.mu.Lock()
	left := q.kept
	q.kept = nil
	q.mu.Unlock()
	for _, p := range left {
		p.discard(mailbox.Shutdown)
	}
}

// poisonThreshold returns the number of failures after which a message of sp is quarantined. It is
// not positive if the actor has no quarantine.
func poisonThreshold[M any](s *System, sp *Spec[M]) int {
	after := cmp.Or(sp.PoisonAfter, s.poisonAfter)
	if after == 0 && sp.Fingerprint != nil {
		return poisonAfter
	}
	return after
}

// blameCurrent records a failure against the current message and returns its fingerprint. It returns
// 0 if there is no message or it cannot be quarantined, as with Control messages and ticks.
func (in *incarnation[M]) blameCurrent() (mark uint64) {
	item := &in.item[0]
	if !in.inHand || item.Lane == mailbox.Control || in.poison <= 0 {
		return 0
	}
	in.inHand = false
	defer func() { _ = recover() }() // Spec.Fingerprint may itself be the cause of the panic
	mark = in.fingerprint(item.Message.message)
	if mark != 0 && in.sys.quarantine.failed(in.life.entry, mark, in.poison, in.sys.Mono()) {
		in.life.logQuarantine(typeOf(item.Message), mark, in.poison)
	}
	return mark
}

// logQuarantine logs a fingerprint that has become blocked. The messages that are withheld later
// are not logged, because they may arrive at any rate.
func (l *Life) logQuarantine(messageType string, fingerprint uint64, failures int) {
	log := logqueue.ForFailures(l.sys.log)
	log.Error("a message made its actor fail repeatedly; equal messages are quarantined until one is released",
		"event", "quarantine", "actor", string(l.name), "epoch", uint64(l.epoch), "message_type", messageType,
		"fingerprint", fmt.Sprintf("%016x", fingerprint), "failures", failures)
}

// park quarantines item if its fingerprint is blocked and reports whether it did.
func (in *incarnation[M]) park(item *mailbox.Item[envelope[M]]) bool {
	e, q := in.life.entry, &in.sys.quarantine
	if item.Lane == mailbox.Control || !q.hasBlocked(e) {
		return false
	}
	letter := mailbox.DeadLetter[envelope[M]]{Message: item.Message, Lane: item.Lane, At: item.At}
	m := item.Message.message
	p := &parked{
		Parked: Parked{
			Name: in.life.name, Epoch: in.life.epoch, Class: in.life.class, Lane: item.Lane,
			Type: typeOf(item.Message), Fingerprint: in.fingerprint(m), At: in.sys.Mono(),
		},
		entry:   e,
		release: func() error { return Address[M]{entry: e}.Tell(m) },
		discard: func(r mailbox.Reason) {
			letter.Reason = r
			in.deadLetter(letter)
		},
	}
	kept, evicted := q.keep(p)
	if !kept {
		return false
	}
	in.stash.poison(item.Lane)
	if s := item.Message.header; s != nil && s.ask != nil {
		s.ask.settle(in.dropped(mailbox.Poison))
	}
	if evicted != nil {
		evicted.discard(mailbox.Poison)
	}
	in.unrecord()
	told := p.Parked
	told.Recent = in.records()
	in.sys.hooks.quarantined(&in.sys.events, told)
	return true
}

// fingerprint calls Spec.Fingerprint if it is set, and otherwise hashes the type and printed form
// of m.
func (in *incarnation[M]) fingerprint(m M) uint64 {
	if f := in.recorder.fingerprint; f != nil {
		return f(m)
	}
	h := fnv.New64a()
	_, _ = fmt.Fprintf(&bounded{to: h, left: encodingMax}, "%T %+v", m, m)
	return h.Sum64()
}

// bounded is a writer that discards everything past a byte limit.
type bounded struct {
	to   io.Writer
	left int
}

func (b *bounded) Write(p []byte) (int, error) {
	n := min(len(p), b.left)
	b.left -= n
	_, err := b.to.Write(p[:n])
	return len(p), err
}
