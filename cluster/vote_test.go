package cluster

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// vote reports whether the follower votes for a candidate whose log ends at last, in term 2.
func (l *scriptedLeader) vote(id string, term, last uint64) bool {
	Pass(time.Second) // until the follower has forgotten its leader
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id), Addr: []byte(id)}
	var resp raft.RequestVoteResponse
	err := l.port.RequestVote("n1", "n1", &raft.RequestVoteRequest{RPCHeader: header, Term: term, LastLogIndex: last, LastLogTerm: 2}, &resp)
	return err == nil && resp.Granted
}

// The follower once voted for n2, and has 20 entries. It crashes at each write of its vote for n3 in
// term 5. After the restart, n2 asks for a vote in that term with 3 entries.
func TestInterruptedVoteGoesToNoOtherCandidate(t *testing.T) {
	for writes, granted := int64(0), false; !granted && !t.Failed(); writes++ {
		synctest.Test(t, func(t *testing.T) {
			var left atomic.Int64
			l := newVoter(t, &left)
			if !l.vote("n2", 2, 1) {
				t.Error("the first vote was refused")
			}
			l.install(10, 2)
			l.append(10, 20, 20)
			left.Store(writes)
			granted = l.vote("n3", 5, 20)
			l.expect(20, 20)

			left.Store(1000)
			l.open()
			if l.vote("n2", 5, 3) {
				t.Errorf("after %d writes: voted for a candidate that lacks committed entries", writes)
			}
			if granted && (l.vote("n2", 5, 20) || !l.vote("n3", 5, 20)) {
				t.Error("a granted vote did not survive the restart")
			}
			if !l.vote("n3", 6, 20) {
				t.Errorf("after %d writes: no vote in the next term", writes)
			}
			l.expect(10, 20)
			Pass(time.Second) // for the follower's own unanswered requests
		})
	}
}

// newVoter starts one of three voters, whose writes fail when left is used up.
func newVoter(t *testing.T, left *atomic.Int64) *scriptedLeader {
	left.Store(1000)
	cfg := Config{
		Dir: "memory", Cluster: "test", Node: "n1", Machine: nothing{}, Tuning: DefaultTuning(),
		Peers: []Peer{{ID: "n1", Role: Voter}, {ID: "n2", Role: Voter}, {ID: "n3", Role: Voter}},
	}
	cfg.fault = func(string) error {
		if left.Add(-1) < 0 {
			return errors.New("the process has crashed")
		}
		return nil
	}
	return scriptedLeaderOf(t, cfg)
}
