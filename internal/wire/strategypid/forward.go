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

// forwardQueue holds the messages for one strategy.
type forwardQueue struct {
	waiting chan forwarded
	open    int // waiting or in progress; guarded by Server.mu
}

// forwarding reports whether a strategy has forwarded messages without an outcome. Newer ones must
// follow them, even if the strategy has moved to this node.
func (s *Server) forwarding(strategy string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	q := s.forwards[strategy]
	return q != nil && q.open > 0
}

// forward queues a message for another node. Each strategy has one queue and one call in progress,
// which keeps its messages in order and keeps a slow node from delaying other strategies.
func (s *Server) forward(strategy string, m outside.Message, done func(outside.Reply, error)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	q := s.forwards[strategy]
	if q == nil {
		q = &forwardQueue{waiting: make(chan forwarded, maxForwarded)}
		s.forwards[strategy] = q
		s.running.Go(func() { s.drain(strategy, q) })
	}
	select {
	case q.waiting <- forwarded{m, done, time.Now().Add(timeout)}:
		q.open++
		return nil
	default:
		return fmt.Errorf("%w: %d messages wait for the node that runs strategy %s", outside.ErrFull, maxForwarded, strategy)
	}
}

func (s *Server) drain(strategy string, q *forwardQueue) {
	for {
		select {
		case <-s.ctx.Done():
			return
		case f := <-q.waiting:
			reply, err := s.send(strategy, f)
			s.mu.Lock()
			q.open--
			s.mu.Unlock()
			f.done(reply, err)
		}
	}
}

// send forwards f, unless it has waited too long.
func (s *Server) send(strategy string, f forwarded) (outside.Reply, error) {
	if time.Now().After(f.deadline) {
		return outside.Reply{}, errorf(CodeUnreachable, "the message waited %s for the node that runs strategy %s", timeout, strategy)
	}
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	defer cancel()
	return s.cfg.Forward(ctx, strategy, f.message)
}
