package keytable

import (
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
)

func TestTableMatchesMap(t *testing.T) {
	for name, hash := range map[string]func(int) uint64{
		"spread":        func(k int) uint64 { return uint64(k) * 0x9E3779B97F4A7C15 >> 20 },
		"few hashes":    func(k int) uint64 { return uint64(k % 5) },
		"wraps around":  func(k int) uint64 { return uint64(3 - k%9) },
		"same position": func(k int) uint64 { return uint64(k) << 16 },
	} {
		t.Run(name, func(t *testing.T) {
			r, table, want := rand.New(rand.NewPCG(1, 2)), New[int, int](hash), map[int]int{}
			for step, key := 0, 0; step < 10_000; step++ {
				if r.IntN(2) == 0 { // otherwise it repeats the last lookup
					key = r.IntN(2 + step/80)
				}
				switch r.IntN(6) {
				case 0:
					table.Set(key, step)
					want[key] = step
				case 1:
					*table.Of(key)++
					want[key]++
				case 2:
					if _, had := want[key]; table.Delete(key) != had {
						t.Fatalf("step %d: Delete(%d) returned %t", step, key, !had)
					}
					delete(want, key)
				case 3:
					value, had := want[key]
					if DeleteValue(&table, key, value+1) || DeleteValue(&table, key, value) != had {
						t.Fatalf("step %d: DeleteValue(%d) ignored the value or the key", step, key)
					}
					delete(want, key)
				case 4:
					if last, value := table.Last(); value != 0 && value != want[last] {
						t.Fatalf("step %d: Last returned %d for key %d, want %d", step, value, last, want[last])
					}
				}
				if r.IntN(2) == 0 && table.Get(key) != want[key] || table.Len() != len(want) || step%50 == 0 && !maps.Equal(maps.Collect(table.All()), want) {
					t.Fatalf("step %d: the table differs from a map after a change of %d", step, key)
				}
			}
		})
	}
}

// Idempotency keys differ in a counter, whose place depends on the kind of decision.
func TestHashKeySpreadsCounters(t *testing.T) {
	for at := range 23 {
		slots := map[uint64]bool{}
		for n := range 1024 {
			var key [24]byte
			key[at], key[at+1] = byte(n>>8), byte(n)
			slots[HashKey(&key)%2048] = true
		}
		if len(slots) < 600 {
			t.Errorf("1,024 counters at byte %d take %d of 2,048 slots, want about 800", at, len(slots))
		}
	}
}

func TestHashTextSpreadsCounters(t *testing.T) {
	for length := 2; length <= 40; length++ {
		for at := range length - 1 {
			slots, text := map[uint64]bool{}, []byte(strings.Repeat("0", length))
			for n := range 1024 {
				text[at], text[at+1] = '0'+byte(n/32), '0'+byte(n%32)
				slots[HashText(string(text))%2048] = true
			}
			if len(slots) < 600 {
				t.Errorf("1,024 counters at byte %d of %d take %d of 2,048 slots, want about 800", at, length, len(slots))
			}
		}
	}
}
