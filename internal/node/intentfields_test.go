package node_test

import (
	"fmt"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/cross"
)

func buyFive(i market.Instrument) risk.Intent {
	return risk.Intent{
		Instrument: i, Side: market.Buy, Type: market.Limit, TIF: market.IOC, Qty: 5 * market.Unit, Price: 100_010_000_000,
	}
}

// intentCases change a field of buyFive. Want must appear in the trace or the venue's ledger, and
// must not appear without the change.
var intentCases = []struct {
	field  string
	change func(*risk.Intent)
	want   string
}{
	{"Instrument", func(in *risk.Intent) { in.Instrument = market.MustListed("IEX", "BOLT") }, "fill buy BOLT 5"},
	{"Side", func(in *risk.Intent) { in.Side = market.Sell }, "sell ACME 5 at 100.01 accepted"},
	{"Type", func(in *risk.Intent) { in.Type, in.Price = market.Market, 0 }, "buy ACME 5 at 102 accepted"},
	{"TIF", func(in *risk.Intent) { in.TIF = market.GTC }, `"gtc"`},
	{"Qty", func(in *risk.Intent) { in.Qty = 11 * market.Unit }, "refused SOFT_QTY"},
	{"Confirm", func(in *risk.Intent) { in.Qty, in.Confirm = 11*market.Unit, true }, "fill buy ACME 11"},
	{"Price", func(in *risk.Intent) { in.Price = 100e9 }, "buy ACME 5 at 100 cancelled"},
	{"StopPrice", func(in *risk.Intent) { in.Type, in.StopPrice = market.Stop, 99_970_000_000 }, "99.97"},
	{"ReduceOnly", func(in *risk.Intent) { in.ReduceOnly = true }, "refused REDUCE_ONLY"},
	{"Parent", func(in *risk.Intent) { in.Parent, in.Whole = risk.Cause{1}, 4*market.Unit }, "refused OVER_PARENT"},
	{"Whole", func(in *risk.Intent) { in.Whole = market.Unit }, "refused BAD_INTENT:Whole"},
	{"TTL", func(in *risk.Intent) { in.TTL = -1 }, "refused BAD_INTENT:TTL"},
	{"Type", func(in *risk.Intent) { in.Type = market.Stop }, "refused BAD_INTENT:StopPrice"},
	{"PostOnly", func(in *risk.Intent) { in.PostOnly = true }, "refused BAD_INTENT:PostOnly"},
	{"PostOnly", func(in *risk.Intent) { in.PostOnly, in.TIF = true, market.Day }, "rejected venue"},
	{"TakeProfit", func(in *risk.Intent) { in.TakeProfit = in.Price }, "refused RESERVED:TakeProfit"},
	{"Protect", func(in *risk.Intent) { in.Protect = in.Price / 2 }, "refused RESERVED:Protect"},
	{"LiftStops", func(in *risk.Intent) { in.LiftStops = true }, "refused RESERVED:LiftStops"},
	{"Repeat", func(in *risk.Intent) { in.Repeat = true }, "refused RESERVED:Repeat"},
	{"Paced", func(in *risk.Intent) { in.Paced = true }, "refused RESERVED:Paced"},
	{"Attribution", func(in *risk.Intent) { in.Attribution.Bid = in.Price }, "refused RESERVED:Attribution"},
	{"Bounds", func(in *risk.Intent) { in.Bounds.Price = in.Price }, "refused RESERVED:Bounds"},
	{"Trim", func(in *risk.Intent) { in.Trim = true }, "refused RESERVED:Trim"},
	{"Amends", func(in *risk.Intent) { in.Amends.Order = "1" }, "refused no_order"},
	{"Amends", func(in *risk.Intent) { in.Amends = risk.Amends{Order: "1", Done: 1} }, "refused RESERVED:Amends"},
	{"Exemption", func(in *risk.Intent) { in.Exemption = &risk.Exemption{} }, "refused RESERVED:Exemption"},
	{"ID", func(in *risk.Intent) { in.ID = "1" }, "refused RESERVED:ID"},
	{"Cause", func(in *risk.Intent) { in.Cause = risk.Cause{1} }, "refused RESERVED:Cause"},
	{"Account", func(in *risk.Intent) { in.Account = "A2" }, "refused RESERVED:Account"},
	{"Strategy", func(in *risk.Intent) { in.Strategy = "s2" }, "refused RESERVED:Strategy"},
	{"Short", func(in *risk.Intent) { in.Side, in.Short = market.Sell, true }, "sell ACME 5 at 100.01 accepted"},
	{"Short", func(in *risk.Intent) { in.Short = true }, "refused BAD_INTENT:Short"},
	{"Decided", func(in *risk.Intent) { in.Decided = 1 }, "stale"},
}

func placeChanged(t *testing.T, change func(*risk.Intent)) string {
	t.Helper()
	var ledger strings.Builder
	r := scenario.Scenario{
		Set:    []string{"risk.controls.phases.continuous=[limit, market, stop]"},
		Steps:  []string{"1 place ACME"},
		Adjust: func(c *backtest.ReplayConfig) { c.Ledger = &ledger },
		Actions: map[string]scenario.Action{"place": func(c *strategy.Context, i market.Instrument) error {
			in := buyFive(i)
			change(&in)
			c.Place(in)
			return nil
		}},
	}.Run(t)
	return fmt.Sprint(r.Trace, &ledger)
}

func TestEveryIntentFieldIsHonouredOrRefused(t *testing.T) {
	tier.Long(t)
	unchanged := placeChanged(t, func(in *risk.Intent) { in.Account, in.Strategy = "A1", "s1" })
	if !strings.Contains(unchanged, "fill buy ACME 5 at 100.01") {
		t.Fatal("the unchanged intent did not fill")
	}
	covered := map[string]bool{"Read": true, "DecidedWall": true} // in TestIntentTTLStopsLateOrder
	covered["Marketable"] = true                                  // only on history files; see TestOrdersOnBars
	for _, c := range intentCases {
		covered[c.field] = true
		t.Run(c.field, func(t *testing.T) {
			if got := placeChanged(t, c.change); !strings.Contains(got, c.want) || strings.Contains(unchanged, c.want) {
				t.Errorf("want %q with the change, and only then", c.want)
			}
		})
	}
	for _, f := range reflect.VisibleFields(reflect.TypeFor[risk.Intent]()) {
		if f.IsExported() && !covered[f.Name] {
			t.Errorf("Intent.%s has no case: honour it or refuse it by name", f.Name)
		}
	}
}

// shortLived sends orders that expire before they can be journaled. It takes the parameters of cross.
type shortLived cross.Cross

func (*shortLived) OnTrade(c *strategy.Context, t feeds.Trade) error {
	in := buyFive(t.Instrument)
	in.Price, in.TTL = t.Price, 1
	in.Read, in.DecidedWall = 2, 3
	c.Place(in)
	return nil
}

// TestIntentTTLStopsLateOrder needs a real clock: in a replay no time passes inside the node.
func TestIntentTTLStopsLateOrder(t *testing.T) {
	t.Parallel()
	var expired, stamped atomic.Bool
	h := open(t, strategy.Define("cross", func() *shortLived { return &shortLived{} }), func(c *daemon.DemoConfig) {
		c.Hooks.Intent = func(in risk.Intent) { stamped.Store(in.Read == 2 && in.DecidedWall == 3) }
		next := c.Hooks.Order
		c.Hooks.Order = func(o node.OrderEvent) {
			if o.Event.Reason == orders.ReasonStale {
				expired.Store(true)
			}
			next(o)
		}
	})
	h.until("an expired order", expired.Load)
	if !stamped.Load() {
		t.Error("the strategy's Read and DecidedWall were overwritten")
	}
	if sent := h.end().Orders; sent != 0 {
		t.Errorf("%d orders reached the venue, want none", sent)
	}
}
