package fix

import (
	"sync"
	"time"

	"github.com/quickfixgo/quickfix"
)

// store is a quickfix.MessageStore that keeps only the two sequence numbers, in memory. Messages
// are never resent, and the journal supplies the inbound number after a restart.
type store struct {
	created time.Time
	moved   func(in int)      // called when the inbound number changes
	left    func(next uint64) // called when the outbound number changes; may be nil

	mu      sync.Mutex
	out, in int
	top     int // the highest that out has been
}

var _ quickfix.MessageStore = (*store)(nil)

// Create returns s, because each initiator has only one session.
func (s *store) Create(quickfix.SessionID) (quickfix.MessageStore, error) { return s, nil }

// counters returns the next outbound and inbound sequence numbers.
func (s *store) counters() (out, in int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.out, s.in
}

// highest returns the highest outbound sequence number reached.
func (s *store) highest() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.top
}

// set overwrites both sequence numbers without calling the hooks.
func (s *store) set(out, in int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.out, s.in = out, in
}

// rewind sets the inbound number to 1 without calling the hooks. Unlike set, it is safe while orders
// are being sent.
func (s *store) rewind() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.in = 1
}

func (s *store) NextSenderMsgSeqNum() int { out, _ := s.counters(); return out }
func (s *store) NextTargetMsgSeqNum() int { _, in := s.counters(); return in }

func (s *store) IncrNextSenderMsgSeqNum() error { return s.change(func() { s.out++ }) }
func (s *store) IncrNextTargetMsgSeqNum() error { return s.change(func() { s.in++ }) }

func (s *store) SetNextSenderMsgSeqNum(n int) error { return s.change(func() { s.out = n }) }
func (s *store) SetNextTargetMsgSeqNum(n int) error { return s.change(func() { s.in = n }) }

func (s *store) change(f func()) error {
	s.mu.Lock()
	out, before := s.out, s.in
	f()
	s.top = max(s.top, s.out)
	next, in := s.out, s.in
	s.mu.Unlock()
	if in != before && s.moved != nil {
		s.moved(in)
	}
	if next != out && s.left != nil {
		s.left(uint64(next)) //nolint:gosec // it starts at 1 and grows
	}
	return nil
}

func (s *store) CreationTime() time.Time     { return s.created }
func (s *store) SetCreationTime(t time.Time) { s.created = t }

// SaveMessage discards the message.
func (s *store) SaveMessage(int, []byte) error { return nil }

// SaveMessageAndIncrNextSenderMsgSeqNum discards the message and increments the outbound number.
func (s *store) SaveMessageAndIncrNextSenderMsgSeqNum(int, []byte) error {
	return s.IncrNextSenderMsgSeqNum()
}

// GetMessages returns nothing, so quickfixgo sends a gap fill instead of resending old orders.
func (s *store) GetMessages(int, int) ([][]byte, error) { return nil, nil }

// IterateMessages yields nothing.
func (s *store) IterateMessages(int, int, func([]byte) error) error { return nil }

// Refresh does nothing.
func (s *store) Refresh() error { return nil }

// Reset sets both numbers to 1. quickfixgo calls it for a Logon with ResetSeqNumFlag.
func (s *store) Reset() error { s.set(1, 1); return nil }

// Close keeps the numbers for the next initiator.
func (s *store) Close() error { return nil }
