package daemon_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/testing/nodetest"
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
	withRollout(t, false, threeMembers, func(r *rollout) {
		r.deploy(withoutS, "n3", "n2", "n1")
		first, second := r.standbys()[0], r.standbys()[1]
		r.startWithoutManifest(first)
		want := "standby node " + first + " has to be restarted to run the exits of strategy s"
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

// loseTheOnlyShell kills the owner while no standby has a shell for s, and returns its ID.
func (r *rollout) loseTheOnlyShell() string {
	r.deploy(withoutS, "n3", "n2", "n1")
	for _, id := range r.standbys() {
		r.startWithoutManifest(id)
	}
	id := r.owner().ID
	r.Kill(id)
	r.awaitOpen()
	r.expectPage("only its orders at the venue protect it")
	owner := r.owner()
	if r.Pass(time.Minute); r.owner() != owner {
		r.t.Fatal("the account has moved to another node without a shell")
	}
	r.expect(r.a, withBracket)
	return id
}

func TestOwnerWithoutAShellYieldsToANodeThatHasOne(t *testing.T) {
	withRollout(t, false, threeMembers, func(r *rollout) {
		back := r.Start(r.loseTheOnlyShell())
		r.Until("the yield", time.Minute, func() bool { return r.owner() == back })
		r.awaitOpen()
		r.Pass(15 * time.Second)
		r.expectPage("its stops and exits keep working")
		r.expectOrders(2)
		r.move(r.a, 104*dollar)
		r.expect(r.a, "holds 0")
		r.expectPage()
		if got := back.StandbyWarnings(); len(got) > 0 {
			t.Errorf("warnings %q, want none once the position is closed", got)
		}
	})
}

func TestOwnerWithoutAShellCanFlatten(t *testing.T) {
	withRollout(t, false, threeMembers, func(r *rollout) {
		r.loseTheOnlyShell()
		r.flatten("A1/s/*")
		r.expect(r.a, "holds 0")
		r.expectPage()
	})
}
