package redeploy

import (
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/config"
)

func TestPlanWarnsOfAnotherJournalGroupWhileFlat(t *testing.T) {
	p := Plan{Strategies: []Outcome{{Account: "A1", Strategy: "dip", Change: Continued}}}
	p.CompareKeys(config.Settings{"journal.group": {"": "old"}}, config.Settings{"journal.group": {"": "new"}})
	if risks := p.Risks(); len(risks) != 1 || !strings.Contains(risks[0], "cannot open its journal") {
		t.Errorf("risks are %q, want one that says that the start fails", risks)
	}
}
