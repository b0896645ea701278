package node_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/testing/scenario"
)

// twoBooks quotes ACME around 100 and BOLT around 40.
const twoBooks = "0 book ACME 99.99 100 100.01 100; 0 book BOLT 39.99 100 40.01 100;"

// gateScenario builds a scenario from lists that are separated by semicolons.
func gateScenario(market, steps, set string) scenario.Scenario {
	split := func(s string) (out []string) {
		for item := range strings.SplitSeq(s, ";") {
			if item = strings.TrimSpace(item); item != "" {
				out = append(out, item)
			}
		}
		return out
	}
	return scenario.Scenario{Market: twoBooks + market + "; 6 end", Steps: split(steps), Set: split(set)}
}

func TestGateRejectsOrdersOfAHaltedSymbol(t *testing.T) {
	const steps = `0.5 buy ACME 1 99 day; 1.5 buy ACME 5 100.01 day; 1.5 buy BOLT 1 40.01 day; 1.6 cancel ACME;
		2.5 buy ACME 2 100.01 day`
	for _, format := range []string{scenario.IEX, scenario.ITCH} {
		for name, market := range map[string]string{
			"halt":             "1 status ACME H; 2 status ACME T",
			"pause":            "1 status ACME P; 2 status ACME T",
			"operational halt": "1 ophalt ACME O; 2 ophalt ACME N",
		} {
			t.Run(format+"/"+name, func(t *testing.T) {
				s := gateScenario(market, steps, "")
				s.Format = format
				r := s.Run(t)
				scenario.Want(t, r.Refusals, "PHASE")
				scenario.Want(t, r.Fills, "buy BOLT 1 at 40.01", "buy ACME 2 at 100.01")
				if !slices.ContainsFunc(r.Events, func(e string) bool { return strings.HasPrefix(e, "cancel") }) {
					t.Errorf("events = %q, want a cancel", r.Events)
				}
			})
		}
	}
}

// The account is REDUCE_ONLY after a loss of 500.
func TestLossLimitsUseTheWorstKnownPrice(t *testing.T) {
	const (
		long, short = "1 target ACME 10", "1 target ACME -10"
		onlyLoss    = `risk.limits[1].drawdown_reduce="9000"; risk.limits[1].drawdown_close="9000"`
		yen         = `instruments[1].currency=JPY; risk.controls.currency={base: USD, rates: [{currency: JPY, rate: "0.0067"}]}`
	)
	for _, c := range []struct{ name, format, market, steps, set, want string }{
		{name: "long without bids", market: "2 book ACME 0 0 20 100", steps: long, want: "REDUCE_ONLY"},
		{name: "short without offers", market: "2 book ACME 180 100 0 0", steps: short, want: "REDUCE_ONLY"},
		{name: "empty book and a trade", market: "2 book ACME 0 0 0 0; 3 trade ACME 20 5", steps: long, want: "REDUCE_ONLY"},
		{name: "negative bid", market: "2 book ACME -5.01 100 -4.99 100", steps: long, want: "REDUCE_ONLY"},
		{name: "short gains at a negative ask", market: "2 book ACME -5.01 100 -4.99 100", steps: short, want: "OPEN"},
		{name: "lone offer is no peak", market: "2 book ACME 0 0 900 1; 3 book ACME 99 1 101 1", steps: long, want: "OPEN"},
		{name: "drawdown", market: "2 book ACME 170 1 171 1; 3 book ACME 0 0 110 1", steps: long, want: "REDUCE_ONLY"},
		{name: "day starts at time 0", format: scenario.ITCH, market: "2 book ACME 20 1 21 1", steps: long, want: "REDUCE_ONLY"},
		{
			name: "gain in yen", market: "2 book BOLT 120.01 1 121 1; 2 book ACME 20.01 1 21 1",
			steps: long + "; 1 target BOLT 10", set: onlyLoss + ";" + yen, want: "REDUCE_ONLY",
		},
		{name: "loss in yen", market: "2 book BOLT 240 1 241 1", steps: "1 target BOLT -10", set: yen, want: "OPEN"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := gateScenario(c.market, c.steps, c.set)
			s.Format = c.format
			r := s.Run(t)
			if len(r.Fills) != len(s.Steps) {
				t.Fatalf("fills = %q, want one for each step", r.Fills)
			}
			scenario.Want(t, r.Modes, slices.Compact([]string{"OPEN", c.want})...)
		})
	}
}

func TestGateAdmitsExits(t *testing.T) {
	for _, c := range []struct{ name, book, open, exit, price, refusal string }{
		{"no offers", "99.99 100 0 0", "buy", "sell", "99.99", "STALE_PRICE"},
		{"no bids", "0 0 100.01 100", "sell", "buy", "100.01", "STALE_PRICE"},
		{"market fell", "96.99 100 97.01 100", "buy", "sell", "96.99", "COLLAR"},
		{"market rose", "102.99 100 103.01 100", "sell", "buy", "103.01", "COLLAR"},
	} {
		t.Run(c.name, func(t *testing.T) {
			exit := "; 3 " + c.exit + " ACME "
			steps := "1 " + c.open + " ACME 5 market ioc" +
				exit + "6 " + c.price + " ioc" + // reverses the position
				exit + "5 50 ioc" + // far from the current price
				exit + "5 market ioc"
			r := gateScenario("2 book ACME "+c.book, steps, "").Run(t)
			scenario.Want(t, r.Refusals, c.refusal, "COLLAR")
			scenario.Want(t, r.Fills[1:], c.exit+" ACME 5 at "+c.price)
		})
	}
}

func TestExitFollowsTheBookWhenTheLastTradeIsOld(t *testing.T) {
	r := gateScenario("0.5 trade ACME 100 1; 2 book ACME 96.99 100 97.01 100",
		"1 buy ACME 5 market ioc; 3 sell ACME 5 market ioc", "risk.controls.price.reference=last").Run(t)
	scenario.Want(t, r.Fills, "buy ACME 5 at 100.01", "sell ACME 5 at 96.99")
}

func TestLastTradeIsTheReferenceInEveryFormat(t *testing.T) {
	for _, format := range []string{scenario.IEX, scenario.ITCH, scenario.Binance} {
		r := scenario.Scenario{
			Format: format, Market: "0 book ACME 99.99 100 100.01 100; 1 trade ACME 100 1; 3 end",
			Steps: []string{"0.5 buy ACME 1 100.01 ioc", "2 buy ACME 5 100.01 ioc"},
			Set:   []string{"risk.controls.price.reference=last"},
		}.Run(t)
		scenario.Want(t, r.Refusals, "STALE_PRICE")
		scenario.Want(t, r.Fills, "buy ACME 5 at 100.01")
	}
}

func TestVenueRateHoldsInEverySecond(t *testing.T) {
	r := gateScenario("", `1 buy ACME 1 50 day; 1 buy ACME 1 99 day; 1.5 buy ACME 2 99 day; 1.99 buy ACME 3 99 day;
		2.01 buy ACME 4 99 day; 2.49 buy ACME 5 99 day; 2.51 buy ACME 6 99 day`, "venues[0].rate.orders=2").Run(t)
	scenario.Want(t, r.Refusals, "COLLAR", "RATE", "RATE")
	scenario.Want(t, r.Orders, "buy ACME 1 at 99", "buy ACME 2 at 99", "buy ACME 4 at 99", "buy ACME 6 at 99")
}

func TestLimitAppliesToASymbolWithASlash(t *testing.T) {
	r := gateScenario("0 book BTC/USD 99.99 100 100.01 100", "1 buy BTC/USD 2 99 day; 1 buy BTC/USD 1 99 day",
		`instruments[1].symbol=BTC/USD; strategies[0].instruments[1]=BTC/USD; risk.controls.short_sale.locates[1]=;
		risk.controls.entitlements[0].instruments[1]=BTC/USD; risk.limits[6]={scope: A1/s1/BTC/USD, max_long_qty: "2"}`).Run(t)
	scenario.Want(t, r.Orders, "buy BTC/USD 2 at 99")
	scenario.Want(t, r.Refusals, "LONG_LIMIT")
}

func TestInvalidRiskControlsAreConfigErrors(t *testing.T) {
	const currency = "risk.controls.currency="
	for set, want := range map[string]string{
		"instruments[1].currency=JPY":    "instruments[1].currency: no conversion rate from JPY to USD",
		"instruments[1].venue=ELSE":      "ELSE",
		"risk.controls.observe=[collar]": "risk.controls.observe[0]",
		"risk.limits[0].scope=A1/s1":     "want account/strategy/instrument",

		currency + "{base: EUR}": "no conversion rate from USD to EUR",
		currency + `{base: U$D, rates: [{currency: USD, rate: "1"}]}`: "upper-case",
		currency + `{rates: [{currency: JPY, rate: "1"}]}`:            "base",
		currency + `{base: USD, rates: [{currency: USD, rate: "2"}]}`: "USD is the base currency",
		currency + `{base: EUR, rates: [{currency: USD, rate: "0"}]}`: "rates[0].rate",
		currency + `{base: EUR, rates: [{currency: USD}]}`:            "rate",

		currency + `{base: EUR, rates: [{currency: USD, rate: "1"}, {currency: USD, rate: "2"}]}`:                "rates[1].currency",
		currency + `{base: EUR, rates: [{currency: USD, rate: "0.00001"}]}; instruments[0].multiplier="0.00001"`: "9 decimals",
	} {
		if _, err := gateScenario("", "", set).Try(t); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error = %v, want %q", set, err, want)
		}
	}
}
