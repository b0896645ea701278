package simulator

import (
	"testing"
	"time"

	"github.com/failshut/failshut/market"
)

func TestTakeoverExcusesOnlyWhatTheManualCallsLost(t *testing.T) {
	const holding, brief = 2 * time.Minute, 30 * time.Second
	takeover := func(r *Record, at, lasts time.Duration) { withIncident(r, Takeover, at, lasts) }
	neverStopped := func(r *Record) { r.Books[0].Orders[1].End = entered }
	judgeCases(t, map[string]oracleCase{
		"clean takeover":         {func(r *Record) { takeover(r, holding, brief) }, ""},
		"silent takeover":        {func(r *Record) { takeover(r, holding, holding) }, "no page for a takeover"},
		"no reset":               {func(r *Record) { withIncident(r, Takeover, holding, brief).Phase = active }, "takeover not recovered"},
		"entry before the reset": {func(r *Record) { takeover(r, entered-time.Second, brief) }, "entry before the reset"},
		"exit before the kill":   {func(r *Record) { loseExit(r); takeover(r, exited+time.Second, brief) }, ""},
		"exit after the kill":    {func(r *Record) { loseExit(r); takeover(r, exited-time.Second, brief) }, "exit lost"},
		"target before the operator assigns the position": {func(r *Record) {
			loseExit(r)
			withIncident(r, Takeover, exited-time.Second, 2*time.Second).Assigned[0] = entryQty
		}, ""},
		"target after the operator assigns the position": {func(r *Record) {
			loseExit(r)
			withIncident(r, Takeover, exited-3*time.Second, 2*time.Second).Assigned[0] = entryQty
		}, "exit lost"},
		"stop that ends": {func(r *Record) {
			loseStop(r)
			takeover(r, holding, brief)
		}, "no page for a missing stop, stop missing"},
		"silent stop of the last entry": {func(r *Record) {
			neverStopped(r)
			takeover(r, entered, holding)
			pageFor(r, alertTripped, "", "", entered, entered+holding)
		}, "no page for a missing stop"},
		"stop of the last entry that pages": {func(r *Record) {
			neverStopped(r)
			takeover(r, entered, brief)
			pageFor(r, alertUnprotected, "s1", "SAA", entered, entered+brief)
		}, ""},
		"doubled stop": {func(r *Record) {
			b := &r.Books[0]
			again := b.Orders[1]
			again.ID = "stop2"
			b.Orders = append(b.Orders, again)
			takeover(r, holding, brief)
		}, "stop doubled in a takeover"},
		"resting exit that stays": {func(r *Record) {
			b := &r.Books[0]
			r.callAt(holding, OnBar).Requests = []request{{Rule: Rule{Do: ExitAtLimit}, Qty: entryQty, Limit: 101e9}}
			b.Orders = append(b.Orders, order{ID: "rest", Sent: holding, Begin: holding, End: exited, Side: market.Sell, Qty: entryQty, Limit: 101e9})
			takeover(r, holding, brief)
		}, "order outlasts a takeover"},
	})
}

func TestOnlyUnitsHeldSinceATakeoverLackTheirBracket(t *testing.T) {
	const reset, added, sold = time.Minute, 2 * time.Minute, 3 * time.Minute
	for name, tt := range map[string]struct {
		exitSent time.Duration
		want     market.Qty
	}{
		"the later bracket exits": {added, entryQty},
		"the old stop fills":      {time.Second, 0},
	} {
		r := &Record{Troubles: []trouble{{Incident: Takeover, Phase: over, Hits: 1, Begin: reset / 2, End: reset}}}
		r.Books[0] = book{
			Orders: []order{{ID: "exit", Sent: tt.exitSent, Side: market.Sell}},
			Fills: []fill{
				{At: time.Second, Side: market.Buy, Qty: entryQty, Position: entryQty},
				{At: added, Side: market.Buy, Qty: entryQty, Position: 2 * entryQty},
				{At: sold, Order: "exit", Side: market.Sell, Qty: entryQty, Position: entryQty},
			},
		}
		if got := (&judge{Record: r}).bracketsLostInTakeover(0, sold); got != tt.want {
			t.Errorf("%s: %s units have lost their bracket, want %s", name, got, tt.want)
		}
	}
}
