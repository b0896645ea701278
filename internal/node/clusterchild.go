package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/cluster/link"
	"github.com/failshut/failshut/internal/certs"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/supervision"
)

// Membership is how a node is a member of its cluster.
type Membership struct {
	cluster.Config
	Port  string      // host and port on which it meets the others; empty: it is alone
	Files certs.Files // certificates of the port; none: it speaks plain text, on this machine
}

// RaftCluster is the child of a real cluster member: it opens the store, restores the replica, and runs the engine.
// Ready does not mean led: a node alone comes up and can cancel.
func RaftCluster(m Membership) func(n *Node) supervision.Child {
	return func(n *Node) supervision.Child {
		return supervision.DefaultChild(ClusterPath, func(_ context.Context, b *supervision.Birth) error {
			return n.failed(n.startRaft(m, b))
		})
	}
}

func (n *Node) startRaft(m Membership, b *supervision.Birth) error {
	p := &Peers{n: n, id: m.Node, acks: map[string]map[string]ack{}, since: map[string]moment{}, beacons: map[string]heard{}}
	for _, first := range m.Peers {
		p.first = append(p.first, link.Member{Node: first.ID, Addr: first.Addr, Name: link.Name(m.Cluster, first.ID)})
	}
	cfg := m.Config
	cfg.Machine, cfg.Log = n.Desk.Machine(), b.Log()
	cfg.Instant = func() int64 { return n.Now().Mono }
	cfg.Duty = n.lead
	cfg.Events.Vacant = func(yes bool) {
		if yes {
			n.log.Error("nobody leads the cluster", "event", "leader", "code", "none")
			return
		}
		n.log.Info("the cluster has a leader again", "event", "leader", "code", "known")
	}
	cfg.Events.StoreSlow = func(age time.Duration) {
		n.log.Error("the disk under the cluster's log does not answer", "event", "disk", "code", risk.CodeDiskSlow, "age", age)
	}
	if m.Port != "" {
		port, err := link.Open(p.port(m, b))
		if err != nil {
			return fmt.Errorf("opening the port to other nodes: %w", err)
		}
		p.link, cfg.Wire = port, port.Streams()
	}
	member, err := cluster.Open(cfg)
	if err != nil {
		err = fmt.Errorf("opening the cluster: %w", err)
		if p.link != nil {
			err = errors.Join(err, p.link.Close())
		}
		return err
	}
	p.member.Store(member)
	n.peers.Store(p)
	n.LogIs(proposer{p.log(), n.plan.Supervision.Watchdogs.Risk / 2})
	b.Run(func(ctx context.Context, _ actors.Outside) error {
		err := member.Run(ctx)
		if p.link == nil || !errors.Is(err, cluster.ErrStore) {
			return err
		}
		// The engine may be in a write that hangs, and then nobody could open its log again. Others lead: this node ends in order, while its sessions live.
		if f := n.hooks.Fatal; f != nil {
			f(err)
		}
		<-ctx.Done()
		return nil
	})
	if p.link != nil {
		b.Run(func(ctx context.Context, _ actors.Outside) error { return p.link.Run(ctx) })
		b.Run(p.spread)
		b.Run(p.shine)
		b.Run(p.makeWay)
	}
	return nil
}

// lead is the leader's duty: risk opens the term, and does what only a leader does, for as long as it lasts.
func (n *Node) lead(ctx context.Context, term uint64) error {
	n.log.Info("leadership", "event", "owner", "term", term, "leads", true)
	n.LeaderIs(term, true)
	<-ctx.Done()
	n.log.Info("leadership", "event", "owner", "term", term, "leads", false)
	n.LeaderIs(term, false)
	return nil
}

// ValidateLink checks the settings of the link to the other nodes.
func (m Membership) ValidateLink() error {
	p := &Peers{}
	port := link.Config{Cluster: m.Cluster, Node: m.Node, Listen: m.Port, Files: m.Files, Members: p.members, Handler: p}
	return port.Validate()
}
