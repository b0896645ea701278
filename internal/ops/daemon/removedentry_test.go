package daemon_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/strategy"
)

// The entry also breaks Alpaca's wash trade rule. That reason would ask the operator to cancel the
// only protection of the removed strategy's position.
func TestNewNameIsRefusedAsReduceOnlyBesideARemovedStrategysStop(t *testing.T) {
	tier.Long(t)
	withRollout(t, true, []string{n1}, func(r *rollout) {
		r.deploy([]string{"{name: s, use: once}, {use: manual}", "{name: newer, use: manual}"}, n1)
		r.expect(r.a, withBracket)
		r.manual.Do(r.Cluster, func(c *strategy.Context) { c.Target(r.a, share) })
		r.Pass(10 * time.Second)
		refusals := r.owner().OwnedAccounts()[0].Refusals()
		if len(refusals) != 1 || len(refusals[0].ByCode) != 1 || refusals[0].LastCode != "REDUCE_ONLY" {
			t.Fatalf("the refusals are %+v, want only REDUCE_ONLY", refusals)
		}

		for range 31 { // past the entry's deadline
			r.move(r.a, 100*dollar)
			r.Pass(10 * time.Second)
		}
		r.expect(r.a, withBracket)
		r.flatten("A1/s/*")
		r.expectPage()
		r.move(r.a, 100*dollar)
		r.Pass(time.Minute)
		r.expect(r.a, "holds 0")
	})
}
