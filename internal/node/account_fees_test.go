package node_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/ops/admin"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/internal/wire/fix44/fix44test"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// The venue reports no fees. Each fill is worth 1,000 and loses 0.10 to the spread.
func TestEstimatedFeesAloneTripLossLimits(t *testing.T) {
	for _, limit := range []string{"daily_loss_reduce", "drawdown_reduce"} {
		t.Run(limit, func(t *testing.T) {
			r := newVenueRig(t, "venues[0].fees={maker: 10bps, taker: 1%}", "risk.limits[1]."+limit+"=15")
			r.run(4)
			r.buy("ACME", 10, 10, 10)
			r.fill()
			added := r.execute()
			added.Maker = true
			r.send("A1", added)
			r.run(1)
			if r.mode() != risk.Open || r.seen.Fees.String() != "11" {
				t.Fatalf("mode %s with fees of %s, want OPEN with 11", r.mode(), r.seen.Fees)
			}
			r.fill()
			r.run(1)
			if r.mode() != risk.ReduceOnly {
				t.Errorf("mode %s with fees of %s, want REDUCE_ONLY", r.mode(), r.seen.Fees)
			}
			body, _, err := admin.New(r.node, nil).Positions(control.PositionsQuery{})
			r.must(err)
			text, err := json.Marshal(body)
			r.must(err)
			if want := `"total":"-0.3","fees":"21","net":"-21.3"`; strings.Count(string(text), want) != 2 {
				t.Errorf("positions %s, want %s in the row and in the totals", text, want)
			}
		})
	}
}

// The daily loss limit is 500, and each share costs a commission of 250 and an exchange fee of 50.
func TestFeesReportedOverFIXTripLossLimitAcrossRestart(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	b := &fix44test.Broker{Rewrite: strings.NewReplacer("|32=1|", "|32=1|12=250|13=3|136=1|137=50|139=4|").Replace}
	n := newBrokerNode(t, b).start()
	mode := func() risk.Mode {
		mode, _ := n.Node().Risk.Mode("A1", n.Node().Now())
		return mode
	}
	n.buy()
	n.holds("ACME", 1)
	n.stop()
	n.start().buy()
	n.holds("ACME", 2)
	n.until("REDUCE_ONLY", func() bool { return mode() == risk.ReduceOnly })
	n.stop()
	n.start().holds("ACME", 2)
	n.until("the restored loss", func() bool {
		pnl, known := n.Node().Risk.DailyPnL("A1")
		limit, _ := market.NotionalOf(-590, 0)
		return known && pnl.Cmp(limit) < 0
	})
	if mode() == risk.Open {
		t.Error("the restart reopened the account")
	}
}

func TestExchangeChargesFeesOverFIX(t *testing.T) {
	t.Parallel()
	h := open(t, shipped(), func(c *daemon.DemoConfig) {
		x, v := c.Venue.Exchange, &c.Node.Node.Venues[0]
		x.Fees, x.FIX.Sender = config.Fees{Maker: market.Percent, Taker: market.Percent}, "CHARGES"
		v.Kind, v.Accounts[0].Target, v.Session.Heartbeat = "fix", x.FIX.Sender, waitLimit
	})
	h.until("a fill with a fee of 1%", func() bool {
		for o := range h.Node().OwnedAccounts()[0].Blotter().Orders() {
			for _, e := range o.Executed {
				value, _ := market.Worth(e.Price, e.Qty, market.One, false)
				if paid, _ := e.Fee.Mul(100); paid == value {
					return true
				}
			}
		}
		return false
	})
}

func TestPaperFeesAloneTripLossLimit(t *testing.T) {
	r := scenario.Scenario{
		Set:   []string{"venues[0].fees={maker: 0, taker: 2%}", "risk.limits[1].daily_loss_reduce=15"},
		Steps: []string{"1 buy ACME 10 100.01 ioc", "3 buy ACME 1 100.01 ioc"},
	}.Run(t)
	scenario.Want(t, r.Fills, "buy ACME 10 at 100.01")
	scenario.Want(t, r.Modes, "OPEN", "REDUCE_ONLY")
}

func TestPaperFillsMatchMarket(t *testing.T) {
	const book = "0 book ACME 99.99 100 100.01 10; "
	t.Run("displayed size is used once", func(t *testing.T) {
		r := scenario.Scenario{
			Market: book + "2 level ACME S 100.01 9; 4 level ACME S 100.01 8; 7 end",
			Steps:  []string{"1 buy ACME 10 100.01 ioc", "3 buy ACME 9 100.01 ioc", "5 buy ACME 8 100.01 ioc"},
		}.Run(t)
		scenario.Want(t, r.Fills, "buy ACME 10 at 100.01")
	})
	t.Run("a crossed order fills", func(t *testing.T) {
		r := scenario.Scenario{Market: book + "2 book ACME 98.99 100 99.01 100; 8 end", Steps: []string{"1 buy ACME 5 99.99 day"}}.Run(t)
		scenario.Want(t, r.Fills, "buy ACME 5 at 99.99")
	})
	t.Run("a day order expires", func(t *testing.T) {
		r := scenario.Scenario{
			Market: "start 2026-03-03T23:59:50Z; " + book + "40 trade ACME 99.00 50; 45 end",
			Steps:  []string{"1 buy ACME 5 99.50 day"},
		}.Run(t)
		scenario.Want(t, r.Fills)
		scenario.Want(t, r.Events, "accepted", "expired -", "closed -")
	})
	t.Run("a stop waits for its price", func(t *testing.T) {
		r := scenario.Scenario{
			Market: book + "0.5 trade ACME 100.00 1; 3 book ACME 99.40 100 99.60 100; 4 trade ACME 99.40 1; 8 end",
			Set:    []string{"risk.controls.phases.continuous=[limit, market, stop]"},
			Steps:  []string{"1 stop ACME"},
			Actions: map[string]scenario.Action{"stop": func(c *strategy.Context, i market.Instrument) error {
				c.Place(risk.Intent{Instrument: i, Side: market.Sell, Type: market.Stop, TIF: market.GTC, Qty: 5 * market.Unit, StopPrice: 99_500_000_000})
				return nil
			}},
		}.Run(t)
		scenario.Want(t, r.Fills, "sell ACME 5 at 99.4")
	})
}
