package e2e_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut/venues/sim"
)

// The release on n3 trades BOLT, and cannot report whether it has left a position behind.
func TestRollingUpgradeDelaysAGainedSymbolUntilEachOwnerReports(t *testing.T) {
	release := os.Getenv("FAILSHUT_RELEASE")
	if filepath.Base(release) != "26824195" { // the first with manifests
		t.Skip("run make upgrade-test")
	}
	const before, after = "instruments: [ACME], params: {half", "instruments: [ACME, BOLT], params: {half"
	c := openTrioOf(t, release, after, before, ", standby: [n1]", "", ", standby: [n2]", "", ", standby: [n3]", "")
	c.release = ""
	quotesBolt := func() (bool, any) {
		return slices.ContainsFunc(c.ledgerLines(), func(line sim.Line) bool {
			o, ok := line.(*sim.OrderLine)
			return ok && o.Account == "A2" && o.Sym == "BOLT"
		}), nil
	}
	c.trades("A2")
	for _, id := range []string{"n1", "n2"} {
		c.redeploy(id, before, after)
		c.trades("A1")
		c.trades("A2")
	}
	c.await("status names the wait", func() (bool, any) {
		got := c.command("n2", "status", "--output", "json")
		return strings.Contains(got.stdout, "may not enter BOLT"), got
	})
	c.trades("A2")
	if early, _ := quotesBolt(); early {
		t.Fatal("A2 has entered BOLT beside the release")
	}
	c.redeploy("n3", before, after)
	c.await("A2 quotes BOLT", quotesBolt)
}
