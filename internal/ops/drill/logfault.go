package drill

import (
	"context"
	"errors"
	"io"
	"log/slog"

	"github.com/failshut/failshut/internal/ops/harness"
	"github.com/failshut/failshut/internal/util/logqueue"
)

// This file implements the fault block-log. It does not replace other faults, so that they can strike
// while the log is blocked.

const injectBlockLog = "block-log"

// blockingLog is a node's stderr. Its writes block during the fault.
type blockingLog struct {
	io.Writer
	faults *strategyFaults
}

// Write implements io.Writer.
func (l blockingLog) Write(line []byte) (int, error) {
	for l.faults.logBlocked.Load() {
		_ = harness.Pause(context.Background(), pollInterval) // like a system call, it cannot be cancelled
	}
	return l.Writer.Write(line)
}

// blockLog begins the fault with the given ID, or ends it if that is empty. It overfills the log's
// queue, as a node would in a longer outage.
func (s *strategyFaults) blockLog(id string, nodeLog *slog.Logger) {
	s.logBlocked.Store(id != "")
	if id == "" {
		return
	}
	s.log.Warn(firedMessage(id), "event", "drill")
	for range logqueue.MaxLines + 100 {
		nodeLog.Info("filler")
	}
}

// blockLogs tells the running nodes to begin or end the fault.
func (r *runner) blockLogs(id string) (err error) {
	for _, n := range r.bed.nodes {
		if !n.killed {
			err = errors.Join(err, n.send(&strategyFault{Log: &id}))
		}
	}
	return err
}
