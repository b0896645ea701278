package fix

import (
	"errors"
	"net"
	"os"
	"sync"
	"syscall"
)

// socket is a connection whose Write never blocks once unblock has been called. It keeps what the
// kernel does not accept at once in a backlog, which flush writes. Writers bound the backlog by
// waiting until it is empty. A socket lies below TLS, which cannot resume a partial write.
type socket struct {
	net.Conn

	mu      sync.Mutex
	raw     syscall.RawConn // nil while writes block
	behind  func()          // requests a flush
	backlog []byte
	failed  error // the first write error, which flush returns

	try    func(fd uintptr) bool // writes unsent once; built once to avoid an allocation
	unsent []byte
}

// unblock makes later writes return at once. behind is called whenever one needs a flush.
func (s *socket) unblock(conn syscall.Conn, behind func()) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.behind = behind
	s.try = func(fd uintptr) bool {
		n, err := syscall.Write(int(fd), s.unsent)
		s.unsent = s.unsent[max(n, 0):]
		if err != nil && !errors.Is(err, syscall.EAGAIN) && !errors.Is(err, syscall.EINTR) {
			s.failed = &net.OpError{Op: "write", Net: "tcp", Source: s.LocalAddr(), Addr: s.RemoteAddr(), Err: os.NewSyscallError("write", err)}
		}
		return true
	}
	s.raw, err = conn.SyscallConn()
	return err
}

// Write implements io.Writer.
func (s *socket) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.raw == nil {
		return s.Conn.Write(b)
	}
	s.unsent = b
	if len(s.backlog) == 0 && len(b) > 0 {
		if err := s.raw.Write(s.try); err != nil {
			s.failed = err
		}
	}
	if len(s.unsent) > 0 {
		s.backlog = append(s.backlog, s.unsent...)
		s.behind()
	}
	s.unsent = nil
	return len(b), nil
}

// drained reports whether the kernel has accepted everything written so far.
func (s *socket) drained() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.backlog) == 0
}

// flush writes the backlog, and blocks until the write deadline at most. Only one goroutine may call
// it, and not again after an error.
func (s *socket) flush() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.backlog) > 0 && s.failed == nil {
		b := s.backlog // Write only appends while the backlog is not empty
		s.mu.Unlock()
		n, err := s.Conn.Write(b)
		s.mu.Lock()
		s.backlog, s.failed = s.backlog[n:], err
	}
	return s.failed
}
