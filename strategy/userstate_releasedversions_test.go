package strategy_test

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/failshut/failshut/testdata/92f1dfac/states"
)

// A version hashes field names, and the names of types that encode themselves. If it changes, a
// strategy that has saved such a value loses its state in the upgrade.
func TestReleasedStateVersionsAreUnchanged(t *testing.T) {
	text, err := os.ReadFile("../testdata/92f1dfac/versions.json")
	if err != nil {
		t.Fatal(err)
	}
	var released map[string]int
	if err := json.Unmarshal(text, &released); err != nil {
		t.Fatal(err)
	}
	for name, got := range states.Versions {
		if want := released[name]; got != want {
			t.Errorf("a saved %s has the version %d, but the release stored %d", name, got, want)
		}
	}
}
