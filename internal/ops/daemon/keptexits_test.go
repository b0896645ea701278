package daemon_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/node/redeploy"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// withRestingExits runs test while the strategy holds 10 of the first stock, or is short of them. It
// has a stop for 4, exits for 4 and 2, and a bid in the second stock.
func withRestingExits(t *testing.T, keepStops bool, side market.Side, test func(r *trader, held string)) {
	tier.Long(t)
	withStocks(t, 2, func(r *trader) {
		enter, exit := (*strategy.Context).Buy, (*strategy.Context).Sell
		held := "holds 10, gtc sell 4 stop 97, gtc sell 4 limit 102, gtc sell 2 limit 104"
		if side == market.Sell {
			enter, exit = exit, enter
			held = "holds -10, gtc buy 4 stop 105.57, gtc buy 4 limit 98, gtc buy 2 limit 96" // a buy stop shows its limit
		}
		at := func(gain market.Price) market.Price { return (100 + gain*market.Price(side.Sign())) * dollar }
		gtc := strategy.TimeInForce(market.GTC)
		r.start()
		r.do(func(c *strategy.Context) { enter(c, stock(0), 10*share) })
		r.Pass(soon)
		r.do(func(c *strategy.Context) {
			exit(c, stock(0), 4*share, strategy.StopAt(at(-3)), gtc)
			exit(c, stock(0), 4*share, strategy.Limit(at(2)), gtc)
			exit(c, stock(0), 2*share, strategy.Limit(at(4)), gtc)
			c.Buy(stock(1), share, strategy.Limit(99*dollar), gtc)
		})
		r.expect(stock(0), soon, held)
		r.Pass(soon)
		test(r, held)
	}, "risk:\n", fmt.Sprintf("orders: {keep_stops: %t}\n", keepStops)+
		"risk:\n  controls: {short_sale: {marking: true, locates: [{account: A1, symbol: SAA, qty: 20}]}}\n")
}

// deployPlan returns the plan that `config check` makes for the running node.
func (r *trader) deployPlan() redeploy.Report {
	r.t.Helper()
	held, err := r.node().Holdings(r.t.Context())
	r.must(err)
	body, err := json.Marshal(held)
	r.must(err)
	held, err = daemon.DecodeHoldings(body)
	r.must(err)
	f, defs := r.load(r.text)
	plan, err := daemon.PlanStart(f, defs, held)
	r.must(err)
	return plan.Report(n1)
}

func (r *trader) expectCancels(plan redeploy.Report, want ...string) {
	r.t.Helper()
	var got []string
	for _, c := range plan.Cancels {
		got = append(got, c.Role+": "+c.Order)
	}
	if !slices.Equal(got, want) {
		r.t.Errorf("the plan cancels %q, want %q", got, want)
	}
}

func TestDeployKeepsRestingExits(t *testing.T) {
	for _, side := range []market.Side{market.Buy, market.Sell} {
		t.Run(side.String(), func(t *testing.T) {
			withRestingExits(t, true, side, func(r *trader, held string) {
				plan := r.deployPlan()
				r.expectCancels(plan, "entry: buy 1 SAB limit 99")
				if !plan.Safe() {
					t.Errorf("the plan warns of %q", plan.Risks)
				}
				if status := r.Stop(n1); status != 0 {
					t.Errorf("exit status %d, want 0", status)
				}
				r.expect(stock(0), 0, held)
				r.expect(stock(1), 0, "holds 0")
				r.start()
				r.Kill(n1)
				r.start()
				r.Pass(10 * time.Second)
				r.expect(stock(0), 0, held)
				r.must(r.Move("SAA", (100+5*market.Price(side.Sign()))*dollar))
				r.expect(stock(0), soon, map[market.Side]string{
					market.Buy: "holds 4, gtc sell 4 stop 97", market.Sell: "holds -4, gtc buy 4 stop 105.57",
				}[side])
				r.expectHealthy()
			})
		})
	}
}

func TestDeployPlanWarnsOfCancelledExits(t *testing.T) {
	withRestingExits(t, false, market.Buy, func(r *trader, _ string) {
		plan := r.deployPlan()
		r.expectCancels(plan, "stop: sell 4 SAA stop 97", "exit: sell 4 SAA limit 102", "exit: sell 2 SAA limit 104", "entry: buy 1 SAB limit 99")
		if !strings.Contains(strings.Join(plan.Risks, "\n"), "would lose its resting exits in the shutdown (sell 4 SAA limit 102, sell 2") {
			t.Errorf("the plan warns of %q", plan.Risks)
		}
		r.Stop(n1)
		r.expect(stock(0), 0, "holds 10")
	})
}

func TestKillSwitchCancelsKeptExits(t *testing.T) {
	withRestingExits(t, true, market.Buy, func(r *trader, _ string) {
		r.Stop(n1)
		r.Start(n1)
		_, err := r.node().Admin.Trip(control.TripRequest{Scope: "A1/*/*", Mode: "CLOSED", Reason: "test", Who: "ann"})
		r.must(err)
		r.expect(stock(0), time.Minute, "holds 10, gtc sell 4 stop 97")
	})
}
