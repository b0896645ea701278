package node_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/risk/risktest"
	"github.com/failshut/failshut/strategy"
)

// gateKeyCase runs one scenario unchanged, and then once for each change of the node file.
type gateKeyCase struct {
	name, format, market, steps, set string

	want    string            // the outcome without a change
	changes map[string]string // the outcome of each change
}

// outcome lists the refusals and the changes of mode of a run.
func (c gateKeyCase) outcome(t *testing.T, change string) string {
	t.Helper()
	s := gateScenario(c.market, c.steps, c.set+";"+change)
	s.Format = c.format
	s.Actions = map[string]scenario.Action{
		"stop": func(c *strategy.Context, i market.Instrument) error {
			c.Place(risk.Intent{
				Instrument: i, Side: market.Buy, Type: market.Stop, TIF: market.Day, Qty: market.Unit, Price: 100.5e9, StopPrice: 100.5e9,
			})
			return nil
		},
	}
	r := s.Run(t)
	out := slices.Concat(r.Refusals, r.Modes[1:])
	if len(out) == 0 && len(r.Events) == 0 {
		t.Error("the strategy placed no order")
	}
	return strings.Join(out, " ")
}

const (
	controlKey    = "risk.controls."
	accountLimit  = "risk.limits[1]."
	orderLimit    = "risk.limits[3]."
	secondAccount = `venues[0].accounts[1]={account: A2, addr: "127.0.0.1:1", sender: A2, target: SIM, home: n1};
		risk.controls.entitlements[1]={account: A2, strategies: [], traders: [], venues: [SIM], instruments: []};`
)

var gateKeyCases = []gateKeyCase{
	{name: "buy", steps: "1.5 buy ACME 5 99.01 day", changes: map[string]string{
		controlKey + "entitlements[0].strategies=[]":      "NOT_ENTITLED",
		controlKey + "entitlements[0].instruments=[BOLT]": "NOT_ENTITLED",
		controlKey + "restricted=[ACME]":                  "RESTRICTED",
		controlKey + "phases.continuous=[market]":         "PHASE",
		controlKey + "price.reference=last":               "STALE_PRICE",
		controlKey + "price.max_age=100ms":                "STALE_PRICE",
		controlKey + "concentration_from=495":             "CONCENTRATION",
		`instruments[0].tick="0.05"`:                      "TICK",
		"instruments[0].lot=2; instruments[0].min_qty=2":  "LOT",
		"instruments[0].min_qty=6":                        "LOT",
		"instruments[0].max_qty=4":                        "LOT",
		"instruments[0].multiplier=6":                     "ORDER_NOTIONAL",
		accountLimit + "max_long_notional=495":            "NOTIONAL_LIMIT",
		accountLimit + "max_gross=495":                    "GROSS_LIMIT",
		accountLimit + "credit=495":                       "CREDIT",
		accountLimit + "max_live_notional=495":            "LIVE_VALUE",
		orderLimit + "max_long_qty=4":                     "LONG_LIMIT",
		orderLimit + "max_order_qty=4":                    "ORDER_QTY",
		orderLimit + "soft_order_qty=4":                   "SOFT_QTY",
		orderLimit + "max_order_notional=495":             "ORDER_NOTIONAL",
		orderLimit + "collar_bps=98":                      "COLLAR",
		orderLimit + "collar_ticks=98":                    "COLLAR",
	}},
	{name: "scope", steps: "1 buy ACME 5 99 day", set: "risk.limits[6]={scope: A1/s1/BOLT, max_long_qty: 4}", changes: map[string]string{
		"risk.limits[6].scope=A1/s1/ACME": "LONG_LIMIT",
	}},
	{name: "symbol", steps: "1 buy ACME 5 99 day", set: "instruments[1].min_qty=6", changes: map[string]string{
		"instruments[0].symbol=BOLT; instruments[1].symbol=ACME": "LOT",
	}},
	{
		name: "500 EUR at 2 USD", steps: "1 buy ACME 5 100 day",
		set: "instruments[0].currency=EUR;" + controlKey + "currency={base: USD, rates: [{currency: EUR, rate: 2}, {currency: GBP, rate: 6}]}",
		changes: map[string]string{
			accountLimit + "max_long_notional=999":  "NOTIONAL_LIMIT",
			accountLimit + "max_gross=999":          "GROSS_LIMIT",
			accountLimit + "credit=999":             "CREDIT",
			accountLimit + "max_live_notional=999":  "LIVE_VALUE",
			controlKey + "concentration_from=999":   "CONCENTRATION",
			controlKey + "currency.rates[0].rate=6": "ORDER_NOTIONAL",
			"instruments[0].currency=GBP":           "ORDER_NOTIONAL",
		},
	},
	{
		name: "base currency", steps: "1 buy ACME 5 100 day", want: "ORDER_NOTIONAL",
		set:     "instruments[0].currency=EUR;" + controlKey + "currency={base: USD, rates: [{currency: EUR, rate: 6}]}",
		changes: map[string]string{controlKey + "currency.base=EUR;" + controlKey + "currency.rates[0].currency=USD": ""},
	},
	{
		name: "concentrated", steps: "1 buy ACME 5 99 day", set: controlKey + "concentration_from=0", want: "CONCENTRATION",
		changes: map[string]string{"risk.limits[5].max_concentration_bps=10000": ""},
	},
	{name: "short sale", steps: "1 sell ACME 5 100.5 day", set: secondAccount, changes: map[string]string{
		controlKey + "short_sale.marking=false":          "NO_LOCATE",
		controlKey + "short_sale.locates[0].qty=4":       "NO_LOCATE",
		controlKey + "short_sale.locates[0].symbol=BOLT": "NO_LOCATE",
		controlKey + "short_sale.locates[0].account=A2":  "NO_LOCATE",
		accountLimit + "max_short_notional=500":          "NOTIONAL_LIMIT",
		orderLimit + "max_short_qty=4":                   "SHORT_LIMIT",

		controlKey + "entitlements[0].account=A2;" + controlKey + "entitlements[1].account=A1": "NOT_ENTITLED",
	}},
	{name: "market order", steps: "1 buy ACME 5 market ioc", changes: map[string]string{
		controlKey + "market_orders=deny":        "MARKET_NO_COLLAR",
		controlKey + "phases.continuous=[limit]": "PHASE",
	}},
	{name: "stop order", steps: "1 stop ACME", want: "PHASE", changes: map[string]string{controlKey + "phases.continuous=[stop]": ""}},
	{name: "halt", market: "1 status ACME H", steps: "2 buy ACME 1 99 day", want: "PHASE", changes: map[string]string{
		controlKey + "phases.halt=[limit]": "",
	}},
	{name: "closed", market: "1 system E", steps: "2 buy ACME 1 99 day", want: "PHASE", changes: map[string]string{
		controlKey + "phases.closed=[limit]": "",
	}},
	{name: "pre-open", market: "1 system O", steps: "2 buy ACME 1 99 day", want: "PHASE", changes: map[string]string{
		controlKey + "phases.pre_open=[limit]": "",
	}},
	{name: "auction", format: scenario.ITCH, market: "1 status ACME Q", steps: "2 buy ACME 1 99 day", changes: map[string]string{
		controlKey + "phases.auction=": "PHASE",
	}},
	{
		name: "moving market", market: "2 book ACME 109.99 1 110.01 1", steps: "1 buy ACME 1 99 day; 3 buy ACME 1 110 day",
		want: "COLLAR", changes: map[string]string{controlKey + "collar_window=1s": ""},
	},
	{name: "two orders", steps: twoOrders, changes: map[string]string{
		accountLimit + "max_open_orders=1":    "OPEN_ORDERS",
		accountLimit + "submit_burst=1":       "RATE",
		accountLimit + "max_order_to_trade=1": "OTR",
		orderLimit + "max_duplicates=1":       "DUPLICATE_ORDER",
		"venues[0].rate.orders=1":             "RATE",
		"venues[0].rate.reserve_bps=9800":     "RATE",

		"risk.limits[2].submit_rate=1; risk.limits[2].submit_burst=1": "RATE",
	}},
	{name: "no burst", steps: twoOrders, set: accountLimit + "submit_burst=1", want: "RATE", changes: map[string]string{
		accountLimit + "submit_rate=200": "",
	}},
	{name: "venue rate", steps: twoOrders, set: "venues[0].rate.orders=1", want: "RATE", changes: map[string]string{
		controlKey + "rate_scopes=[account, strategy]": "",
	}},
	{name: "duplicate", steps: twoOrders, set: orderLimit + "max_duplicates=1", want: "DUPLICATE_ORDER", changes: map[string]string{
		controlKey + "duplicate_window=5ms": "",
	}},
	{name: "no trades", steps: twoOrders, set: accountLimit + "max_order_to_trade=1", want: "OTR", changes: map[string]string{
		controlKey + "order_to_trade_window=5ms": "",
	}},
	{
		name: "two fills", steps: "1 buy ACME 1 market ioc; 2 buy ACME 1 market ioc", set: accountLimit + "max_repeat_executions=1",
		want: "REDUCE_ONLY", changes: map[string]string{accountLimit + "max_repeat_executions=2": "", controlKey + "repeat_window=500ms": ""},
	},
	{
		name: "gain of 100, then loss of 100", market: "2 book ACME 110.01 1 110.1 1; 3 book ACME 90.01 1 90.1 1", steps: "1 target ACME 10",
		changes: map[string]string{
			accountLimit + "daily_loss_reduce=99": "REDUCE_ONLY",
			accountLimit + "daily_loss_close=99":  "REDUCE_ONLY",
			accountLimit + "drawdown_reduce=199":  "REDUCE_ONLY",
			accountLimit + "drawdown_close=199":   "REDUCE_ONLY",
		},
	},
	{
		name: "the ask of a wide market proves a loss of 90.10", market: "2 book ACME 50 1 91 1", steps: "1 target ACME 10",
		changes: map[string]string{accountLimit + "daily_loss_reduce=90": "REDUCE_ONLY", accountLimit + "daily_loss_reduce=91": ""},
	},
}

const twoOrders = "1 buy ACME 1 99 day; 1.01 buy ACME 1 99 day"

func TestRiskKeysChangeGateDecisions(t *testing.T) {
	tier.Long(t)
	for _, c := range gateKeyCases {
		t.Run(c.name, func(t *testing.T) {
			if got := c.outcome(t, ""); got != c.want {
				t.Fatalf("outcome = %q, want %q", got, c.want)
			}
			for change, want := range c.changes {
				t.Run(change, func(t *testing.T) {
					if got := c.outcome(t, change); got != want {
						t.Errorf("outcome = %q, want %q", got, want)
					}
				})
			}
		})
	}
}

// The account loses 300 before 15:00 UTC and 300 after it. That is midnight in Tokyo.
func TestLossDayStartsAtTheConfiguredTime(t *testing.T) {
	for set, want := range map[string][]string{
		"":                                     {"OPEN", "REDUCE_ONLY"},
		controlKey + `loss.day_starts="15:00"`: {"OPEN"},
		controlKey + "loss.zone=Asia/Tokyo":    {"OPEN"},
	} {
		s := gateScenario("1 book ACME 70.01 1 71 1; 5 book ACME 40.01 1 41 1", "0.5 target ACME 10", set)
		s.Market = "start 2026-03-03T14:59:58Z;" + s.Market
		scenario.Want(t, s.Run(t).Modes, want...)
	}
}

// A buy and a sell would cross. The market later trades through both prices, which fills the orders
// that are left.
func TestSelfTradeModeSelectsTheOrdersThatStay(t *testing.T) {
	for mode, want := range map[string][]string{
		"cancel_new": {"buy ACME 1 at 100"}, "cancel_old": {"sell ACME 2 at 100"}, "cancel_both": nil,
	} {
		r := gateScenario("3 trade ACME 99 10; 4 trade ACME 101 10", "1 buy ACME 1 100 day; 2 sell ACME 2 100 day",
			controlKey+"self_trade="+mode).Run(t)
		scenario.Want(t, r.Fills, want...)
	}
}

// Strategies cannot replace orders or trade under a person's name, and the paper venue loses no
// order. This test therefore calls the gate that the node file configures directly.
func TestRiskKeysReachTheGate(t *testing.T) {
	const trader = `admin.tokens=[{name: ann, roles: [trader], sha256: "` +
		`aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"}];` +
		controlKey + "entitlements[0].traders=[ann];" + accountLimit + "max_unknown_orders=1;"
	for change, want := range map[string]risk.Code{
		"": "",
		controlKey + "entitlements[0].traders=[]": risk.CodeNotEntitled,
		controlKey + "entitlements[0].venues=[]":  risk.CodeNotEntitled,
		accountLimit + "max_repeat_rejects=0":     risk.CodeReduceOnly,
		accountLimit + "max_unknown_orders=0":     risk.CodeUnknownOrders,
		accountLimit + "modify_burst=1":           risk.CodeRate,

		accountLimit + "modify_burst=1;" + accountLimit + "modify_rate=200": "",
	} {
		n, acme := riskOfFile(t, gateScenario("", "", trader+change).Set)
		g := n.Desk.Gate("A1")
		g.Hold(risk.Held{Order: "lost", Strategy: "s1", Instrument: acme, Side: market.Buy, Unknown: true})
		g.Count(risk.Rejected, "ann", n.Now)
		in := risk.Intent{Account: "A1", Strategy: "ann", Instrument: acme, Side: market.Buy, Type: market.Limit, TIF: market.Day, Price: 100e9}
		var got risk.Refusal
		for _, id := range []market.ClOrdID{"new", "replace1", "replace2"} {
			in.ID, in.Qty = id, in.Qty+market.Unit
			if _, err := g.Check(in, n.Now); errors.As(err, &got) {
				break
			}
			in.Amends.Order = "new"
			n.Pass(10 * time.Millisecond)
		}
		if got.Code != want {
			t.Errorf("%q: refusal = %v, want %q", change, got, want)
		}
	}
}

// riskOfFile opens the gates of the scenario node file and returns its first instrument.
func riskOfFile(t *testing.T, set []string) (*risktest.Node, market.Instrument) {
	t.Helper()
	set = append(set, "strategies=[]", controlKey+"entitlements[0].strategies=[]")
	var defs strategy.Defs
	file := config.Read("node.yaml", scenario.NodeFile(t, set...), defs)
	if err := file.Err(); err != nil {
		t.Fatal(err)
	}
	plan, err := nodeplan.FromFile(file, defs)
	if err != nil {
		t.Fatal(err)
	}
	catalogue, err := market.NewCatalogue(plan.Contracts)
	if err != nil {
		t.Fatal(err)
	}
	i, now := plan.Contracts[0].Instrument, risk.Reading{Wall: int64(scenario.Start), Mono: 1}
	n := risktest.New(t, plan.Risk, catalogue, risktest.Quotes{i: risktest.Live(100e9, now.Mono)}, now)
	n.Open(t)
	return n, i
}
