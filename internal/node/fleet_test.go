package node_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/journal/replication"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/admin"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/sim"
)

// fleetKeys turns the scenario node file into that of a fleet.
var fleetKeys = []string{
	`cluster.peers=[{id: n1, addr: "127.0.0.1:1", role: voter}, {id: n2, addr: "127.0.0.1:2", role: voter},
		{id: n3, addr: "127.0.0.1:3", role: voter}, {id: n4, addr: "127.0.0.1:4", role: nonvoter}]`,
	"venues[0].accounts[0].standby=[n2, n3]", "instruments[1].venue=ALT",
	`venues[1]={name: ALT, kind: fix, live: false, rate: {orders: 50, cancels: 50, questions: 10, reserve_bps: 2000},
		dialect: {version: FIX.4.4, mass_status: true, mass_cancel: true, resend: true, cancel_orig: latest, replace_filled: false, exec_key: account, id_length: 16},
		accounts: [{account: A2, addr: "127.0.0.1:5", sender: A2, target: ALT, home: n1, standby: [n2, n3]}],
		session: {heartbeat: 1s, logon_timeout: 5s, connect: {base: 250ms, cap: 1s, spread: 100ms}, cancel_on_disconnect: true}}`,
	"venues[0].session.connect={base: 250ms, cap: 1s, spread: 100ms}",
	`feeds[1]={name: alt, venue: ALT, format: moldudp64-itch50, lines: [{name: a, group: "239.0.0.3:24031", interface: lo}],
		request: "127.0.0.1:6", snapshot: "127.0.0.1:7", heartbeat: 1s, staleness: {heartbeats: 3}}`,
	"risk.controls.entitlements[0].instruments=[ACME]", "risk.controls.short_sale.locates=[]",
	"risk.controls.entitlements[1]={account: A2, strategies: [s1], traders: [], venues: [ALT], instruments: [BOLT]}",
	"strategies[0]={name: s1, use: roamer, accounts: [A1, A2], feeds: [sim, alt], instruments: [ACME, BOLT]}",
	"risk.opening={collect: 300ms, orphan_after: 1s, adopt_after: 1s, stuck_after: 10s}",
}

// fleet is a cluster with two exchanges. The strategy s1 trades A1 at SIM and A2 at ALT. Their home is n1,
// and their standbys are n2 and n3. The leader n4 has no vote and no account, so that the failure of an
// owner causes no election.
type fleet struct {
	*nodetest.Cluster
	t         *testing.T
	exchanges map[market.Account]*nodetest.Exchange

	// These apply to the processes that start next.
	set      []string                  // overrides of the node file
	defs     []strategy.Def            // besides roamer
	version  int                       // roamer's declared state version; 0 for none
	restored map[market.Account]uint64 // see Env.Restored

	mayBeApart  bool // A1 and A2 may have different owners
	keepsOrders bool // the exchanges do not cancel on disconnect

	mu     sync.Mutex
	starts []roamerStart
}

// newFleet starts the nodes, after change has adjusted the fleet. change may be nil.
func newFleet(t *testing.T, change func(*fleet)) *fleet {
	w := &fleet{t: t, set: slices.Clone(fleetKeys)}
	w.Cluster = nodetest.New(t, nodetest.Setup{
		Members:   []string{"n1", "n2", "n3", "n4"},
		File:      w.file,
		Defs:      func(p *nodetest.Process) []strategy.Def { return append([]strategy.Def{w.roamerDef(p.ID)}, w.defs...) },
		Configure: func(_ *nodetest.Process, _ *nodeplan.Plan, env *node.Env) { env.Restored = w.restored },
		Metrics:   true,
		Poll:      10 * time.Millisecond,
	})
	w.setMembers("n1 n2 n3", "n4")
	w.Raft.Prefer("n4")
	w.Raft.AfterEntry(w.checkTogether)
	if change != nil {
		change(w)
	}
	w.exchanges = map[market.Account]*nodetest.Exchange{
		"A1": nodetest.NewExchange(t, "SIM", []market.Symbol{"ACME", "CRUX"}, w.session("A1"), w.session("A3")),
		"A2": nodetest.NewExchange(t, "ALT", []market.Symbol{"BOLT"}, w.session("A2")),
	}
	w.Venues = []nodetest.Venue{w.exchanges["A1"], w.exchanges["A2"]}
	w.startAll()
	return w
}

// startAll starts n4 first, so that it takes part in the first election.
func (w *fleet) startAll() {
	for _, id := range []string{"n4", "n1", "n2", "n3"} {
		w.Start(id)
	}
}

func (w *fleet) file(id string) string {
	own := []string{"node.id=" + id, fmt.Sprintf(`journal.group="%s0"`, id[1:]), "cluster.listen=127.0.0.1:" + id[1:]}
	return string(scenario.NodeFile(w.t, slices.Concat(w.set, own)...))
}

func (w *fleet) session(account market.Account) sim.SessionConfig {
	s := sim.DefaultSession(account)
	if w.keepsOrders {
		s.COD = sim.CODOff
	}
	return s
}

func (w *fleet) checkTogether(p *nodetest.Process, entry int) {
	first, _ := p.Risk.Owner("A1")
	if second, _ := p.Risk.Owner("A2"); first != second && !w.mayBeApart {
		w.t.Errorf("after entry %d, A1 is on %q and A2 on %q", entry, first, second)
	}
}

// setMembers replaces the Raft membership. IDs are separated by spaces.
func (w *fleet) setMembers(voters, nonVoters string) {
	var peers []cluster.Peer
	for id := range strings.FieldsSeq(voters) {
		peers = append(peers, cluster.Peer{ID: id, Role: cluster.Voter})
	}
	for id := range strings.FieldsSeq(nonVoters) {
		peers = append(peers, cluster.Peer{ID: id, Role: cluster.NonVoter})
	}
	w.Raft.SetMembers(peers...)
}

// fleetNode is a running process with the methods of its admin API.
type fleetNode struct {
	*nodetest.Process
	*admin.Service
}

func (w *fleet) node(id string) fleetNode {
	w.t.Helper()
	p := w.Process(id)
	if p == nil {
		w.t.Fatalf("node %q is not running", id)
	}
	return fleetNode{p, p.Admin}
}

// ownerOf returns the owner of an account according to the leader.
func (w *fleet) ownerOf(account market.Account) fleetNode {
	w.t.Helper()
	id, _ := w.node("n4").Risk.Owner(account)
	return w.node(id)
}

func (p fleetNode) status() api.Status { return p.Status() }

func (p fleetNode) warningText() string { return strings.Join(p.status().Warnings, "\n") }

func (p fleetNode) ownsA1() bool {
	_, granted := p.Risk.Granted("A1")
	return granted
}

func (w *fleet) until(what string, holds func() bool) {
	w.t.Helper()
	w.Until(what, waitLimit, holds)
}

// stopAtOnce shuts a node down without the phases of a shutdown, as a second Ctrl-C does.
func (w *fleet) stopAtOnce(id string) {
	p := w.Process(id)
	p.Shutdown()
	p.Tree().SkipPhases()
	w.Stop(id)
}

// restartAll deploys a change on which the config files of the nodes must agree.
func (w *fleet) restartAll(set string) {
	for _, id := range w.Members {
		w.stopAtOnce(id)
	}
	w.set = append(w.set, set)
	w.startAll()
}

// startAndAwait starts a node, and waits until that process has logged text.
func (w *fleet) startAndAwait(id, text string) {
	w.t.Helper()
	earlier := len(w.Log.String())
	w.Start(id)
	w.until(text, func() bool {
		return slices.ContainsFunc(strings.Split(w.Log.String()[earlier:], "\n"), func(line string) bool {
			return strings.Contains(line, "member="+id) && strings.Contains(line, text)
		})
	})
}

// untilInSync waits until the ledger lists exactly these standbys of an account, and they keep up.
func (w *fleet) untilInSync(account market.Account, standbys ...string) {
	w.t.Helper()
	p := w.ownerOf(account)
	w.until(fmt.Sprint(standbys, " in sync for ", account), func() bool {
		return slices.Equal(p.Risk.Standbys(account, nil).InSync, standbys) && len(p.AccountOf(account).InSync()) == len(standbys)
	})
}

// unlistAllBut unlists the other standbys once they have stalled, as an order would.
func (w *fleet) unlistAllBut(account market.Account, standbys ...string) {
	w.t.Helper()
	p, keep := w.ownerOf(account), map[string]replication.JournalID{}
	for _, id := range standbys {
		keep[id] = replication.JournalID{}
	}
	w.until("the stall", func() bool { return slices.Equal(p.AccountOf(account).InSync(), standbys) })
	p.Risk.ProposeInSync(account, p.Risk.Standbys(account, nil), keep)
	w.untilInSync(account, standbys...)
}

// untilTrading waits until a node has opened both accounts and holds a position in each.
func (w *fleet) untilTrading(id string) {
	w.t.Helper()
	p := w.node(id)
	for _, a := range []market.Account{"A1", "A2"} {
		w.until(fmt.Sprint(a, " trading on ", id), func() bool {
			owner, blocked := p.Risk.Owner(a)
			return owner == id && blocked == "" && len(p.AccountOf(a).Blotter().Positions) == 1
		})
	}
}
