package async

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/children"
	"github.com/failshut/failshut/strategy/internal/goroutine"
	"github.com/failshut/failshut/supervision"
)

// This file runs the supervisor of a strategy's children. StartChildren starts childGroup.run in
// the background. That calls supervise, which adds the supervisor to the node's supervision tree
// and waits for it to end. If the tree has refused or stopped it, run tries again. If the children
// have failed for good, fail makes the strategy exit.

// childGroup holds the children of one run of a strategy. Only failure changes once they start.
type childGroup struct {
	strategy string
	host     *children.Host
	log      *slog.Logger
	onLost   func(strategy, child string, n int)
	box      *Inbox
	restarts RestartPolicy
	children []*Child
	siblings children.Siblings
	labels   goroutine.Labels

	failure atomic.Pointer[childFailure] // the latest
}

type childFailure struct{ child, cause string }

const (
	// childFailed is the inbox through which a strategy learns that it must exit. The space keeps
	// it apart from the names of users' inboxes. Recordings store it.
	childFailed = "child failed"
	// Children stop one at a time, and an account move or a shutdown waits for them. These bound
	// the wait for one child and for all of a strategy's.
	childStopTimeout    = 250 * time.Millisecond
	childrenStopTimeout = time.Second
	// childRetry is the wait before a refused request to the tree or the inbox is repeated.
	childRetry = 50 * time.Millisecond
)

func (x *Dispatcher) childGroup() *childGroup {
	if x.children != nil {
		return x.children
	}
	x.children = &childGroup{
		strategy: x.run.Config.Name, host: x.cfg.Children, log: x.run.Log, onLost: x.cfg.ChildLost, restarts: RestartPolicy{}.withDefaults(),
		siblings: children.Siblings{Log: x.run.Log}, labels: x.backgroundLabels(),
	}
	x.receivers[receiverKey{ofInbox, childFailed}] = receiver{
		decode: func(a *Arrival) error { return a.decodeAs(reflect.TypeFor[string]()) },
		handle: func(_ Context, a *Arrival) error { return errors.New(fmt.Sprint(a.Value)) },
	}
	return x.children
}

func (g *childGroup) has(name string) bool {
	return slices.ContainsFunc(g.children, func(ch *Child) bool { return ch.name == name })
}

// subtree returns the children's supervisor. It is temporary, so only the strategy's exit counts
// towards the strategy's restart limit. Its class makes it stop after the strategy, and keeps
// failing children from using up the restart budget of order managers and feeds.
func (g *childGroup) subtree() supervision.Child {
	members := make([]supervision.Child, len(g.children))
	stop := min(childStopTimeout, childrenStopTimeout/time.Duration(len(members)))
	for i, ch := range g.children {
		m := ch.define(ch)
		// Manual means that a child is not ready until it reports so; see childRun.watch.
		m.Class, m.Manual = supervision.StrategyClass, true
		m.Watchdog, m.StartTimeout, m.Shutdown = ch.Watchdog, 2*ch.Watchdog, stop
		m.Drain = false // The strategy has already stopped, or has been told that its requests failed.
		members[i] = m
	}
	sub := supervision.SubTree(children.Supervisor, g.restarts.spec(members...))
	sub.Restart, sub.Class = supervision.Temporary, supervision.StrategyClass
	return sub
}

// run is a worker function of the strategy's run, so its context ends however that run ends, even
// if the strategy hangs. It does not wait for the children to stop: that would delay the restart of
// a strategy that has orders to manage.
func (g *childGroup) run(ctx context.Context, out actors.Outside) error {
	defer func() {
		g.host.Parent.Tree().TerminateChild(g.host.Parent.Above(), children.Supervisor, nil)
		for _, ch := range g.children {
			ch.dropWaiting()
		}
	}()
	for sub := g.subtree(); ; {
		failure, err := g.supervise(ctx, out, sub)
		if err != nil {
			return err
		}
		for failure != "" && errors.Is(g.fail(failure), actors.ErrFull) {
			if err := out.Until(ctx, out.Now().Add(childRetry)); err != nil {
				return err
			}
		}
		wait := childRetry
		if failure != "" {
			wait = maxChildWatchdog // the strategy is about to exit
		}
		if err := out.Until(ctx, out.Now().Add(wait)); err != nil {
			return err
		}
	}
}

// supervise replaces the children of an earlier run with sub, and waits for sub to end. It returns
// why the strategy must exit, or "" if sub was refused or stopped from outside.
func (g *childGroup) supervise(ctx context.Context, out actors.Outside, sub supervision.Child) (failure string, err error) {
	tree, parent := g.host.Parent.Tree(), g.host.Parent.Above()
	ends, err := actors.NewPipe[string](out.System(), 2)
	if err != nil {
		return "", err
	}
	end := func(how string) { _ = ends.Offer(how) } // there is room for both callbacks
	tree.TerminateChild(parent, sub.Name, func(supervision.Answer) { end("") })
	if _, err := ends.Next(ctx, out); err != nil || ctx.Err() != nil {
		return "", errors.Join(err, ctx.Err())
	}
	tree.StartChild(parent, sub, func(a supervision.Answer) {
		switch {
		case a.OK:
		// These refusals by the tree are no failure of a child, so run tries again.
		case slices.Contains([]string{"busy", "not_running", "interrupted", "already_started", "already_present"}, a.Word):
			end("")
		default:
			end("failed to start")
		}
	}, func(r supervision.Reason) {
		if r == supervision.Intensity {
			end(fmt.Sprintf("exceeded the limit of %d restarts in %v", g.restarts.Intensity, g.restarts.Period))
		} else if r.Orderly() {
			end("")
		} else {
			end("lost its supervisor, which exited with reason " + string(r))
		}
	})
	how, err := ends.Next(ctx, out)
	if how == "" {
		return "", err
	}
	for _, ch := range g.children {
		if r := ch.latest.Load(); r != nil {
			r.end() // the watcher of a hung run may not have woken yet
		}
	}
	if f := g.failure.Load(); f != nil {
		return fmt.Sprintf("child %s %s: %s", f.child, how, f.cause), nil
	}
	return "a child " + how, nil
}

// fail makes the strategy exit with the given error. A replay repeats that, because it is an
// arrival.
func (g *childGroup) fail(text string) error {
	return g.box.tell(&Arrival{Kind: ofInbox, Name: childFailed, Value: text}, reflect.TypeFor[string]())
}

// StartChildren starts the children that OnStart declared. The strategy must have reported that it
// is ready, because its supervisor takes no requests before that.
func (x *Dispatcher) StartChildren() {
	if g := x.children; g != nil && len(g.children) > 0 && !x.run.Replaying {
		g.box = x.inbox()
		g.host.Parent.Run(g.run)
	}
}

// RestartPolicy has the fields of strategy.Restarts, which documents them.
type RestartPolicy struct {
	Strategy  supervision.Strategy
	Intensity int
	Period    time.Duration
	Backoff   supervision.Backoff
}

func (r RestartPolicy) withDefaults() RestartPolicy {
	return RestartPolicy{
		Strategy: cmp.Or(r.Strategy, supervision.OneForOne), Intensity: max(cmp.Or(r.Intensity, 5), 0), Period: cmp.Or(r.Period, time.Minute),
		Backoff: cmp.Or(r.Backoff, supervision.Backoff{Base: 10 * time.Millisecond, Cap: time.Second, Reset: time.Minute}),
	}
}

// validate checks r and the name of a child.
func (r RestartPolicy) validate(name string) error {
	return r.spec(supervision.DefaultChild(name, func(context.Context, *supervision.StartContext) error { return nil })).Validate()
}

func (r RestartPolicy) spec(members ...supervision.Child) supervision.Spec {
	for i := range members {
		members[i].Backoff = r.Backoff
	}
	return supervision.Spec{Name: children.Supervisor, Strategy: r.Strategy, Intensity: r.Intensity, Period: r.Period, Children: members}
}
