package market

import (
	"fmt"
	"runtime"
	"testing"
)

func TestUnusedListingsAreCollected(t *testing.T) {
	table := &internTable{byName: map[string]listingRef{}}
	size := func() int {
		table.mu.RLock()
		defer table.mu.RUnlock()
		return len(table.byName)
	}
	kept := table.intern("SIM", "KEPT")
	for n := range 100*blockSize - 1 {
		table.intern("SIM", Symbol(fmt.Sprint("S", n)))
	}
	runtime.GC()
	again := table.intern("SIM", "S1000") // its old block is gone, and may not be forgotten yet
	// The first block and the new name remain.
	for size() > blockSize+1 {
		runtime.GC()
	}
	if table.intern("SIM", "KEPT") != kept || table.intern("SIM", "S1000") != again {
		t.Error("a listing that is in use was replaced")
	}
}

func TestListingKnownInstrumentDoesNotAllocate(t *testing.T) {
	want, text := MustListed("SIM", "ACME"), []byte("ACME")
	n := testing.AllocsPerRun(10, func() {
		if got := MustListed("SIM", Symbol(text)); got != want {
			t.Errorf("got %v, want the same instrument", got)
		}
	})
	if n != 0 {
		t.Errorf("%v allocations, want none", n)
	}
}
