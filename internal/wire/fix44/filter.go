package fix44

import (
	"errors"
	"io"
	"slices"
)

// ErrGarbled is returned for a garbled message when Sift.Strict is set.
var ErrGarbled = errors.New("fix: garbled message")

// Sift is a FIX frame filter: a reader that passes on only well-formed messages. It is not safe for
// concurrent use.
type Sift struct {
	from  io.Reader
	space []byte // storage of buf
	buf   []byte // input that has not been consumed
	ready []byte // unread part of the current message
	after int    // bytes to drop from buf after the current message
	err   error

	Strict  bool   // fail on a garbled message instead of skipping it
	Garbled uint64 // number of garbled messages

	Heard     func(message []byte) // called before each message is passed on; must not retain it; may be nil
	Discarded func()               // called for each garbled message; may be nil
}

// NewSift returns a frame filter for the given reader.
func NewSift(from io.Reader) *Sift { return &Sift{from: from} }

// Read reads bytes of well-formed messages. It returns the underlying reader's errors, ErrTooLong,
// or ErrGarbled if Strict is set.
func (s *Sift) Read(b []byte) (int, error) {
	for len(s.ready) == 0 {
		if err := s.next(); err != nil {
			return 0, err
		}
	}
	n := copy(b, s.ready)
	s.ready = s.ready[n:]
	return n, nil
}

// next finds a message, or reads more.
func (s *Sift) next() error {
	s.buf, s.after = s.buf[s.after:], 0
	m, n, err := Frame(s.buf)
	switch {
	case err != nil:
		return err
	case n > 0:
		s.ready, s.after = m, n
		if m != nil && s.Heard != nil {
			s.Heard(m)
		}
		if m == nil && n >= len("8=FIX") {
			s.Garbled++
			if s.Discarded != nil {
				s.Discarded()
			}
			if s.Strict {
				return ErrGarbled
			}
		}
		return nil
	case s.err != nil:
		return s.err
	}
	const readSize = 4096
	have := len(s.buf)
	s.space = slices.Grow(append(s.space[:0], s.buf...), readSize)
	n, s.err = s.from.Read(s.space[have : have+readSize])
	s.buf = s.space[:have+n]
	return nil
}
