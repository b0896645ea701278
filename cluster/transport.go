package cluster

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// transport is a Raft transport that supports pre-vote and Close.
type transport interface {
	raft.Transport
	raft.WithPreVote
	raft.WithClose
}

var errSilent = errors.New("cluster: replication suspended because the disk is slow or the node is stopping")

// guardedTransport tracks follower health and works around four problems in hashicorp/raft:
// heartbeats continue while the leader's disk hangs, heartbeat handling races with elections, a
// deposed leader still sends appends, and votes are recorded by address instead of ID.
type guardedTransport struct {
	transport
	id     string
	engine atomic.Pointer[raft.Raft]
	silent atomic.Bool
	health *health
	filter *retransmitFilter

	transfers atomic.Uint64 // leadership transfers that this node has begun
	reached   sync.Map      // by follower, the value of transfers before its last successful append

	appendEntries func(raft.RPC) // the library's handler; set before engine
}

// Consumer implements raft.Transport.
func (l *guardedTransport) Consumer() <-chan raft.RPC { return l.filter.out }

// Close implements raft.WithClose.
func (l *guardedTransport) Close() error {
	l.filter.stop()
	return l.transport.Close()
}

// LocalAddr returns the node ID. Raft records its vote by the candidate's LocalAddr, so two nodes
// listening on the same wildcard address could both win a vote in one term. Raft never dials this
// value.
func (l *guardedTransport) LocalAddr() raft.ServerAddress { return raft.ServerAddress(l.id) }

// AppendEntries implements raft.Transport.
func (l *guardedTransport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if l.silent.Load() {
		return errSilent
	}
	// The library reads args from the log in several steps, between which the next leader may rewrite
	// it. That raises this node's term first, so an unchanged term shows that args is consistent.
	engine := l.engine.Load()
	if engine != nil && engine.CurrentTerm() != args.Term {
		return raft.ErrLeadershipLost
	}
	transfers, heartbeat := l.transfers.Load(), args.PrevLogEntry == 0 && len(args.Entries) == 0
	err := retryUnreachable(func() error { return l.transport.AppendEntries(id, target, args, resp) }, func() bool {
		return !heartbeat && !l.transferMayWait(id) && l.replicatesTo(id, target, args.Term)
	})
	if err == nil && !heartbeat && l.transferMayWait(id) {
		l.reached.Store(id, transfers)
	}
	if err == nil && engine != nil {
		l.health.answered(string(id), args, resp, engine.LastIndex())
	}
	return err
}

// transferMayWait reports whether a leadership transfer has begun since the last append to id. Such
// a transfer may be waiting for the follower's replication goroutine, and Raft rejects all proposals
// meanwhile, so that goroutine must not be held in a retry.
func (l *guardedTransport) transferMayWait(id raft.ServerID) bool {
	value, _ := l.reached.Load(id)
	reached, _ := value.(uint64)
	return reached != l.transfers.Load()
}

// replicatesTo reports whether this node is still the leader of the term, and id still a member
// with that address.
func (l *guardedTransport) replicatesTo(id raft.ServerID, addr raft.ServerAddress, term uint64) bool {
	engine := l.engine.Load()
	if l.silent.Load() || engine == nil || engine.State() != raft.Leader || engine.CurrentTerm() != term {
		return false
	}
	return slices.ContainsFunc(engine.GetConfiguration().Configuration().Servers, func(s raft.Server) bool { return s.ID == id && s.Address == addr })
}

// AppendEntriesPipeline implements raft.Transport. Pipelining is disabled.
func (*guardedTransport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// SetHeartbeatHandler implements raft.Transport. Raft handles heartbeats outside its main goroutine
// so that a slow disk cannot delay them, but that handler can change the state and term while the
// main goroutine is winning an election. This wrapper therefore forwards only heartbeats that
// change neither: those that a follower receives for its current term. In other cases the next
// regular append makes the change on the main goroutine.
func (l *guardedTransport) SetHeartbeatHandler(handle func(raft.RPC)) {
	l.appendEntries = handle
	l.transport.SetHeartbeatHandler(func(rpc raft.RPC) {
		beat, ok := rpc.Command.(*raft.AppendEntriesRequest)
		engine := l.engine.Load()
		if !ok || engine == nil {
			rpc.Respond(nil, errors.New("cluster: node has not started"))
			return
		}
		if term := engine.CurrentTerm(); engine.State() != raft.Follower || term != beat.Term {
			rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}, Term: term}, nil)
			return
		}
		handle(rpc)
	})
}
