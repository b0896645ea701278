package cluster

import (
	"errors"
	"io"
	"strconv"
	"sync"

	"github.com/hashicorp/raft"
)

// retransmitFilter passes incoming requests to hashicorp/raft, without the parts that this node already
// has. A leader repeats a request whose response was lost, and v1.7.3 mishandles two such cases:
//
//   - It rejects an append whose previous entry is only in a snapshot, so the leader sends its snapshot.
//   - It installs every snapshot and deletes the whole log, including later entries that it has
//     acknowledged or applied. Section 7 of the Raft paper requires those to be kept.
//
// It also applies capCommit to every append.
type retransmitFilter struct {
	engine *raft.Raft
	log    raft.LogStore
	loaded uint64 // the applied index at the start; Recover may have applied uncommitted entries

	out     chan raft.RPC
	stopped chan struct{}
	once    sync.Once
	running sync.WaitGroup
}

var errHasSnapshot = errors.New("cluster: this node already has the snapshot's entries")

func newRetransmitFilter(log raft.LogStore) *retransmitFilter {
	return &retransmitFilter{log: log, out: make(chan raft.RPC), stopped: make(chan struct{})}
}

// start passes the requests from in to engine until stop is called.
func (f *retransmitFilter) start(engine *raft.Raft, in <-chan raft.RPC, spawn func(func())) {
	f.engine, f.loaded = engine, engine.AppliedIndex()
	f.running.Add(1)
	spawn(func() {
		defer f.running.Done()
		for {
			select {
			case rpc := <-in:
				f.filter(rpc)
			case <-f.stopped:
				return
			}
		}
	})
}

func (f *retransmitFilter) stop() {
	f.once.Do(func() { close(f.stopped) })
	f.running.Wait()
}

func (f *retransmitFilter) filter(rpc raft.RPC) {
	switch req := rpc.Command.(type) {
	case *raft.InstallSnapshotRequest:
		f.install(rpc, req)
		return
	case *raft.AppendEntriesRequest:
		rpc.Command = f.afterSnapshot(capCommit(req))
	}
	f.pass(rpc)
}

func (f *retransmitFilter) pass(rpc raft.RPC) {
	select {
	case f.out <- rpc:
	case <-f.stopped:
	}
}

// capCommit returns req with a commit index that does not exceed the last entry that req covers, as
// figure 2 of the Raft paper requires. The library commits up to this node's last entry instead, which
// may be an uncommitted one of an earlier leader.
func capCommit(req *raft.AppendEntriesRequest) *raft.AppendEntriesRequest {
	capped := *req
	capped.LeaderCommitIndex = min(req.LeaderCommitIndex, req.PrevLogEntry+uint64(len(req.Entries)))
	return &capped
}

// afterSnapshot returns the part of a repeated append that follows this node's snapshot, if the terms
// show that the leader's log leads to that snapshot. Otherwise it returns req.
func (f *retransmitFilter) afterSnapshot(req *raft.AppendEntriesRequest) *raft.AppendEntriesRequest {
	prev, last, term := req.PrevLogEntry, req.PrevLogEntry+uint64(len(req.Entries)), req.PrevLogTerm
	if prev >= f.engine.LastIndex() {
		return req
	}
	index, _ := f.snapshot()
	if index == 0 || index < prev || index > last {
		return req
	}
	if index > prev {
		term = req.Entries[index-prev-1].Term
	}
	if !f.matches(index, term) {
		return req
	}
	rest := *req
	rest.PrevLogEntry, rest.PrevLogTerm = 0, 0 // which the library does not look up
	rest.Entries = req.Entries[index-prev:]
	return &rest
}

// snapshot returns the last entry of this node's newest snapshot, or zeros.
func (f *retransmitFilter) snapshot() (index, term uint64) {
	stats := f.engine.Stats()
	index, _ = strconv.ParseUint(stats["last_snapshot_index"], 10, 64)
	term, _ = strconv.ParseUint(stats["last_snapshot_term"], 10, 64)
	return index, term
}

// matches reports whether an entry is in this node's log or ends its snapshot.
func (f *retransmitFilter) matches(index, term uint64) bool {
	if entry := new(raft.Log); f.log.GetLog(index, entry) == nil {
		return entry.Term == term
	}
	ownIndex, ownTerm := f.snapshot()
	return index == ownIndex && term == ownTerm
}

// install passes a snapshot on, and acknowledges it without effect if this node has its last entry.
// That is decided when the library first reads the data, because no append can run then.
func (f *retransmitFilter) install(rpc raft.RPC, req *raft.InstallSnapshotRequest) {
	responses := make(chan raft.RPCResponse, 1)
	data := &snapshotReader{data: rpc.Reader, redundant: func() bool { return f.has(req.LastLogIndex, req.LastLogTerm) }}
	f.pass(raft.RPC{Command: req, Reader: data, RespChan: responses})
	select {
	case r := <-responses:
		if resp, ok := r.Response.(*raft.InstallSnapshotResponse); ok && errors.Is(r.Error, errHasSnapshot) {
			resp.Success, r.Error = true, nil
		}
		rpc.Respond(r.Response, r.Error)
	case <-f.stopped:
	}
}

// has reports whether this node has a committed entry, and therefore all before it.
func (f *retransmitFilter) has(index, term uint64) bool {
	applied := f.engine.AppliedIndex()
	return f.matches(index, term) || index < applied && applied > f.loaded
}

// snapshotReader discards the data of a redundant snapshot.
type snapshotReader struct {
	data      io.Reader
	redundant func() bool
	begun     bool
}

// Read implements io.Reader. The first call returns errHasSnapshot if the snapshot is redundant.
func (r *snapshotReader) Read(p []byte) (int, error) {
	first := !r.begun
	r.begun = true
	if first && r.redundant() {
		_, _ = io.Copy(io.Discard, r.data) // the connection carries further requests
		return 0, errHasSnapshot
	}
	return r.data.Read(p)
}
