package supervision

import (
	"encoding/json"
	"os"
	"slices"
	"testing"

	"github.com/failshut/failshut/internal/journal"
)

// exhaustedBudget fails three strategies, then a session, then risk, with a budget of one restart.
const exhaustedBudget = `
	sup root budget=1/10s intensity=9
	child risk in=root class=risk
	child session in=root
	child s1 in=root class=strategy
	child s2 in=root class=strategy
	child s3 in=root class=strategy
	start root
	ready risk caught_up
	ready s1 flat
	ready s2 flat
	ready s3 flat
	crash s1
	ready s1 flat
	crash s2
	crash s3
	crash session
	crash risk`

func TestBudgetRestartsRiskAtOnceAndStrategiesLast(t *testing.T) {
	s := played(t, exhaustedBudget+"\nready risk caught_up")
	if e, _ := s.t.snapshot().Find("risk"); e.Status != Running || e.Epoch != 2 {
		t.Errorf("risk is %v in incarnation %d, want running in 2", e.Status, e.Epoch)
	}
	for _, want := range [][]string{{"session", "s2", "s3"}, {"s2", "s3"}, {"s3"}} {
		if held := s.t.snapshot().Held; !slices.Equal(held, want) {
			t.Fatalf("held = %q, want %q", held, want)
		}
		played(t, "advance 10s", s)
	}
}

// The fixture is the journal that release f967196 writes for exhaustedBudget.
func TestVersion2JournalReplaysWithItsOwnBudgetOrder(t *testing.T) {
	b, err := os.ReadFile("testdata/journal-v2.json")
	if err != nil {
		t.Fatal(err)
	}
	var records []journal.Record
	if err := json.Unmarshal(b, &records); err != nil {
		t.Fatal(err)
	}
	if r, err := read(records); err != nil || r.First != nil || r.Judged == 0 || r.Judged != r.Records {
		t.Errorf("replay = %+v, %v; want every decision reproduced", r, err)
	}
	for i := range records {
		records[i].Version = keepsAllVersion
	}
	if r, err := read(records); err != nil || r.First == nil {
		t.Errorf("replay under the current rules = %+v, %v; want a difference", r, err)
	}
}
