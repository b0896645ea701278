package fix

import (
	"sync"
	"time"

	"github.com/quickfixgo/quickfix"
)

// store keeps a session's most recent outgoing messages for resending; older ones are gap-filled.
// It also tracks the last exchange reply that it has handled, so later ones can be requested at
// logon.
type store struct {
	mu        sync.Mutex
	created   time.Time
	out, in   int
	keep      int
	messages  map[int][]byte
	first     int    // no message below this number is kept
	handled   uint64 // number of the last exchange reply that was stored or skipped
	nextReply uint64 // exchange reply number of the next message; 0 if the FIX engine created it
	day       uint64
	file      *sessionFile // nil if the session is not persisted
}

var _ quickfix.MessageStore = (*store)(nil)

func newStore(keep int, created time.Time) *store {
	return &store{created: created, out: 1, in: 1, keep: keep, messages: map[int][]byte{}, first: 1}
}

// change calls f under the lock and persists the counters.
func (s *store) change(f func()) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
	return s.persist(change{})
}

func (s *store) NextSenderMsgSeqNum() int { s.mu.Lock(); defer s.mu.Unlock(); return s.out }
func (s *store) NextTargetMsgSeqNum() int { s.mu.Lock(); defer s.mu.Unlock(); return s.in }

func (s *store) IncrNextSenderMsgSeqNum() error { return s.record(0, nil, 1) }
func (s *store) IncrNextTargetMsgSeqNum() error { return s.change(func() { s.in++ }) }

func (s *store) SetNextSenderMsgSeqNum(n int) error { return s.change(func() { s.out = n }) }
func (s *store) SetNextTargetMsgSeqNum(n int) error { return s.change(func() { s.in = n }) }

func (s *store) CreationTime() time.Time     { return s.created }
func (s *store) SetCreationTime(t time.Time) { s.created = t }

// setLastReply records that the exchange's replies up to this number have been handled.
func (s *store) setLastReply(reply uint64) error { return s.change(func() { s.handled = reply }) }

// lastReply returns the number of the last exchange reply that was handled.
func (s *store) lastReply() uint64 { s.mu.Lock(); defer s.mu.Unlock(); return s.handled }

// setNextReply records which exchange reply the next stored message carries.
func (s *store) setNextReply(reply uint64) { s.mu.Lock(); defer s.mu.Unlock(); s.nextReply = reply }

// SaveMessage stores a message, evicting the oldest if the store is full.
func (s *store) SaveMessage(seq int, msg []byte) error { return s.record(seq, msg, 0) }

// SaveMessageAndIncrNextSenderMsgSeqNum implements quickfix.MessageStore.
func (s *store) SaveMessageAndIncrNextSenderMsgSeqNum(seq int, msg []byte) error {
	return s.record(seq, msg, 1)
}

// record persists an optional message, the sequence counter and the reply number in one record.
func (s *store) record(seq int, msg []byte, sent int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if msg != nil {
		s.save(seq, msg)
	}
	s.out += sent
	if s.nextReply > 0 {
		s.handled, s.nextReply = s.nextReply, 0
	}
	return s.persist(change{Seq: seq, Message: msg})
}

func (s *store) save(seq int, msg []byte) {
	s.messages[seq] = msg
	for ; len(s.messages) > s.keep && s.first <= seq; s.first++ {
		delete(s.messages, s.first)
	}
}

// GetMessages returns the stored messages in an inclusive range.
func (s *store) GetMessages(from, to int) ([][]byte, error) {
	var out [][]byte
	s.mu.Lock()
	defer s.mu.Unlock()
	for seq := max(from, s.first); seq <= min(to, s.out-1); seq++ {
		if m, ok := s.messages[seq]; ok {
			out = append(out, m)
		}
	}
	return out, nil
}

// IterateMessages calls f for each stored message in an inclusive range.
func (s *store) IterateMessages(from, to int, f func([]byte) error) error {
	all, _ := s.GetMessages(from, to)
	for _, m := range all {
		if err := f(m); err != nil {
			return err
		}
	}
	return nil
}

// Refresh does nothing.
func (s *store) Refresh() error { return nil }

// Reset discards the messages and restarts both sequence numbers at 1. It keeps the number of the
// last exchange reply.
func (s *store) Reset() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forget()
	return s.persist(change{Reset: true})
}

func (s *store) forget() {
	s.out, s.in, s.first = 1, 1, 1
	clear(s.messages)
}

// Close does nothing, because the session outlives the FIX engine.
func (s *store) Close() error { return nil }
