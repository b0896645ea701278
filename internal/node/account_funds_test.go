package node_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/sim"
)

// equityWatcher shows the test its equity and cash, under the name in its steps.
type equityWatcher struct {
	Steps []string
	seen  *map[string]string
}

func (*equityWatcher) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.Every("funds", 500*time.Millisecond)
	return nil
}

func (w *equityWatcher) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	(*w.seen)[strings.Join(w.Steps, "")] = fundsText(c)
	return nil
}

func fundsText(c *strategy.Context) string {
	equity, errEquity := c.Equity()
	cash, errCash := c.Cash()
	switch {
	case errors.Is(errEquity, strategy.ErrUnknownEquity) && errCash == nil:
		return fmt.Sprint(errEquity, "; cash ", cash)
	case errEquity != nil || errCash != nil:
		return errors.Join(errEquity, errCash).Error()
	}
	return fmt.Sprint("equity ", equity, ", cash ", cash, ".")
}

type fundsRig struct {
	*venueRig
	funds map[string]string
}

func newFundsRig(t *testing.T, cash int64, overrides ...string) fundsRig {
	t.Helper()
	r := fundsRig{stoppedVenueRig(t), map[string]string{}}
	r.setCash(cash)
	r.restart(overrides...)
	return r
}

func (r fundsRig) restart(overrides ...string) {
	r.t.Helper()
	r.start(strategy.Define("script", func() *equityWatcher { return &equityWatcher{seen: &r.funds} }), overrides...)
	r.run(4)
}

func (r fundsRig) setCash(dollars int64) { r.cash, _ = market.NotionalOf(dollars, 0) }

// wantAfter checks the equity and cash of the first strategy after some seconds.
func (r fundsRig) wantAfter(seconds float64, want string) {
	r.t.Helper()
	if r.run(seconds); !strings.Contains(r.funds[""], want) {
		r.t.Fatalf("the strategy sees %q, want %q", r.funds[""], want)
	}
}

// trade buys 10 ACME at 100.
func (r fundsRig) trade() {
	r.buy("ACME", 10)
	r.working[0].Price = 100 * rigDollar
}

func TestEquityFollowsFillsBetweenVenueReports(t *testing.T) {
	r := newFundsRig(t, 5000, "orders.position_check=5s")
	r.wantAfter(1, "equity 5000, cash 5000.")

	r.trade()
	r.fill()
	r.setCash(4000)
	r.mid = 101 * rigDollar
	r.wantAfter(1, "equity 5010, cash 4000.")
	r.wantAfter(6, "equity 5010, cash 4000.") // the report includes the fill

	r.setCash(4500) // a deposit
	r.wantAfter(6, "equity 5510, cash 4500.")

	r.trade()
	late := r.execute()
	r.setCash(3500)
	for asked := r.received[sim.Positions]; asked == r.received[sim.Positions]; {
		r.run(0.1)
	}
	r.send("A1", late) // after a report that already includes it
	r.wantAfter(0.6, "equity 5520, cash 3500.")

	r.restart("orders.position_check=5s")
	r.wantAfter(1, "equity 5520, cash 3500.")
}

func TestUnknownEquityNamesItsCause(t *testing.T) {
	for want, tc := range map[string]struct {
		cash    int64
		set     []string
		cause   func(fundsRig)
		seconds float64
	}{
		"has not reported its cash":   {0, nil, func(fundsRig) {}, 1},
		"orders.position_check is 0s": {5000, []string{"orders.position_check=0s"}, func(fundsRig) {}, 1},
		"was last confirmed":          {5000, []string{"orders.position_check=2s"}, func(r fundsRig) { r.setCash(0) }, 10},
		"reports other positions":     {5000, []string{"orders.position_check=2s"}, func(r fundsRig) { r.holds["ACME"] = market.Unit }, 5},
		"the venue is not connected": {5000, []string{"venues[0].session.connect={base: 1h, cap: 1h, spread: 1h}"}, func(r fundsRig) {
			r.disconnect()
		}, 1},
		"want one currency": {5000, []string{"instruments[1].currency=EUR", "risk.controls.currency={base: USD, rates: [{currency: EUR, rate: 1.1}]}"}, func(fundsRig) {}, 1},
		"ACME@SIM has no usable price (its market data is down); cash 4000": {5000, nil, func(r fundsRig) {
			r.trade()
			r.fill()
			r.page.State(feeds.StateChange{State: feeds.Down})
		}, 1},
	} {
		t.Run(want, func(t *testing.T) {
			r := newFundsRig(t, tc.cash, tc.set...)
			tc.cause(r)
			r.wantAfter(tc.seconds, want)
			r.wantAfter(0, "equity is unknown: ")
		})
	}
}

func TestStrategiesOnOneAccountNeedAllocations(t *testing.T) {
	two := []string{
		"strategies[1]={name: s2, use: script, account: A1, feeds: [sim], instruments: [ACME], params: {steps: [s2]}}",
		"risk.controls.entitlements[0].strategies=[s1, s2]", "orders.position_check=2s", "strategies[1].allocation=0.4",
	}
	newFundsRig(t, 5000, two...).wantAfter(1, "strategies s1 and s2 share account A1; set strategies[].allocation of s1")

	r := newFundsRig(t, 5000, append(two, "strategies[0].allocation=0.6")...)
	r.trade()
	r.fill()
	r.setCash(4000)
	r.mid = 99 * rigDollar
	r.wantAfter(3, "equity 2990, cash 2000.")
	if got, want := r.funds["s2"], "equity 2000, cash 2000."; got != want {
		t.Errorf("the other strategy sees %q, want %q", got, want)
	}
	a := r.node.AccountOf("A1")
	equity, cash, errFunds := a.Funds(a.Blotter(), a.Marks(a.Blotter())) // 10 shares at the bid of 98.99
	if errFunds != nil || equity.String() != "4989.9" || cash.String() != "4000" {
		t.Errorf("the account has equity %v and cash %v, %v; want 4989.9 and 4000", equity, cash, errFunds)
	}

	err := config.Read("node.yaml", scenario.NodeFile(t, append(two, "strategies[0].allocation=0.7")...), nil).Err()
	if err == nil || !strings.Contains(err.Error(), "account A1 to 1.1, want at most 1") {
		t.Errorf("allocations above 1 give %v", err)
	}
}

func TestConfiguredCashSurvivesRestartButNotRestore(t *testing.T) {
	const cash = "venues[0].accounts[0].cash=3000"
	r := newFundsRig(t, 5000, cash)
	r.trade()
	r.fill()
	r.mid = 101 * rigDollar
	r.wantAfter(1, "equity 3010, cash 2000.")
	r.restart(cash)
	r.wantAfter(1, "equity 3010, cash 2000.")

	r.restored = map[market.Account]uint64{"A1": 7}
	r.restart(cash)
	a := r.node.AccountOf("A1")
	if _, _, err := a.Funds(a.Blotter(), a.Marks(a.Blotter())); err == nil || !strings.Contains(err.Error(), "set cash_takeover to 7") {
		t.Errorf("after a restore, the equity gives %v", err)
	}
	r.restart(cash, "venues[0].accounts[0].cash_takeover=7")
	r.wantAfter(1, "equity 3010, cash 2000.") // the position now belongs to no strategy
}

func TestEstimatedFeesByUnitHaveOneMinimumForAnOrder(t *testing.T) {
	r := newVenueRig(t, "venues[0].fees={per_unit: 0.2, min: 1.5}")
	r.run(4)
	r.buy("ACME", 10)
	whole := r.execute()
	for n, step := range []struct {
		qty, cum market.Qty
		want     string
	}{{2, 2, "1.5"}, {3, 5, "1.5"}, {5, 10, "2"}} {
		part := whole
		part.ExecID, part.LastQty, part.Cum = fmt.Sprint("part", n), step.qty*market.Unit, step.cum*market.Unit
		if part.Leaves = part.Qty - part.Cum; part.Leaves > 0 {
			part.Status = sim.StatusPartial
		}
		r.send("A1", part)
		if r.run(0.1); r.seen.Fees.String() != step.want {
			t.Errorf("fees after %d shares are %s, want %s", step.cum, r.seen.Fees, step.want)
		}
	}
}

func TestPaperVenueChargesTheInstrumentsOwnFeesAndMargin(t *testing.T) {
	var got string
	scenario.Scenario{
		Set: []string{
			"venues[0].fees={per_unit: 1}", "instruments[0].fee_per_unit=0.5", "instruments[0].margin=20", "instruments[1].min_fee=7",
		},
		Steps:   []string{"1 buy ACME 10 100.01 ioc", "2 buy BOLT 1 100.01 ioc", "3 funds ACME"},
		Actions: map[string]scenario.Action{"funds": func(c *strategy.Context, _ market.Instrument) error { got = fundsText(c); return nil }},
	}.Run(t)
	// Fees of 5 and 7, and 0.11 lost to the spread. ACME ties up 200, and BOLT is worth 100.
	if want := "equity 99987.89, cash 99687.89."; got != want {
		t.Errorf("the strategy sees %q, want %q", got, want)
	}
}

func TestExchangeReportsCashOverFIX(t *testing.T) {
	t.Parallel()
	amount := func(n int64) market.Notional {
		v, _ := market.NotionalOf(n, 0)
		return v
	}
	h := open(t, shipped(), func(c *daemon.DemoConfig) {
		x, v := c.Venue.Exchange, &c.Node.Node.Venues[0]
		x.Fees, x.FIX.Sender = config.Fees{PerUnit: amount(1), Min: amount(3)}, "CASH"
		x.Sessions[0].Cash = amount(12_345)
		v.Kind, v.Accounts[0].Target, v.Session.Heartbeat = "fix", x.FIX.Sender, waitLimit
	})
	h.until("the starting cash less what the fills cost", func() bool {
		a := h.Node().OwnedAccounts()[0]
		b, want := a.Blotter(), amount(12_345)
		for o := range b.Orders() {
			for _, e := range o.Executed {
				cost, _ := market.Worth(e.Price, e.Qty*market.Qty(o.Side.Sign()), market.One, false)
				want, _ = want.Minus(cost)
				want, _ = want.Minus(e.Fee)
			}
		}
		_, cash, _ := a.Funds(b, a.Marks(b))
		return len(b.Positions) > 0 && b.Positions[0].Fees.Cmp(amount(3)) >= 0 && cash != nil && *cash == want
	})
}
