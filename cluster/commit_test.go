package cluster

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// The follower has the entries up to 20 of term 2, and has applied those up to 15. The leader of term 3
// has only those up to 17, and has committed entries of its own up to 19.
func TestFollowerCommitsOnlyWhatTheAppendCovers(t *testing.T) {
	entry := func(index, term uint64) *raft.Log { return &raft.Log{Index: index, Term: term, Type: raft.LogNoop} }
	for name, tc := range map[string]struct {
		prev          uint64
		entries       []*raft.Log
		applied, last uint64
	}{
		"no entries":                {17, nil, 17, 20},
		"no entries, at a snapshot": {10, nil, 15, 20},
		"a common entry":            {15, []*raft.Log{entry(16, 2)}, 16, 20},
		"the leader's own entries":  {17, []*raft.Log{entry(18, 3), entry(19, 3), entry(20, 3)}, 19, 20},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newScriptedLeader(t)
				l.install(10, 2)
				l.append(10, 20, 15)
				req := raft.AppendEntriesRequest{
					RPCHeader: leaderHeader, Term: 3, PrevLogEntry: tc.prev, PrevLogTerm: 2, Entries: tc.entries, LeaderCommitIndex: 19,
				}
				var resp raft.AppendEntriesResponse
				if err := l.port.AppendEntries("n1", "n1", &req, &resp); err != nil || !resp.Success {
					t.Errorf("append: %+v, %v", resp, err)
				}
				l.expect(tc.applied, tc.last)
			})
		})
	}
}

// countedAppends is a transport that only counts appends.
type countedAppends struct {
	transport
	sent int
}

func (c *countedAppends) AppendEntries(raft.ServerID, raft.ServerAddress, *raft.AppendEntriesRequest, *raft.AppendEntriesResponse) error {
	c.sent++
	return nil
}

func TestDeposedLeaderSendsNoAppend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newScriptedLeader(t)
		wire := &countedAppends{}
		guarded := &guardedTransport{transport: wire, health: &health{}}
		guarded.engine.Store(l.follower.raft)
		send := func() error {
			return guarded.AppendEntries("n2", "n2", &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 1}, &raft.AppendEntriesResponse{})
		}
		if err := send(); err != nil || wire.sent != 1 {
			t.Errorf("in its own term: %d appends sent, error %v", wire.sent, err)
		}
		l.install(10, 2)
		if err := send(); !errors.Is(err, raft.ErrLeadershipLost) || wire.sent != 1 {
			t.Errorf("after the next leader has rewritten the log: %d appends sent, error %v", wire.sent, err)
		}
		l.expect(10, 10)
	})
}
