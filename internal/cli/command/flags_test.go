package command_test

import (
	"strings"
	"testing"
	_ "time/tzdata"

	"github.com/failshut/failshut/internal/cli/command"
)

func TestZoneInAnyLetterCase(t *testing.T) {
	for _, name := range []string{"Europe/Berlin", "America/Argentina/Buenos_Aires", "US/Eastern", "Etc/GMT+5", "UTC", "Japan"} {
		for _, text := range []string{name, strings.ToLower(name), strings.ToUpper(name)} {
			// A file system that ignores case finds the zone under the typed name.
			if zone, err := command.ParseZone(text); err != nil || !strings.EqualFold(zone.String(), name) {
				t.Errorf("%s: got %v and error %v, want %s", text, zone, err, name)
			}
		}
	}
	if _, err := command.ParseZone("europe/berln"); err == nil || !strings.Contains(err.Error(), `"europe/berln"`) {
		t.Errorf("got error %v, want one with the typed name", err)
	}
}
