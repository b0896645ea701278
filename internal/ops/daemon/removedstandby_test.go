package daemon_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/strategy"
)

// standbys returns the members other than the owner, in the order of failover.
func (r *rollout) standbys() []string {
	owner := r.owner()
	return slices.DeleteFunc(owner.FailoverOrder("A1"), func(id string) bool { return id == owner.ID })
}

// startWithoutManifest restarts a standby with the plan of a new member, which retains nothing.
func (r *rollout) startWithoutManifest(id string) {
	r.Configure = func(_ *nodetest.Process, p *nodeplan.Plan, _ *node.Env) {
		p.Risk.Controls.Entitlements = p.Risk.Controls.Entitlements[:1]
		p.Entitled = p.Entitled[:1]
		p.Retained = nodeplan.Retained{}
	}
	r.deploy(r.edits[id], id)
	r.Configure = nil
}

func TestStandbyWithoutAShellIsUnfitUntilItRestarts(t *testing.T) {
	tier.Long(t)
	withRollout(t, false, threeMembers, func(r *rollout) {
		r.deploy(withoutS, "n3", "n2", "n1")
		first, second := r.standbys()[0], r.standbys()[1]
		r.startWithoutManifest(first)
		want := "standby node " + first + " has no way to run the exits of strategy s"
		if _, status := r.request(r.owner(), "GET", "status", ""); !strings.Contains(status, want) {
			t.Fatalf("status %s, want %q", status, want)
		}
		if r.failOver(); r.owner().ID != second {
			t.Fatalf("%s has taken over, want %s", r.owner().ID, second)
		}
		r.deploy(withoutS, first)
		if why := r.owner().Succession.WhyUnfit(first, "A1"); why != "" {
			t.Errorf("after its restart: %s", why)
		}
		r.expectOrders(2)
		r.move(r.a, 104*dollar)
		r.expect(r.a, "holds 0")
	})
}

// loseTheOnlyShell kills the owner while no standby has a shell for s, and returns its ID once
// another member trades.
func (r *rollout) loseTheOnlyShell() string {
	r.deploy(withoutS, "n3", "n2", "n1")
	for _, id := range r.standbys() {
		r.startWithoutManifest(id)
	}
	id := r.owner().ID
	r.Kill(id)
	if r.Alpaca != nil {
		r.Pass(time.Minute)
		if err := r.Fence("A1", id); err != nil {
			r.t.Fatal(err)
		}
	}
	r.awaitOpen()
	r.expect(r.a, withBracket)
	return id
}

// expectReloads checks how often members have restarted by themselves.
func (r *rollout) expectReloads(want int) {
	r.t.Helper()
	if got := r.Log.Count("restarting to run the exits"); got != want {
		r.t.Fatalf("members have restarted %d times, want %d", got, want)
	}
}

func TestOwnerWithoutAShellRestartsAndTakesTheProfit(t *testing.T) {
	tier.Long(t)
	for name, alpaca := range map[string]bool{"binance": false, "alpaca": true} {
		t.Run(name, func(t *testing.T) {
			withRollout(t, alpaca, threeMembers, func(r *rollout) {
				r.loseTheOnlyShell()
				r.manual.Do(r.Cluster, func(c *strategy.Context) { c.Buy(r.b, 5*share, strategy.StopLoss(90*dollar)) })
				r.expect(r.b, "holds 5, gtc sell 5 stop 90")
				orders := len(r.Exchange.State().Orders)
				r.Pass(2 * time.Minute)
				r.expectReloads(1)
				r.expectPage("its stops and exits keep working")
				r.expect(r.a, withBracket)
				r.expectOrders(orders) // no stop has been cancelled and placed again
				r.move(r.a, 104*dollar)
				r.expect(r.a, "holds 0")
				r.expect(r.b, "holds 5, gtc sell 5 stop 90")
				r.expectPage()
				if latches := r.owner().Risk.Latches(); len(latches) > 0 {
					t.Errorf("kill switches %+v, want none", latches)
				}
			})
		})
	}
}

func TestTakeProfitThatIsReachedWithoutAShellFillsAfterTheRestart(t *testing.T) {
	tier.Long(t)
	withRollout(t, false, threeMembers, func(r *rollout) {
		r.loseTheOnlyShell()
		r.move(r.a, 104*dollar)
		r.Until("the take-profit", 30*time.Second, func() bool { return r.Holding(r.a) == "holds 0" })
	})
}

func TestOwnerWithoutAShellYieldsToANodeThatHasOne(t *testing.T) {
	tier.Long(t)
	withRollout(t, false, threeMembers, func(r *rollout) {
		back := r.Start(r.loseTheOnlyShell())
		r.Until("the yield", time.Minute, func() bool { return r.owner() == back })
		r.awaitOpen()
		r.Pass(15 * time.Second)
		r.expectPage("its stops and exits keep working")
		r.expectOrders(2)
		r.expectReloads(0)
		r.move(r.a, 104*dollar)
		r.expect(r.a, "holds 0")
		r.expectPage()
		if got := back.StandbyWarnings(); len(got) > 0 {
			t.Errorf("warnings %q, want none once the position is closed", got)
		}
	})
}

func TestOwnerWithoutAShellCanFlatten(t *testing.T) {
	tier.Long(t)
	withRollout(t, false, threeMembers, func(r *rollout) {
		r.loseTheOnlyShell()
		r.flatten("A1/s/*")
		r.expect(r.a, "holds 0")
		r.expectPage()
	})
}

func TestOwnerWithoutAShellLeavesTheRestartToOperatorsWhoReopen(t *testing.T) {
	tier.Long(t)
	withRollout(t, false, threeMembers, func(r *rollout) {
		r.deploy(withoutS, "n3", "n2", "n1")
		for _, id := range r.standbys() {
			r.edits[id] = append(slices.Clone(withoutS), "first_open: auto", "first_open: auto, reopen: operator")
			r.startWithoutManifest(id)
		}
		r.Kill(r.owner().ID)
		r.Pass(2 * time.Minute)
		r.expectReloads(0)
		r.expectPage("only its orders at the venue protect it until this node restarts")
		r.expect(r.a, withBracket)
	})
}
