package node_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/cluster/link"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/internal/wire/certs"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/supervision"
)

// countingPeer is the far end of a link. It counts what it receives and never confirms a trip.
type countingPeer struct {
	link.Handler
	beacons, trips atomic.Int64
}

func (p *countingPeer) Beacon(string, link.Beacon) { p.beacons.Add(1) }

// Propose refuses a new node's query, as an older release does.
func (*countingPeer) Propose(context.Context, string, link.Propose) (link.Index, error) {
	return link.Index{}, link.Refused{Code: "no_command"}
}

func (p *countingPeer) Trip(_ context.Context, _ string, t link.Trip) link.TripAck {
	p.trips.Add(1)
	return link.TripAck{ID: t.ID}
}

func TestClusterLinkKeys(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	folder, own, other := t.TempDir(), reservedAddr(t), reservedAddr(t)
	_, err := link.Certificates(folder, "east", []string{"n1", "far"}, time.Now())
	mustSucceed(t, err)
	var peer countingPeer
	far, err := link.Open(link.Config{
		Cluster: "east", Node: "far", Listen: other, Handler: &peer, Greet: func() link.Hello { return link.Hello{} },
		Files: certs.Files{Cert: folder + "/far.pem", Key: folder + "/far.key", CA: folder + "/ca.pem"},
		Members: func() []link.Member {
			return []link.Member{{Node: "n1", Addr: own, Name: link.Name("east", "n1")}}
		},
	})
	mustSucceed(t, err)
	var running sync.WaitGroup
	running.Go(func() { _ = far.Run(t.Context()) })
	t.Cleanup(running.Wait)
	set := []string{
		"cluster.name=east", "cluster.listen=" + own, "cluster.peers[0].addr=" + own,
		fmt.Sprintf("cluster.peers[1]={id: far, addr: %q, role: nonvoter}", other),
		"cluster.tls={mode: mutual, cert: n1.pem, key: n1.key, ca: ca.pem}", "risk.trip.resend=1h",
	}
	m := daemonMember(t, folder, set...)
	m.untilGate(risk.Open, "") // a second voter would have to answer
	m.until("links in both directions", func() bool { return peer.beacons.Load() > 0 && far.Peers()[0].Up })
	m.TripFirm("test", "resend")
	before := peer.beacons.Load()
	m.until("five beacons", func() bool { return peer.beacons.Load() >= before+5 })
	if got := peer.trips.Load(); got > 1 {
		t.Errorf("the trip was sent %d times within resend, want once", got)
	}
	m.stop()
	m, err = reopenMember(t, folder, append(set, "risk.trip.resend=5ms")...)
	mustSucceed(t, err)
	m.until("repeated trips", func() bool { return peer.trips.Load() > 5 })
	m.stop()
	for _, key := range []string{"tls.cert", "tls.key", "tls.ca", "name"} {
		_, err := reopenMember(t, folder, append(set, "cluster."+key+"=wrong")...)
		if err == nil || !strings.Contains(err.Error(), "wrong") {
			t.Errorf("cluster.%s: wrong: error %v, want it named", key, err)
		}
	}
}

// pipeNet carries Raft traffic between the nodes of one synctest bubble.
type pipeNet struct {
	incoming map[string]chan net.Conn
	writes   atomic.Int64
	cut      atomic.Bool
}

type pipeWire struct {
	*pipeNet
	addr   string
	closed <-chan struct{}
	cancel func()
}

func (w pipeWire) Addr() net.Addr { return &net.UnixAddr{Name: w.addr} }
func (w pipeWire) Close() error   { w.cancel(); return nil }

func (w pipeWire) Accept() (net.Conn, error) {
	select {
	case c := <-w.incoming[w.addr]:
		return c, nil
	case <-w.closed:
		return nil, net.ErrClosed
	}
}

func (w pipeWire) Dial(addr string, _ time.Duration) (net.Conn, error) {
	near, far := net.Pipe()
	select {
	case w.incoming[addr] <- far:
		return pipeConn{near, w.pipeNet}, nil
	case <-time.After(time.Millisecond):
		return nil, os.ErrDeadlineExceeded
	}
}

type pipeConn struct {
	net.Conn
	net *pipeNet
}

func (c pipeConn) Write(b []byte) (int, error) {
	c.net.writes.Add(1)
	if c.net.cut.Load() {
		return 0, net.ErrClosed
	}
	return c.Conn.Write(b)
}

// realRaft returns a node.Env.Cluster for a synctest bubble. A single node needs no wire.
func realRaft(t *testing.T, dir string, wire cluster.Wire, set []string) func(*node.Node) supervision.Child {
	f, _ := memberFile(t, set...)
	raft, err := daemon.MembershipOf(f, dir, "")
	mustSucceed(t, err)
	raft.Tuning.Segment = 1 << 20
	mustSucceed(t, cluster.Found(raft.Config))
	raft.Port, raft.Wire = "", wire
	return node.RaftCluster(raft)
}

// Raft draws each timeout between its setting and twice that.
func TestRaftTimingKeys(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := &pipeNet{incoming: map[string]chan net.Conn{}}
		for _, addr := range virtualAddrs {
			network.incoming[addr] = make(chan net.Conn)
		}
		sets := virtualVoters(
			"cluster.raft={heartbeat: 2s, election: 6s, lease: 1500ms, commit: 1s}",
			"risk.permission={ttl: 3s, renew: 1s, cancel_after: 5s}",
			"risk.escrow={urgent: 1s, ask_min_bps: 100, ask_max_bps: 2500, return_after: 5s}")
		nodes := virtualMembers(t, func(i int, env *node.Env) {
			ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
			env.Cluster = realRaft(t, t.TempDir(), pipeWire{network, virtualAddrs[i], ctx.Done(), cancel}, sets[i])
		}, sets...)
		leads := func(m *member) bool { return strings.Contains(m.log.String(), "leads=true") }
		wantSeconds(t, "heartbeat: a leader", nodes[0].until("a leader", func() bool { return slices.ContainsFunc(nodes, leads) }), 2, 20)
		leader := nodes[slices.IndexFunc(nodes, leads)]
		<-time.After(time.Second)
		network.writes.Store(0)
		<-time.After(time.Second)
		if got := network.writes.Load(); got > 50 {
			t.Errorf("commit: %d requests in an idle second; 5ms would give over 200", got)
		}
		network.cut.Store(true)
		wantSeconds(t, "lease: stepped down", leader.untilLogged("leads=false"), 1, 1.6)
		wantSeconds(t, "election: timed out", leader.untilLogged("Election timeout reached"), 6, 20)
	})
}

func TestRaftSnapshotKeys(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		set       string
		snapshots int
		compacted bool
	}{
		{"snapshots_kept=1", 1, true},
		{"trailing=1000", 2, false},
		{"snapshot_interval=1h", 0, false},
		{"snapshot_entries=1000", 0, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			set := []string{
				"cluster.raft={snapshot_interval: 200ms, snapshot_entries: 1, trailing: 1, snapshots_kept: 2}", "cluster.raft." + c.set,
			}
			m := virtualMembers(t, func(_ int, env *node.Env) { env.Cluster = realRaft(t, dir, nil, set) }, set)[0]
			<-time.After(2 * time.Second)
			m.stop()
			kept, _ := filepath.Glob(dir + "/raft/snapshots/*")
			if compacted := strings.Contains(m.log.String(), "compacting logs"); len(kept) != c.snapshots || compacted != c.compacted {
				t.Errorf("%d snapshots, log compacted: %t; want %+v", len(kept), compacted, c)
			}
		})
	}
}

func TestRaftTimingsBelowTheLibraryMinimumAreRejected(t *testing.T) {
	for _, set := range []string{"lease=1ms", "commit=1us", "snapshot_interval=1ms"} {
		f, _ := memberFile(t, "cluster.raft."+set)
		if _, err := daemon.MembershipOf(f, t.TempDir(), ""); !errors.Is(err, cluster.ErrConfig) {
			t.Errorf("%s: error %v, want ErrConfig", set, err)
		}
	}
}
