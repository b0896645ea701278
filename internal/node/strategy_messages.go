package node

import (
	"context"

	"github.com/failshut/failshut/internal/util/outside"
)

// Port returns the port of a strategy's latest run, or nil if there is none.
func (n *Node) Port(strategy string) *outside.Port { return n.strategies.Port(strategy) }

// Deliver passes a message to a strategy on this node, without blocking. Unless it returns an
// error, done is called exactly once with the outcome. done must not block, and may be nil. Errors
// match those of package outside.
func (n *Node) Deliver(strategy string, m outside.Message, done func(outside.Reply, error)) error {
	_, err := n.Admit(strategy, m, done)
	return err
}

// Admit is like Deliver, and returns the admitted message so that the caller can withdraw it.
func (n *Node) Admit(strategy string, m outside.Message, done func(outside.Reply, error)) (*outside.Delivery, error) {
	return n.strategies.Admit(strategy, m, done)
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
