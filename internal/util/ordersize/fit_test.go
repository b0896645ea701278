package ordersize_test

import (
	"math/rand/v2"
	"testing"

	"github.com/failshut/failshut/internal/util/ordersize"
	"github.com/failshut/failshut/market"
)

const (
	share = market.Unit
	pip   = market.Price(0.0001e9)
)

// usStock has the increments of SEC Rule 612: 0.0001 below one dollar, and 0.01 from it.
func usStock(tick market.Price) ordersize.Terms {
	return ordersize.Terms{
		Sizes: ordersize.Sizes{Lot: share / 10, MinQty: share / 10}, MaxQty: 1000 * share, Tick: tick,
		Ticks: &ordersize.Ticks{Steps: []ordersize.Step{{Tick: pip}, {Price: 10_000 * pip, Tick: 100 * pip}}},
	}
}

func dollars(n int64) market.Notional {
	value, _ := market.NotionalOf(n, 0)
	return value
}

func TestFitRoundsToTheIncrementAtThePrice(t *testing.T) {
	terms := usStock(pip)
	for name, c := range map[string]struct {
		side               market.Side
		kind               string
		price, quote, want market.Price // in pips
	}{
		"below a dollar":              {market.Sell, "limit", 9737, 9800, 9737},
		"sale":                        {market.Sell, "limit", 10295, 10200, 10300},
		"purchase":                    {market.Buy, "limit", 10295, 10400, 10200},
		"purchase down to a dollar":   {market.Buy, "marketable", 10003, 9999, 10000},
		"marketable sale":             {market.Sell, "marketable", 10295, 10300, 10300},
		"finer bid":                   {market.Sell, "marketable", 10332, 10337, 10300},
		"finer ask":                   {market.Buy, "marketable", 10342, 10337, 10400},
		"bound that misses the quote": {market.Buy, "marketable", 10312, 10337, 10300},
		"limit at a finer bid":        {market.Sell, "limit", 10332, 10337, 10400},
		"sell stop":                   {market.Sell, "stop", 10037, 10337, 10100},
		"sell stop without a quote":   {market.Sell, "stop", 10037, 0, 10100},
		"sell stop next to the bid":   {market.Sell, "stop", 10037, 10100, 10000},
		"sell stop that has passed":   {market.Sell, "stop", 10037, 10010, 10100},
		"buy stop":                    {market.Buy, "stop", 10537, 10300, 10500},
		"buy stop next to the ask":    {market.Buy, "stop", 10337, 10300, 10400},
		"buy stop inside the spread":  {market.Buy, "stop", 10151, 10200, 10200},
		"sell stop inside the spread": {market.Sell, "stop", 10149, 10100, 10100},
	} {
		o := ordersize.Order{Side: c.side, Type: market.Limit, Qty: share, Price: c.price * pip, Quote: c.quote * pip}
		o.Marketable = c.kind == "marketable"
		if c.kind == "stop" {
			o.Type, o.StopPrice, o.Price = market.Stop, o.Price, 0
		}
		if got, refusal := terms.Fit(o); got.Price+got.StopPrice != c.want*pip || refusal.Rule != 0 {
			t.Errorf("%s: got %s, %q; want %s", name, got.Price+got.StopPrice, refusal.Text, c.want*pip)
		}
	}
}

func TestFitLeavesAPriceOffTheContractsTickToTheGate(t *testing.T) {
	terms := usStock(100 * pip)
	if got, _ := terms.Fit(ordersize.Order{Side: market.Buy, Qty: share, Price: 10295 * pip}); got.Price != 10295*pip {
		t.Errorf("the price became %s", got.Price)
	}
}

func TestFitRefusesEntriesButFewExits(t *testing.T) {
	type edit func(*ordersize.Terms, *ordersize.Order)
	const none = ordersize.Rule(0)
	for name, c := range map[string]struct {
		edit        edit
		entry, exit ordersize.Rule
	}{
		"no rule":          {func(*ordersize.Terms, *ordersize.Order) {}, none, none},
		"minimum value":    {func(t *ordersize.Terms, _ *ordersize.Order) { t.MinValue = dollars(251) }, ordersize.RuleSmall, ordersize.RuleSmall},
		"minimum purchase": {func(t *ordersize.Terms, _ *ordersize.Order) { t.MinPurchase = dollars(251) }, ordersize.RuleSmall, none},
		"maximum value":    {func(t *ordersize.Terms, _ *ordersize.Order) { t.MaxValue = dollars(249) }, ordersize.RuleLarge, none},
		"at the maximum":   {func(t *ordersize.Terms, _ *ordersize.Order) { t.MaxValue = dollars(250) }, none, none},
		"no fractions":     {func(t *ordersize.Terms, _ *ordersize.Order) { t.NoFractions = true }, ordersize.RuleLot, none},
		"listed kind":      {func(t *ordersize.Terms, o *ordersize.Order) { t.Lacks.PostOnly, o.PostOnly = true, true }, ordersize.RuleKind, none},
		"venue's kind":     {func(t *ordersize.Terms, _ *ordersize.Order) { t.Venue = &ordersize.Kinds{} }, ordersize.RuleKind, ordersize.RuleKind},
	} {
		for exit, want := range map[bool]ordersize.Rule{false: c.entry, true: c.exit} {
			terms := usStock(pip)
			o := ordersize.Order{Side: market.Buy, Type: market.Limit, TIF: market.IOC, Qty: 25 * share / 10, Price: 100e9, Exit: exit}
			c.edit(&terms, &o)
			if _, got := terms.Fit(o); got.Rule != want || (got.Err() != nil) != (want != none) {
				t.Errorf("%s, exit %t: got %+v, want rule %d", name, exit, got, want)
			}
		}
	}
}

func TestFitCutsOnlyAnExitThatSplitsToTheMaximumValue(t *testing.T) {
	terms := usStock(pip)
	terms.MaxValue = dollars(249)
	exit, _ := terms.Fit(ordersize.Order{Side: market.Sell, Type: market.Market, Qty: 5 * share, Quote: 100e9, Exit: true, Splits: true})
	stop := ordersize.Order{Side: market.Sell, Type: market.Stop, Qty: 5 * share, StopPrice: 100e9, Exit: true}
	if sent, _ := terms.Fit(stop); exit.Qty != 24*share/10 || sent != stop {
		t.Errorf("an exit of %s and a stop of %s, want 2.4 and 5", exit.Qty, sent.Qty)
	}
	if got, part := terms.FitStop(stop), terms.StopQty(stop.Qty, stop.StopPrice); got.Rule != ordersize.RuleLarge || part != exit.Qty {
		t.Errorf("the stop is refused with %+v, and %s of it fit", got, part)
	}
}

func TestFitShort(t *testing.T) {
	for shorts, want := range map[ordersize.Shorts][2]ordersize.Rule{
		ordersize.AnyShorts:   {},
		ordersize.WholeShorts: {0, ordersize.RuleLot},
		ordersize.NoShorts:    {ordersize.RuleShort, ordersize.RuleShort},
	} {
		terms := ordersize.Terms{Shorts: shorts}
		if got := [2]ordersize.Rule{terms.FitShort(share).Rule, terms.FitShort(share / 2).Rule}; got != want {
			t.Errorf("shorts %d: a share and half of one break the rules %v, want %v", shorts, got, want)
		}
	}
}

func TestFitStopReliesOnReportedTerms(t *testing.T) {
	for want, edit := range map[ordersize.Rule]func(*ordersize.Terms){
		0:                   func(t *ordersize.Terms) { t.Lacks.StopLimit = true },
		ordersize.RuleKind:  func(t *ordersize.Terms) { t.Lacks.StopMarket = true },
		ordersize.RuleLarge: func(t *ordersize.Terms) { t.MaxStopQty = share },
		ordersize.RuleSmall: func(t *ordersize.Terms) { t.MinValue = dollars(181) },
	} {
		terms := usStock(pip)
		edit(&terms)
		if got := terms.FitStop(ordersize.Order{Side: market.Sell, Qty: 2 * share, StopPrice: 90e9}); got.Rule != want {
			t.Errorf("got %+v, want rule %d", got, want)
		}
	}
}

func TestFittedOrdersAreOnTheIncrementAndStayAsTheyAre(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	price := func() market.Price { return market.Price(9000+random.IntN(2000)) * pip }
	for range 20_000 {
		terms := usStock(pip)
		terms.MaxValue = dollars(random.Int64N(3) * 100)
		o := ordersize.Order{
			Side: market.Side(1 + random.IntN(2)), Type: market.Limit, Qty: market.Qty(1+random.IntN(300)) * share, Price: price(),
			StopPrice: price(), Quote: price(), Marketable: random.IntN(2) == 0, Exit: true, Splits: true,
		}
		once, _ := terms.Fit(o)
		twice, _ := terms.Fit(once)
		sign := market.Price(o.Side.Sign())
		misses := o.Marketable && sign*(o.Price-o.Quote) >= 0 && sign*(once.Price-o.Quote) < 0
		passes := sign*(o.StopPrice-o.Quote) > 0 && sign*(once.StopPrice-o.Quote) <= 0
		offTick := once.Price >= 1e9 && once.Price%(100*pip) != 0 || once.StopPrice >= 1e9 && once.StopPrice%(100*pip) != 0
		if once != twice || misses || passes || offTick || once.Qty > o.Qty || once.Qty == 0 {
			t.Fatalf("%+v became %+v, and then %+v", o, once, twice)
		}
	}
}

func TestExitIsSplitIntoWholeSharesWithoutFractions(t *testing.T) {
	terms := ordersize.Terms{Sizes: ordersize.Sizes{Lot: share / 10}, NoFractions: true}
	for qty, want := range map[market.Qty]market.Qty{98 * share / 10: 9 * share, 10 * share: 10 * share, share / 2: share / 2} {
		got, refusal := terms.Fit(ordersize.Order{Side: market.Sell, Type: market.Market, Qty: qty, Exit: true, Splits: true})
		if got.Qty != want || refusal.Rule != 0 {
			t.Errorf("an exit of %s begins with %s (%v), want %s", qty, got.Qty, refusal.Err(), want)
		}
	}
}
