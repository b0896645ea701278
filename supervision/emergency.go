package supervision

import (
	"context"
	"slices"
	"time"

	"github.com/failshut/failshut/actors"
)

// emergencyShutdown stops a tree whose tree actor has failed. It runs all shutdown phases under one
// combined timeout, fences every child and finishes with CodeTripped.
func (t *Tree) emergencyShutdown(cause *failure) {
	r := Result{Code: CodeTripped, Reason: Crashed, Err: cause.asError()}
	l, err := t.sys.Begin(actors.StartOptions{Name: t.life.Name() + "!"})
	if err != nil { // The actor system is stopping and will stop or fence the children itself.
		t.detach(r)
		return
	}
	limit := time.Duration(0)
	for _, p := range t.o.Phases {
		limit += min(p.Timeout, time.Minute)
	}
	end := func() {
		t.fenceAll(r)
		l.End(false)
	}
	err = l.Run("phases", func(ctx context.Context, out actors.Outside) error {
		defer end()
		for _, p := range t.o.Phases {
			if err := p.run(ctx, out); err != nil {
				t.log().Error("shutdown phase failed", "phase", p.Name, "err", err)
			}
		}
		return nil
	})
	if err == nil {
		err = l.Run("limit", func(ctx context.Context, out actors.Outside) error {
			defer end()
			return out.Until(ctx, out.Now().Add(limit))
		})
	}
	if err != nil {
		end()
	}
}

// fenceAll fences all children in reverse start order and publishes the tree's Result.
func (t *Tree) fenceAll(r Result) {
	t.once.Do(func() {
		left := t.actor.inOrder()
		slices.Reverse(left)
		for _, in := range left {
			in.b.close()
			in.b.life.Kill()
		}
		for _, in := range left {
			r.Unstopped = append(r.Unstopped, in.id)
			in.b.life.End(false)
		}
		t.actor.notifyAllExited(Crashed)
		t.done <- r
		close(t.gone)
	})
}

// detach publishes the tree's Result and leaves the running children for the actor system to stop.
func (t *Tree) detach(r Result) {
	t.actor.notifyAllExited(r.Reason)
	t.finish(r)
}
