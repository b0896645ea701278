package config

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"
)

// Cluster configures the Raft cluster that the node belongs to.
type Cluster struct {
	// Cluster name, the same on every node.
	Name string `yaml:"name" change:"unjudged"`
	// Number of times that the whole cluster was [restored](../operations/restore-cluster.md). Members
	// refuse peers and data directories with another number.
	Restores int `yaml:"restores" opt:"" min:"0" change:"unjudged"`
	// IP:PORT for Raft and all other traffic between nodes.
	Listen string `yaml:"listen" change:"unjudged"`
	// TLS between nodes. Use mode `mutual`, or `none` if all addresses are loopback.
	TLS TLS `yaml:"tls" change:"unjudged"`
	// Initial members, with 1, 3 or 5 voters. Change a running cluster with `failshut cluster`.
	Peers []Peer `yaml:"peers" change:"unjudged"`

	Raft Raft `yaml:"raft" opt:"" change:"process"`
}

// Peer is an initial member of the cluster.
type Peer struct {
	// The member's `node.id`.
	ID string `yaml:"id"`
	// HOST:PORT at which other nodes reach the member. A DNS name needs TLS, and is resolved at each
	// connection.
	Addr string `yaml:"addr"`
	// HOST:PORT at which operators reach the member's admin API.
	Admin string `yaml:"admin" opt:""`
	// The member's `journal.group`. With it, all members can share one file: omit `node.id`, select
	// the member with `--node`, and write `${node}` for its ID in paths.
	Group string `yaml:"group" opt:""`
	// Whether the member votes in elections and counts toward the quorum.
	Role string `yaml:"role" one:"voter|nonvoter"`
	// IDs of the former members whose place this one takes in `home` and `standby`. A new node needs
	// it for `failshut cluster replace`.
	Replaces []string `yaml:"replaces" opt:""`
}

// Raft sets Raft timeouts and log compaction.
type Raft struct {
	// How long a follower waits without contact from the leader before starting an election.
	Heartbeat time.Duration `yaml:"heartbeat" opt:"" above:"0s" change:"unjudged"`
	// How long a candidate waits before starting another election. It must be at least `heartbeat`.
	Election time.Duration `yaml:"election" opt:"" above:"0s" change:"unjudged"`
	// How long a leader may lack contact with a quorum before stepping down. It must not exceed
	// `heartbeat`.
	Lease time.Duration `yaml:"lease" opt:"" above:"0s" change:"unjudged"`
	// How long an idle leader waits before sending its commit index to followers.
	Commit time.Duration `yaml:"commit" opt:"" above:"0s"`
	// Interval between checks of whether a snapshot is due.
	SnapshotInterval time.Duration `yaml:"snapshot_interval" opt:"" above:"0s"`
	// Number of new log entries after which a snapshot is due.
	SnapshotEntries int `yaml:"snapshot_entries" opt:"" min:"1"`
	// Log entries kept after a snapshot, so that slow followers can catch up.
	Trailing int `yaml:"trailing" opt:"" min:"1"`
	// Number of snapshots kept on disk.
	SnapshotsKept int `yaml:"snapshots_kept" opt:"" min:"1" max:"16"`
}

func defaultRaft() Raft {
	return Raft{
		Heartbeat: 200 * time.Millisecond, Election: 200 * time.Millisecond, Lease: 100 * time.Millisecond,
		Commit: 5 * time.Millisecond, SnapshotInterval: time.Minute, SnapshotEntries: 20000, Trailing: 20000, SnapshotsKept: 3,
	}
}

func (d *decoder) checkCluster(n *Node, known declared) {
	c := n.Cluster
	distinct(d, c.Peers, "cluster.peers", ".id", func(p Peer) string { return p.ID })
	distinct(d, c.Peers, "cluster.peers", ".addr", func(p Peer) string { return p.Addr })
	d.checkRef("node.id", "node", n.Node.ID, known.nodes)
	d.checkMembers(n)
	voters := 0
	for i, p := range c.Peers {
		d.checkPeerAddress(fmt.Sprintf("cluster.peers[%d].addr", i), p.Addr, c.TLS.Mode == "none")
		if p.Role == "voter" {
			voters++
		}
	}
	if len(c.Peers) > 0 && voters != 1 && voters != 3 && voters != 5 {
		d.errorf("cluster.peers", "cluster.peers has %d voters, want 1, 3 or 5", voters)
	}
	d.checkAddress("cluster.listen", c.Listen, c.TLS.Mode == "none")
	d.checkTLS("cluster.tls", c.TLS)
	if c.Raft.Lease > c.Raft.Heartbeat {
		d.errorf("cluster.raft.lease", "cluster.raft.lease is %v, want at most heartbeat = %v", c.Raft.Lease, c.Raft.Heartbeat)
	}
	if c.Raft.Election < c.Raft.Heartbeat {
		d.errorf("cluster.raft.election", "cluster.raft.election is %v, want at least heartbeat = %v", c.Raft.Election, c.Raft.Heartbeat)
	}
}

// checkPeerAddress validates the address of another node. With TLS it may be a DNS name.
func (d *decoder) checkPeerAddress(path, addr string, plain bool) {
	switch {
	case plain:
		d.checkAddress(path, addr, true)
	case addr != "" && !isHostPort(addr):
		d.errorf(path, "%s is %q, want HOST:PORT with an IP address or a DNS name", path, addr)
	}
}

// peersFile lists the surviving members of a cluster, in the format of cluster.peers.
type peersFile struct {
	Peers []Peer `yaml:"peers"`
}

// ReadPeers reads the new member list for recovering a cluster that has permanently lost its
// quorum. Without TLS, all addresses must be loopback. The error lists every problem with the file
// name and position.
func ReadPeers(name string, src []byte, t TLS) ([]Peer, error) {
	d := &decoder{positions: map[string]position{}, bare: true, schema: schemaOf(reflect.TypeFor[peersFile]())}
	var f peersFile
	if root := d.document(src); root != nil {
		d.fields(root, reflect.ValueOf(&f).Elem(), "")
		distinct(d, f.Peers, "peers", ".id", func(p Peer) string { return p.ID })
		distinct(d, f.Peers, "peers", ".addr", func(p Peer) string { return p.Addr })
		for i, p := range f.Peers {
			d.checkAddress(fmt.Sprintf("peers[%d].addr", i), p.Addr, t.Mode == "none")
		}
		if len(d.errs) == 0 && !slices.ContainsFunc(f.Peers, func(p Peer) bool { return p.Role == "voter" }) {
			d.errorf("peers", "the list of Raft peers has no voter, want at least one")
		}
	}
	if len(d.errs) > 0 {
		d.errs.sort()
		return nil, errors.New(d.errs.Text(name))
	}
	return f.Peers, nil
}
