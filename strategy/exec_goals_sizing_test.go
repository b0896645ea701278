package strategy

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
		want  stepKind
	}{
		{"buy worth 5 at the ask", market.Unit / 20, 0, send},
		{"buy worth less", market.Unit/20 - 1, 0, remainder},
		{"sale worth 5 at the bid, but not at its limit", -market.Unit / 10, 0, remainder},
		{"sale worth 5.0025 at its limit of 49.975", -market.Unit * 1001 / 10_000, 0, send},
		{"resting at 15, a third rounded down", market.Unit / 3, 15 * one, remainder},
		{"resting at 15, a third rounded up", market.Unit/3 + 1, 15 * one, send},
	} {
		now := situation{
			ttl: 1, position: market.Unit, touch: touch{bid: 50 * one, ask: 100 * one},
			size: run.Sizing{Lot: 1, Least: 1, LeastValue: five, Multiplier: market.One},
		}
		if m := new(targetGoal).set(market.Unit+c.need, c.price, now); m.kind != c.want || m.qty != signed.Abs(c.need) {
			t.Errorf("%s: got %+v, want kind %d for the whole rest", c.name, m, c.want)
		}
	}
}
