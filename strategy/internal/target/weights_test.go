package target

import (
	"testing"

	"github.com/failshut/failshut/market"
)

// A weight gives weight * equity / (price * multiplier), rounded toward zero to the lot.
func TestQtyWorth(t *testing.T) {
	for _, c := range []struct {
		name       string
		weight     float64
		equity     int64
		cents      market.Price
		multiplier market.Factor
		lot, want  market.Qty
	}{
		{"whole shares", 0.1, 100_000, 3000, 1, share, 333 * share},
		{"round lots", 0.1, 100_000, 3000, 1, 100 * share, 300 * share},
		{"fractions", 0.1, 100_000, 3000, 1, share / 1000, 333_333 * share / 1000},
		{"less than a lot", 0.001, 10_000, 3000, 1, share, 0},
		{"futures with leverage", 2, 1_000_000, 450_000, 50, share, 8 * share},
		{"0.3 is slightly less as a float64", 0.3, 100_000, 10_000, 1, share, 300 * share},
		{"so is a third", 1.0 / 3, 90_000, 10_000, 1, share, 300 * share},
		{"a real shortfall is not rounded up", 0.299999999, 100_000, 10_000, 1, share, 299 * share},
	} {
		equity, err := market.NotionalOf(c.equity, 0)
		if err != nil {
			t.Fatal(err)
		}
		contract := market.Contract{Lot: c.lot, Multiplier: c.multiplier * market.One}
		for _, sign := range []market.Qty{1, -1} {
			weight := c.weight * float64(sign)
			if got, fits := QtyForWeight(weight, equity, c.cents*cent, contract); !fits || got != sign*c.want {
				t.Errorf("%s: the weight %v gives %s (fits: %t), want %s", c.name, weight, got, fits, sign*c.want)
			}
		}
	}
}

func TestQtyWorthReportsOverflow(t *testing.T) {
	equity, err := market.NotionalOf(1_000_000_000, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, weight := range []float64{1, -1} { // 100 billion shares
		if got, fits := QtyForWeight(weight, equity, cent, market.Contract{Lot: share, Multiplier: market.One}); fits {
			t.Errorf("the weight %v gives %s, want an overflow", weight, got)
		}
	}
}
