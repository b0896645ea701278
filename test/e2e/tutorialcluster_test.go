package e2e_test

import (
	"maps"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// patientFailover keeps a stall of the machine from causing a takeover without a current copy,
// after which the tutorial could not continue. A standby in sync still takes over, after 2.5
// seconds.
const patientFailover = `
risk:
  permission: {ttl: 1s, renew: 200ms, cancel_after: 5s}
  opening: {collect: 1s, orphan_after: 10s, adopt_after: 5m, stuck_after: 10m}
`

var runsWithNewQty = regexp.MustCompile(`hold-A1 .* running .*qty=2\b`)

// TestClusterTutorial builds the tutorial's strategy, and takes three nodes through its failover
// and its deploy. On a busy machine, an account can change its owner at any time. The page
// therefore shows output that depends on the owner in blocks without a language, which are not
// compared. The strategy buys one share, because a partial fill would add a replaced stop to the
// ledger.
func TestClusterTutorial(t *testing.T) {
	tier.Long(t)
	if testing.Short() {
		t.Skip("builds a binary")
	}
	t.Parallel()
	g := &guideCluster{guideShell: newGuideShell(t)}
	g.env = append(g.env, "GOPROXY=off", "GOWORK=off", "GOFLAGS="+os.Getenv("GOFLAGS")+" -ldflags=-s")

	var protected map[string]market.Qty
	sameOrders := func() {
		if got := g.filledByOrder(); !maps.Equal(got, protected) {
			t.Errorf("%s: the exchange has the orders and fills %v, want %v", g.section, got, protected)
		}
		if !g.stopsCoverPositions() {
			t.Errorf("%s: a position at the exchange lacks its stop", g.section)
		}
	}
	g.before = map[string]func(){
		"kill -9 $n1":         g.awaitA1OnN1,
		"./hold config check": g.awaitPlan,
		"./hold flatten":      sameOrders,
		"kill $n1 $n2 $n3":    g.checkFlat,
	}
	g.after = map[string]func(){
		"./hold cluster new": func() {
			g.edit("desk/cluster.yaml", func(text string) string {
				return strings.Replace(text, "\nrisk:\n", patientFailover, 1) + "  stop_after_deaths: false\n"
			})
		},
	}
	g.followTutorial("docs/tutorials/cluster.md", map[string]func(){
		"Allow trading": func() {
			g.await("both positions have their stops", func() (bool, any) { return g.stopsCoverPositions(), nil })
			protected = g.filledByOrder()
		},
		"Kill the owner":      sameOrders,
		"Bring the node back": g.awaitSync,
		"Deploy a change": func() {
			g.await("the strategy runs with its new parameter", func() (bool, any) {
				list := g.run("./hold strategy list")
				return runsWithNewQty.MatchString(list), list
			})
			g.awaitSync()
			if list := g.run("./hold strategy list"); strings.Contains(list, "suspended") {
				t.Errorf("the strategy has lost its state:\n%s", list)
			}
		},
	})
}

// awaitA1OnN1 returns A1 to its home if a stall has moved it.
func (g *guideCluster) awaitA1OnN1() {
	g.await("n1 owns A1", func() (bool, any) {
		g.awaitSync()
		if f := g.firm(); len(f.Accounts) > 0 && f.Accounts[0].Owner == "n1" {
			return true, nil
		}
		return false, g.asOperator("n3", nil, "account", "move", "--account", "A1", "--to", "n1", "--reason", "test")
	})
}

// awaitPlan waits until the node has loaded its copy of each account.
func (g *guideCluster) awaitPlan() {
	g.await("the plan has both stops", func() (bool, any) {
		plan := g.run("./hold config check desk/cluster.yaml --node n1")
		return strings.Count(plan, "kept for") == 2, plan
	})
}

// filledByOrder returns the filled quantity of every order of the two accounts, by the exchange's
// order ID.
func (g *guideCluster) filledByOrder() map[string]market.Qty {
	filled := map[string]market.Qty{}
	for _, o := range ledger.Orders(g.ledger()) {
		if o.Account == "A1" || o.Account == "A2" {
			filled[o.OID] = o.Cum
		}
	}
	return filled
}

// stopsCoverPositions reports whether each account is long at the exchange, with open stops for
// exactly that much.
func (g *guideCluster) stopsCoverPositions() bool {
	l := g.ledger()
	stops := map[market.Account]market.Qty{}
	for _, o := range ledger.Orders(l) {
		if o.Type == market.Stop {
			stops[o.Account] += o.Leaves
		}
	}
	positions := ledger.Positions(l)
	for _, account := range []market.Account{"A1", "A2"} {
		if held := positions[account]["ACME"]; held <= 0 || stops[account] != held {
			return false
		}
	}
	return true
}
