package node

import (
	"slices"

	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/internal/node/configcheck"
	"github.com/failshut/failshut/risk"
)

// checkConfig is the node's risk.ConfigCheck. It also publishes the result for status and log.
func (n *Node) checkConfig(builds map[string]string) (differing map[string][]string, decided bool) {
	network := n.network()
	if network == nil {
		return nil, true
	}
	members := network.RaftMembers()
	if c := n.configCheck.Load(); c.Covers(members, builds) {
		return c.Differing, c.Decided
	}
	before, c := n.configWarnings(), configcheck.Compare(n.plan, members, builds)
	n.configCheck.Store(c)
	for _, w := range c.Warnings {
		if !slices.Contains(before, w) {
			n.log.Warn("could not confirm that all nodes have the same configuration", "event", "config", "problem", w)
		}
	}
	if len(c.Warnings) == 0 && len(before) > 0 {
		n.log.Info("all nodes have the same configuration", "event", "config")
	}
	return c.Differing, c.Decided
}

// RaftMembers returns the members of the cluster. It is empty until this node has joined.
func (p *Peers) RaftMembers() (out []cluster.Peer) {
	for _, m := range p.member.Load().Members().List {
		out = append(out, m.Peer)
	}
	return out
}

func (n *Node) riskAdditions() *risk.Additions {
	if c := n.configCheck.Load(); c != nil {
		return c.ForRisk
	}
	return nil
}

// configWarnings names the nodes whose configuration differs or cannot be compared.
func (n *Node) configWarnings() []string {
	if c := n.configCheck.Load(); c != nil {
		return c.Warnings
	}
	return nil
}

// ConfigCheck returns the latest comparison of the members' configurations, or nil. It does not block.
func (n *Node) ConfigCheck() *configcheck.Result { return n.configCheck.Load() }
