package node

import (
	"log/slog"
	"sync/atomic"

	"github.com/failshut/failshut/supervision"
)

// Causes of a shutdown.
const (
	stopNone uint32 = iota
	stopRequested
	stopFailed
	stopToReload
)

// stopper records whether the node is shutting down, and why. It is safe for concurrent use.
type stopper struct {
	log  *slog.Logger
	tree func() *supervision.Tree // nil before the start

	cause  atomic.Uint32 // the first one
	paused atomic.Bool
}

func newStopper(log *slog.Logger, tree func() *supervision.Tree) *stopper {
	return &stopper{log: log, tree: tree}
}

// begin records the cause of a shutdown. It returns false if a shutdown had already begun.
func (s *stopper) begin(cause uint32) bool { return s.cause.CompareAndSwap(stopNone, cause) }

// stopping reports whether a shutdown has begun.
func (s *stopper) stopping() bool { return s.cause.Load() != stopNone }

// unrequested reports whether the node began the shutdown by itself.
func (s *stopper) unrequested() bool {
	cause := s.cause.Load()
	return cause == stopFailed || cause == stopToReload
}

// pausing reports whether the shutdown waits for the last orders of the strategies.
func (s *stopper) pausing() bool { return s.paused.Load() }

func (s *stopper) endPause() { s.paused.Store(false) }

// request records a requested shutdown. Only the first one may pause.
func (s *stopper) request(pause bool) {
	s.paused.Store(pause && !s.stopping())
	s.begin(stopRequested)
}

// giveUp records a shutdown after a failure. It returns false if a shutdown had already begun.
func (s *stopper) giveUp() bool { return s.begin(stopFailed) }

// reload records a shutdown that a new start will follow. It returns false if a shutdown had already
// begun.
func (s *stopper) reload() bool {
	if s.stopping() {
		return false
	}
	s.paused.Store(true)
	return s.begin(stopToReload)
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
