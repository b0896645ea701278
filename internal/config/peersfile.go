package config

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
)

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
