package strategy

import (
	"strings"
	"testing"

	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/request"
)

func TestStoredTargetKeepsItsLevelFromAnEarlierRelease(t *testing.T) {
	for _, noEntry := range []string{"", request.EndedLate, "MIXED_BUILDS"} {
		var stored storedTarget
		stored.stop, stored.noEntry = 97e9, noEntry
		entry := coding.EncodeEntry("", &stored, codeStoredTarget)
		got, ok := coding.DecodeEntry(nil, entry, codeStoredTarget)
		if !ok || got.stop != stored.stop || got.noEntry != noEntry {
			t.Errorf("got the level %s and %q, want 97 and %q", got.stop, got.noEntry, noEntry)
		}
		if !strings.Contains(string(entry.Value), storedLevelPrefix) { // which bars an earlier release from entering
			t.Errorf("the entry %q gives no reason against entering", entry.Value)
		}
	}
}
