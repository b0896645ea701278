package node

import (
	"context"
	"fmt"
	"log/slog"
	"math/bits"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/supervision"
)

// Names of the root's children, in the order in which they start.
const (
	ControlPath    = "control"
	JournalPath    = "journal"
	ClusterPath    = "cluster"
	RiskPath       = "risk"
	VenuesPath     = "venues"
	FeedsPath      = "feeds"
	StrategiesPath = "strategies"
)

// spec is the tree: root is rest_for_one over what each room needs of the one before it. Whoever judges orders stands
// above the orders, so that they cannot outlive it.
func (n *Node) spec() (supervision.Spec, error) {
	channels, err := n.channels()
	if err != nil {
		return supervision.Spec{}, err
	}
	s := n.plan.Supervision
	root := supervision.Spec{
		Name: "root", Strategy: supervision.RestForOne, Intensity: s.Root.Intensity, Period: s.Root.Period,
		Budget: supervision.Budget{Starts: s.Budget.Restarts, Within: s.Budget.Within},
	}
	root.Children = append(root.Children, n.world.Before...)
	if len(n.world.Control) > 0 {
		for i, c := range n.world.Control {
			c.Start = n.seen(c.Start)
			n.world.Control[i] = timed(c, s.Shutdown.Control, c.Watchdog)
		}
		control := supervision.SubTree(ControlPath, supervision.Spec{
			Strategy: supervision.OneForOne, Intensity: 5, Period: time.Minute, Children: n.world.Control,
		})
		control.Restart = supervision.Temporary
		root.Children = append(root.Children, control)
	}
	root.Children = append(root.Children,
		n.journalChild(),
		n.clusterChild(),
		n.riskChild(),
		n.group(VenuesPath, s.Groups.Venues, s.Groups.Account.Backoff, n.accountChildren, n.granted),
		n.group(FeedsPath, s.Groups.Feeds, s.Groups.Channel.Backoff, func() []supervision.Child { return channels }, nil),
		n.group(StrategiesPath, s.Groups.Strategies, s.Groups.Strategy.Backoff, n.strategyChildren, n.runs),
	)
	n.setRecorders(root.Children)
	return root, nil
}

// setRecorders sizes the flight recorders of children and their descendants by
// supervision.recorder, rounded up to a power of two.
func (n *Node) setRecorders(children []supervision.Child) {
	size := actors.NoRecorder
	if want := n.plan.Supervision.Recorder; want > 0 {
		size = 1 << bits.Len(uint(want-1))
	}
	for i := range children {
		if c := &children[i]; c.Sub != nil {
			n.setRecorders(c.Sub.Children)
		} else if c.Recorder == 0 {
			c.Recorder = size
		}
	}
}

// seen lets the node's face show the tree while it still boots.
func (n *Node) seen(start supervision.StartFunc) supervision.StartFunc {
	return func(ctx context.Context, b *supervision.Birth) error {
		n.tree.CompareAndSwap(nil, b.Tree())
		return n.failed(start(ctx, b))
	}
}

// group is a supervisor whose only static child is the roster that adds the others: those that are wanted now, by their names; nil wants all.
func (n *Node) group(name string, in config.Intensity, b config.Backoff, children func() []supervision.Child, wanted func(child string) bool) supervision.Child {
	n.grouped[name] = children()
	members := supervision.NewRoster(supervision.RosterOptions{Backoff: BackoffOf(b), Children: func() []supervision.Child {
		all := children()
		n.setRecorders(all)
		return slices.DeleteFunc(all, func(c supervision.Child) bool { return wanted != nil && !wanted(c.Name) })
	}})
	n.rosters = append(n.rosters, members)
	roster := supervision.RosterChild(members)
	// One that hangs would leave whatever gives up beside it down, and nobody would say so.
	s := n.plan.Supervision
	roster = timed(roster, s.Shutdown.Control, s.Watchdogs.Control)
	return supervision.SubTree(name, supervision.Spec{
		Strategy: supervision.OneForOne, Intensity: in.Intensity, Period: in.Period,
		Children: []supervision.Child{roster},
	})
}

func BackoffOf(b config.Backoff) supervision.Backoff {
	return supervision.Backoff{Base: b.Base, Cap: b.Cap, Reset: b.Reset}
}

// timed sets what a configuration says of one kind of child.
func timed(c supervision.Child, shutdown, watchdog time.Duration) supervision.Child {
	if shutdown > 0 {
		c.Shutdown = shutdown
	}
	c.Watchdog = watchdog
	return c
}

func (n *Node) channels() ([]supervision.Child, error) {
	if n.world.Feeds == nil {
		return nil, nil
	}
	return n.world.Feeds(n, n.subscribers)
}

// Subscribers gives the strategies of a node as the channel of that number sees them.
type Subscribers func(feed uint8) ([]feeds.Subscriber, error)

func (n *Node) subscribers(feed uint8) ([]feeds.Subscriber, error) {
	n.feeds = max(n.feeds, int(feed)+1)
	var out []feeds.Subscriber
	for _, s := range n.plan.Strategies {
		sub, err := n.subscriber(s, feed)
		if err != nil {
			return nil, err
		}
		out = append(out, sub)
	}
	return out, nil
}

// clusterChild wraps the world's own, so that a failure of its start is kept.
func (n *Node) clusterChild() supervision.Child {
	c := n.world.Cluster(n)
	c.Name = ClusterPath
	// No watchdog: the engine's own loop waits where it shows nobody that it lives. What can hang in it is the disk, and
	// that it says itself.
	return timed(c, n.plan.Supervision.Shutdown.Cluster, 0)
}

// MemoryCluster is the child of a log in memory: it leads from the start, and forgets.
func MemoryCluster(n *Node) supervision.Child {
	return supervision.DefaultChild(ClusterPath, func(context.Context, *supervision.Birth) error {
		n.LogIs(n.memoryLog())
		n.LeaderIs(1, true)
		return nil
	})
}

// ActorPath joins names below the root.
func ActorPath(names ...string) actors.Name {
	var out strings.Builder
	for i, name := range names {
		if i > 0 {
			out.WriteString("/")
		}
		out.WriteString(name)
	}
	return actors.Name(out.String())
}

// SystemConfig is that of every system of a node. Only strategies have a quarantine, see strategy.Options and aside.go: a report
// that was set aside ahead of the owner of its account's orders would be a fill that the account does not know. The owner fails
// again instead, until its supervisor gives up, which shuts the account (P4).
func SystemConfig(name string, clock actors.Clock, dispatch actors.Dispatch, seed uint64, log *slog.Logger) actors.Config {
	return actors.Config{Name: name, Clock: clock, Dispatch: dispatch, Seed: seed, Log: log, PoisonAfter: -1}
}

// Check adds to f the errors that would keep a part of the tree from starting. It starts nothing.
func (n *Node) Check(f *config.File, overFIX bool) {
	for _, a := range n.all {
		for _, session := range []*fixSession{a.fix, a.copy} {
			if overFIX && session != nil {
				f.Reject("venues", session.config(n.log).Validate())
			}
		}
	}
	spec, err := n.spec()
	if f.Reject("feeds", err) {
		return
	}
	f.Reject("supervision", spec.Validate())
	// Accounts, feeds and strategies are added to the running tree, so spec does not contain them.
	for _, group := range []string{VenuesPath, FeedsPath, StrategiesPath} {
		spec.Children = n.grouped[group]
		if err := spec.Validate(); err != nil {
			f.Reject(group, fmt.Errorf("cannot be started: %w", err))
		}
	}
}
