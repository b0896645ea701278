package replaying

import (
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/storage/formats"
)

func TestReportNotesARecordingOfAnotherRelease(t *testing.T) {
	for release, want := range map[string]bool{"": false, formats.Release: false, "0.0.1": true} {
		var r Report
		r.add(&player{release: release})
		if notes := strings.Join(r.Runs[0].Notes, "\n"); strings.Contains(notes, "under the rules of "+formats.Release) != want {
			t.Errorf("release %q has the notes %q; want one about the rules: %t", release, notes, want)
		}
	}
}
