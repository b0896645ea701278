package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/cluster/link"
	"github.com/failshut/failshut/internal/node/childspec"
	"github.com/failshut/failshut/internal/wire/certs"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/supervision"
)

// ExitAfterStall is the least time for which a member waits for a write to its Raft log. Its accounts fail over
// meanwhile, and a stall of all disks ends without a restart.
const ExitAfterStall = 30 * time.Second

// Membership configures a node as a member of a cluster.
type Membership struct {
	cluster.Config
	Port   string      // listen address for other nodes; empty in a single-node cluster
	Files  certs.Files // TLS files; if empty, the link is plain text and loopback only
	Origin uint64      // see link.Config
}

// RaftCluster returns an Env.Cluster that opens the Raft store, restores the risk state and runs
// Raft. The child becomes ready without a leader, so an isolated node can still cancel orders.
func RaftCluster(m Membership) func(n *Node) supervision.Child {
	return func(n *Node) supervision.Child {
		c := supervision.DefaultChild(ClusterPath, func(_ context.Context, b *supervision.StartContext) error {
			return n.failed(n.startRaft(m, b))
		})
		c.Manual = true // see admission
		return c
	}
}

func (n *Node) startRaft(m Membership, b *supervision.StartContext) error {
	p := &Peers{n: n, id: m.Node, acks: map[string]map[string]ack{}, since: map[string]tripTimes{}, beacons: map[string]receivedBeacon{}}
	for _, first := range m.Peers {
		p.first = append(p.first, link.Member{Node: first.ID, Addr: first.Addr, Name: link.Name(m.Cluster, first.ID)})
	}
	p.admission = newAdmission(p, m, func() error { return b.Ready(supervision.CaughtUp) })
	cfg := m.Config
	cfg.Machine, cfg.Log = n.Risk.Machine(), b.Log()
	cfg.Instant = func() int64 { return n.Now().Mono }
	cfg.Duty = n.lead
	cfg.Tuning.DiskHung = max(cfg.Tuning.DiskHung, ExitAfterStall)
	cfg.Events.Vacant = func(yes bool) {
		switch {
		case yes && p.joining():
			n.log.Warn("this node is not a member yet; add it with `failshut cluster add` on a member", "event", "leader", "code", "joining")
		case yes:
			n.log.Error("the cluster has no leader", "event", "leader", "code", "none")
			for _, warning := range n.Peers().AddressWarnings() {
				n.log.Error("a member's address has changed", "event", "peer", "code", "address", "err", warning)
			}
		default:
			n.log.Info("the cluster has a leader again", "event", "leader", "code", "known")
		}
	}
	cfg.Events.StoreSlow = func(age time.Duration) {
		n.log.Error("the disk of the Raft log is not responding", "event", "disk", "code", risk.CodeDiskSlow, "age", age)
	}
	if m.Port != "" {
		port, err := link.Open(p.port(m, b))
		if err != nil {
			return fmt.Errorf("open the cluster port: %w", err)
		}
		p.link, cfg.Wire = port, admittedWire{port.Streams(), &p.admission.mayVote}
	}
	member, err := cluster.Open(cfg)
	if err != nil {
		err = fmt.Errorf("start this node's Raft member: %w", err)
		if p.link != nil {
			err = errors.Join(err, p.link.Close())
		}
		return err
	}
	p.member.Store(member)
	n.peers.Store(p)
	n.SetReplicatedLog(proposer{p.log(), n.plan.Supervision.Watchdogs.Risk / 2})
	b.Run(func(ctx context.Context, _ actors.Outside) error {
		err := member.Run(ctx)
		if p.link == nil || !errors.Is(err, cluster.ErrStore) {
			return err
		}
		// Raft may be stuck in a write, in which case a restart could not reopen its log. Leave the
		// cluster to the other nodes and shut down while the venue sessions can still cancel.
		n.Stopper.StopForDisk(err)
		if f := n.hooks.Fatal; f != nil {
			f(err)
		}
		<-ctx.Done()
		return nil
	})
	b.Run(p.admission.run)
	if p.link != nil {
		b.Run(func(ctx context.Context, _ actors.Outside) error { return p.link.Run(ctx) })
		b.Run(p.spread)
		b.Run(p.sendBeacons)
		b.Run(p.transferOnLowSpace)
		b.Run(p.transferOnSlowLog)
	}
	return nil
}

// lead notifies the risk engine of the start and end of this node's term as leader.
func (n *Node) lead(ctx context.Context, term uint64) error {
	n.log.Info("this node became the cluster leader", "event", "owner", "term", term, "leads", true)
	n.SetLeader(term, true)
	<-ctx.Done()
	n.log.Info("this node is no longer the cluster leader", "event", "owner", "term", term, "leads", false)
	n.SetLeader(term, false)
	return nil
}

// ValidateLink checks the settings of the link to the other nodes.
func (m Membership) ValidateLink() error {
	p := &Peers{}
	port := link.Config{Cluster: m.Cluster, Node: m.Node, Listen: m.Port, Files: m.Files, Members: p.members, Handler: p}
	return port.Validate()
}

// clusterChild returns the child from Env.Cluster with its name and timeouts set.
func (n *Node) clusterChild() supervision.Child {
	c := n.env.Cluster(n)
	c.Name = ClusterPath
	// There is no watchdog, because the Raft loop sends no liveness signal. The cluster package
	// detects a hung disk itself.
	return childspec.WithTimeouts(c, n.plan.Supervision.Shutdown.Cluster, 0)
}

// MemoryCluster is an Env.Cluster with a single-node in-memory log. The node is the leader from the
// start.
func MemoryCluster(n *Node) supervision.Child {
	return supervision.DefaultChild(ClusterPath, func(context.Context, *supervision.StartContext) error {
		n.SetReplicatedLog(n.memoryLog())
		n.SetLeader(1, true)
		return nil
	})
}

// log proposes commands to the Raft log, forwarding them to the leader if necessary.
type log struct{ *Peers }

func (p *Peers) log() log { return log{p} }

// Propose sends a command to the leader. It may return before this node has applied the command.
// Errors wrap cluster.ErrNotAppended or cluster.ErrFateUnknown.
func (l log) Propose(ctx context.Context, cmd []byte) (uint64, error) {
	if !l.admission.mayPropose.Load() {
		return 0, errNotAdmitted
	}
	index, err := l.member.Load().Propose(ctx, cmd)
	other, elsewhere := errors.AsType[*cluster.NotLeaderError](err)
	if !elsewhere || other.Leader == "" || l.link == nil {
		return index, err
	}
	at, err := l.link.Propose(ctx, other.Leader, "", cmd)
	return at.Index, err
}

// Term returns the latest Raft term known to this node.
func (l log) Term() uint64 { return l.member.Load().Term() }

// proposer adds a timeout (0 for none) to proposals and maps cluster errors to risk errors. Without
// the timeout, a hung disk would trigger the lease holder's watchdog and eventually stop the
// sessions needed to cancel orders. Retrying a proposal whose outcome is unknown is safe.
type proposer struct {
	risk.Log
	within time.Duration
}

// Propose implements risk.Log.
func (p proposer) Propose(ctx context.Context, cmd []byte) (uint64, error) {
	if p.within > 0 {
		bounded, cancel := context.WithTimeout(ctx, p.within)
		defer cancel()
		ctx = bounded
	}
	index, err := p.Log.Propose(ctx, cmd)
	switch {
	case errors.Is(err, cluster.ErrNotAppended):
		err = errors.Join(risk.ErrNotAppended, err)
	case err != nil:
		err = errors.Join(risk.ErrFateUnknown, err)
	}
	return index, err
}
