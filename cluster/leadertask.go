package cluster

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
)

// leaderTask runs Config.Duty for one term at a time. It is driven only by Node.Run.
type leaderTask struct {
	work  func(ctx context.Context, term uint64) error
	spawn func(func())
	next  uint64             // term to start next, or 0
	stop  context.CancelFunc // cancels the running task; nil if there is none
	ended chan error
}

// onLeadership cancels or starts the task. If several terms begin while the previous task is still
// stopping, only the latest gets a task.
func (d *leaderTask) onLeadership(ctx context.Context, l Leadership) {
	d.next = 0
	if l.Leading {
		d.next = l.Term
	}
	if d.stop != nil {
		d.stop()
		return
	}
	d.begin(ctx)
}

func (d *leaderTask) begin(ctx context.Context) {
	if d.work == nil || d.next == 0 {
		return
	}
	term := d.next
	d.next = 0
	ctx, d.stop = context.WithCancel(ctx)
	d.spawn(func() { d.ended <- d.do(ctx, term) })
}

// do runs the task for one term. It ignores an error returned after ctx is cancelled.
func (d *leaderTask) do(ctx context.Context, term uint64) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%w: panic while leading Raft term %d: %v\n%s", ErrDuty, term, r, debug.Stack())
		}
	}()
	if err := d.work(ctx, term); err != nil && ctx.Err() == nil {
		return fmt.Errorf("%w: term %d: %w", ErrDuty, term, err)
	}
	return nil
}

// onExit must be called after receiving from d.ended. It starts the next term's task, if any.
func (d *leaderTask) onExit(ctx context.Context) {
	d.stop()
	d.stop = nil
	d.begin(ctx)
}

// end cancels the running task and waits for it.
func (d *leaderTask) end() error {
	if d.stop == nil {
		return nil
	}
	d.stop()
	d.stop = nil
	return <-d.ended
}

// serve runs Config.Duty once the state machine has caught up with term.
func (n *Node) serve(ctx context.Context, term uint64) error {
	if err := n.awaitTerm(ctx, term); err != nil {
		return err
	}
	return n.cfg.Duty(ctx, term)
}

// awaitTerm waits until an entry of term, and so every earlier entry, has been applied locally.
// Winning the election does not guarantee that.
func (n *Node) awaitTerm(ctx context.Context, term uint64) error {
	for ctx.Err() == nil {
		index, err := n.barrier(ctx)
		if err != nil { // Retry: after a full queue or a failed transfer, this node may still be the leader.
			pause(ctx, n.cfg.Tuning.Commit)
			continue
		}
		entry, err := n.store.term(index)
		if err != nil {
			return err
		}
		if entry == term {
			return nil
		}
		<-ctx.Done() // The node has won a later term, so Run is about to cancel ctx.
	}
	return errors.Join(ErrNotAppended, ctx.Err())
}
