package cyclemap

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestMapAgreesWithBuiltinMap(t *testing.T) {
	for _, room := range []int{0, 10, 2 * maxBlock} {
		agreesWithBuiltinMap(t, New[int, int](room))
	}
}

func agreesWithBuiltinMap(t *testing.T, m Map[int, int]) {
	t.Helper()
	r := rand.New(rand.NewPCG(1, 2))
	want, key := map[int]*int{}, 0
	for step := range 5000 {
		key = []int{key, (key + 1) % 50, (key + 1) % 50, r.IntN(50)}[r.IntN(4)]
		if want[key] == nil && r.IntN(20) == 0 {
			if want[key] = m.Of(key); *want[key] != 0 {
				t.Fatalf("step %d: new value of %d is %d, want 0", step, key, *want[key])
			}
			*want[key] = key + 1
		}
		if got := m.Get(key); got != want[key] || got != nil && m.Of(key) != got {
			t.Fatalf("step %d: Get(%d) = %p, want %p, also from Of", step, key, got, want[key])
		}
	}
	if !maps.Equal(maps.Collect(m.All()), want) || m.Len() != len(want) ||
		!slices.Equal(slices.Sorted(m.Keys()), slices.Sorted(maps.Keys(want))) {
		t.Errorf("All, Keys or Len differ from %v", want)
	}
}

func TestRepeatingOrderNeedsNoHashing(t *testing.T) {
	order := []int{3, 1, 1, 4, 0, 2}
	for name, later := range map[string][]int{"a second round": order, "lookups out of turn": {1, 0, 4, 3}} {
		var m Map[int, int]
		for _, key := range slices.Concat(order, later) {
			m.Of(key)
		}
		m.entries = nil
		for _, key := range order {
			if m.Get(key) == nil {
				t.Errorf("after %s, Get(%d) used the hash table", name, key)
			}
		}
	}
}

func TestRestoreRemovesASuccessor(t *testing.T) {
	var m Map[int, int]
	kept := m.Of(1)
	restore := m.Checkpoint()
	m.Of(2)
	restore()
	if got := m.Get(1); got != kept {
		t.Errorf("Get(1) = %p, want %p", got, kept)
	}
	if m.Get(2) != nil {
		t.Error("Get(2) found a key that was added after the checkpoint")
	}
}
