package hosting

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/failshut/failshut/orders"
)

// The backlog grows, overflows and drains in phases, so that its array is both reused and replaced.
func TestBacklogAgreesWithAList(t *testing.T) {
	r, u := rand.New(rand.NewPCG(1, 2)), &eventBacklog{}
	e := &acker{u, func() error { return nil }}
	var want []uint64
	for n := range uint64(20_000) {
		if adds := []int{5, 9, 5, 1}[n/2500%4]; len(want) == 0 || r.IntN(10) < adds {
			u.add(n, "", &orders.Event{})
			want = append(want[max(0, len(want)+1-maxBacklog):], n)
		} else {
			e.Told(want[0])
			want = want[1:]
		}
		if len(u.events) != len(want) || n%16 == 0 && !slices.EqualFunc(u.events, want, func(x pendingEvent, n uint64) bool { return x.N == n }) {
			t.Fatalf("step %d: the backlog has %d events and differs from %v", n, len(u.events), want)
		}
	}
	if u.lost == 0 {
		t.Error("the backlog never overflowed")
	}
}
