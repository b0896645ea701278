package daemon

import (
	"errors"
	"fmt"
	"time"

	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/datadir"
	"github.com/failshut/failshut/risk"
)

// RecoverResult says what a cluster goes on with whose quorum was lost for good.
type RecoverResult struct {
	Schema           string   `json:"schema"`
	ClusterID        string   `json:"cluster_id"`
	OldMembers       []string `json:"old_members"`
	NewMembers       []string `json:"new_members"`
	LastIndex        uint64   `json:"last_index"` // of the log that is left
	Term             uint64   `json:"term"`       // of that entry
	OrphanedAccounts []string `json:"orphaned_accounts"`
}

// RecoverCluster has the stopped node of a file go on with the members given, of which it is one, without the others' word. Everything is shut from then on, and each account
// has to be taken and reconciled before anything opens. The errors are ErrLocked while the node runs, and those of cluster.Recover.
func RecoverCluster(f *config.File, dir string, left []config.Peer, now time.Time) (a RecoverResult, err error) {
	raft, err := MembershipOf(f, dir, "")
	if err != nil {
		return a, err
	}
	if !cluster.HasIdentity(dir) {
		return a, fmt.Errorf("%w: %s has no identity", cluster.ErrNotFounded, dir)
	}
	lock, err := datadir.Acquire(dir, raft.Node, now)
	if err != nil {
		return a, err
	}
	defer func() { err = errors.Join(err, lock.Release()) }()
	var known []string
	for _, v := range f.Node.Venues {
		for _, x := range v.Accounts {
			known = append(known, string(x.Account))
		}
	}
	replica := risk.NewRecovery()
	raft.Machine, raft.Peers = replica, peersOf(left)
	found, err := cluster.Recover(raft.Config, func() (err error) {
		a.OrphanedAccounts, err = replica.Distrust(known)
		return err
	})
	if err != nil {
		return a, err
	}
	a.Schema, a.ClusterID, a.LastIndex, a.Term = "failshut.cluster.recover/1", raft.Cluster, found.Index, found.Term
	a.OldMembers, a.NewMembers = idsOf(found.Old), idsOf(raft.Peers)
	return a, nil
}

func idsOf(peers []cluster.Peer) []string {
	ids := make([]string, len(peers))
	for i, p := range peers {
		ids[i] = p.ID
	}
	return ids
}
