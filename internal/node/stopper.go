package node

import (
	"log/slog"
	"sync/atomic"

	"github.com/failshut/failshut/supervision"
)

// stopper records whether the node is shutting down, and why. It is safe for concurrent use.
type stopper struct {
	log  *slog.Logger
	tree func() *supervision.Tree // nil before the start

	begun, unrequested, paused atomic.Bool
}

func newStopper(log *slog.Logger, tree func() *supervision.Tree) *stopper {
	return &stopper{log: log, tree: tree}
}

// stopping reports whether a shutdown has begun.
func (s *stopper) stopping() bool { return s.begun.Load() }

// gaveUp reports whether a failure began the shutdown.
func (s *stopper) gaveUp() bool { return s.unrequested.Load() }

// pausing reports whether the shutdown waits for the last orders of the strategies.
func (s *stopper) pausing() bool { return s.paused.Load() }

func (s *stopper) endPause() { s.paused.Store(false) }

// request records a requested shutdown. Only the first one may pause.
func (s *stopper) request(pause bool) {
	s.paused.Store(pause && !s.stopping())
	s.begun.Store(true)
}

// giveUp records a shutdown after a failure. It returns false if a shutdown had already begun.
func (s *stopper) giveUp() bool {
	if s.stopping() {
		return false
	}
	s.unrequested.Store(true)
	s.begun.Store(true)
	return true
}

// StopForDisk begins a shutdown because the Raft log cannot be written. Nothing is in doubt, so it keeps the
// protective stops and activates no kill switch.
func (s *stopper) StopForDisk(cause error) {
	s.log.Error("stopping because the disk of the Raft log has failed", "event", "disk", "err", cause)
	s.giveUp()
	if t := s.tree(); t != nil {
		t.Shutdown()
	}
}
