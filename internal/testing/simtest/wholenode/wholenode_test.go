package wholenode

import (
	"flag"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/harness/portfolio"
	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/internal/testing/tier"
)

var (
	firstSeed = flag.Uint64("seed", 1, "first seed of the random tests")
	seeds     = flag.Uint64("seeds", soak.N[uint64](2, 100), "number of seeds of each random test")
	faults    = flag.Int("faults", 6, "number of faults for each seed")
	reducing  = flag.Bool("reduce", false, "find the fewest faults with which a seed of a random test still fails")
	traced    = flag.Bool("trace", false, "print the faults, the nodes' logs and the orders at the exchange")
)

func report(t *testing.T, s setup, result portfolio.Result) {
	t.Helper()
	for _, rule := range portfolio.Rules {
		if found := result.Of(rule); len(found) > 0 {
			t.Errorf("%v\n%d %s; first: %s", s, len(found), rule, found[0].What)
		}
	}
}

// TestEachFault injects one fault at a time. The longer ones outlast the lease's cancel_after.
func TestEachFault(t *testing.T) {
	tier.Long(t)
	for _, c := range []struct {
		kind                          kind
		cancelOnDisconnect, lossLimit bool
	}{
		{kind: transfer},
		{kind: crash},
		{kind: crash, cancelOnDisconnect: true},
		{kind: crash, lossLimit: true},
		{kind: crash, cancelOnDisconnect: true, lossLimit: true},
		{kind: crashOnOrder},
		{kind: isolation},
		{kind: quorumLoss},
		{kind: disconnect},
		{kind: disconnect, cancelOnDisconnect: true},
		{kind: strategyCrash},
		{kind: managerCrash},
		{kind: holderCrash},
	} {
		t.Run(fmt.Sprintf("%s,cod=%t,loss=%t", c.kind, c.cancelOnDisconnect, c.lossLimit), func(t *testing.T) {
			s := setup{seed: 1, cancelOnDisconnect: c.cancelOnDisconnect, lossLimit: c.lossLimit}
			s.faults = []fault{{c.kind, theLeader, 2 * time.Second, 6 * time.Second}}
			result := simulate(t, s).Check()
			report(t, s, result)
			if result.Protected == 0 {
				t.Error("no position had a stop when the fault began")
			}
		})
	}
}

func TestRandomFaults(t *testing.T) {
	tier.Long(t)
	runSeeds(t, randomSetup)
}

// With this seed, a restarted lease holder changes an account's capacity before its first refresh.
func TestRestartedHolderChangesCapacityInItsFirstStep(t *testing.T) {
	tier.Long(t)
	s := randomSetup(478069195, 6)
	report(t, s, simulate(t, s).Check())
}

func runSeeds(t *testing.T, setupOf func(seed uint64, faults int) setup) {
	var takeovers, rebuilt int
	defer func() { t.Logf("%d takeovers; %d accounts had one without a copy", takeovers, rebuilt) }()
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := setupOf(seed, *faults)
			w, run := simulateWorld(t, s)
			for _, a := range w.accounts {
				if takeovers += len(a.tenures) - 1; !a.rebuilt.IsZero() {
					rebuilt++
				}
			}
			result := run.Check()
			if report(t, s, result); len(result.Findings) > 0 && *reducing {
				s, result = reduce(t, s, result)
				t.Logf("reduced to %v\n%s", s.faults, result.Findings[0].What)
			}
		})
	}
}

// In these runs a crash loses an order on its way, which stays UNKNOWN for seconds. The bracket exits
// of other strategies must not wait for it.
func TestUnknownOrderDoesNotDelayExits(t *testing.T) {
	tier.Long(t)
	for _, seed := range []uint64{112, 244} {
		s := randomSetup(seed, 6)
		report(t, s, simulate(t, s).Check())
	}
}

func TestTakeoverRegressions(t *testing.T) {
	tier.Long(t)
	for name, seed := range map[string]uint64{
		"an exit takes the room of another strategy's lifted stop":          379,
		"an isolated owner logs on after an aborted move":                   496,
		"a closing keeps an unassigned stop in an account that is net long": 687444979,
	} {
		t.Run(name, func(t *testing.T) {
			s := randomTakeovers(seed, 6)
			report(t, s, simulate(t, s).Check())
		})
	}
}

// reduce removes the faults that a failing run does not need in order to fail.
func reduce(t *testing.T, s setup, result portfolio.Result) (setup, portfolio.Result) {
	for i := range slices.Backward(s.faults) {
		fewer := s
		fewer.faults = slices.Delete(slices.Clone(s.faults), i, i+1)
		if r := simulate(t, fewer).Check(); len(r.Findings) > 0 {
			s, result = fewer, r
		}
	}
	return s, result
}

func TestSeedReproducesLedger(t *testing.T) {
	tier.Long(t)
	s := randomTakeovers(*firstSeed, *faults)
	if !reflect.DeepEqual(simulate(t, s).Ledger.Lines, simulate(t, s).Ledger.Lines) {
		t.Errorf("two runs of %v wrote different ledgers", s)
	}
}
