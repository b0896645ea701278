package e2e_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// ladder buys shares, each with a stop, up to the number that its state holds.
type ladder struct{ shares int }

func (l *ladder) OnStart(c *strategy.Context, _ strategy.Start) error {
	strategy.Answer(c, "hold", func(c *strategy.Context, shares int) (string, error) {
		if l.shares == 0 { // the timer must be restored with the state
			c.Every("buy", 200*time.Millisecond)
		}
		l.shares = max(l.shares, shares)
		return fmt.Sprintf("wants %d", l.shares), nil
	})
	return nil
}

func (l *ladder) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	i := c.Instruments()[0]
	held := int(c.Position(i).Qty / market.Unit)
	if q, err := c.Quote(i); err == nil && c.Gate(i).Mode == risk.Open && held < l.shares && len(c.Working(i)) == held {
		c.Buy(i, market.Unit, strategy.StopLoss(q.Bid.Price-400*c.Contract(i).Tick))
	}
	return nil
}

func (l *ladder) Snapshot() ([]byte, error) { return json.Marshal(l.shares) }
func (l *ladder) Restore(b []byte) error    { return json.Unmarshal(b, &l.shares) }

// hold tells an account's ladder a number of shares, and waits until the exchange has them with their stops.
func (c newCluster) hold(account market.Account, shares int) {
	c.t.Helper()
	c.eventually("alice", "n1", fmt.Sprintf("strategy send sma-%s hold %d --reason test", account, shares), fmt.Sprint("wants ", shares))
	c.await(fmt.Sprint(account, " has shares and stops: ", shares), func() (bool, any) {
		text := []byte(readText(c.t, c.path("desk/exchange/ledger.jsonl")))
		l, err := ledger.Read(bytes.NewReader(text[:bytes.LastIndexByte(text, '\n')+1]))
		c.must(err)
		var stops market.Qty
		for _, o := range ledger.Orders(l) {
			if o.Account == account && o.Side == market.Sell {
				stops += o.Leaves
			}
		}
		want := market.Qty(shares) * market.Unit
		wrong := append(ledger.CheckDuplicates(l), ledger.CheckPositions(l, account, map[market.Symbol]market.Qty{"ACME": want})...)
		return len(wrong) == 0 && stops == want, fmt.Sprint(wrong, stops, c.as("alice", "n1", "strategy list"))
	})
}

func (c newCluster) resetFirm(flags string) {
	c.t.Helper()
	reset := "reset --scope */*/* --reason checked " + flags
	c.approve("alice", "n3", reset, `"have":1`, func(r ran) bool { return strings.Contains(r.stdout, "SAME_PERSON") })
	c.approve("bob", "n2", reset, `"approval":null`, nothingToReset)
}

func nothingToReset(r ran) bool { return strings.Contains(r.stdout, "nothing was reset") }

func TestWholeClusterIsRestored(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := createCluster(t)
	c.kind = "ladder"
	c.venue = c.start("venue", "--config", c.path("desk/venue.yaml"))
	c.venue.until(t, "control: ")
	for _, id := range newMembers {
		c.edit(id, `, bars: .*`, ", instruments: [ACME]}")
		// A strategy of another instrument must not keep A2's later fill from its ladder.
		c.edit(id, "\nstrategies:\n", "\n  - {symbol: NOVA, currency: USD, tick: 0.01, lot: 1, multiplier: 1}\n"+
			"strategies:\n  - {name: idle, use: sma, bars: 1m, account: A2, instruments: [NOVA]}\n")
		c.edit(id, "\nrisk:\n", "\nrisk:\n  first_open: auto\n  permission: {ttl: 4s, renew: 200ms, cancel_after: 10s}\n  opening: {collect: 30s, orphan_after: 30s, adopt_after: 30s, stuck_after: 2m}\n")
		c.edit(id, "\ncluster:\n", "\ncluster:\n  raft: {heartbeat: 2s, election: 2s, lease: 2s}\n") // a busy machine causes no takeover
		c.run(id).until(t, "admin: ")
	}
	c.hold("A1", 2)
	c.hold("A2", 1)
	c.eventually("alice", "n1", "limits set --scope A1/*/* --measure max_gross --value 43210 --reason test", `"state":"applied"`)
	c.eventually("alice", "n3", "token create viewer --roles viewer --reason test --out "+c.path("desk/operators/viewer.token"), `"state":"active"`)
	file := c.path("backup")
	c.await("a standby's backup has both accounts", func() (bool, any) {
		c.must(os.RemoveAll(file))
		r := c.as("alice", "n3", "backup "+file)
		return strings.Contains(r.stdout, `"restorable":true,"missing_accounts":[]`), r
	})
	c.hold("A2", 2) // the backup lacks this trade
	c.kill(newMembers...)
	c.restoreAll(file)

	old := c.start("run", "--config", c.path("desk/cluster.yaml"), "--node", "n3", "--data", c.path("old-n3"))
	c.nodes["n3"] = old
	c.run("n1")
	c.run("n2").until(t, "the peer has cluster.restores 0, and this node 1")
	c.eventually("viewer", "n1", "limits get", "43210")
	c.kill("n3")
	c.run("n3")
	c.eventually("alice", "n1", "reset --scope */*/* --reason checked", "NOT_FENCED")
	for _, a := range []string{"A1", "A2"} {
		c.eventually("alice", "n3", "status", "sma-"+a+" has the state of the backup")
	}
	c.resetFirm("--fenced")
	c.approve("alice", "n1", "reset --scope A1/sma-A1/* --reason checked", `"approval":null`, nothingToReset)
	c.approve("alice", "n1", "reset --scope A2/*/* --release-suspended --reason checked", `"released":true`,
		nothingToReset)
	for a, state := range map[market.Account]string{"A1": "wants 2", "A2": "wants 1"} {
		c.eventually("alice", "n1", fmt.Sprintf("strategy send sma-%s hold 0 --reason test", a), state)
		c.hold(a, 3)
	}

	// The new cluster fails over, and refuses a member that is restored a second time.
	c.eventually("alice", "n3", "node drain --reason test", `"drained":true`)
	c.kill("n3")
	c.hold("A1", 4)
	c.must(os.RemoveAll(c.path("n3/n3/data")))
	c.restore("n3", file, 0, "Restored")
	if p := c.run("n3"); p.end(t) == 0 || !strings.Contains(p.seen.String(), "run before") {
		t.Fatalf("a member returned to the backup: %s", p.seen.String())
	}
	delete(c.nodes, "n3")
}

func (c newCluster) restore(id, file string, status int, want string) {
	c.t.Helper()
	p := c.start("restore", file, "--config", c.path(id+"/cluster.yaml"), "--node", id)
	got := p.end(c.t)
	if _, err := os.Stat(c.path(id + "/" + id + "/data")); got != status || !strings.Contains(p.seen.String(), want) || (err == nil) != (status == 0) {
		c.t.Fatalf("restore %s: status %d, %v: %s", id, got, err, p.seen.String())
	}
}

// restoreAll moves each data directory to old-ID, and leaves the old config file in desk.
func (c newCluster) restoreAll(file string) {
	whole := readText(c.t, file)
	c.must(os.WriteFile(file+".part", []byte(whole[:len(whole)-20]), 0o600))
	c.must(os.WriteFile(c.path("desk/cluster.yaml"), []byte(readText(c.t, c.path("n3/cluster.yaml"))), 0o600))
	for _, id := range newMembers {
		c.must(os.Rename(c.path(id+"/"+id+"/data"), c.path("old-"+id)))
		c.restore(id, file, 6, "cluster replace")
		c.edit(id, "\ncluster:\n", "\ncluster:\n  restores: 1\n")
		c.restore(id, file+".part", 8, "damaged")
		c.restore(id, file, 0, "Restored")
	}
	p := c.start("run", "--config", c.path("n1/cluster.yaml"), "--node", "n1", "--data", c.path("old-n1"))
	if p.end(c.t) == 0 || !strings.Contains(p.seen.String(), "created with cluster.restores 0") {
		c.t.Fatalf("an old member started with the new file: %s", p.seen.String())
	}
}
