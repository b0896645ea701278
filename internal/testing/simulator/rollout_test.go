package simulator

import (
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/tier"
)

// Each rollout meets two brackets, a resting exit and a resting entry, and discards the bystander's state
// unless it has a failover.
func TestRolloutsKeepToTheirPlans(t *testing.T) {
	tier.Long(t)
	buy := Rule{On: OnInterval, Period: 10 * time.Second, If: []Condition{Flat}, Do: EnterOrder}
	bracket := buy
	bracket.StopLoss = farLimit
	programs := []Program{
		{Name: "s1", Symbols: []int{0, 1}, Saved: true, Rules: []Rule{bracket}},
		{Name: "s2", Symbols: []int{2}, Rules: []Rule{
			buy, {On: OnEntryFill, Do: ExitAtLimit, Limit: farLimit}, {On: OnEntryFill, Do: EnterOrder, Limit: farLimit},
		}},
	}
	failover := Fault{Kind: Failovers, Lasts: 20 * time.Second}
	for name, tt := range map[string]struct {
		kind   Traits
		deploy Deploy
		strict int // steps that pass the checks
	}{
		"rollback on one node":      {NewStateField, Deploy{Course: RolledBack, Turn: 1}, 2},
		"correction on three nodes": {NewParameter | Rolling | Drains, Deploy{Course: Corrected}, 4},
		"failover and rollback":     {NewStateField | Rolling | Drains, Deploy{Course: RolledBack, Turn: 2, Kill: failover, KillAfter: 2}, 4},
		"handover":                  {RemovedSymbol, Deploy{HandsOver: true}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			s := Scenario{Seed: 1, Venue: Binance, BarLength: time.Minute, Programs: programs, Deploy: tt.deploy}
			s.Faults = []Fault{{Kind: tt.kind, At: 45 * time.Second, Lasts: 3 * time.Second}}
			s.Deploy.Dwell = 20 * time.Second
			s.Deploy.Edits = []string{"strategies[<idle>].params={unused: 1}", "instruments[0].min_qty=200"}
			r := wantNoViolation(t, s)
			passed := slices.DeleteFunc(slices.Clone(r.Steps), func(s plannedStep) bool { return !s.passes() })
			if len(passed) != tt.strict {
				t.Errorf("%d steps passed the strict checks, want %d: %v", len(passed), tt.strict, r.Steps)
			}
			if got := r.Books[0].position(r.End); got != entryQty {
				t.Errorf("the venue holds %s, want %s", got, entryQty)
			}
		})
	}
}
