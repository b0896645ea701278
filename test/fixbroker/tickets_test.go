package fixbroker_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/wire/fix44/fix44test"
)

func TestFlattenWarnsOfOppositeTickets(t *testing.T) {
	s := withHabits(t, func(b *fix44test.Broker) { b.Hedging = true })
	warns := func(warnings []string) bool {
		return slices.ContainsFunc(warnings, func(w string) bool {
			return strings.Contains(w, `both long and short tickets open in ["ACME"]`)
		})
	}
	s.start()
	s.target(10)
	if got := s.Node().Warnings(); warns(got) {
		t.Fatalf("warnings with one ticket: %q", got)
	}
	request := control.FlattenRequest{
		Operation: control.Operation{Reason: "test", Who: "ann"}, Scope: "A1/*/*", WaitMS: 30_000,
	}
	// A flatten waits only a moment for the broker's reply, so a slow machine may need another.
	s.until("a warning of the flatten", func() bool {
		answer, _, err := s.admin().Flatten(t.Context(), request)
		s.must(err)
		return strings.Contains(s.json(answer), "both long and short tickets")
	})
	if got := s.Node().Warnings(); !warns(got) || s.held() != 0 {
		t.Errorf("the broker holds %d, and the node warns %q; want 0 and the tickets", s.held(), got)
	}
}

func TestStartingOverUsesOtherOrderIDs(t *testing.T) {
	epochs := map[uint32]bool{}
	r := newRig(t)
	for range 3 { // all are equal once in two billion runs
		r.open()
		epoch := r.Node().JournalEpoch()
		if epoch < 1000 || epoch >= 50_000 {
			t.Errorf("the first epoch is %d, want 1000 to 49999", epoch)
		}
		epochs[epoch] = true
		r.stop()
		r.must(os.RemoveAll(r.path("data")))
	}
	if len(epochs) == 1 {
		t.Errorf("each new data directory began at the epoch %v", epochs)
	}
}
