package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/supervision"
)

// look is how often a phase looks whether what it waits for has come.
const look = 5 * time.Millisecond

// phases are the steps of an orderly stop, while sessions still live: shut, cancel, confirm.
func (n *Node) phases() []supervision.Phase {
	p := n.plan.Supervision.Phases
	return []supervision.Phase{
		{Name: "trip", Timeout: p.Trip, Run: n.shut},
		{Name: "cancel_all", Timeout: p.CancelAll, Run: n.cancelAll},
		{Name: "confirm", Timeout: p.Confirm, Run: n.confirm},
	}
}

// shut closes the gates. An orderly stop leaves no latch behind; a tree that gave up does, for whoever starts the node again
// must look first.
func (n *Node) shut(ctx context.Context) error {
	if !n.stopping.Swap(true) {
		n.tripOwn("supervision", "the tree gave up")
	}
	n.tellRisk(risk.Stop{})
	return n.until(ctx, func() bool {
		for _, a := range n.working() {
			if mode, _ := n.Desk.Mode(a.plan.Account, n.Now()); mode != risk.Closed {
				return false
			}
		}
		return true
	})
}

func (n *Node) cancelAll(context.Context) error {
	var errs []error
	for _, a := range n.working() {
		if err := a.Tell(orders.CancelAll{Why: "shutdown"}); err != nil {
			errs = append(errs, fmt.Errorf("account %s: %w", a.plan.Account, err))
		}
	}
	return errors.Join(errs...)
}

// confirm waits for each order's own report. What is left is named.
func (n *Node) confirm(ctx context.Context) error {
	since := n.Now().Mono
	err := n.until(ctx, func() bool { return len(n.open(since)) == 0 })
	if left := n.open(since); len(left) > 0 {
		return fmt.Errorf("orders are left: %s", strings.Join(left, ", "))
	}
	return err
}

// open names the accounts that have orders which are not closed, or have not looked since.
func (n *Node) open(since int64) []string {
	var out []string
	for _, a := range n.working() {
		s := a.Status()
		if s.At.Mono < since || s.Live > 0 || s.Unknown > 0 || s.Waiting > 0 {
			out = append(out, string(a.plan.Account))
		}
	}
	return out
}

// until waits for a condition as a phase may: in the system's own time.
func (n *Node) until(ctx context.Context, ok func() bool) error {
	out, in := supervision.OutsideOf(ctx)
	if !in {
		return errors.New("not in a phase")
	}
	for !ok() {
		if err := out.Until(ctx, out.Now().Add(look)); err != nil {
			return err
		}
	}
	return nil
}
