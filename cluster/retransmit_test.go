package cluster

import (
	"bytes"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// scriptedLeader sends requests of term 2 to one follower.
type scriptedLeader struct {
	t        *testing.T
	follower *Node
	cfg      Config
	port     transport
}

func newScriptedLeader(t *testing.T) *scriptedLeader {
	return scriptedLeaderOf(t, Config{
		Dir: "memory", Cluster: "test", Node: "n1", Machine: nothing{}, Tuning: DefaultTuning(),
		Peers: []Peer{{ID: "n1", Role: Voter}, {ID: "n2", Role: Voter}},
	})
}

func scriptedLeaderOf(t *testing.T, cfg Config) *scriptedLeader {
	net := NewNetwork(1)
	l := &scriptedLeader{t: t, cfg: OnNetwork(OnDisk(cfg, NewMemoryDisk()), net), port: OnNetwork(Config{Node: "n2"}, net).link()}
	if err := Found(l.cfg); err != nil {
		t.Fatal(err)
	}
	l.open()
	return l
}

func (l *scriptedLeader) open() {
	n, err := Open(l.cfg)
	if err != nil {
		l.t.Fatal(err)
	}
	l.follower = n
}

// expect checks the follower's log, and closes the follower.
func (l *scriptedLeader) expect(applied, last uint64) {
	if r := l.follower.raft; r.AppliedIndex() != applied || r.LastIndex() != last {
		l.t.Errorf("applied %d of %d entries, want %d of %d", r.AppliedIndex(), r.LastIndex(), applied, last)
	}
	if err := l.follower.Close(); err != nil {
		l.t.Fatal(err)
	}
}

var leaderHeader = raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n2"), Addr: []byte("n2")}

func (l *scriptedLeader) append(prev, last, commit uint64) {
	req := raft.AppendEntriesRequest{RPCHeader: leaderHeader, Term: 2, PrevLogEntry: prev, PrevLogTerm: 2, LeaderCommitIndex: commit}
	for i := prev + 1; i <= last; i++ {
		req.Entries = append(req.Entries, &raft.Log{Index: i, Term: 2, Type: raft.LogNoop})
	}
	var resp raft.AppendEntriesResponse
	if err := l.port.AppendEntries("n1", "n1", &req, &resp); err != nil || !resp.Success {
		l.t.Errorf("append after entry %d: %+v, %v", prev, resp, err)
	}
}

func (l *scriptedLeader) install(index, term uint64) {
	var data bytes.Buffer
	snap, _ := (&fsm{machine: nothing{}}).Snapshot()
	if err := writeSnapshot(&data, snap.(fsmSnapshot).own, nothing{}.Freeze()); err != nil {
		l.t.Fatal(err)
	}
	req := raft.InstallSnapshotRequest{
		RPCHeader: leaderHeader, SnapshotVersion: raft.SnapshotVersionMax, Term: term, LastLogIndex: index, LastLogTerm: term,
		Size: int64(data.Len()), ConfigurationIndex: 1, Configuration: raft.EncodeConfiguration(l.follower.raft.GetConfiguration().Configuration()),
	}
	var resp raft.InstallSnapshotResponse
	if err := l.port.InstallSnapshot("n1", "n1", &req, &resp, &data); err != nil || !resp.Success {
		l.t.Errorf("install a snapshot of entry %d: %+v, %v", index, resp, err)
	}
}

// The follower has a snapshot of entry 10 and the entries up to 20, and has applied those up to 15.
func TestRepeatedRequestsKeepAcknowledgedEntries(t *testing.T) {
	for name, tc := range map[string]struct {
		send          func(*scriptedLeader)
		applied, last uint64
	}{
		"the append":                      {func(l *scriptedLeader) { l.append(10, 20, 15) }, 15, 20},
		"a longer append":                 {func(l *scriptedLeader) { l.append(10, 25, 22) }, 22, 25},
		"a shorter append":                {func(l *scriptedLeader) { l.append(5, 17, 30) }, 17, 20},
		"an append of applied entries":    {func(l *scriptedLeader) { l.append(5, 12, 30) }, 15, 20},
		"the snapshot":                    {func(l *scriptedLeader) { l.install(10, 2) }, 15, 20},
		"a snapshot within the log":       {func(l *scriptedLeader) { l.install(18, 2); l.append(18, 19, 19) }, 19, 20},
		"a snapshot of a differing entry": {func(l *scriptedLeader) { l.install(18, 3) }, 18, 18},
		"an earlier snapshot":             {func(l *scriptedLeader) { l.install(7, 2) }, 15, 20},
		"a later snapshot":                {func(l *scriptedLeader) { l.install(30, 2) }, 30, 30},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newScriptedLeader(t)
				l.install(10, 2)
				l.append(10, 20, 15)
				tc.send(l)
				l.expect(tc.applied, tc.last)
			})
		})
	}
}

// Recover applies uncommitted entries too, so a survivor can be ahead of its new leader.
func TestRecoveredFollowerTakesTheLeadersHistory(t *testing.T) {
	for _, index := range []uint64{7, 10} {
		synctest.Test(t, func(t *testing.T) {
			l := newScriptedLeader(t)
			l.install(10, 2)
			l.expect(10, 10)
			l.open()
			req := raft.AppendEntriesRequest{
				RPCHeader: leaderHeader, Term: 3, PrevLogEntry: 9, PrevLogTerm: 3, Entries: []*raft.Log{{Index: 10, Term: 3, Type: raft.LogNoop}},
			}
			var resp raft.AppendEntriesResponse
			if err := l.port.AppendEntries("n1", "n1", &req, &resp); err != nil || resp.Success {
				t.Errorf("append of a differing entry: %+v, %v", resp, err)
			}
			l.install(index, 3)
			if _, term := l.follower.transport.filter.snapshot(); term != 3 {
				t.Errorf("the snapshot has term %d, want the leader's", term)
			}
			l.expect(index, index)
		})
	}
}

// The log has the entries 11 to 20 of term 2 when the process ends, just after it has stored a snapshot.
func TestRestartDropsALogThatContradictsTheSnapshot(t *testing.T) {
	for _, c := range []struct{ index, term, last uint64 }{{10, 2, 20}, {18, 2, 20}, {20, 2, 20}, {18, 3, 0}, {20, 3, 0}, {30, 3, 0}} {
		synctest.Test(t, func(t *testing.T) {
			l := newScriptedLeader(t)
			l.install(10, 2)
			l.append(10, 20, 15)
			l.expect(15, 20)
			d, _ := l.cfg.disk()
			snaps := raft.NewInmemSnapshotStore()
			if _, err := snaps.Create(raft.SnapshotVersionMax, c.index, c.term, raft.Configuration{}, 1, nil); err != nil {
				t.Fatal(err)
			}
			err := dropCovered(snaps, d)
			if last, _ := d.LastIndex(); err != nil || last != c.last {
				t.Errorf("%+v: the log ends at %d: %v", c, last, err)
			}
		})
	}
}
