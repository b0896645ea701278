package cluster

import "github.com/hashicorp/raft"

// resetLastLog clears the last log index that hashicorp/raft caches, as a restart with an empty log
// would.
//
// After installing a snapshot, v1.7.3 deletes the whole log but keeps the cached index. If the log
// reached the snapshot's index, the follower then rejects every append and the leader sends the
// snapshot again, indefinitely. Only an append sets the cache, so this passes the library a local
// append of index 0, which no real entry has. The store reports a conflict there and ignores the
// resulting writes (see store.isReset).
//
// It is called from FSM.Restore, while the library's main goroutine waits to delete the log.
func (n *Node) resetLastLog() {
	engine := n.transport.engine.Load()
	if engine == nil {
		return // the restore at startup keeps the log
	}
	n.store.resetting.Store(true)
	defer n.store.resetting.Store(false)
	addr, id := engine.LeaderWithID()
	n.transport.appendEntries(raft.RPC{
		Command: &raft.AppendEntriesRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id), Addr: []byte(addr)},
			Term:      engine.CurrentTerm(),
			Entries:   []*raft.Log{{Type: raft.LogNoop}},
		},
		RespChan: make(chan raft.RPCResponse, 1),
	})
}

// isReset reports whether a call for index comes from resetLastLog and must not reach the disk.
func (s *store) isReset(index uint64) bool { return index == 0 && s.resetting.Load() }
