package strategytest

import "iter"

// parallelMap applies do to each element, at most n at a time, and yields the results in order. If
// iteration stops early, it waits for the running calls.
func parallelMap[A, B any](n int, list []A, do func(A) B) iter.Seq[B] {
	return func(yield func(B) bool) {
		results := make([]chan B, 0, len(list))
		defer func() {
			for _, r := range results {
				<-r
			}
		}()
		begin := func(a A) {
			r := make(chan B, 1)
			results = append(results, r)
			go func() { r <- do(a) }()
		}
		for i := range list {
			for len(results) < n && i+len(results) < len(list) {
				begin(list[i+len(results)])
			}
			b := <-results[0]
			results = results[1:]
			if !yield(b) {
				return
			}
		}
	}
}
