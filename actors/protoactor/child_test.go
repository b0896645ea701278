package protoactor_test

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"testing"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/actors/protoactor"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/supervision"
)

func (r *rig) child(receive actor.ReceiveFunc, opts ...actor.PropsOption) supervision.Child {
	return protoactor.Child(r.proto, "a", mailbox.One(2, mailbox.Reject), func() actor.Actor { return receive }, opts...)
}

// respondWithID answers "id" with the ID of the actor's current run.
func respondWithID(c actor.Context) {
	if c.Message() == "id" {
		c.Respond(c.Self().GetId())
	}
}

func TestChildIsRestartedByTheSupervisor(t *testing.T) {
	for name, crash := range map[string]func(actor.Context){
		"panic":  func(actor.Context) { panic("bug") },
		"stop":   func(c actor.Context) { c.Stop(c.Self()) },
		"goexit": func(actor.Context) { runtime.Goexit() },
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, true)
			var lifecycle []string
			shutDown, err := r.supervise(r.child(func(c actor.Context) {
				switch m := c.Message().(type) {
				case *actor.Started, *actor.Restarting, *actor.Stopping, *actor.Stopped:
					lifecycle = append(lifecycle, fmt.Sprintf("%T", m)[len("*actor."):])
				case int:
					crash(c)
				}
				respondWithID(c)
			}))
			must(t, err)
			pid := r.proto.NewLocalPID("a")
			watcher := r.watch(pid, false)
			r.proto.Root.Send(pid, 1)
			queued, refused := r.request(pid, "queued"), r.request(pid, "refused")
			r.settle()
			r.expectFailure(queued)
			r.expectFailure(refused)
			r.expectDead("refused", "queued")
			next(t, watcher)

			id := r.request(pid, "id")
			r.settle()
			r.expectReply(id, "a#2")
			shutDown()
			want := []string{"Started", "Stopping", "Stopped", "Started", "Stopping", "Stopped"}
			if name == "goexit" {
				want = slices.Delete(want, 1, 3)
			}
			if !slices.Equal(lifecycle, want) {
				t.Errorf("lifecycle = %v, want %v", lifecycle, want)
			}
			r.expectUnregistered("a", "a#1", "a#1#parent", "a#2", "a#2#parent")
		})
	}
}

func (r *rig) expectUnregistered(ids ...string) {
	r.Helper()
	for _, id := range ids {
		if _, found := r.proto.ProcessRegistry.GetLocal(id); found {
			r.Errorf("%s is still registered", id)
		}
	}
}

func TestTransientChildIsRestartedOnlyAfterAFailure(t *testing.T) {
	r := newRig(t, true)
	child := r.child(func(c actor.Context) {
		if c.Message() == "crash" {
			panic("bug")
		}
		respondWithID(c)
	})
	child.Restart = supervision.Transient
	_, err := r.supervise(child)
	must(t, err)
	pid := r.proto.NewLocalPID("a")
	r.proto.Root.Send(pid, "crash")
	r.settle()
	id, stopped := r.request(pid, "id"), r.proto.Root.PoisonFuture(pid)
	r.settle()
	r.expectReply(id, "a#2")
	must(t, stopped.Wait())
	r.expectFailure(r.request(pid, "id"))
}

func TestChildThatPanicsWhileStartingFailsTheStart(t *testing.T) {
	r := newRig(t, true)
	for _, child := range []supervision.Child{
		r.child(func(actor.Context) { panic("every message, including Stopping") }),
		protoactor.Child(r.proto, "a", mailbox.One(1, mailbox.Reject), func() actor.Actor { panic("producer") }),
		protoactor.Child(r.proto, "a", mailbox.Config{}, func() actor.Actor { return &counter{} }),
		protoactor.Child(r.proto, "a", mailbox.One(1, mailbox.Reject), nil),
	} {
		r := &rig{T: t, proto: r.proto, sys: newRig(t, true).sys}
		if _, err := r.supervise(child); err == nil {
			t.Fatal("the tree started")
		}
		r.expectUnregistered("a", "a#1", "a#1#parent")
	}
}

// escalate is a protoactor strategy that passes a child's failure upwards.
type escalate struct{}

func (escalate) HandleFailure(_ *actor.ActorSystem, s actor.Supervisor, _ *actor.PID, _ *actor.RestartStatistics, reason, message any) {
	s.EscalateFailure(reason, message)
}

func TestChildEscalatesFromAndWaitsForItsOwnChildren(t *testing.T) {
	r := newRig(t, false)
	started, stopped := make(chan *actor.PID, 2), make(chan struct{}, 2)
	worker := actor.PropsFromFunc(func(c actor.Context) {
		switch c.Message().(type) {
		case *actor.Stopped:
			stopped <- struct{}{}
		case string:
			panic("bug")
		}
	})
	shutDown, err := r.supervise(r.child(func(c actor.Context) {
		if _, ok := c.Message().(*actor.Started); ok {
			started <- c.Spawn(worker)
		}
	}, actor.WithSupervisor(escalate{})))
	must(t, err)
	r.proto.Root.Send(next(t, started), "crash")
	next(t, started)
	if len(stopped) != 1 {
		t.Errorf("%d workers had stopped at the restart, want 1", len(stopped))
	}
	shutDown()
	if len(stopped) != 2 {
		t.Errorf("%d workers had stopped after the shutdown, want 2", len(stopped))
	}
}

func TestHungChildIsReplaced(t *testing.T) {
	r := newRig(t, false)
	started, hung, release, stopped := make(chan struct{}, 2), make(chan struct{}), make(chan struct{}), make(chan struct{}, 2)
	_, err := r.supervise(r.child(func(c actor.Context) {
		switch c.Message().(type) {
		case *actor.Started:
			started <- struct{}{}
		case *actor.Stopped:
			stopped <- struct{}{}
		case int:
			close(hung)
			<-release
		}
		respondWithID(c)
	}))
	must(t, err)
	pid := r.proto.NewLocalPID("a")
	watcher := r.watch(pid, false)
	next(t, started)
	r.proto.Root.Send(pid, 1)
	next(t, hung)
	queued := r.request(pid, "id")
	must(t, r.sys.Hang(actors.Name("a"), 1)) // what the watchdog does
	r.expectFailure(queued)
	next(t, watcher)
	next(t, started)
	r.expectReply(r.request(pid, "id"), "a#2")
	close(release)
	next(t, stopped)
	r.expectReply(r.request(pid, "id"), "a#2")
}

func TestWatchQueuedBehindStopGetsTerminated(t *testing.T) {
	r := newRig(t, true)
	var self *actor.PID
	_, err := r.supervise(r.child(func(c actor.Context) { self = c.Self() }))
	must(t, err)
	r.proto.Root.Stop(self)
	watcher := r.watch(self, false)
	r.settle()
	if len(watcher) == 0 {
		t.Fatal("the watcher did not get Terminated")
	}
}

func TestStopDoesNotOvertakeStarted(t *testing.T) {
	r := newRig(t, true)
	var lifecycle []string
	stopOnce := sync.OnceFunc(func() { r.proto.Root.Stop(r.proto.NewLocalPID("a")) })
	// The producer runs after the PID is registered and before Started is posted.
	_, _ = r.supervise(protoactor.Child(r.proto, "a", mailbox.One(1, mailbox.Reject), func() actor.Actor {
		stopOnce()
		return actor.ReceiveFunc(func(c actor.Context) { lifecycle = append(lifecycle, fmt.Sprintf("%T", c.Message())) })
	}))
	r.settle()
	want := []string{"*actor.Started", "*actor.Stopping", "*actor.Stopped"}
	if got := lifecycle[:min(len(lifecycle), len(want))]; !slices.Equal(got, want) {
		t.Errorf("lifecycle = %v, want %v", got, want)
	}
}

func TestChildAbandonedWhileStoppingLosesItsPID(t *testing.T) {
	r := newRig(t, false)
	hung, release := make(chan struct{}), make(chan struct{})
	defer close(release)
	child := r.child(func(c actor.Context) {
		if _, ok := c.Message().(*actor.Stopping); ok {
			close(hung)
			<-release
		}
	})
	child.StartTimeout, child.Shutdown = longTimeout, longTimeout
	tree, err := supervision.Start(r.Context(), r.sys, supervision.DefaultSpec("app", child), supervision.Options{})
	must(t, err)
	watcher := r.watch(r.proto.NewLocalPID("a"), false)
	tree.Shutdown()
	next(t, hung)
	must(t, r.sys.Hang(actors.Name("a"), 1)) // what the watchdog does
	next(t, tree.Done())
	next(t, watcher)
	r.expectUnregistered("a")
}

func TestChildHandlesItsQueueBeforeItStopsUnlessDrainIsCleared(t *testing.T) {
	for _, drain := range []bool{true, false} {
		r := newRig(t, false)
		begun, release := make(chan struct{}), make(chan struct{})
		var handled []string
		child := r.child(func(c actor.Context) {
			switch m := c.Message().(type) {
			case int:
				close(begun)
				<-release
			case string:
				handled = append(handled, m)
			}
		})
		child.Drain = child.Drain && drain
		start := child.Start
		child.Start = func(ctx context.Context, sc *supervision.StartContext) error {
			sc.Run(func(ctx context.Context, _ actors.Outside) error {
				<-ctx.Done()
				close(release)
				return nil
			})
			return start(ctx, sc)
		}
		shutDown, err := r.supervise(child)
		must(t, err)
		pid := r.proto.NewLocalPID("a")
		r.proto.Root.Send(pid, 1)
		next(t, begun)
		r.proto.Root.Send(pid, "first")
		r.proto.Root.Send(pid, "second")
		shutDown()
		want := []string{"first", "second"}
		if !drain {
			want = nil
			r.expectDead("first", "second")
		}
		if !slices.Equal(handled, want) {
			t.Errorf("with Drain %t, it handled %q, want %q", drain, handled, want)
		}
	}
}
