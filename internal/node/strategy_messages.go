package node

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/failshut/failshut/internal/util/outside"
	"github.com/failshut/failshut/supervision"
)

// runPort is the port of one run of a strategy.
type runPort struct {
	outside.Port
	epoch uint64
	shell atomic.Value // a dataHolder, once the run has its actor
}

// openPort returns the port for a run that is starting.
func (s *hostedStrategy) openPort(epoch uint64) *runPort {
	p := &runPort{epoch: epoch}
	if old := s.port.Swap(p); old != nil {
		old.Close("restart")
	}
	return p
}

// closePort tells the senders of a run that has ended what became of their messages.
func (s *hostedStrategy) closePort(e supervision.End) {
	p := s.port.Load()
	if p == nil || p.epoch != e.Epoch {
		return
	}
	why := string(e.Reason)
	if e.Err != nil {
		why = fmt.Sprintf("%s: %.500s", why, e.Err.Error())
	}
	p.Close(why)
}

// Port returns the port of a strategy's latest run, or nil if there is none.
func (n *Node) Port(strategy string) *outside.Port {
	if s := n.strategies.named(strategy); s != nil {
		if latest := s.port.Load(); latest != nil {
			return &latest.Port
		}
	}
	return nil
}

// Deliver passes a message to a strategy on this node, without blocking. Unless it returns an
// error, done is called exactly once with the outcome. done must not block, and may be nil. Errors
// match those of package outside.
func (n *Node) Deliver(strategy string, m outside.Message, done func(outside.Reply, error)) error {
	_, err := n.Admit(strategy, m, done)
	return err
}

// Admit is like Deliver, and returns the admitted message so that the caller can withdraw it.
func (n *Node) Admit(strategy string, m outside.Message, done func(outside.Reply, error)) (*outside.Delivery, error) {
	if n.strategies.named(strategy) == nil {
		return nil, fmt.Errorf("%w %.100q on node %s", outside.ErrUnknownStrategy, strategy, n.plan.Node)
	}
	return n.Port(strategy).Deliver(m, done)
}

// Send is like Deliver, but waits for the outcome. When ctx ends, a message that is still queued is
// withdrawn, so that the strategy cannot act on it later.
func (n *Node) Send(ctx context.Context, strategy string, m outside.Message) (outside.Reply, error) {
	type outcome struct {
		reply outside.Reply
		err   error
	}
	done := make(chan outcome, 1)
	d, err := n.Admit(strategy, m, func(r outside.Reply, err error) { done <- outcome{r, err} })
	if err != nil {
		return outside.Reply{}, err
	}
	select {
	case o := <-done:
		return o.reply, o.err
	case <-ctx.Done():
		d.Withdraw()
	}
	select {
	case o := <-done:
		return o.reply, o.err
	default:
		return outside.Reply{}, outside.ErrTimeout
	}
}
