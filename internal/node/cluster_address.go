package node

import (
	"fmt"
	"slices"

	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/cluster/link"
)

// AddressWarnings names the members that cannot be reached, and whose address in the config file differs
// from the one in the Raft log. The file does not change the log by itself: it may be a clone's.
// p may be nil.
func (p *Peers) AddressWarnings() (out []string) {
	if p == nil || p.link == nil {
		return nil
	}
	member := p.member.Load()
	for _, m := range member.Members().List {
		i := slices.IndexFunc(p.first, func(x link.Member) bool { return x.Node == m.ID && x.Addr != m.Addr })
		if i < 0 || m.ID == p.id && !member.Vacant() || slices.ContainsFunc(p.link.Peers(), func(x link.Peer) bool { return x.Node == m.ID && x.Up }) {
			continue
		}
		args := m.ID + " " + p.first[i].Addr
		if m.Role == cluster.Voter {
			args += " --voter"
		}
		out = append(out, fmt.Sprintf("cluster.peers lists node %s at %s, but the cluster dials %s; correct the file or, if the node has moved, "+
			"run `failshut cluster add %s --reason moved` on another member", m.ID, p.first[i].Addr, m.Addr, args))
	}
	return out
}
