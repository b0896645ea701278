package e2e_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// noFailover lifts the example cluster's timeouts, so that only a command moves an account.
var noFailover = slices.Concat(noWatchdogs, []string{
	"ttl: 500ms, renew: 100ms, cancel_after: 5s", "ttl: 1m, renew: 100ms, cancel_after: 1m",
	"collect: 300ms, orphan_after: 3s, adopt_after: 5s", "collect: 3m, orphan_after: 3m, adopt_after: 5m",
})

// noWatchdogs lifts the example cluster's timeouts other than those of Raft, the lease and reopening.
var noWatchdogs = []string{
	"  ttl: 1s ", "  ttl: 1m ", "answer_after: 2s", "answer_after: 1m", "quiet_after: 5s", "quiet_after: 2m",
	"write_stuck: 250ms", "write_stuck: 10s", "wait: 250ms", "wait: 1m", "max_age: 3s", "max_age: 1m",
	"heartbeat: 1s\n      logon_timeout: 5s", "heartbeat: 30s\n      logon_timeout: 1m",
	"slow: 400ms", "slow: 1m", "dead: 2s", "dead: 2m", "step: 50ms", "step: 1m",
	"control: 5s, risk: 1s, session: 2s, orders: 1s, reconciler: 5s, feed: 1s, strategy: 1s",
	"control: 1m, risk: 1m, session: 1m, orders: 1m, reconciler: 1m, feed: 1m, strategy: 1m",
}

// command runs a command against a node.
func (c *trio) command(id string, args ...string) ran {
	return run(append(args, "--addr", "unix:"+filepath.Join(c.dir, "data", id, "admin.sock"), "--output", "json")...)
}

// await polls until done returns true. Its second result is shown on a timeout.
func (c *trio) await(what string, done func() (bool, any)) {
	c.t.Helper()
	c.awaitWithin(waitLimit, what, done)
}

func (c *trio) awaitWithin(limit time.Duration, what string, done func() (bool, any)) {
	c.t.Helper()
	for end := time.Now().Add(limit); ; nextPoll() {
		began := time.Now()
		ok, last := done()
		if ok {
			return
		}
		<-time.After(min(4*time.Since(began), 200*time.Millisecond)) // a costly poll leaves the CPU to the nodes
		if time.Now().After(end) {
			for id, p := range c.nodes {
				c.t.Logf("%s:\n%s", id, strings.Join(tail(p.seen.String(), 30), "\n"))
			}
			c.t.Fatalf("timed out waiting until %s: %v", what, last)
		}
	}
}

// move repeats an account move on every node until one reports that it is complete.
func (c *trio) move(account, to string) (answer map[string]any) {
	c.t.Helper()
	c.await(account+" has moved to "+to, func() (bool, any) {
		var all []ran
		for id := range c.nodes {
			got := c.command(id, "account", "move", "--account", account, "--to", to, "--reason", "a test")
			if all = append(all, got); got.code == 0 && c.owns(to, account) {
				answer = object(c.t, got.stdout, "failshut.account.move/1")
				return true, nil
			}
		}
		return false, all
	})
	c.t.Logf("%v", answer)
	return answer
}

func (c *trio) owns(id, account string) bool {
	return slices.ContainsFunc(c.ask(id, "failshut.status/1", "status")["accounts"].([]any), func(a any) bool {
		return a.(map[string]any)["account"] == account
	})
}

// finish stops trading, and checks positions and limits against the exchange's ledger. It kills
// the idle nodes, which is quicker than stopping them.
func (c *trio) finish(id string, idle ...string) *ledger.Ledger {
	c.t.Helper()
	c.await("trading has stopped", func() (bool, any) {
		got := c.command(id, "trip", "--keep-stops=false", "--reason", "compare positions", "--wait", "10s")
		return got.stdout != "" && object(c.t, got.stdout, "failshut.trip/1")["state"] != "PENDING", got // a dead node is ASSUMED
	})
	c.kill(idle...)
	c.end()
	truth, err := ledger.Open(c.path("data/venue/ledger.jsonl"))
	if err != nil {
		c.t.Fatal(err)
	}
	return truth
}

func TestMoveAndDrainLeaveTheVenueBeforeTheNextLogon(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	// The exchange cancels nothing by itself, and A1 cannot move.
	c := openTrioOf(t, "", append(slices.Clone(noFailover), "cancel_on_disconnect: both", "cancel_on_disconnect: off", ", standby: [n2]", "")...)
	c.trades("A2")
	for _, bad := range [][4]string{
		{"n2", "A2", "n1", "not among its home and standbys (n2, n3)"},
		{"n1", "A2", "n1", "(n2, n3) (on node n2)"},
		{"n1", "A1", "n2", "no standby"},
		{"n1", "A9", "n2", "is configured"},
	} {
		if got := c.command(bad[0], "account", "move", "--account", bad[1], "--to", bad[2], "--reason", "a test"); got.code != 6 || !strings.Contains(got.stdout+got.stderr, bad[3]) {
			t.Errorf("%q: %v, want exit status 6", bad, got)
		}
	}
	for _, to := range []string{"n3", "n2"} {
		c.move("A2", to)
		c.trades("A2")
	}
	if got := c.ask("n1", "failshut.node.drain/1", "node", "drain", "--reason", "a test"); got["drained"] != false || !strings.Contains(fmt.Sprint(got), "no standby") {
		t.Errorf("drain of n1: %v, want A1 reported as not moved", got)
	}
	c.await("n2 leads", func() (bool, any) {
		leader := c.leader()
		return leader == "n2", c.command(leader, "cluster", "transfer", "--to", "n2", "--reason", "a test")
	})
	c.await("n2 is drained", func() (bool, any) {
		got := c.command("n2", "node", "drain", "--reason", "a test")
		t.Log(got.stdout)
		return got.code == 0 && c.leader() != "n2", got
	})
	c.trades("A2")
	if c.owns("n2", "A2") || !c.owns("n3", "A2") {
		t.Error("after the drain, A2 is not on n3 alone")
	}
	if got := c.command("n2", "audit", "--action", "account.move").stdout; !strings.Contains(got, `"after":{"owner":"n3"}`) {
		t.Errorf("the audit log of n2 lacks the move: %s", got)
	}

	logons, loggedOn := 0, false
	for _, line := range c.finish("n1").Lines {
		if l, is := line.(*sim.LinkLine); is {
			if l.Account != "A2" || !slices.Contains([]string{"logon", "logout", "disconnect"}, l.Event) {
				continue
			}
			if l.Event == "logon" {
				if logons++; loggedOn {
					t.Errorf("line %d: logon while a session is up", l.N)
				}
			} else if l.Why == "takeover" {
				t.Errorf("line %d: the exchange ended the old session: %s", l.N, l.Why)
			}
			loggedOn = l.Event == "logon"
		}
	}
	if logons < 4 {
		t.Errorf("A2 logged on %d times, want at least 4", logons)
	}
}

// The account must trade on the survivor, and later move to the restarted node.
func TestMoveSurvivesKillOfEitherNode(t *testing.T) {
	if !soak.Enabled() {
		t.Skip("takes a minute; set FAILSHUT_SOAK=1")
	}
	for _, stage := range []struct{ name, node, says string }{
		{"settling", "n2", "gate: CANCEL_ONLY"},
		{"logging out", "n2", "no longer owns the account"},
		{"logging on", "n3", "now owns the account"},
	} {
		for victim, survivor := range map[string]string{"n2": "n3", "n3": "n2"} {
			t.Run(victim+" while "+stage.name, func(t *testing.T) {
				c := openTrioOf(t, "", "adopt_after: 5s", "adopt_after: 1s", "cancel_on_disconnect: both", "cancel_on_disconnect: off")
				c.trades("A2")
				watched := c.nodes[stage.node]
				for found := true; found; {
					found, _ = watched.seen.pass(stage.says)
				}
				var moving sync.WaitGroup
				moving.Go(func() {
					t.Log(c.command("n2", "account", "move", "--account", "A2", "--to", "n3", "--reason", "a test"))
				})
				watched.until(t, stage.says)
				c.kill(victim)
				moving.Wait()
				if c.move("A2", survivor)["state"] == "stopped" { // the new owner died before it had a standby in sync
					if gate := c.command(survivor, "gate").stdout; survivor != "n2" || !strings.Contains(gate, "TAKEOVER") {
						t.Fatalf("A2 is stopped on %s: %s", survivor, gate)
					}
					c.await("A2 is reset", func() (bool, any) {
						got := c.command(survivor, "reset", "--scope", "A2/*/*", "--reason", "the positions are right")
						return got.code == 0, got
					})
				}
				c.trades("A2")
				c.run(victim).until(t, "admin: ")
				c.move("A2", victim)
				c.trades("A2")
				c.finish("n1")
			})
		}
	}
}

// A failover on these venues needs two operators, but a node that leaves by itself needs none.
func TestMoveNeedsNoOperatorFence(t *testing.T) {
	if !soak.Enabled() {
		t.Skip("takes 10 s; set FAILSHUT_SOAK=1")
	}
	r := newAdapterRun(t, killedAdapters[0])
	r.initNodes(3, "home: n1, standby: [n2], opening_balances: []")
	r.node = r.startNode("n1")
	c := &trio{t: t, dir: r.dir, nodes: map[string]*process{"n1": r.node, "n2": r.startNode("n2"), "n3": r.startNode("n3")}}
	r.node.until(t, "gate: OPEN")
	stopMarket := r.startMarket()
	r.await("n1 has a position", func() bool { return len(r.x.State().Fills) >= 12 })
	for _, to := range []string{"n2", "n1"} {
		c.move("A1", to)
		r.awaitFill()
	}
	stopMarket()
	r.judge()
}
