package simulator

import (
	"testing"
	"time"

	"github.com/failshut/failshut/market"
)

func TestMissedPurchaseMustSeeThePositionOfItsTime(t *testing.T) {
	for seen, violations := range map[market.Qty]int{entryQty: 0, 0: 1} {
		r := cleanRecord()
		c := r.callAt(entered, OnEntryFill)
		c.Filled = entered + 2*freshFor
		c.Position.Qty = seen
		if got := r.Judge(); len(got) != violations {
			t.Errorf("a position of %s gives %v, want %d violations", seen, got, violations)
		}
	}
}

func TestCatchUpSeesLessOnlyAfterItsOwnExit(t *testing.T) {
	for name, tt := range map[string]struct {
		exits bool
		seen  market.Qty
		valid bool
	}{
		"less after an exit":   {true, 0, true},
		"more after an exit":   {true, 2 * entryQty, false},
		"less without an exit": {false, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			r := cleanRecord()
			r.Starts = append(r.Starts, start{At: 3 * time.Minute, Strategy: "s1"})
			first, second := r.callAt(2*time.Minute, OnBar), r.callAt(3*time.Minute, OnBar)
			for _, c := range []*call{first, second} {
				c.Run = 1
				c.Warmup = true
			}
			if tt.exits {
				first.Requests = []request{{Rule: r.Programs[0].Rules[2]}}
			}
			second.Position.Qty = tt.seen
			j := &judge{Record: r}
			j.collectDecisions()
			j.checkPositionsSeen(r.Programs[0], 0)
			if valid := len(j.found) == 0; valid != tt.valid {
				t.Errorf("got %v, want valid: %t", j.found, tt.valid)
			}
		})
	}
}
