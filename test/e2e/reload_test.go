package e2e_test

import (
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/failshut/failshut/internal/testing/tier"
)

// redeploy restarts a node with pairs of old and new text applied to its file.
func (c *trio) redeploy(id string, edits ...string) {
	c.t.Helper()
	if err := c.nodes[id].Process.Signal(syscall.SIGTERM); err != nil {
		c.t.Fatal(err)
	}
	c.nodes[id].end(c.t)
	text, err := os.ReadFile(c.path(id + ".yaml"))
	if err == nil {
		err = os.WriteFile(c.path(id+".yaml"), []byte(strings.NewReplacer(edits...).Replace(string(text))), 0o600)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	c.run(id).until(c.t, "socket: ")
}

// A new strategy is rolled back before the change has reached n2, which then takes its account over.
func TestOwnerRestartsInItsProcessToRunTheExitsOfAnUnknownStrategy(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const (
		entitled, entitledToo = "strategies: [cross1]", "strategies: [cross1, saver1]"
		last                  = "- {name: cross3,"
		added                 = "- {name: saver1, use: saver, account: A1, instruments: [BOLT], bars: 200ms}\n  " + last
		runsExits             = "which holds 5 BOLT; its stops and exits keep working"
	)
	// A3 stays on n3, whose restarts could otherwise move it to the node that is killed.
	change := slices.Concat(killsOwners, []string{"home: n3, standby: [n1]", "home: n3"})
	c := (&trio{t: t, kind: "keeper"}).open(change)
	for _, id := range []string{"n3", "n1"} {
		c.redeploy(id, entitled, entitledToo, last, added)
	}
	c.await("saver1 holds five shares", func() (bool, any) {
		got := c.command("n1", "strategy", "send", "saver1", "hold", "5")
		if got.code != 0 { // the restart may have caused a failover, which n1 need not have noticed yet
			c.command("n2", "account", "move", "--account", "A1", "--to", "n1", "--reason", "test")
		}
		return saverReport(t, got).Shares == 5, got
	})
	c.redeploy("n3", entitledToo, entitled, added, last)
	c.await("n2 knows of the position", func() (bool, any) {
		got := c.command("n2", "status")
		warns := strings.Contains(got.stdout, "has no way to run the exits of strategy saver1")
		return warns || strings.Contains(got.stdout, runsExits), got // a slow n1 may have lost the account
	})
	c.awaitOwner("A1", "has a standby in sync", ownedAccount.replicated)
	c.kill("n1")

	c.await("n2 runs the exits", func() (bool, any) {
		got := c.command("n2", "status")
		return strings.Contains(got.stdout, runsExits), got
	})
	if got := strings.Count(c.nodes["n2"].seen.String(), "restarting to run the exits"); got != 1 {
		t.Errorf("n2 has restarted %d times, want once", got)
	}
	for _, account := range []string{"A1", "A2", "A3"} {
		c.trades(account)
	}
	c.ask("n2", "failshut.trip/1", "trip", "--keep-stops=false", "--reason", "the end of the test", "--wait", "10s")
	c.end()
}
