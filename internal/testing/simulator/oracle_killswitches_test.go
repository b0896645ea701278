package simulator

import (
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/risk"
)

func TestOnlyAnOperatorOrADoubtMayForbidExits(t *testing.T) {
	const forbids = "kill switch forbids exits"
	set := func(mode risk.Mode, reason string) func(*Record) {
		return func(r *Record) {
			r.Views[len(r.Views)/2].KillSwitches = []risk.Latch{{Scope: risk.AccountScope(account), Mode: mode, Reason: reason}}
		}
	}
	judgeCases(t, map[string]oracleCase{
		"loss limit":             {set(risk.ReduceOnly, "DAILY_LOSS: 3, limit 1"), ""},
		"loss limit that closes": {set(risk.Closed, "DAILY_LOSS: 3, limit 1"), forbids},
		"guard that blocks":      {set(risk.CancelOnly, "REPEAT_EXEC: 201"), forbids},
		"operator":               {set(risk.Closed, commandReason), ""},
		"state in doubt":         {set(risk.Closed, "UNEXPECTED_ORDER: order appeared"), ""},
	})
}

// The oracle would be vacuous if no generated position met the upper level of a loss limit.
func TestGeneratedLossLimitMeetsAPosition(t *testing.T) {
	tier.Long(t)
	for seed := range uint64(300) {
		s := Generate(seed+1, KnownFaults)
		lasts := func(f Fault) bool { return f.Incident == LossLimit && f.Lasts > 30*time.Second }
		if !slices.ContainsFunc(s.Faults, lasts) {
			continue
		}
		r := Run(t, s)
		if found := r.Judge(); len(found) > 0 {
			t.Fatalf("seed %d: %v", s.Seed, found)
		}
		if r.lossMetPosition() {
			return
		}
	}
	t.Fatal("no position of the first 300 seeds has met the upper level of a loss limit")
}
