package sim

import (
	"fmt"
	"testing"
)

func TestSerialIDsMatchPlainFormatting(t *testing.T) {
	var s slabs
	for n := uint64(1); n < 1200; n++ {
		if n%17 == 0 {
			n += 2
		}
		prefix := fmt.Sprint("run-", n/333, "-")
		if got, want := s.id(&s.execID, prefix, "E", n), fmt.Sprint(prefix, "E", n); got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
}
