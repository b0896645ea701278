package cluster

import (
	"errors"
	"fmt"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// Recovered describes the state that Recover found on disk.
type Recovered struct {
	// Old is the membership before recovery.
	Old []Peer
	// Index and Term identify the last surviving log entry.
	Index, Term uint64
}

// Recover forces the membership of the stopped node in cfg.Dir to cfg.Peers, after a permanent loss
// of quorum. Every local log entry is treated as committed. An unknown number of entries that only
// the lost nodes held may be missing.
//
// Recover replays the log into cfg.Machine, calls invalidate and writes a snapshot. invalidate must
// deterministically discard any state that could depend on missing entries; if it fails, nothing is
// changed. Open the node with a new Machine afterwards. An interrupted call can be repeated.
//
// Stop all excluded nodes first, or they may elect a leader of their own. Their IDs can never be
// reused.
func Recover(cfg Config, invalidate func() error) (Recovered, error) {
	if err := cfg.Validate(); err != nil {
		return Recovered{}, err
	}
	if cfg.Machine == nil || invalidate == nil {
		return Recovered{}, fmt.Errorf("%w: cluster.Recover requires Config.Machine and a non-nil invalidate argument", ErrConfig)
	}
	servers, err := servers(cfg)
	if err != nil {
		return Recovered{}, err
	}
	if cfg.disk == nil {
		if err := checkIdentity(cfg); err != nil {
			return Recovered{}, err
		}
	}
	log := raftLogger(cfg.Log)
	st, snaps, err := openDisk(cfg, log)
	if err != nil {
		return Recovered{}, err
	}
	r := &recovery{log: st, snaps: snaps, members: raft.Configuration{Servers: servers}, invalidate: invalidate}
	err = errors.Join(r.force(cfg, log), st.close())
	return r.found, err
}

// forcedIndex is the placeholder log index that Raft assigns to a forced membership.
const forcedIndex = 1

// recovery is the FSM used by Recover. Raft replays only commands to it, so it reads the membership
// entries from the log itself.
type recovery struct {
	*fsm
	log        *store
	snaps      raft.SnapshotStore
	members    raft.Configuration
	invalidate func() error
	found      Recovered
}

func (r *recovery) force(cfg Config, log hclog.Logger) error {
	if founded, err := raft.HasExistingState(r.log, r.log, r.snaps); err != nil || !founded {
		return errors.Join(err, fmt.Errorf("%w: %s has no Raft log", ErrNotFounded, cfg.Dir))
	}
	var why error
	r.fsm = &fsm{machine: cfg.Machine, fatal: func(err error) { why = errors.Join(why, err) }}
	_, transport := raft.NewInmemTransport(raft.ServerAddress(cfg.Node))
	err := raft.RecoverCluster(raftConfig(cfg, log, nil), r, r.log, r.log, r.snaps, transport, r.members)
	if err = errors.Join(err, why, transport.Close()); err != nil {
		return fmt.Errorf("recover %s: %w", cfg.Dir, err)
	}
	return nil
}

// Snapshot implements raft.FSM. Raft calls it after replaying the whole log.
func (r *recovery) Snapshot() (raft.FSMSnapshot, error) {
	if err := r.read(); err != nil {
		return nil, err
	}
	r.history.add(forcedIndex, r.members)
	if err := r.invalidate(); err != nil {
		r.fatal(err) // Raft does not wrap the error, so keep it for errors.Is.
		return nil, err
	}
	return r.fsm.Snapshot()
}

// read finds the previous membership and the last log entry.
func (r *recovery) read() error {
	kept, err := r.snaps.List()
	if err != nil {
		return err
	}
	if len(kept) > 0 {
		r.found = Recovered{peersOf(kept[0].Configuration), kept[0].Index, kept[0].Term}
	}
	first, err := r.log.FirstIndex()
	if err != nil {
		return err
	}
	last, err := r.log.LastIndex()
	if err != nil {
		return err
	}
	for i := first; i <= last && last > 0; i++ {
		var l raft.Log
		if err := r.log.GetLog(i, &l); err != nil {
			return err
		}
		r.found.Index, r.found.Term = l.Index, l.Term
		if l.Type == raft.LogConfiguration {
			members := raft.DecodeConfiguration(l.Data)
			r.history.add(l.Index, members)
			r.found.Old = peersOf(members)
		}
	}
	return nil
}

func peersOf(members raft.Configuration) (out []Peer) {
	for _, s := range members.Servers {
		role := NonVoter
		if s.Suffrage == raft.Voter {
			role = Voter
		}
		out = append(out, Peer{string(s.ID), string(s.Address), role})
	}
	return out
}
