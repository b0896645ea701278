package risk

import (
	"testing"

	"github.com/failshut/failshut/market"
)

// An order entered elsewhere may have no price. If it closes the short position, all of a priced
// order opens a long one.
func TestOrderWithoutPriceDoesNotHideNotionalOfAnother(t *testing.T) {
	const ten, hundred = 10 * market.Unit, market.Price(100e9)
	var none market.Notional
	thousand := amount(1000 * market.Unit)
	unpriced := func(f *flow) bool { return f.change(0, ten, none, none, 0) }
	priced := func(f *flow) bool { return f.change(0, ten, none, thousand, hundred) }
	getsPrice := func(f *flow) bool { return f.change(ten, ten, none, thousand, hundred) }
	for name, steps := range map[string][]func(*flow) bool{
		"unpriced first":   {unpriced, priced},
		"priced first":     {priced, unpriced},
		"both priced":      {priced, priced},
		"price comes late": {unpriced, getsPrice, priced},
	} {
		b := book{pos: -ten, multiplier: market.One}
		for _, step := range steps {
			if !step(&b.buys) {
				t.Fatalf("%s: overflow", name)
			}
		}
		if got, fits := b.worst(market.Buy, &b.buys); !fits || got != (sideExposure{ten, thousand}) {
			t.Errorf("%s: worst case = %v for %v, want 10 for 1000", name, got.qty, got.cost)
		}
	}
}
