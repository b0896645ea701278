package simtest_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/testing/simtest"
	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/orders"
)

var (
	fleetSeeds = flag.Uint64("fleet.seeds", soak.N[uint64](10, 200), "minimum runs of TestSeveralNodes; `make prove` has 200")
	fleetFirst = flag.Uint64("fleet.seed", 1, "the first of its seeds")
	fleetSteps = flag.Int("fleet.steps", 1000, "steps of each of them; `make prove` has 5000")
	fleetTrace = flag.Bool("fleet.trace", false, "write every entry of the log and of the exchange's ledger to standard error")
)

// fleetSituations must each occur in some run of TestSeveralNodes.
var fleetSituations = []string{
	"orders", "fills", "unknowns", "shut", "confirmed shut", "woke without permission", "near max_long_qty", "snapshots",
	"orders while a node is down", "orders while a node sleeps", "orders while a node is cut off", "orders while a link is down",
	"orders while a clock is wrong", "orders while nobody leads", "orders while something is tripped",
	"orders while a limit is cut below what is out", "orders while a lost node is charged", "takeovers",
}

// At the end of this run, an account's logon is followed by a resend that outlasts the delay
// between logon attempts.
func TestAccountReopensAfterLongResend(t *testing.T) {
	if r, err := simtest.Fleet(simtest.FleetConfig{Seed: 63, Steps: 5000}); err != nil || len(r.Findings) > 0 {
		t.Errorf("the run returned %v and found %q", err, r.Findings)
	}
}

// The exchange ends a connection just before it breaks. The node must still learn of that.
func TestAccountReopensAfterTwoEndsOfOneConnection(t *testing.T) {
	if r, err := simtest.Fleet(simtest.FleetConfig{Seed: 186752065, Steps: 5000}); err != nil || len(r.Findings) > 0 {
		t.Errorf("the run returned %v and found %q", err, r.Findings)
	}
}

// TestSeveralNodes has three whole nodes share their limits under everything that can go wrong between them. It fails where a run breaks a
// promise, and where all runs together have not shown what they are for.
func TestSeveralNodes(t *testing.T) {
	tier.Long(t)
	var trace io.Writer
	if *fleetTrace {
		trace = os.Stderr
	}
	seen, least := map[string]int{}, shortly(*fleetSeeds)
	unseen := func() []string {
		return slices.DeleteFunc(slices.Clone(fleetSituations), func(s string) bool { return least < 10 || seen[s] > 0 })
	}
	var runs uint64
	for ; runs < least || runs < 500 && len(unseen()) > 0; runs++ {
		seed := *fleetFirst + runs
		r, err := simtest.Fleet(simtest.FleetConfig{Seed: seed, Steps: *fleetSteps, Trace: trace})
		for _, f := range r.Findings {
			t.Errorf("%s", f)
		}
		if err != nil || len(r.Findings) > 0 {
			t.Fatalf("%v\ngo test ./internal/testing/simtest -run SeveralNodes$ -fleet.seeds 1 -fleet.seed %d -fleet.steps %d -fleet.trace", err, seed, *fleetSteps)
		}
		for what, n := range r.Seen {
			seen[what] += n
		}
	}
	line, err := json.Marshal(map[string]any{
		"seeds": runs, "steps": int(runs) * *fleetSteps, "orders": seen["orders"], "fills": seen["fills"], "unknowns": seen["unknowns"],
		"shut_events": seen["shut"], "breaches": 0, "seen": seen,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Log(string(line))
	for _, what := range unseen() {
		t.Errorf("no %s: the runs prove nothing about it", what)
	}
}

// TestLateHelloFromEarlierRunIsIgnored: committed behind that of the present life, it is refused,
// and that is no word on the present one. The run has such a hello.
func TestLateHelloFromEarlierRunIsIgnored(t *testing.T) {
	r, err := simtest.Fleet(simtest.FleetConfig{Seed: 30, Steps: 5000})
	if err != nil || len(r.Findings) > 0 {
		t.Errorf("%v, %v", r.Findings, err)
	}
}

// TestSeveralNodesRunIsDeterministic: one number repeats a run.
func TestSeveralNodesRunIsDeterministic(t *testing.T) {
	var first, again strings.Builder
	for _, to := range []*strings.Builder{&first, &again} {
		if _, err := simtest.Fleet(simtest.FleetConfig{Seed: *fleetFirst, Steps: 1000, Trace: to}); err != nil {
			t.Fatal(err)
		}
	}
	if first.String() != again.String() {
		t.Error("the same seed gave two stories")
	}
}

// called gives each execution one other name, so that only a judge who knows the names sees it.
func called(in orders.Inbound) orders.Inbound {
	return renamed(in, 0)
}

// TestInjectedClusterBugsAreDetected: a judge that nothing could upset would be none.
func TestInjectedClusterBugsAreDetected(t *testing.T) {
	tier.Long(t)
	for name, tt := range map[string]struct {
		defect simtest.Defect
		want   string // in one finding at least
	}{
		"a new process forgets what was held": {simtest.Defect{Deps: func(p *orders.Deps) { p.Gate = careless{p.Gate} }}, "could come to"},
		"a node does not see time pass":       {simtest.Defect{Frozen: true}, "without having applied a log entry"},
		"a node that is tripped trades on":    {simtest.Defect{IgnoreTrips: true}, "was confirmed"},
		"an execution counts by another name": {simtest.Defect{Inbound: called}, "J4"},
	} {
		t.Run(name, func(t *testing.T) {
			found := map[string]bool{}
			for seed := range uint64(200) {
				r, _ := simtest.Fleet(simtest.FleetConfig{Seed: seed, Steps: 2000, Defect: tt.defect}) // one that ends before its time has findings all the same
				for _, f := range r.Findings {
					found[f] = true
					if strings.Contains(f, tt.want) {
						t.Logf("seed %d: %s", seed, f)
						return
					}
				}
			}
			t.Errorf("nothing with %q among %d findings: %q", tt.want, len(found), fmt.Sprint(slices.Collect(maps.Keys(found)))[:min(500, len(found)*20)])
		})
	}
}
