package strategypid

import (
	"errors"
	"fmt"
	"time"

	"github.com/failshut/failshut/internal/util/outside"
)

// The codes of this package's errors. Package outside has those of a strategy's.
const (
	CodeCertificate = "certificate" // the peer is not a program of this cluster
	CodeForbidden   = "forbidden"   // its certificate does not allow the message
	CodeUnreachable = "unreachable" // the message did not reach the node that runs the strategy
	CodeUnknown     = "unknown"     // the message may have been handled; outside.Code returns it too

	codeMalformed = "malformed"
	codeNoReply   = "reply_lost"
)

// Error says why a connection or a message failed.
type Error struct {
	Code  string `json:"code"` // from a small set, for metrics
	Cause string `json:"cause"`
}

func (e *Error) Error() string { return e.Cause }

func errorf(code, format string, args ...any) error {
	return &Error{code, fmt.Sprintf(format, args...)}
}

// ErrorOf classifies an error of this package or of package outside. It returns nil for nil.
func ErrorOf(err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok || err == nil {
		return e
	}
	code := outside.Code(err)
	if errors.Is(err, outside.ErrReply) {
		code = codeNoReply
	}
	return &Error{code, fmt.Sprintf("%.500s", err)}
}

// unhandled reports whether it is certain that no handler completed.
func (e *Error) unhandled() bool { return e.Code != CodeUnknown && e.Code != codeNoReply }

// logEvery is the shortest time between two log lines of one kind.
const logEvery = 10 * time.Second

type throttle struct {
	next    time.Time
	skipped int
}

// mayLog reports whether a line of the given kind is due, and how many were skipped before it.
func (s *Server) mayLog(kind string) (skipped int, due bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t, now := s.logged[kind], time.Now()
	if t != nil && now.Before(t.next) {
		t.skipped++
		return 0, false
	}
	if t != nil {
		skipped = t.skipped
	}
	s.logged[kind] = &throttle{next: now.Add(logEvery)}
	return skipped, true
}

// fail counts and logs err, and returns it for a reply.
func (s *Server) fail(p Peer, err error) *Error {
	e := ErrorOf(err)
	if skipped, due := s.mayLog(e.Code); due {
		s.cfg.Log.Warn("a connection or message from a protoactor program failed",
			"program", p.Program, "remote", p.Addr, "reason", e.Code, "err", e.Cause, "skipped", skipped)
	}
	s.cfg.Events.Failed(p, e)
	return e
}
