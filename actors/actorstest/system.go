// Package actorstest provides utilities for testing actors. [Behave] records the effects of one
// actor, [Probe] records the messages sent to it, [Faults] injects failures, and [Explore] searches
// for a schedule that breaks a scenario. With the virtual clock, none of them waits in real time.
package actorstest

import (
	"context"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/mailbox"
)

// Start is the time at which the virtual clock of NewSystem starts.
var Start = time.Date(2026, 1, 5, 14, 30, 0, 0, time.UTC)

// stopMax is how long a test system may take to stop.
const stopMax = 10 * time.Second

// NewSystem creates a deterministic system that is stopped when the test ends. A seed of 0 selects
// FIFO scheduling. The test fails if the system does not stop or its mailbox counters do not add
// up.
func NewSystem(t testing.TB, seed uint64) *actors.System {
	t.Helper()
	return newSystem(t, actors.Config{
		Name: t.Name(), Clock: actors.Virtual(Start), Dispatch: actors.Deterministic(), Seed: seed,
	})
}

// NewShared is like NewSystem but uses two workers and the real clock, or the fake clock inside a
// testing/synctest bubble.
func NewShared(t testing.TB) *actors.System {
	t.Helper()
	return newSystem(t, actors.Config{Name: t.Name(), Clock: actors.Real(), Dispatch: actors.Shared(2)})
}

func newSystem(t testing.TB, cfg actors.Config) *actors.System {
	t.Helper()
	s, err := actors.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), stopMax)
		defer cancel()
		if err := s.Stop(ctx); err != nil {
			t.Errorf("System.Stop() error = %v, want nil", err)
		}
		Balanced(t, s)
	})
	return s
}

// Balanced fails the test unless the counters of every mailbox in s account for all its messages.
func Balanced(t testing.TB, s *actors.System) {
	t.Helper()
	for _, b := range s.Boxes() {
		for i, l := range b.Lanes {
			if !l.Balanced() {
				t.Errorf("mailbox of %s, lane %s: accepted %d, handled %d, dropped %d, queued %d, offered %d, refused %d: the message accounting does not balance",
					b.Name, mailbox.Lane(i+1), l.Accepted, l.Handled, l.Dropped.Total(), l.Queued, l.Offered, l.Refused.Total())
			}
		}
	}
}

// Settle advances a deterministic system by d of virtual time and fails the test on error.
func Settle(t testing.TB, s *actors.System, d time.Duration) {
	t.Helper()
	if err := s.Advance(t.Context(), d); err != nil {
		t.Fatal(err)
	}
}
