package strategytest

import (
	"context"
	"path"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/children"
	"github.com/failshut/failshut/supervision"
)

// aroundChild implements Trial.Child. It counts each child's messages across restarts, and injects
// the crash if it is for a child.
func (b *injector) aroundChild(sys *actors.System, name actors.Name, handle func() error) error {
	child := path.Base(string(name))
	if b.children == nil {
		b.children = map[string]int{}
	}
	b.children[child]++
	k := b.children[child]
	fires := func(at point) bool {
		here := !b.fired && b.at == crashPoint{k: k, point: at, child: child}
		b.fired = b.fired || here
		return here
	}
	if fires(before) {
		panic(errCrash)
	}
	if fires(hang) {
		if err := sys.Hang(name, 0); err != nil {
			return err
		}
	}
	if err := handle(); err != nil {
		return err
	}
	if fires(after) {
		panic(errCrash)
	}
	return nil
}

// supervise starts a tree for the strategy's children. It stops when the strategy exits.
func (h *Handler) supervise() *children.Host {
	host := &children.Host{}
	parent := supervision.DefaultChild("strategy", func(_ context.Context, b *supervision.StartContext) error {
		host.Parent = b
		return nil
	})
	var err error
	h.tree, err = supervision.Start(context.Background(), h.sys, supervision.DefaultSpec("handle", parent), supervision.Options{
		Events: supervision.Events{Ended: func(e supervision.End) {
			if e.Reason.Abnormal() {
				h.t.Logf("strategytest: %s exited: %s: %v\n%s", e.Path, e.Reason, e.Err, e.Stack)
			}
		}},
	})
	h.must(err)
	return host
}
