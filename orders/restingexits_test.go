package orders

import (
	"slices"
	"testing"

	"github.com/failshut/failshut/market"
)

func TestRestingExitsFitThePositionBesideTheStops(t *testing.T) {
	limit := func(id market.ClOrdID, side market.Side, qty market.Qty) New {
		return New{ID: id, Side: side, Type: market.Limit, TIF: market.GTC, Qty: qty, Price: 104}
	}
	stop := New{ID: "stop", Side: market.Sell, Type: market.Stop, TIF: market.GTC, Qty: 6, StopPrice: 97}
	ioc := New{ID: "ioc", Side: market.Sell, Type: market.Limit, TIF: market.IOC, Qty: 6, Price: 99}
	for name, c := range map[string]struct {
		open []New
		want []market.ClOrdID
	}{
		"whole position":    {[]New{limit("a", market.Sell, 10)}, []market.ClOrdID{"a"}},
		"reversal":          {[]New{limit("a", market.Sell, 11)}, nil},
		"entry":             {[]New{limit("a", market.Buy, 1)}, nil},
		"oldest first":      {[]New{limit("a", market.Sell, 6), limit("b", market.Sell, 6), limit("c", market.Sell, 4)}, []market.ClOrdID{"a", "c"}},
		"before a new stop": {[]New{limit("a", market.Sell, 5), limit("b", market.Sell, 4), stop}, []market.ClOrdID{"b"}},
		"beside a sale":     {[]New{limit("a", market.Sell, 5), ioc}, nil},
	} {
		m := NewMachine(Options{SessionOpen: true})
		for _, n := range c.open {
			n.Strategy = "s"
			n.Instrument = market.MustListed("SIM", "ACME")
			m.Step(0, Create{New: n})
		}
		var got []market.ClOrdID
		for o := range m.restingExits(func(k exitKey) market.Qty { return opposing(10, k.side) }) {
			got = append(got, o.ID)
		}
		if slices.Sort(got); len(m.live) != len(c.open) || !slices.Equal(got, c.want) {
			t.Errorf("%s: %v of %d orders stay, want %v", name, got, len(m.live), c.want)
		}
	}
}
