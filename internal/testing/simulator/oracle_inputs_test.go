package simulator

import (
	"testing"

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
