package daemon_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
)

func TestStrategyThatGainsAnInstrumentWaitsForARemovedAccount(t *testing.T) {
	tier.Long(t)
	for name, c := range map[string]struct {
		old, order string
		flat       bool
		later      bool // the gain follows in another deploy
	}{
		"same node":            {old: "home: n2", order: "n2 n1 n3 n2"},
		"other node":           {old: "home: n1", order: "n2 n1 n3 n2"},
		"other node first":     {old: "home: n1", order: "n1 n2 n3"},
		"later deploy":         {old: "home: n1", order: "n1 n2 n3", later: true},
		"standby":              {old: "home: n1, standby: [n2]", order: "n2 n1 n3"},
		"flat on the same one": {old: "home: n2", order: "n2 n1 n3", flat: true},
		"flat on another":      {old: "home: n1", order: "n2 n1 n3", flat: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				accounts, strategies := "{account: A1, home: n2}, {account: A2, "+c.old+"}", "s:A2:BOLT u:A1:ACME"
				x, w := newHolders(t, func(id string) string { return handoverFile(t, id, accounts, strategies) })
				deploy := func(order string, want market.Qty) {
					t.Helper()
					for id := range strings.FieldsSeq(order) {
						w.Stop(id)
						w.Start(id)
						w.Pass(5 * time.Second)
					}
					w.Pass(35 * time.Second) // the longest delay of a refused target
					if got := x.Positions("A1")["BOLT"]; got != want {
						t.Fatalf("A1 holds %s, want %s; warnings: %q", got, want, w.Owner("A1").Warnings())
					}
				}
				w.Until("the old position", 20*time.Second, func() bool { return x.Positions("A2")["BOLT"] == market.Unit })
				w.Pass(5 * time.Second)
				accounts = "{account: A1, home: n2}"
				if c.later {
					strategies = "u:A1:ACME"
					deploy(c.order, 0)
				}
				strategies = "u:A1:ACME,BOLT"
				if c.flat {
					_, _, err := w.Owner("A2").Admin.Flatten(t.Context(), control.FlattenRequest{
						Operation: control.Operation{Reason: "handover", Who: "ann"}, Scope: "A2/s/BOLT@SIM", WaitMS: 10_000,
					})
					if err != nil {
						t.Fatal(err)
					}
					deploy(c.order, market.Unit)
					return
				}
				expectPlannedWait(t, w, "n2")
				deploy(c.order, 0)
				if text := strings.Join(w.Owner("A1").Warnings(), "\n"); !strings.Contains(text, "removed account A2") {
					t.Errorf("the warnings lack the wait: %s", text)
				}

				// The warning's remedy for a position that was closed at the venue.
				strategies = "u:A1:ACME"
				deploy("n2", 0)
				strategies = "u:A1:ACME,BOLT"
				deploy("n2", market.Unit)
			})
		})
	}
}
