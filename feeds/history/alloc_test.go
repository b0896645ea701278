//go:build !race

package history_test

import (
	"fmt"
	"testing"

	"github.com/failshut/failshut/feeds/history"
)

// The race detector makes sync.Pool drop values, which adds allocations.
func TestLongJSONIsStreamed(t *testing.T) {
	b := []byte("[")
	for i := range 3000 {
		b = fmt.Appendf(b, "[%d,2.0,4.0,1.0,3.0,5.0],", 1705017600000+60000*i)
	}
	b[len(b)-1] = ']'
	r, err := history.Open(t.Context(), write(t, "X.json", string(b)), history.Options{})
	if err != nil {
		t.Fatal(err)
	}
	allocations := testing.AllocsPerRun(2, func() {
		for range 1000 {
			if _, err := r.Next(); err != nil {
				t.Fatal(err)
			}
		}
	})
	if err := r.Close(); err != nil || allocations > 5 {
		t.Errorf("%v allocations for 1000 rows, error %v", allocations, err)
	}
}
