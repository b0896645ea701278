package itch

import (
	"math/rand/v2"
	"testing"
)

func TestOrdersMatchAMap(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for name, next := range map[string]func(n uint64) uint64{
		"ascending":  func(n uint64) uint64 { return 3 * n },
		"descending": func(n uint64) uint64 { return ^n },
		"one slot":   func(n uint64) uint64 { return n << 32 },
		"random":     func(uint64) uint64 { return r.Uint64() },
	} {
		o, want := newOrders(MaxOrders), map[uint64]uint32{}
		var refs []uint64
		for n := range uint64(5 * startOrders) {
			ref := next(n)
			o.add(order{ref: ref, shares: uint32(n + 1), live: true})
			refs, want[ref] = append(refs, ref), uint32(n+1)
			ref = refs[r.IntN(len(refs))]
			switch e := o.find(ref); {
			case e == nil && want[ref] == 0:
			case e == nil || e.shares != want[ref]:
				t.Fatalf("%s: order %d is %+v, want %d shares", name, ref, e, want[ref])
			default:
				o.remove(e)
				delete(want, ref)
			}
		}
		if o.live != len(want) {
			t.Errorf("%s: %d live orders, want %d", name, o.live, len(want))
		}
		o.clear()
		for ref := range want {
			if o.find(ref) != nil {
				t.Fatalf("%s: order %d is still there after clear", name, ref)
			}
		}
	}
}
