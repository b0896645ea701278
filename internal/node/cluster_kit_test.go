package node_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/admin"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/telemetry"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/ports"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
	"github.com/failshut/failshut/venues/sim"
)

// member is a whole node, started from YAML, with its log and its supervision decisions.
type member struct {
	*node.Node
	t    *testing.T
	log  nodetest.Log
	raft *nodetest.Raft // nil in a daemon
	stop func()         // safe to call twice

	tripDelay atomic.Int64 // how long setting a latch blocks, in nanoseconds
	bootDelay atomic.Int64 // likewise for the next reading of the boot clock
	suspended atomic.Int64 // how far the boot clock is ahead

	mu        sync.Mutex
	decisions []supervision.Decision
}

// memberText is the scenario node file with the strategy cross and the given overrides.
func memberText(t *testing.T, set []string) []byte {
	return scenario.NodeFile(t, append([]string{
		"venues[0].kind=sim", "admin.listen=127.0.0.1:0", "journal.segment=1MiB",
		"strategies[0].use=cross", "strategies[0].instruments=[ACME]", `strategies[0].params={qty: "1"}`,
		"supervision.journal={size: 64KiB, files: 4}",
		"watchdog.disk={slow: 1m, dead: 2m, no_grants: 1MiB, no_grants_bps: 0, shut: 1MiB, ballast: 0B}",
	}, set...)...)
}

func memberFile(t *testing.T, set ...string) (*config.File, strategy.Defs) {
	t.Helper()
	defs, err := strategy.Collect(shipped())
	mustSucceed(t, err)
	f := config.Read("node.yaml", memberText(t, set), defs)
	mustSucceed(t, f.Err())
	return f, defs
}

func mustSucceed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// threeVoters returns the overrides that make each of n1, n2 and n3 a member of one cluster.
func threeVoters(addrs ...string) (set [3][]string) {
	for i := range set {
		set[i] = []string{
			fmt.Sprintf("node.id=n%d", i+1), fmt.Sprintf(`journal.group="%d0"`, i+1), "cluster.listen=" + addrs[i],
		}
		for j, addr := range addrs {
			set[i] = append(set[i], fmt.Sprintf("cluster.peers[%d]={id: n%d, addr: %q, role: voter}", j, j+1, addr))
		}
	}
	return set
}

// virtualAddrs name the members of a cluster that opens no sockets.
var virtualAddrs = []string{"127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"}

func reservedAddr(t *testing.T) string { return fmt.Sprintf("127.0.0.1:%d", ports.Reserve(t)) }

// virtualMembers starts n1, n2 and so on in a synctest bubble, one for each list of overrides. They
// have no feed, and share only Raft, which n1 leads. change, if not nil, gets each one's index.
func virtualMembers(t *testing.T, change func(int, *node.Env), sets ...[]string) (all []*member) {
	t.Helper()
	var m *member // the one that is starting
	c := nodetest.New(t, nodetest.Setup{
		Members: []string{"n1", "n2", "n3"}[:len(sets)],
		Venues:  []nodetest.Venue{nodetest.NewExchange(t, "SIM", []market.Symbol{"ACME", "BOLT"}, sim.DefaultSession("A1"))},
		File:    func(string) string { return string(memberText(t, sets[len(all)])) },
		Defs:    func(*nodetest.Process) []strategy.Def { return []strategy.Def{shipped()} },
		Hooks:   func(_ *nodetest.Process, h *node.Hooks) { *h = m.hooks() },
		Logger:  func(*nodetest.Process) *slog.Logger { return m.logger() },
		Configure: func(_ *nodetest.Process, _ *nodeplan.Plan, env *node.Env) {
			env.Feeds = nil
			env.Network = nil
			env.Boot = m.bootClock
			env.Control = []supervision.Child{nodetest.Idle("idle")}
			if change != nil {
				change(len(all), env)
			}
		},
	})
	for _, id := range c.Members {
		m = &member{t: t, raft: c.Raft}
		m.Node = c.Start(id).Node
		m.stopWith(func() { c.Stop(id) })
		all = append(all, m)
	}
	return all
}

func virtualMember(t *testing.T, set ...string) *member { return virtualMembers(t, nil, set)[0] }

// virtualVoters returns the overrides of three voters without sockets, each followed by set.
func virtualVoters(set ...string) (sets [][]string) {
	for _, voter := range threeVoters(virtualAddrs...) {
		sets = append(sets, append(voter, set...))
	}
	return sets
}

// daemonMember founds a data directory below folder and starts a daemon on it, in real time.
func daemonMember(t *testing.T, folder string, set ...string) *member {
	t.Helper()
	f, _ := memberFile(t, set...)
	mustSucceed(t, daemon.InitCluster(f, folder+"/d", folder, false, time.Now()))
	m, err := reopenMember(t, folder, set...)
	mustSucceed(t, err)
	return m
}

// privateExchange returns the example venue file without feed addresses, so that it uses free ports.
func privateExchange(t *testing.T) *config.File {
	t.Helper()
	f := example(t, "venue.example.yaml")
	feed := &f.Exchange.Feed
	feed.Lines, feed.Request.Listen, feed.Snapshot.Listen = []config.Line{{Name: "a"}, {Name: "b"}}, "", ""
	return f
}

// reopenMember starts a daemon with an exchange of its own. Its watchdogs tolerate a busy machine.
func reopenMember(t *testing.T, folder string, set ...string) (*member, error) {
	t.Helper()
	m := &member{t: t}
	f, defs := memberFile(t, append([]string{
		"supervision.watchdogs={control: 1m, risk: 1m, session: 1m, orders: 1m, reconciler: 1m, feed: 1m, strategy: 1m}",
		"watchdog.clock.step=1m",
	}, set...)...)
	venue := privateExchange(t)
	venue.Exchange.Flow.Rate = 10
	d, err := daemon.Open(t.Context(), daemon.Config{
		File: f, Venue: venue, Defs: defs, Dir: folder + "/d", Folder: folder, Log: m.logger(), Hooks: m.hooks(),
		Metrics: func(*node.Node) http.Handler { return http.NotFoundHandler() }, Progress: func(string, ...any) {},
	})
	if err != nil {
		return nil, err
	}
	m.Node = d.Node()
	m.stopWith(func() {
		if _, err := d.Close(context.WithoutCancel(t.Context()), <-d.Ended()); err != nil {
			t.Error(err)
		}
	})
	return m, nil
}

func (m *member) stopWith(awaitExit func()) {
	m.stop = sync.OnceFunc(func() {
		m.Tree().Release()
		m.Shutdown()
		m.Tree().SkipPhases()
		awaitExit()
	})
	m.t.Cleanup(m.stop)
}

func (m *member) hooks() node.Hooks {
	tripped := func(risk.Latch) { <-time.After(time.Duration(m.tripDelay.Load())) }
	tree := supervision.Events{Decision: func(_ time.Time, d supervision.Decision) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.decisions = append(m.decisions, d)
	}}
	return node.Hooks{Tripped: tripped, Tree: tree, Metrics: telemetry.New()}
}

func (m *member) bootClock() int64 {
	<-time.After(time.Duration(m.bootDelay.Swap(0)))
	return time.Now().UnixNano() + m.suspended.Load()
}

func (m *member) logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(&m.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

// decided returns the decisions of one kind about a path.
func (m *member) decided(kind supervision.Kind, path string) []supervision.Decision {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(m.decisions), func(d supervision.Decision) bool {
		return d.Kind != kind || d.Path != path
	})
}

// until polls a condition and returns how long that took.
func (m *member) until(what string, ok func() bool) time.Duration {
	m.t.Helper()
	begin := time.Now()
	for !ok() {
		if time.Since(begin) > waitLimit {
			m.t.Fatalf("timed out waiting for %s; %s; log:\n%s", what, m.WhyNotUp(), m.log.Tail(2000))
		}
		<-time.After(10 * time.Millisecond)
	}
	return time.Since(begin)
}

func (m *member) untilLogged(text string) time.Duration {
	m.t.Helper()
	return m.until(text, func() bool { return m.log.Count(text) > 0 })
}

func (m *member) untilGate(mode risk.Mode, why risk.Code) time.Duration {
	m.t.Helper()
	return m.until(fmt.Sprint(mode, " ", why), func() bool {
		g := m.Risk.Gatez(m.Now(), "")
		return g.Mode == mode && (why == "" || slices.ContainsFunc(g.Why, func(r risk.GatezReason) bool { return r.Code == why }))
	})
}

func (m *member) untilRunning(path string) (e supervision.Entry) {
	m.t.Helper()
	m.until(path, func() bool {
		e, _ = m.Tree().Snapshot().Find(path)
		return e.Status == supervision.Running
	})
	return e
}

// crash fails the child at path once it runs, and waits for its supervisor's decision.
func (m *member) crash(path string) {
	m.t.Helper()
	count := func() int {
		return len(m.decided(supervision.LineRestart, path)) + len(m.decided(supervision.LineEscalate, path))
	}
	fault := supervision.PanicRun
	if m.untilRunning(path).Sup {
		fault = supervision.Panic
	}
	before := count()
	mustSucceed(m.t, m.Tree().Inject(path, fault))
	m.until("the failure of "+path, func() bool { return count() > before })
}

func (m *member) status() api.Status {
	return admin.New(m.Node, nil).Status()
}

func (m *member) ownsA1() bool {
	_, granted := m.Risk.Granted("A1")
	return granted
}

// wantSeconds checks a duration of virtual time.
func wantSeconds(t *testing.T, what string, got time.Duration, from, to float64) {
	t.Helper()
	if s := got.Seconds(); s < from || s > to {
		t.Errorf("%s after %v, want %v to %v s", what, got, from, to)
	}
}
