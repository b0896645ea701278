package simulator

import (
	"testing"

	"github.com/failshut/failshut/market"
)

func TestReportSaysWhichRunsNeedAnOperator(t *testing.T) {
	var report NeedsReport
	for seed, change := range []func(*Record){
		0: func(*Record) {},
		1: func(r *Record) { show(r, market.Buy, alertUnknown) },
		2: func(r *Record) { show(r, market.Buy, alertUnknown); mirror(r) },
		3: func(r *Record) { loseExit(r); show(r, market.Sell, alertUnknown) },
		4: func(r *Record) {
			loseExit(r)
			loseStop(r)
			show(r, market.Sell, alertUnknown, alertUnprotected)
			r.Views[0].Unknown[0].Stop = true
		},
		5: func(r *Record) { show(r, 0, alertExit) },
		6: func(r *Record) { fillAgain(r, 2, ended) },
		7: func(r *Record) { orphan(r, RemovedStrategy, forever) },
		8: func(r *Record) { r.Venue = Binance; show(r, 0, alertTripped) },
		9: func(r *Record) { r.Venue = Binance; show(r, 0, alertHedge, alertBudget) },
	} {
		r := cleanRecord()
		r.Seed = uint64(seed)
		change(r)
		report.Add(r)
	}
	want := `7 of 8 Alpaca runs ended in need of an operator
  FailshutExitUnreached: 1, seeds [5]
  UNKNOWN entry: 2, seeds [1 2]
  UNKNOWN exit: 1, seeds [3]
  UNKNOWN order: 4, seeds [1 2 3 4]
  UNKNOWN stop: 1, seeds [4]
  incomplete exit: 2, seeds [3 4]
  position without a strategy: 1, seeds [7]
  reversed position: 1, seeds [6]
  unprotected position: 1, seeds [4]
2 of 2 Binance runs ended in need of an operator
  FailshutHedgeUnreached: 1, seeds [9]
  kill switch: 1, seeds [8]
`
	if got := report.String(); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
