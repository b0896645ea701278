package history

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/failshut/failshut/market"
)

func TestTurnQueueAgreesWithSorting(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 100 {
		var q turnQueue
		var want []turn
		push := func(next turn) {
			q.push(next)
			want = append(want, next)
			slices.SortFunc(want, func(a, b turn) int { return cmp.Or(cmp.Compare(a.time, b.time), cmp.Compare(a.file, b.file)) })
		}
		spread := 1 + r.Int64N(8)
		for _, file := range r.Perm(1 + r.IntN(20)) {
			push(turn{market.Timestamp(r.Int64N(spread)), file})
		}
		for len(want) > 0 {
			if q.empty() || q.first() != want[0] || q.pop() != want[0] {
				t.Fatalf("the queue is %+v, want it to hold %v", q, want)
			}
			last := want[0]
			if want = want[1:]; r.IntN(30) > 0 {
				push(turn{last.time + market.Timestamp(1+r.Int64N(spread)), last.file})
			}
		}
		if !q.empty() {
			t.Fatalf("the queue is %+v, want it empty", q)
		}
	}
}

func TestTurnQueueBypassesHeapWhenFilesShareTimes(t *testing.T) {
	const files, rows = 100, 50
	var q turnQueue
	for file := range files {
		q.push(turn{0, file})
	}
	for n := range files * rows {
		next := q.pop()
		if next.time++; n == 7 { // one file has a long gap
			next.time += rows / 2
		}
		if q.push(next); len(q.heap) > 1 || cap(q.ordered) > 4*files {
			t.Fatalf("after %d rows the heap has %d turns and the list has room for %d, want at most 1 and %d", n, len(q.heap), cap(q.ordered), 4*files)
		}
	}
}
