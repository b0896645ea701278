package daemon_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

func switchStocks(c *strategy.Context) { c.Rebalance(map[market.Instrument]float64{stock(1): 0.01}) }

// unbalance lets a late Rebalance sell the first stock and fail to buy the second.
func (r *laggard) unbalance() {
	r.command(holdTen())
	r.onTrade = switchStocks
	r.lateDip(100*dollar, nil)
	r.expect(stock(0), 0, "holds 0")
	r.expect(stock(1), 0, "holds 0")
}

func (r *laggard) expectUnbalanced(want bool) {
	r.t.Helper()
	all := r.node().Admin.Status().Accounts[0].Targets.Unreached
	if got := len(all) == 1 && all[0].Kind == "hedge" && all[0].Alert; got != want || len(all) > 0 && !want {
		r.t.Fatalf("unreached targets: %+v, want an alert for a hedge: %t", all, want)
	}
}

func TestLateRebalancePagesUntilItIsMadeUp(t *testing.T) {
	tier.Long(t)
	withOnCall(t, 2, oneNode, func(c *onCall) {
		c.text = strings.NewReplacer(laggardKeys("1m")...).Replace(c.text)
		r := newLaggard(c.trader)
		r.unbalance()
		c.expectHedgePages(10*time.Second, "firing")
		r.Kill(n1)
		r.start()
		c.expectHedgePages(17 * time.Minute)
		r.command(switchStocks)
		c.expectHedgePages(2*time.Minute, "resolved")
		r.expect(stock(1), 0, "holds 4.9")
	})
}

func TestUnbalancedTargetOutlastsRestartsUntilItsCauseEnds(t *testing.T) {
	tier.Long(t)
	by := func(f func(*strategy.Context)) func(*laggard) { return func(r *laggard) { r.command(f) } }
	for name, tc := range map[string]struct {
		end   func(*laggard)
		holds string
	}{
		"target":        {by(func(c *strategy.Context) { c.Target(stock(1), 0) }), "holds 0"},
		"plain order":   {by(func(c *strategy.Context) { c.Buy(stock(1), 6*share) }), "holds 6"},
		"other weights": {by(func(c *strategy.Context) { c.Rebalance(nil) }), "holds 0"},
		"flatten":       {func(r *laggard) { r.flatten() }, "holds 0"},
		"stop and start": {func(r *laggard) {
			r.stopStrategy("laggard")
			r.startStrategy("laggard")
		}, "holds 0"},
	} {
		t.Run(name, func(t *testing.T) {
			withLaggard(t, 2, func(r *laggard) {
				r.unbalance()
				r.lateDip(100*dollar, nil) // with nothing left to sell
				r.expectUnbalanced(true)
				for _, end := range []func(){func() { r.Kill(n1) }, func() { r.Stop(n1) }} {
					end()
					r.start()
					r.expectUnbalanced(true)
				}
				tc.end(r)
				r.Pass(5 * time.Second)
				r.expectUnbalanced(false)
				r.Kill(n1)
				r.start()
				r.expectUnbalanced(false)
				r.expect(stock(1), 0, tc.holds)
			})
		})
	}
}

// The laggard holds 3 of the 4.9 shares that it wants. After the split it holds 6 of 9.8.
func TestSplitDoesNotMakeUpAnUnbalancedTarget(t *testing.T) {
	for name, restarts := range map[string]bool{"running": false, "restarted at once": true} {
		t.Run(name, func(t *testing.T) {
			withLaggard(t, 2, func(r *laggard) {
				r.command(holdTen())
				r.command(func(c *strategy.Context) { c.Buy(stock(1), 3*share) })
				r.onTrade = switchStocks
				r.lateDip(100*dollar, nil)
				r.expect(stock(1), 0, "holds 3")
				r.expectUnbalanced(true)

				symbol := stock(1).Symbol()
				r.SetHours(time.Now().Add(time.Hour), time.Now().Add(2*time.Hour), oneDay)
				r.must(r.Split(symbol, 2, 1))
				r.ShowQuote(symbol, 50*dollar, 5001*cent)
				r.Pass(2 * time.Second)
				_, err := r.node().Admin.AdjustPosition(r.t.Context(), control.AdjustRequest{
					ID: "split", Account: "A1", Symbol: string(symbol), Split: "2:1", Price: "100", Reason: "test", Who: "ann",
				})
				r.must(err)
				if !restarts {
					r.Pass(5 * time.Second)
					r.expectUnbalanced(true)
				}
				r.Kill(n1)
				r.Start(n1) // the halved price has tripped the loss limit, so the account does not open
				r.Pass(20 * time.Second)
				r.expectUnbalanced(true)
				got := r.node().Admin.Status().Accounts[0].Targets.Unreached[0]
				if fmt.Sprint(got.Remainder) != "3.8" {
					r.t.Errorf("unreached target: %+v, want a remainder of 3.8", got)
				}
			})
		})
	}
}

// expectHedgePages lets time pass, and checks the statuses of the new messages about unreached hedges.
func (c *onCall) expectHedgePages(d time.Duration, want ...string) {
	c.t.Helper()
	c.Pass(d)
	c.inboxMu.Lock()
	defer c.inboxMu.Unlock()
	var got []string
	for _, m := range c.inbox {
		if strings.Contains(strings.ToLower(m.Title), "hedge") {
			got = append(got, m.Status)
		}
	}
	if strings.Join(got, " ") != strings.Join(want, " ") {
		c.t.Fatalf("received %+v, want %q for the hedge", c.inbox, want)
	}
	c.inbox = nil
}
