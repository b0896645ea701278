package daemon_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/slo"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/strategy"
)

// laterBuyer is a build of onceBuyer with an added field. It never buys.
type laterBuyer struct {
	strategy.Saved[struct {
		Bought bool
		Starts int `json:",omitzero"`
	}]
	Size int
	step int
}

func (s *laterBuyer) OnStart(*strategy.Context, strategy.Start) error {
	s.State.Starts += s.step
	return nil
}

func (*laterBuyer) OnBars(*strategy.Context, []feeds.Bar) error { return nil }

func (*laterBuyer) OnTimer(*strategy.Context, strategy.Timer) error { return nil }

// runLaterBuildFlat lets the stop of s fill, and moves the account to n2, which alone has laterBuyer.
func (r *rollout) runLaterBuildFlat(step int) {
	r.move(r.a, 97*dollar)
	r.expect(r.a, "holds 0")
	r.move(r.a, 100*dollar)
	first := r.Defs
	r.Defs = func(p *nodetest.Process) []strategy.Def {
		if p.ID != "n2" {
			return first(p)
		}
		return []strategy.Def{strategy.Define("once", func() *laterBuyer { return &laterBuyer{step: step} }), r.manual.Def()}
	}
	r.deploy(nil, "n2")
	r.drainOwner()
	r.deploy(nil, n1)
	r.Pass(2 * time.Minute)
	if id := r.owner().ID; id != "n2" {
		r.t.Fatalf("the owner is %s, want n2", id)
	}
}

func (r *rollout) drainOwner() {
	r.t.Helper()
	request := control.DrainRequest{Reason: "deploy", By: "ann", KeepStandby: true}
	if _, drained, err := r.owner().Admin.Drain(r.t.Context(), request); !drained || err != nil {
		r.t.Fatalf("drained: %t, %v", drained, err)
	}
	r.awaitOpen()
}

func (r *rollout) expectTripPage(want bool) {
	r.t.Helper()
	firing, _, _ := r.owner().Alerts.Alerts()
	if slices.ContainsFunc(firing, func(a slo.Alert) bool { return a.Name == "FailshutTripped" }) != want {
		r.t.Fatalf("alerts %+v; want a page for a kill switch: %t", firing, want)
	}
}

func TestFailoverToAnEarlierBuildRepeatsNoTrade(t *testing.T) {
	tier.Long(t)
	for name, step := range map[string]int{"its added field is zero": 0, "its added field is set": 1} {
		t.Run(name, func(t *testing.T) {
			withRollout(t, false, threeMembers, func(r *rollout) {
				r.runLaterBuildFlat(step)
				r.failOver()
				r.Pass(time.Minute)
				r.expect(r.a, "holds 0")
				r.expectOrders(2)
				r.expectTripPage(step != 0)
			})
		})
	}
}

func TestDrainToAnEarlierBuildStartsAFlatStrategyAfresh(t *testing.T) {
	tier.Long(t)
	withRollout(t, false, threeMembers, func(r *rollout) {
		r.runLaterBuildFlat(1)
		const want = "strategy s would discard its state (Bought, Starts) and could repeat trades, because the type of its state changes"
		all, err := r.owner().Admin.DrainPlan(r.t.Context())
		if err != nil || len(all.Plans) != 1 || !slices.Equal(all.Plans[0].Notes, []string{want}) {
			r.t.Fatalf("got the plans %+v, %v; want the note %q", all.Plans, err, want)
		}
		r.drainOwner()
		r.expect(r.a, withBracket)
		r.expectTripPage(false)
	})
}

func TestYieldStartsAFlatStrategyAfreshOnlyIfAPlanSaidSo(t *testing.T) {
	for _, plan := range []string{"config check", "drain", "none"} {
		t.Run(plan, func(t *testing.T) {
			withThreeVoters(t, func(r *rollout) {
				r.move(r.a, 97*dollar)
				r.expectNoSecondEntry()
				edits := sized(2, plan != "config check")
				r.step(n1, edits)
				if plan != "config check" { // the state becomes unusable for n1 after its start
					first := r.Defs
					r.Defs = func(*nodetest.Process) []strategy.Def {
						return []strategy.Def{strategy.Define("once", func() *laterBuyer { return &laterBuyer{step: 1} }), r.manual.Def()}
					}
					r.step("n3", sized(0, true))
					r.Defs = first
					r.drainOwner()
					r.Pass(15 * time.Second)
				}
				if plan == "drain" {
					r.drainRisks("n2")
				}
				r.step("n2", edits)
				r.Pass(time.Minute)
				if c := r.owner().Risk.OwnerChange("A1"); !c.ForConfig() || c.To != n1 {
					r.t.Fatalf("the latest change is %+v, want a yield to n1", c)
				}
				r.expectTripPage(plan == "none")
				if plan == "none" {
					r.expectNoSecondEntry()
					r.expectOrders(2)
				} else {
					r.expect(r.a, withBracket)
				}
			})
		})
	}
}

// A plan cannot compare the state of a strategy without continuity, and says so.
func TestRollbackFromNoContinuityStartsAFlatStrategyAfresh(t *testing.T) {
	withThreeVoters(t, func(r *rollout) {
		r.move(r.a, 97*dollar)
		r.expectNoSecondEntry()
		r.step(n1, sized(0, false))
		edits := []string{"use: once", "use: once, params: {size: 2}, keep_state: false, continuity: false"}
		r.step("n2", edits)
		r.step("n3", edits)
		r.expect(r.a, withBracket)
		r.move(r.a, 97*dollar)
		r.expectNoSecondEntry()
		r.Pass(2 * time.Minute) // the state is saved once a minute
		all, err := r.Process("n3").Admin.DrainPlan(r.t.Context())
		if err != nil || !strings.Contains(fmt.Sprint(all), "strategy s could lose its state and repeat trades") {
			r.t.Fatalf("got the plans %+v, %v; want a note about the state", all, err)
		}
		r.step("n3", nil)
		r.Pass(time.Minute)
		if c := r.owner().Risk.OwnerChange("A1"); !c.ForConfig() || c.To != n1 {
			r.t.Fatalf("the latest change is %+v, want a yield to n1", c)
		}
		r.expectTripPage(false)
		r.expect(r.a, withBracket)
	})
}
