package indicator

import (
	"math/rand/v2"
	"testing"

	"github.com/failshut/failshut/market"
)

func TestSMAShortcutsAgreeWithWideArithmetic(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for shift := range 64 {
		var a, b SMA
		n, m := 1+r.IntN(8), 1+r.IntN(40)
		for range 100 {
			p := market.Price(r.Int64()>>shift - r.Int64N(2))
			b.Add(p, m)
			if got := a.Add(p, n); got != a.Value() {
				t.Fatalf("Add() = %d, want %d for %v", got, a.Value(), a.window)
			}
			want := a.sum.mul(uint64(m)).compare(b.sum.mul(uint64(n)))
			if got := a.Compare(&b); a.Ready() && b.Ready() && got != want {
				t.Fatalf("Compare() = %d, want %d for %v and %v", got, want, a.window, b.window)
			}
		}
	}
}
