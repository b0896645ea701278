package simtest_test

import (
	"flag"
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/testing/simtest"
	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/orders"
)

var brokerRuns = flag.Uint64("brokers", soak.N[uint64](20, 1000), "runs of TestBrokerBehaviours")

func TestBrokerBehaviours(t *testing.T) {
	tier.Long(t)
	fills, reused, interventions, runs := 0, 0, 0, shortly(*brokerRuns)
	for seed := *firstSeed; seed < *firstSeed+runs; seed++ {
		r, err := simtest.AtBroker(seed, simtest.Defect{})
		if err != nil || len(r.Findings) > 0 {
			t.Errorf("-seed %d -brokers 1: %+v: error %v, findings %q", seed, r.Broker, err, r.Findings)
		}
		fills, reused, interventions = fills+r.Fills, reused+r.ReusedExecIDs, interventions+r.Interventions
	}
	t.Logf("%d runs, %d fills, %d reused ExecIDs, %d operator interventions", runs, fills, reused, interventions)
	if runs >= 20 && min(fills, reused, interventions) == 0 {
		t.Error("want some of each")
	}
}

// A node that ignores sequence resets takes a forgotten, filled order for one that never arrived.
func TestBrokerRunsDetectIgnoredResets(t *testing.T) {
	for seed := uint64(12); seed < 200; seed++ {
		r, _ := simtest.AtBroker(seed, simtest.Defect{Inbound: func(in orders.Inbound) orders.Inbound {
			if _, ok := in.(orders.Missed); ok {
				return orders.NoAnswer("")
			}
			return in
		}})
		if slices.ContainsFunc(r.Findings, func(f string) bool { return strings.Contains(f, "J2") }) {
			t.Logf("found at seed %d", seed)
			return
		}
	}
	t.Error("no run found a wrong position")
}

// With these seeds a crash loses an order's journal record, a sequence reset loses its fill, and
// the broker has neither the order nor position reports.
func TestFillLostByJournalAndBrokerBlocksAccount(t *testing.T) {
	for _, seed := range soak.N([]uint64{777, 1167}, []uint64{777, 1167, 1341, 1524}) {
		if r, err := simtest.AtBroker(seed, simtest.Defect{}); err != nil || len(r.Findings) > 0 {
			t.Errorf("seed %d: error %v, findings %q", seed, err, r.Findings)
		}
	}
}

// With this seed, a long resend ends with an order whose journal record a crash has lost.
func TestOperatorWaitsForTheResend(t *testing.T) {
	if r, err := simtest.AtBroker(65669454, simtest.Defect{}); err != nil || len(r.Findings) > 0 {
		t.Errorf("error %v, findings %q", err, r.Findings)
	}
}
