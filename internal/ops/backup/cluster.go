package backup

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/failshut/failshut/market"
)

// ClusterRunbook is the page that describes the restore of a whole cluster.
const ClusterRunbook = "docs/operations/restore-cluster.md"

func (t Target) members() (ids []string) {
	for _, p := range t.Raft.Peers {
		ids = append(ids, p.ID)
	}
	return ids
}

// acceptsMember is the part of accepts for the backup of a cluster member.
func (t Target) acceptsMember(m Manifest) error {
	const others = "If the cluster has a quorum, replace the member under a new ID (`failshut cluster init --join`, `failshut cluster replace`). " +
		"If too few members are left, run `failshut cluster recover` on them"
	switch {
	case !m.restoresCluster():
		return fmt.Errorf("%w: the backup lacks the risk state, because node %s ran an older release or had found no leader. %s", ErrRefused, m.Node, others)
	case t.Raft.Restores <= m.Restores:
		return fmt.Errorf("%w: one member cannot return to a backup. %s. If all are lost, set cluster.restores to an unused number above %d "+
			"and restore every member; see %s", ErrRefused, others, m.Restores, ClusterRunbook)
	}
	return nil
}

// keepersOf returns, for each account, the node of the first backup that has a current copy.
func keepersOf(all []source) map[market.Account]string {
	keepers := map[market.Account]string{}
	for _, b := range slices.Backward(all) {
		for a, current := range b.Accounts {
			if current {
				keepers[a] = b.Node
			}
		}
	}
	return keepers
}

// missing returns the accounts of m that have no keeper. It is not nil.
func missing(m Manifest, keepers map[market.Account]string) []market.Account {
	all := append([]market.Account{}, slices.Sorted(maps.Keys(m.Accounts))...)
	return slices.DeleteFunc(all, func(a market.Account) bool { return keepers[a] != "" })
}

// refound derives the first state of the new cluster from the backups, which are sorted with the newest
// first. It uses nothing that differs between the members.
func (p *plan) refound(all []source) error {
	replaced := func(b source) bool { return !slices.Contains(p.members(), b.Node) }
	inputs, keepers := fmt.Appendln(nil, p.Raft.Restores, p.Raft.Peers), keepersOf(slices.DeleteFunc(slices.Clone(all), replaced))
	for _, b := range all {
		inputs = fmt.Appendln(inputs, b.Node, b.RaftIndex, b.RaftTerm, b.Files)
	}
	sum := sha256.Sum256(inputs)
	p.origin, p.missing = binary.BigEndian.Uint64(sum[:])|1, missing(p.newest.Manifest, keepers)
	p.latch = fmt.Sprintf("t-restored-cluster-%x", sum[:6])
	if err := p.newest.risk.Refound(p.index, p.members(), keepers); err != nil {
		return fmt.Errorf("%s: %w: %w", p.newest.name, ErrDamaged, err)
	}
	return nil
}
