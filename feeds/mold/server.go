package mold

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
)

// Limits holds the memory and rate limits of a Server.
type Limits struct {
	Messages int // recent messages kept for retransmission
	Packet   int // maximum response size in bytes
	Rate     int // requests per second per client
	Burst    int // requests that a client may make at once
	Clients  int // clients tracked at a time
}

// DefaultLimits returns limits of one million messages, 1,400-byte responses and 256 clients, each
// allowed 100 requests per second with bursts of 200.
func DefaultLimits() Limits {
	return Limits{Messages: 1_000_000, Packet: 1400, Rate: 100, Burst: 200, Clients: 256}
}

// Validate returns an error that lists every invalid limit and its allowed range.
func (l Limits) Validate() error {
	var errs []error
	for _, c := range []struct {
		name     string
		v        int
		low, top int
	}{
		{"messages", l.Messages, 1, 1 << 30},
		{"packet", l.Packet, 64, maxPayload},
		{"rate", l.Rate, 1, 1_000_000},
		{"burst", l.Burst, 1, 1_000_000},
		{"clients", l.Clients, 1, 65_536},
	} {
		if c.v < c.low || c.v > c.top {
			errs = append(errs, fmt.Errorf("mold: %s = %d, want %d to %d", c.name, c.v, c.low, c.top))
		}
	}
	return errors.Join(errs...)
}

// Verdict is the outcome of a retransmission request. The zero value is invalid.
type Verdict uint8

// The outcomes of a request. Only Answered produces a response; the protocol has no error replies.
const (
	Answered     Verdict = iota + 1
	Garbled              // not a valid request
	OtherSession         // the request is for a different session
	OverBudget           // rate limit exceeded, or too many clients
	Gone                 // the first requested message is no longer stored
	Ahead                // the first requested message has not been sent yet
)

var verdictNames = [...]string{"", "answered", "garbled", "other_session", "over_budget", "gone", "ahead"}

// String returns the name in lower case, such as "over_budget".
func (v Verdict) String() string {
	if int(v) >= len(verdictNames) {
		return ""
	}
	return verdictNames[v]
}

// Server stores the recent messages of one session and answers retransmission requests. It does no
// I/O and is not safe for concurrent use.
type Server struct {
	session Session
	limits  Limits
	ring    ring
	clients *Budgets
	counts  [len(verdictNames)]uint64
}

// NewServer returns a retransmission server whose first message will have the given sequence
// number. It returns an error if that number or the limits are invalid.
func NewServer(session Session, first uint64, l Limits) (*Server, error) {
	if err := l.Validate(); err != nil {
		return nil, err
	}
	if first == 0 || first > lastSeq {
		return nil, fmt.Errorf("%w: first sequence number = %d, want 1 to %d", ErrExhausted, first, uint64(lastSeq))
	}
	return &Server{session: session, limits: l, ring: newRing(l.Messages, first), clients: NewBudgets(l.Rate, l.Burst, l.Clients)}, nil
}

// Add stores msg with the next sequence number. Call it with the same messages, in the same order,
// as Packer.Add. On ErrTooLong or ErrExhausted the Server is unchanged.
func (s *Server) Add(msg []byte) error {
	if len(msg) > maxMessage || HeaderSize+lengthSize+len(msg) > s.limits.Packet {
		return fmt.Errorf("%w: %d bytes, want at most %d", ErrTooLong, len(msg), s.limits.Packet-HeaderSize-lengthSize)
	}
	if s.ring.next > lastSeq {
		return ErrExhausted
	}
	s.ring.put(msg)
	return nil
}

// Range returns the oldest stored sequence number and the next one to be assigned.
func (s *Server) Range() (oldest, next uint64) { return s.ring.oldest(), s.ring.next }

// Count returns the number of requests with outcome v.
func (s *Server) Count(v Verdict) uint64 {
	if int(v) >= len(s.counts) {
		return 0
	}
	return s.counts[v]
}

// Answer handles the request d, received at monotonic time now. If the Verdict is Answered, it
// returns one packet, appended to buf[:0], with as many of the requested messages as exist and fit.
func (s *Server) Answer(now int64, from netip.AddrPort, d, buf []byte) (answer []byte, v Verdict) {
	answer, v = s.answer(now, from, d, buf)
	s.counts[v]++
	return answer, v
}

func (s *Server) answer(now int64, from netip.AddrPort, d, buf []byte) ([]byte, Verdict) {
	r, ok := ParseRequest(d)
	switch {
	case !s.clients.Spend(now, from): // invalid requests count against the limit too
		return nil, OverBudget
	case !ok:
		return nil, Garbled
	case r.Session != s.session && r.Session.String() != s.session.String():
		return nil, OtherSession
	case r.First < s.ring.oldest():
		return nil, Gone
	case r.First >= s.ring.next:
		return nil, Ahead
	}
	var head [HeaderSize]byte
	b := append(buf[:0], head[:]...)
	n := 0
	last := s.ring.next - r.First // number of messages available
	for uint64(n) < min(uint64(r.Count), last) {
		msg := s.ring.at(r.First + uint64(n))
		if len(b)+lengthSize+len(msg) > s.limits.Packet {
			break
		}
		b = binary.BigEndian.AppendUint16(b, uint16(len(msg)))
		b = append(b, msg...)
		n++
	}
	putHeader(b, s.session, r.First, n)
	return b, Answered
}
