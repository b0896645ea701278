package supervision

import (
	"encoding/json"
	"fmt"
	"os"
	"testing"

	"github.com/failshut/failshut/internal/journal"
)

// Each case leaves the group restart of a, b and c waiting for b.
func TestTerminateChildLeavesItsSiblingsRunning(t *testing.T) {
	for name, c := range map[string]struct{ sup, child, steps string }{
		"in its backoff":         {child: "backoff=2s..2s/1m"},
		"held by the budget":     {sup: "budget=1/1h", steps: "crash b"},
		"starting":               {child: "start=ok,ok@5s"},
		"starting, slow to stop": {child: "start=ok,ok@5s stop=hang"},
		"after a failed start":   {child: "start=ok,error:busy backoff=2s..2s/1m", steps: "advance 2s"},
	} {
		for _, strategy := range []string{"one_for_all", "rest_for_one"} {
			t.Run(name+"/"+strategy, func(t *testing.T) {
				s := played(t, fmt.Sprintf(`
					sup root strategy=%s intensity=5 %s
					child a in=root
					child b in=root %s
					child c in=root
					start root
					crash b
					%s`, strategy, c.sup, c.child, c.steps))
				if e, _ := s.t.snapshot().Find("c"); e.Status != Waiting {
					t.Fatalf("c is %v before the call, want waiting", e.Status)
				}
				played(t, "terminate_child root b\nadvance 1m", s)
				for path, want := range map[string]Status{"a": Running, "b": Stopped, "c": Running} {
					if e, _ := s.t.snapshot().Find(path); e.Status != want {
						t.Errorf("%s is %v, want %v", path, e.Status, want)
					}
				}
			})
		}
	}
}

// The fixture is what release 92f1dfac writes when the failed child of a group is terminated during
// its backoff.
func TestVersion4JournalReplaysWithItsOwnTerminateChild(t *testing.T) {
	b, err := os.ReadFile("testdata/journal-v4.json")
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
		records[i].Version = recordVersion
	}
	if r, err := read(records); err != nil || r.First == nil {
		t.Errorf("replay under the current rules = %+v, %v; want a difference", r, err)
	}
}
