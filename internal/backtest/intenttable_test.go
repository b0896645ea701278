package backtest

import (
	"math/rand/v2"
	"testing"
)

func TestIntentCountsMatchMap(t *testing.T) {
	r, want := rand.New(rand.NewPCG(1, 2)), map[intentKey]int{}
	c := newIntentCounts()
	for step := range 2000 {
		key := intentKey{strategy: "abc"[r.IntN(3):]}
		if r.IntN(5) < 2 {
			c.add(key)
			want[key]++
			continue
		}
		if had := want[key] > 0; c.has(key) != had || c.remove(key) != had {
			t.Fatalf("step %d: the count of %q is not %d", step, key.strategy, want[key])
		}
		want[key] = max(0, want[key]-1)
	}
}
