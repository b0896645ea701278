package target

import (
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/signed"
)

func TestTargetLeavesARestBelowTheMinimumValue(t *testing.T) {
	const one = market.Price(market.Unit)
	five, _ := market.NotionalOf(5, 0)
	for _, c := range []struct {
		name  string
		need  market.Qty
		price market.Price
		want  moveKind
	}{
		{"buy worth 5 at the ask", market.Unit / 20, 0, Send},
		{"buy worth less", market.Unit/20 - 1, 0, Remainder},
		{"sale worth 5 at the bid, but not at its limit", -market.Unit / 10, 0, Remainder},
		{"sale worth 5.0025 at its limit of 49.975", -market.Unit * 1001 / 10_000, 0, Send},
		{"resting at 15, a third rounded down", market.Unit / 3, 15 * one, Remainder},
		{"resting at 15, a third rounded up", market.Unit/3 + 1, 15 * one, Send},
	} {
		now := Situation{
			TTL: 1, Position: market.Unit, Touch: Touch{Bid: 50 * one, Ask: 100 * one},
			Size: run.Sizing{Lot: 1, MinQty: 1, MinValue: five, Multiplier: market.One},
		}
		if m := new(Target).Set(market.Unit+c.need, c.price, now); m.Kind != c.want || m.Qty != signed.Abs(c.need) {
			t.Errorf("%s: got %+v, want kind %d for the whole rest", c.name, m, c.want)
		}
	}
}
