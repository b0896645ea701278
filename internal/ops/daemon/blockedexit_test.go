package daemon_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// The sale is refused about ten times while the other strategy's purchase is open. Its first order
// then misses the market, which must be treated as one miss and not as the eleventh.
func TestExitThatWaitedForAnotherStrategyRetriesAMissAtOnce(t *testing.T) {
	const slow = 15 * time.Second
	withCoins(t, 1, func(r *trader) {
		i, other := coin(0), nodetest.NewManual()
		r.defs = []strategy.Def{other.Named("other")}
		r.start()
		r.target(i, 2*market.Unit)
		r.Exchange.SetSlowFills(slow, 0)
		other.Do(r.Cluster, func(c *strategy.Context) { c.Target(i, market.Unit) })
		r.do(func(c *strategy.Context) { c.Target(i, 0) })
		r.Pass(slow - time.Second)
		if all := r.Exchange.State().Orders; len(all) != 2 {
			r.t.Fatalf("the orders are %+v, want only the two purchases", all)
		}
		r.Until("the sale", 4*time.Second, func() bool { return len(r.Exchange.State().Orders) == 3 })

		r.Exchange.SetSlowFills(0, 0)
		r.must(r.Move(i.Symbol(), 99*dollar))
		r.expect(i, slow+time.Second, "holds 1")
		r.expectHealthy()
	}, "{use: manual}", "{use: manual}, {use: other}")
}
