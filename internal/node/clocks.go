package node

import (
	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/risk"
)

// clockReader returns a function that reads the wall clock and the monotonic clock of sys.
func clockReader(sys *actors.System) func() risk.Reading {
	read := func() risk.Reading {
		t := sys.Now()
		return risk.Reading{Wall: t.UnixNano(), Mono: sys.Instant(t)}
	}
	if !sys.Deterministic() {
		return read
	}
	first := read()
	origin := first.Wall - first.Mono // a virtual wall clock never jumps
	return func() risk.Reading {
		mono := sys.Mono()
		return risk.Reading{Wall: origin + mono, Mono: mono}
	}
}
