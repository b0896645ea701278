package supervision_test

import (
	"fmt"
	"testing"

	"github.com/failshut/failshut/supervision"
)

// BenchmarkStopChildren reports the time to stop one child, which must not grow with their number.
func BenchmarkStopChildren(b *testing.B) {
	for _, kind := range []string{"static", "dynamic", "simple"} {
		for _, n := range []int{2000, 20_000} {
			b.Run(fmt.Sprintf("%s/%d", kind, n), func(b *testing.B) {
				for b.Loop() {
					b.StopTimer()
					y := yardOf(b, kind, n)
					b.StartTimer()
					y.end()
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*n), "ns/child")
			})
		}
	}
}

// yardOf starts a tree of n children. Dynamic ones have exit callbacks.
func yardOf(b *testing.B, kind string, n int) *yard {
	b.Helper()
	spec := supervision.DefaultSpec("app")
	switch kind {
	case "static":
		return openYard(b, pool("app", n, light))
	case "simple":
		spec = pool("app", 1, light)
		spec.Strategy = supervision.SimpleOneForOne
	}
	y := openYard(b, spec)
	answers := make(chan supervision.Answer, 1)
	for i := range n {
		child := light(fmt.Sprint("c", i))
		y.tree.StartChild("", child, func(a supervision.Answer) { answers <- a }, func(supervision.Reason) {})
		if err := (<-answers).Err(); err != nil {
			b.Fatal(err)
		}
	}
	return y
}
