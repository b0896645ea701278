package strategypid

import (
	"context"
	"fmt"
	"time"

	"github.com/failshut/failshut/internal/util/outside"
)

// maxForwarded limits the messages that wait for a strategy on another node.
const maxForwarded = 256

// forwarded is a message for a strategy on another node.
type forwarded struct {
	message  outside.Message
	done     func(outside.Reply, error)
	deadline time.Time
}

// forward queues a message for another node. Each strategy has one queue and one call in progress,
// which keeps its messages in order and keeps a slow node from delaying other strategies.
func (s *Server) forward(strategy string, m outside.Message, done func(outside.Reply, error)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.forwards[strategy] == nil {
		queue := make(chan forwarded, maxForwarded)
		s.forwards[strategy] = queue
		s.running.Go(func() { s.drain(strategy, queue) })
	}
	select {
	case s.forwards[strategy] <- forwarded{m, done, time.Now().Add(timeout)}:
		return nil
	default:
		return fmt.Errorf("%w: %d messages wait for the node that runs strategy %s", outside.ErrFull, maxForwarded, strategy)
	}
}

func (s *Server) drain(strategy string, queue <-chan forwarded) {
	for {
		select {
		case <-s.ctx.Done():
			return
		case f := <-queue:
			if time.Now().After(f.deadline) {
				f.done(outside.Reply{}, errorf(CodeUnreachable, "the message waited %s for the node that runs strategy %s", timeout, strategy))
				continue
			}
			ctx, cancel := context.WithTimeout(s.ctx, timeout)
			f.done(s.cfg.Forward(ctx, strategy, f.message))
			cancel()
		}
	}
}
