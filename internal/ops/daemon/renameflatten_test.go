package daemon_test

import (
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/strategy"
)

// The owner runs s-v2 as a new strategy, which enters after a standby has started with
// renamed_from.
func TestFlattenSeparatesARenamedStrategyFromAnotherWithItsName(t *testing.T) {
	tier.Long(t)
	for name, takeover := range map[string]bool{"through the standby": false, "after its takeover": true} {
		t.Run(name, func(t *testing.T) {
			withRollout(t, false, threeMembers, func(r *rollout) {
				const before = "{name: s, use: once}, {use: manual}"
				renamed := []string{before, "{name: s-v2, renamed_from: s, use: once}"}
				r.deploy([]string{before, "{name: s-v2, use: manual}"}, "n3", "n2", "n1")
				standby, last := r.standbys()[0], r.standbys()[1]
				r.deploy(renamed, standby)
				if takeover {
					r.Stop(last)
					r.Pass(15 * time.Second)
				}
				r.manual.Do(r.Cluster, func(c *strategy.Context) { c.Buy(r.b, 5*share) })
				r.expect(r.b, "holds 5")
				if takeover {
					r.edits[last] = renamed
					r.Start(last)
					r.Pass(15 * time.Second)
					r.Kill(r.owner().ID)
					r.Until("the takeover", time.Minute, func() bool { return r.owner() == r.Process(standby) })
				}
				r.Pass(15 * time.Second)
				r.request(r.owner(), "GET", "status", "") // from now on, it serves forwarded requests

				flatten := func() {
					t.Helper()
					body := `{"scope": "A1/s-v2/*", "reason": "test", "wait_ms": 30000}`
					_, got := r.request(r.Process(standby), "POST", "flatten", body)
					if !strings.Contains(got, `"scope":"A1/s-v2/*","flat":true`) {
						t.Fatalf("flatten answered %s", got)
					}
				}
				flatten()
				r.expect(r.b, "holds 0")
				r.expect(r.a, withBracket)

				r.Pass(5 * time.Second)
				flatten() // the name is free, so it stands for s again
				r.expect(r.a, "holds 0")
			})
		})
	}
}

func TestRenameOntoANameWithAPositionKeepsBoth(t *testing.T) {
	withRollout(t, false, []string{n1}, func(r *rollout) {
		r.manual.Do(r.Cluster, func(c *strategy.Context) {
			c.Buy(r.b, 5*share, strategy.StopLoss(90*dollar), strategy.TakeProfit(105*dollar))
		})
		r.expect(r.b, "holds 5, gtc sell 5 stop 90")
		renamed := []string{"{name: s, use: once}, {use: manual}", "{name: manual, renamed_from: s, use: once}"}
		r.deploy(renamed, n1, n1)
		r.expectPage("no longer has strategy manual", "its stops and exits keep working")
		r.expect(r.a, withBracket)
		r.expectOrders(4)
		r.move(r.b, 106*dollar)
		r.expect(r.b, "holds 0")
		r.expectPage()
		r.move(r.a, 104*dollar)
		r.expect(r.a, "holds 0")
	})
}
