package protoactor

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/util/hostedbox"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/supervision"
)

// Child returns a supervised child that runs a protoactor actor. It has the settings of
// [supervision.DefaultChild], and is ready once the actor has handled Started. The actor's PID is
// system.NewLocalPID(path), where path is the child's path in the tree. That PID reaches each new
// run, whereas Context.Self identifies one run. With Drain, the supervisor stops the actor like
// protoactor's Poison, and otherwise like its Stop.
//
// A panic, or a failure that the actor escalates from its own children, stops the actor. The
// Failshut supervisor then decides whether to start a new one. Watchers get Terminated, and queued
// messages become dead letters.
//
// The actor runs on its own goroutine, where it may block for up to the child's Watchdog. Its
// mailbox is like that of [Mailbox], and [actors.System.Boxes] lists it under the child's path.
// Mailbox, dispatcher, guardian and spawn function options are ignored.
func Child(system *actor.ActorSystem, name string, box mailbox.Config, producer actor.Producer, opts ...actor.PropsOption) supervision.Child {
	child := supervision.DefaultChild(name, func(_ context.Context, sc *supervision.StartContext) error {
		if system == nil || producer == nil {
			return fmt.Errorf("%w: child %s requires an actor system and a producer", actors.ErrConfig, name)
		}
		q, err := newQueue(system, box)
		if err != nil {
			return err
		}
		h := &host{queue: q, sc: sc, props: actor.PropsFromProducer(producer, opts...)}
		if h.wakeups, err = actors.NewPipe[struct{}](sc.System(), 1); err != nil {
			return err
		}
		if h.exited, err = actors.NewPipe[struct{}](sc.System(), 1); err != nil {
			return err
		}
		q.wake = func() { _ = h.wakeups.Offer(struct{}{}) } // if it is full, a wake-up is pending
		h.props.Configure(actor.WithMailbox(func() actor.Mailbox { return q }))
		sc.Run(h.monitor) // first, so that run never starts without it
		sc.Run(h.run)
		return nil
	})
	child.Manual = true
	return child
}

// host runs one incarnation of a protoactor actor in a worker function, and acts as its parent.
type host struct {
	*queue
	sc      *supervision.StartContext
	props   *actor.Props
	wakeups *actors.Pipe[struct{}]

	begun  atomic.Bool             // set by run, or by monitor to keep run from starting
	public atomic.Pointer[process] // set once it is registered
	exited *actors.Pipe[struct{}]  // receives a value when run returns

	// Only the worker uses these fields, because the actor runs on its goroutine.
	draining, stopping, stopped bool
	failure                     error
}

func (h *host) run(ctx context.Context, out actors.Outside) error {
	if h.begun.Swap(true) {
		return nil
	}
	defer func() { _ = h.exited.Offer(struct{}{}) }() // the only value, so there is room
	public := &process{
		system: h.system, fence: h.sc.Fence(),
		post: func(_ *actor.PID, message any) { h.PostUserMessage(message) },
		stop: func() { h.PostSystemMessage(&actor.Stop{}) },
	}
	if err := public.register(string(h.sc.Path())); err != nil {
		return err
	}
	defer public.end()
	hostedbox.Add(h.sc.System(), string(h.sc.Path()), h.box)
	defer h.closeBox()
	h.public.Store(public)

	// An abandoned run may still be registered, so the actor's own ID includes the epoch.
	id := fmt.Sprintf("%s#%d", h.sc.Path(), h.sc.Epoch())
	parent, added := h.system.ProcessRegistry.Add(parentProcess{h}, id+"#parent")
	if !added {
		return fmt.Errorf("protoactor: spawn %s: %w", id, actor.ErrNameExists)
	}
	defer h.system.ProcessRegistry.Remove(parent)
	if _, err := actor.DefaultSpawner(h.system, id, h.props, spawner{h.system.Root, parent}); err != nil {
		return fmt.Errorf("protoactor: spawn %s: %w", id, err)
	}
	defer h.closeControl()
	defer h.release()
	h.loop(ctx, out)
	return h.failure
}

func (h *host) closeBox() { hostedbox.Close(h.sc.System(), string(h.sc.Path()), h.box) }

// monitor releases the senders and watchers of an actor whose handler hangs, which run cannot do.
// It returns only after ctx has ended, so it never sets the child's exit reason.
func (h *host) monitor(ctx context.Context, out actors.Outside) error {
	if _, err := h.exited.Next(ctx, out); err == nil {
		_, _ = h.exited.Next(ctx, out) // waits for ctx
		return nil
	}
	defer h.closeBox()
	if !h.sc.Draining() {
		h.closeBox()
	}
	if !h.begun.Swap(true) {
		return nil
	}
	if !h.isFenced() {
		_, _ = h.exited.Next(context.WithoutCancel(ctx), out) // until run returns or is abandoned
	}
	if public := h.public.Load(); public != nil {
		public.end()
	}
	return nil
}

// loop handles messages until the actor and its children have stopped, or the run is abandoned.
func (h *host) loop(ctx context.Context, out actors.Outside) {
	uncancelled := context.WithoutCancel(ctx)
	for ready := false; !h.stopped; out.Beat() {
		wait := ctx
		if ctx.Err() != nil {
			h.shutDown()
			wait = uncancelled // the child's Shutdown timeout limits the wait
		}
		if h.step() {
			if !ready && h.startSeen && !h.stopping {
				ready = h.sc.Ready(supervision.Flat) == nil // also suits a strategy's child
			}
			continue
		}
		if _, err := h.wakeups.Next(wait, out); errors.Is(err, actors.ErrFenced) && h.stopping {
			return
		}
	}
}

func (h *host) isFenced() bool { return errors.Is(h.sc.Fence().Check(), actors.ErrFenced) }

// shutDown stops the actor at its supervisor's request. A drain ends at the Shutdown timeout, which
// fences the run.
func (h *host) shutDown() {
	switch {
	case !h.sc.Draining() || h.isFenced():
		h.stop()
	case !h.draining:
		h.draining = true
		h.poisoned.Store(true)
	}
}

func (h *host) stop() {
	if !h.stopping {
		h.stopping = true
		h.PostSystemMessage(&actor.Stop{})
	}
}

// release removes what is left of an actor that could not finish stopping.
func (h *host) release() {
	if c, ok := h.invoker.(actor.Context); ok {
		for _, child := range c.Children() {
			h.system.Root.Stop(child)
		}
		h.system.ProcessRegistry.Remove(c.Self())
	}
}

// fail is called on the worker's goroutine. After a panic, the stack still shows its origin.
func (h *host) fail(reason any) {
	h.sc.Log().Error("protoactor actor failed", "err", reason, "stack", string(debug.Stack()))
	if h.failure == nil {
		h.failure = fmt.Errorf("%w: %v", actors.ExitWith(actors.ReasonCrash), reason)
	}
	// After a panic in its Stopping or Stopped handler, protoactor never reports the actor's end.
	h.stopped = h.stopSeen
	h.stop()
}

// spawner makes parent the parent of a spawned actor.
type spawner struct {
	actor.SpawnerContext
	parent *actor.PID
}

// Self returns the parent.
func (s spawner) Self() *actor.PID { return s.parent }

// parentProcess receives the failure and the end of a hosted actor.
type parentProcess struct{ host *host }

// SendUserMessage implements actor.Process. A Failshut supervisor takes no user messages.
func (p parentProcess) SendUserMessage(to *actor.PID, message any) {
	deadLetter(p.host.system, to, message)
}

// SendSystemMessage implements actor.Process.
func (p parentProcess) SendSystemMessage(to *actor.PID, message any) {
	switch m := message.(type) {
	case *actor.Failure:
		p.host.fail(m.Reason)
	case *actor.Terminated:
		p.host.stopped = true
	case *actor.Watch, *actor.Unwatch: // the parent outlives the actor
	default:
		p.host.system.DeadLetter.SendSystemMessage(to, message)
	}
}

// Stop implements actor.Process.
func (p parentProcess) Stop(to *actor.PID) { p.SendSystemMessage(to, &actor.Stop{}) }
