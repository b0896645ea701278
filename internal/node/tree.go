package node

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math/bits"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/node/childspec"
	"github.com/failshut/failshut/internal/node/hosting"
	"github.com/failshut/failshut/internal/wire/certs"
	"github.com/failshut/failshut/market"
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
	StrategiesPath = hosting.Path
)

// The admin API and its siblings can fail for a passing cause, such as a port in use or too many
// open files. They are retried until it has ended: their backoff keeps them below this limit.
const controlIntensity = 1000

var controlBackoff = supervision.Backoff{Base: 100 * time.Millisecond, Cap: 10 * time.Second, Reset: time.Minute}

// spec returns the supervision tree. The root is rest_for_one, with children in dependency order.
// Risk starts before the venues, so order managers cannot outlive it.
func (n *Node) spec() (supervision.Spec, error) {
	channels, err := n.channels()
	if err != nil {
		return supervision.Spec{}, err
	}
	s := n.plan.Supervision
	root := supervision.Spec{
		Name: rootName, Strategy: supervision.RestForOne, Intensity: s.Root.Intensity, Period: s.Root.Period,
		Budget: supervision.Budget{Starts: s.Budget.Restarts, Within: s.Budget.Within},
	}
	// The temporary children come first: the restart of an earlier sibling would end them for good.
	root.Children = n.strategies.RecorderChildren()
	if len(n.env.Control) > 0 {
		for i, c := range n.env.Control {
			c.Start = n.seen(c.Start)
			c.Backoff = cmp.Or(c.Backoff, controlBackoff)
			n.env.Control[i] = childspec.WithTimeouts(c, s.Shutdown.Control, c.Watchdog)
		}
		control := supervision.SubTree(ControlPath, supervision.Spec{
			Strategy: supervision.OneForOne, Intensity: controlIntensity, Period: time.Minute, Children: n.env.Control,
		})
		control.Restart = supervision.Temporary
		root.Children = append(root.Children, control)
	}
	root.Children = append(root.Children, n.env.Before...)
	mayRun := func(account string) bool { return n.AccountOf(market.Account(account)).mayRun() }
	root.Children = append(root.Children,
		n.journalChild(),
		n.clusterChild(),
		n.riskChild(),
		n.group(VenuesPath, s.Groups.Venues, s.Groups.Account.Backoff, n.accountChildren, mayRun),
		n.group(FeedsPath, s.Groups.Feeds, s.Groups.Channel.Backoff, func() []supervision.Child { return channels }, nil),
		n.group(StrategiesPath, s.Groups.Strategies, s.Groups.Strategy.Backoff, n.strategies.Children, n.strategies.Wanted),
	)
	n.configureWorkers(root.Children)
	return root, nil
}

// configureWorkers applies the settings that all workers of a node share to children and their
// descendants. Flight recorders are sized by supervision.recorder, rounded up to a power of two. No
// worker drains, because it would act on stale quotes, signals and orders while the node stops.
func (n *Node) configureWorkers(children []supervision.Child) {
	size := actors.NoRecorder
	if want := n.plan.Supervision.Recorder; want > 0 {
		size = 1 << bits.Len(uint(want-1))
	}
	for i := range children {
		c := &children[i]
		if c.Sub != nil {
			n.configureWorkers(c.Sub.Children)
			continue
		}
		c.Recorder = cmp.Or(c.Recorder, size)
		c.Drain = false
	}
}

// seen wraps start to publish the tree early, so that the admin API can show it during startup.
func (n *Node) seen(start supervision.StartFunc) supervision.StartFunc {
	return func(ctx context.Context, b *supervision.StartContext) error {
		n.tree.CompareAndSwap(nil, b.Tree())
		return n.failed(start(ctx, b))
	}
}

// group returns a supervisor with dynamic children. It runs those for which wanted returns true, or
// all if wanted is nil.
func (n *Node) group(name string, in config.Intensity, b config.Backoff, children func() []supervision.Child, wanted func(child string) bool) supervision.Child {
	n.grouped[name] = children()
	options := supervision.RosterOptions{Backoff: childspec.Backoff(b), Children: func() []supervision.Child {
		all := children()
		n.configureWorkers(all)
		return slices.DeleteFunc(all, func(c supervision.Child) bool { return wanted != nil && !wanted(c.Name) })
	}}
	if name == StrategiesPath {
		options.Persist = n.strategies.Persists
		options.BackoffOf = n.strategies.Backoff
	}
	members := supervision.NewRoster(options)
	n.rosters = append(n.rosters, members)
	roster := supervision.RosterChild(members)
	// The roster needs a watchdog: if it hung, children that gave up would silently stay down.
	s := n.plan.Supervision
	roster = childspec.WithTimeouts(roster, s.Shutdown.Control, s.Watchdogs.Control)
	return supervision.SubTree(name, supervision.Spec{
		Strategy: supervision.OneForOne, Intensity: in.Intensity, Period: in.Period,
		Children: []supervision.Child{roster},
	})
}

func (n *Node) channels() ([]supervision.Child, error) {
	if n.env.Feeds == nil {
		return nil, nil
	}
	return n.env.Feeds(n, n.strategies.Subscribers)
}

// ActorPath joins child names into a path relative to the root.
func ActorPath(names ...string) actors.Name {
	return actors.Name(strings.Join(names, "/"))
}

// SystemConfig returns the actor system settings for a node. Message quarantine is off by default
// and only strategies enable it: quarantining an order manager's message could hide a fill. The
// order manager instead keeps failing until its supervisor gives up, which closes the account.
func SystemConfig(name string, clock actors.Clock, dispatch actors.Dispatch, seed uint64, log *slog.Logger) actors.Config {
	return actors.Config{Name: name, Clock: clock, Dispatch: dispatch, Seed: seed, Log: log, PoisonAfter: -1}
}

// Check adds to f the errors that would keep a part of the tree from starting. It starts nothing.
func (n *Node) Check(f *config.File) {
	for _, a := range n.all {
		for _, session := range a.fixSessions() {
			f.Reject("venues", session.config(n.log).Validate())
		}
	}
	n.strategies.CheckWarmup(f)
	spec, err := n.spec()
	if f.Reject("feeds", err) {
		return
	}
	f.Reject("supervision", spec.Validate())
	for _, group := range []string{VenuesPath, FeedsPath, StrategiesPath} {
		if err := n.ValidateGroup(group); err != nil {
			f.Reject(group, fmt.Errorf("the node cannot start with this config section: %w", err))
		}
	}
}

// ValidateGroup returns the errors that keep the children of VenuesPath, FeedsPath or StrategiesPath
// from starting. They are added to the running tree, so Start does not report them. Call it after
// Start or Check.
func (n *Node) ValidateGroup(path string) error {
	return supervision.Spec{Name: path, Strategy: supervision.OneForOne, Period: time.Minute, Children: n.grouped[path]}.Validate()
}

func (n *Node) refreshRosters() {
	for _, r := range n.rosters {
		_ = r.Look() // a roster that is down checks when it restarts
	}
}

// AttachAdmin adds the admin API server and its supporting actors to the tree. cert is the server's
// TLS certificate, or nil. Call it before Start.
func (n *Node) AttachAdmin(server supervision.Child, cert *certs.Bundle, more ...supervision.Child) {
	n.env.Control = []supervision.Child{server, n.observer(), n.riskLogChild()}
	n.env.Control = append(n.env.Control, more...)
	n.adminTLS = cert
	if cert != nil {
		n.env.Control = append(n.env.Control, certReloadChild(cert))
	}
}

// observeEvery is the longest time between two checks by a waiting admin request.
const observeEvery = 100 * time.Millisecond

// observer wakes waiting admin requests periodically, so that they need no timers of their own. It
// also samples the time-based metrics, the load of the queues and the causes of a lost lease, and confirms
// the trips that no request waits for.
func (n *Node) observer() supervision.Child {
	c := supervision.DefaultChild("observer", func(_ context.Context, b *supervision.StartContext) error {
		b.Run(func(ctx context.Context, out actors.Outside) error {
			var lease leaseWatch
			var warnAt, reviewAt time.Time
			for last := out.Instant(); ; {
				if err := out.Until(ctx, out.Now().Add(observeEvery)); err != nil {
					return err
				}
				now := out.Instant()
				n.watchLease(&lease, max(0, time.Duration(now-last)-observeEvery))
				last = now
				n.confirmTrips()
				n.changes.notify()
				n.Monitor.Sample()
				n.Queues.Sample(n.sys.Mono())
				reviewAt = n.reviewLeftovers(out.Now(), reviewAt)
				warnAt = n.logCalendarWarnings(out.Now(), warnAt)
			}
		})
		return nil
	})
	c.Watchdog = n.plan.Supervision.Watchdogs.Control
	return c
}

// renewEvery is how often the admin API's certificate files are reloaded.
const renewEvery = time.Second

// certReloadChild reloads the admin API's certificate. It is separate from the server so that a
// hung disk cannot lock operators out.
func certReloadChild(p *certs.Bundle) supervision.Child {
	return supervision.DefaultChild("certificate", func(_ context.Context, b *supervision.StartContext) error {
		b.Run(func(ctx context.Context, out actors.Outside) error {
			return p.Keep(ctx, func(ctx context.Context) error { return out.Until(ctx, out.Now().Add(renewEvery)) }, b.Log())
		})
		return nil
	})
}
