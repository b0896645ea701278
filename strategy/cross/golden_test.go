package cross_test

import (
	"testing"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/strategy/cross"
	"github.com/failshut/failshut/strategy/strategytest"
)

// TestCrossMatchesGoldenJournal compares every decision of cross over 200 market events, and its
// outcome, with the golden file. After an intended change, regenerate the file:
//
//	go test ./strategy/cross -run Journal -args -update
func TestCrossMatchesGoldenJournal(t *testing.T) {
	w := strategytest.New(t, failshut.World(), failshut.Strategy("cross", cross.New), strategytest.Setup{Params: `{fast: 2, slow: 4, qty: "3"}`, Seed: 1})
	w.Feed(strategytest.Random(1, 200))
	if n := len(w.Outcome().Applied); n == 0 {
		t.Error("the venue took no order, want a market in which cross trades")
	}
	w.Golden("testdata/cross.journal")
}
