package wholenode

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/risk"
)

// TestEachTakeover injects one fault into the owner of A1, whose standbys are in sync.
func TestEachTakeover(t *testing.T) {
	tier.Long(t)
	for _, c := range []struct {
		kind               kind
		standbys           int
		cancelOnDisconnect bool
		owners             string
	}{
		{crash, 1, false, "n1 n2"},
		{crashOnOrder, 1, true, "n1 n2"},
		{pause, 2, false, "n1 n2"},
		{isolation, 1, false, "n1 n2"},
		{stall, 1, false, "n1"},
		{wipe, 1, false, "n1 n2"},
		{repair, 2, false, "n1 n2"},
		{twoFailovers, 2, false, "n1 n2 n[13]"}, // the copy of n1 is current until n2 releases an order
		{moveAndBack, 1, false, "n1 n2 n1"},
	} {
		t.Run(fmt.Sprintf("%s,cod=%t", c.kind, c.cancelOnDisconnect), func(t *testing.T) {
			s := setup{seed: 1, standbys: c.standbys, cancelOnDisconnect: c.cancelOnDisconnect}
			s.faults = []fault{{c.kind, 0, 2 * time.Second, 4 * time.Second}}
			w, run := simulateWorld(t, s)
			result := run.Check()
			report(t, s, result)
			var owners []string
			for _, tenure := range w.accounts[0].tenures {
				owners = append(owners, tenure.plan.Node)
			}
			if got := strings.Join(owners, " "); !regexp.MustCompile("^" + c.owners + "$").MatchString(got) {
				t.Errorf("the owners of A1 were %s, want %s", got, c.owners)
			}
			for _, a := range w.accounts {
				if !a.rebuilt.IsZero() {
					t.Errorf("%s was taken over without a copy", a.name)
				}
			}
			if c.kind != stall && (result.Protected == 0 || result.Resting == 0) {
				t.Errorf("%d stops and %d other orders were at the exchange when a fault began, want some of each", result.Protected, result.Resting)
			}
		})
	}
}

func TestRandomTakeovers(t *testing.T) {
	tier.Long(t)
	runSeeds(t, randomTakeovers)
}

// The standby already responds, but the owner's Raft replica does not show it as running yet.
func TestMoveWaitsForStandbyThatHasJustReturned(t *testing.T) {
	s := setup{seed: 1, standbys: 1, faults: []fault{{isolation, 1, 0, 2 * time.Second}, {moveAway, 0, 2*time.Second - step, 0}}}
	w, run := simulateWorld(t, s)
	report(t, s, run.Check())
	if a := w.accounts[0]; a.owner() != w.members[1] || !a.rebuilt.IsZero() {
		t.Errorf("A1 is on %s, without a copy since %v; want it on n2 with one", a.owner().plan.Node, a.rebuilt)
	}
}

// The simulation fails by itself if such an account opens, because it has no operator.
func TestTakeoverWithoutCopyKeepsStopsAndFailsClosed(t *testing.T) {
	s := setup{seed: 1, standbys: 1, faults: []fault{{blindCrash, 0, time.Second, forGood}}}
	w, run := simulateWorld(t, s)
	report(t, s, run.Check())
	a := w.accounts[0]
	n := a.owner().node
	if mode, why := n.Risk.Mode(a.name, n.Now()); a.rebuilt.IsZero() || !slices.ContainsFunc(n.Risk.Latches(), risk.Latch.FromTakeover) {
		t.Errorf("A1 is %v (%v) on %s, want it taken over without a copy and waiting for an operator", mode, why, a.owner().plan.Node)
	}
}

// With this seed, a crash loses a stop, and a takeover without a copy interrupts the search for it.
func TestTakeoverInterruptsTheSearchForALostStop(t *testing.T) {
	tier.Long(t)
	s := randomTakeovers(65669384, 6)
	_, run := simulateWorld(t, s)
	report(t, s, run.Check())
}

// With this seed, an entry fills in two parts while other strategies are short. The stop of the first part is
// marked as a long sale, and a replace cannot change that.
func TestStopIsEnlargedAsAShortSale(t *testing.T) {
	tier.Long(t)
	s := randomTakeovers(41, 6)
	_, run := simulateWorld(t, s)
	report(t, s, run.Check())
}
