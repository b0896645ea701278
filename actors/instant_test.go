package actors_test

import (
	"math"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
)

func TestVirtualInstantMatchesSub(t *testing.T) {
	start := time.Unix(1_700_000_000, 999_999_999)
	s, err := actors.New(actors.Config{Name: "test", Clock: actors.Virtual(start), Dispatch: actors.Deterministic()})
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range []time.Duration{0, 1, -1, math.MaxInt64, math.MinInt64} {
		for seconds := time.Duration(-3); seconds <= 3; seconds++ {
			at := start.Add(d).Add(seconds * time.Second)
			if got, want := s.Instant(at), int64(at.Sub(start)); got != want {
				t.Errorf("Instant(%v) = %d, want %d", at, got, want)
			}
		}
	}
	if err := s.Stop(t.Context()); err != nil {
		t.Error(err)
	}
}
