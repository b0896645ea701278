package e2e_test

import (
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// kill ends nodes without a word.
func (c *trio) kill(ids ...string) {
	c.t.Helper()
	for _, id := range ids {
		if err := c.nodes[id].Process.Signal(syscall.SIGKILL); err != nil {
			c.t.Fatal(err)
		}
		c.nodes[id].end(c.t)
		delete(c.nodes, id)
	}
}

// admin is the address of a node's admin listener.
func (c *trio) admin(id string) string {
	_, rest, _ := strings.Cut(c.nodes[id].seen.String(), "admin: ")
	addr, _, _ := strings.Cut(rest, "\n")
	return "http://" + addr
}

// waitsFor asks a node about its gate until it has a permission and these are all the reasons why it is shut.
func (c *trio) waitsFor(id string, want ...any) {
	c.t.Helper()
	for end := time.Now().Add(waitLimit); ; {
		gate := c.ask(id, "failshut.gate/1", "gate")
		var found []any
		for _, r := range gate["why"].([]any) {
			found = append(found, r.(map[string]any)["code"])
		}
		if gate["permission"].(map[string]any)["valid"] == true && slices.Equal(found, want) {
			return
		}
		if time.Now().After(end) {
			c.t.Fatalf("%s waits for %v, want %v", id, found, want)
		}
	}
}

// TestSoleSurvivorResumesAfterRecovery loses two of three disks. The recovered third node stays
// closed, even if it is configured to open automatically, until two operators have reset the firm
// and every account's owner has reconciled with the venue.
func TestSoleSurvivorResumesAfterRecovery(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := openTrio(t)
	accounts := []market.Account{"A1", "A2", "A3"}
	for _, a := range accounts {
		c.trades(string(a))
	}
	left := c.path("left.yaml")
	if err := os.WriteFile(left, []byte("peers:\n  - {id: n3, addr: \"127.0.0.1"+portOf(c.ports, ":7103")+"\", role: voter}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c.kill("n1", "n2")
	recovery := func(confirm string, want int) string {
		t.Helper()
		p := start(t, "trader", "cluster", "recover", "--config", c.path("n3.yaml"), "--peers", left, "--confirm", confirm, "--output", "json")
		if code := p.end(t); code != want {
			t.Fatalf("exit %d, want %d: %s", code, want, p.seen.String())
		}
		return p.out.String()
	}
	recovery("local", 6) // the node runs
	c.kill("n3")
	recovery("another", 2)
	recovery("local", 0)
	c.run("n3").until(t, "socket: ")
	c.waitsFor("n3", "ORPHANED", "TRIPPED")
	if members := c.ask("n3", "failshut.cluster.peers/1", "cluster", "peers")["nodes"].([]any); len(members) != 1 {
		t.Errorf("members: %v, want n3 alone", members)
	}

	// What the lost nodes traded is given to the one that is left.
	if err := c.nodes["n3"].Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	c.nodes["n3"].end(t)
	src, err := os.ReadFile(c.path("n3.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Replace(string(src), "home: n1, standby: [n2]", "home: n1, standby: [n3]", 1) // it stands by for A2 already
	if err := os.WriteFile(c.path("n3.yaml"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c.run("n3").until(t, "socket: ")
	c.waitsFor("n3", "TRIPPED")

	reset := []string{"reset", "--scope", "*/*/*", "--reason", "two disks are lost"}
	if answer := c.ask("n3", "failshut.reset/1", reset...); answer["approval"] == nil {
		t.Errorf("one person has reset the firm: %v", answer)
	}
	c.waitsFor("n3", "TRIPPED")
	token := c.path("bob")
	if err := os.WriteFile(token, []byte("example-bob-not-for-production"), 0o600); err != nil {
		t.Fatal(err)
	}
	if r := run(append(reset, "--addr", c.admin("n3"), "--token-file", token)...); r.code != 0 {
		t.Fatal(r)
	}
	for _, a := range accounts { // each was taken over without a copy
		c.await(string(a)+" is reset", func() (bool, any) {
			c.resumeStrategies("n3")
			c.command("n3", "reset", "--scope", string(a)+"/*/*", "--reason", "the positions are right")
			got := c.command("n3", "gate", "--scope", string(a)+"/*/*")
			return got.code == 0, got
		})
	}
	c.resumeStrategies("n3")
	c.nodes["n3"].until(t, "gate: OPEN")
	for _, a := range accounts {
		c.trades(string(a))
	}
	c.ask("n3", "failshut.trip/1", "trip", "--keep-stops=false", "--reason", "the end of the test", "--wait", "10s")
	positions := map[market.Account]map[market.Symbol]market.Qty{}
	tripped := time.Now()
	for seen := false; !seen; {
		answer := c.ask("n3", "failshut.positions/1", "positions")
		seen = true
		for _, a := range answer["accounts"].([]any) {
			at, err := time.Parse(time.RFC3339Nano, a.(map[string]any)["at"].(string))
			seen = seen && err == nil && at.After(tripped)
		}
		clear(positions)
		for _, p := range answer["positions"].([]any) {
			row := p.(map[string]any)
			qty, err := market.ParseQty(row["qty"].(string))
			if err != nil {
				t.Fatal(err)
			}
			account := market.Account(row["account"].(string))
			if positions[account] == nil {
				positions[account] = map[market.Symbol]market.Qty{}
			}
			positions[account][market.Symbol(row["symbol"].(string))] += qty
		}
	}
	truth, err := ledger.Open(c.path("data/venue/ledger.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range accounts {
		for _, f := range ledger.CheckPositions(truth, a, positions[a]) {
			t.Errorf("%s: %v", a, f)
		}
	}
}
